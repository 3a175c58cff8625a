from framework import call

for item in ["mug", "teapot"]:
    call("POST", "http://web:8000/carts/7/items", {"item": item})
