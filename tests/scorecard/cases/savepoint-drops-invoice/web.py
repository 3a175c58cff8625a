"""If the rates are down, it drops the invoice and still reports success."""

import os
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from urllib.request import urlopen

import psycopg2


class Handler(BaseHTTPRequestHandler):
    def do_POST(self):
        self.rfile.read(int(self.headers["Content-Length"]))
        key = self.headers["Idempotency-Key"]
        db = psycopg2.connect("host=db user=postgres connect_timeout=5")
        with db, db.cursor() as sql:
            if self.path == "/accounts":
                sql.execute("INSERT INTO accounts VALUES ('ann', 0) ON CONFLICT DO NOTHING")
            else:
                sql.execute("INSERT INTO orders VALUES (%s) ON CONFLICT DO NOTHING", [key])
                sql.execute("SAVEPOINT invoice")
                try:
                    sql.execute("INSERT INTO invoices VALUES (%s) ON CONFLICT DO NOTHING", [key])
                    urlopen("http://rates/today", timeout=5)
                except OSError:
                    if os.environ["FIXED"] != "1":
                        sql.execute("ROLLBACK TO SAVEPOINT invoice")
        db.close()
        self.send_response(204)
        self.end_headers()


ThreadingHTTPServer(("", 8000), Handler).serve_forever()
