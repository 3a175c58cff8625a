"""Adds two books, revises one, and deletes the other."""

import time

import psycopg2

connection = psycopg2.connect("postgres://postgres@db/postgres")
connection.autocommit = True
for statement in [
    "INSERT INTO book VALUES (1, 1), (2, 1)",
    "UPDATE book SET edition = 2 WHERE id = 1",
    "DELETE FROM book WHERE id = 2",
]:
    time.sleep(3)
    connection.cursor().execute(statement)
