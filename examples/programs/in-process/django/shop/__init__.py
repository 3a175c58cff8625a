"""A shop with one view."""
