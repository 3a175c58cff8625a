"""A fake of Elasticsearch's bulk API. `GET /editions` shows the edition of each indexed book."""

import gzip
import json
import sys
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

editions: dict[str, int] = {}


class Search(BaseHTTPRequestHandler):
    def reply(self, value: object) -> None:
        body = json.dumps(value).encode()
        self.send_response_only(200)
        self.send_header("Content-Type", "application/json")
        self.send_header("Content-Length", str(len(body)))
        self.send_header("X-Elastic-Product", "Elasticsearch")
        self.end_headers()
        if self.command != "HEAD":
            self.wfile.write(body)

    def do_GET(self) -> None:
        self.reply(editions if self.path == "/editions" else {"version": {"number": "7.17.0"}})

    def do_POST(self) -> None:
        body = gzip.decompress(self.rfile.read(int(self.headers["Content-Length"])))
        lines, items = map(json.loads, body.splitlines()), []
        for line in lines:
            [(action, target)] = line.items()
            # A version or a condition would make the real server reject a stale write.
            assert set(target) <= {"_id", "_index"}, target
            book = target["_id"]
            if action == "delete":
                status = 200 if editions.pop(book, None) else 404
                print(f"event=removed book={book}\n", end="", flush=True)
            else:
                status, editions[book] = 200, next(lines)["edition"]
                print(f"event=indexed book={book} edition={editions[book]}\n", end="", flush=True)
            items.append({action: {"_id": book, "status": status}})
        self.reply({"errors": False, "items": items})

    do_HEAD = do_GET


ThreadingHTTPServer((sys.argv[1], int(sys.argv[2])), Search).serve_forever(poll_interval=3600)
