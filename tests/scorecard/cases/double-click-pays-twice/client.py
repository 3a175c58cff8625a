from framework import call

assert call("POST", "http://web:8000/invoices/7/pay", {}) == {"paid": True}
