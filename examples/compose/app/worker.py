"""Renders changed pages, each under a ten-second lease."""

import html
import sys
import time

from database import connect

CLAIM = """UPDATE pages SET epoch = epoch + 1, leased_until = now() + interval '10 seconds'
    WHERE name = (SELECT name FROM pages WHERE rendered_version < version AND leased_until < now()
        LIMIT 1 FOR UPDATE SKIP LOCKED)
    RETURNING name, source, version, epoch"""
PUBLISH = """UPDATE pages SET html = %(html)s, leased_until = '-infinity',
    rendered_version = greatest(rendered_version, %(version)s) WHERE name = %(name)s"""
FENCE = " AND epoch = %(epoch)s" if "--fenced" in sys.argv else ""

db = connect()
while True:
    db.execute(CLAIM)
    for name, source, version, epoch in db.fetchall():
        page = f"<p>{html.escape(source)}</p>"
        db.execute(
            PUBLISH + FENCE,
            {"html": page, "name": name, "version": version, "epoch": epoch},
        )
    time.sleep(2)
