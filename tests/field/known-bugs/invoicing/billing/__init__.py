"""Invoices that a worker sends by email."""
