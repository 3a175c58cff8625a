"""Fails unless each order was charged once."""

from models import Session
from sqlalchemy import text

with Session() as session:
    charged = list(session.scalars(text("SELECT order_id FROM charges ORDER BY 1")))
assert charged == [1, 2], charged
