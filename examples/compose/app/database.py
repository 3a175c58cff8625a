"""The connection of the API and the workers."""

import os

import psycopg2
from psycopg2.extensions import cursor


def connect() -> cursor:
    """Returns a cursor on which each statement is a transaction."""
    connection = psycopg2.connect(
        os.environ["DATABASE_URL"], connect_timeout=5, keepalives_idle=10
    )
    connection.autocommit = True
    return connection.cursor()
