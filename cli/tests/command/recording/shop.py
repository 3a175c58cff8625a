"""A shop whose ids and tokens differ at each start.

Both recordings are of one session in Chromium: that of Playwright, and the sanitised export of DevTools.
"""

import json
import secrets
import smtplib
import sys
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from urllib.parse import parse_qs

CSRF, LINK, SESSION, BEARER, XSRF = (secrets.token_urlsafe(24) for _ in range(5))
ORDER = secrets.randbelow(900) + 100

FIELD = f'<input type="hidden" name="csrf_token" value="{CSRF}">'
LOGIN = f'<img src="/logo.png"><form method="post">{FIELD}<input name="password"><button>Go</button></form>'
PHOTO = f'<form method="post" enctype="multipart/form-data">{FIELD}<input type="file" name="photo"><button>Go</button></form>'
HOME = """<button onclick="order()">Go</button><script>async function order() {
  const headers = {"X-XSRF-Token": document.cookie.split("=")[1], "Content-Type": "application/json"};
  const post = async (url, body) => (await fetch(url, {method: "POST", headers, body: JSON.stringify(body)})).json();
  headers.Authorization = "Bearer " + (await post("/token", {})).access_token;
  const {id} = await post("/orders", {item: "a \\"mug\\" {é}"});
  await post("/payments", {order_id: id});
  document.body.innerHTML = `<a href="/orders/${id}/photo">Photo</a>`;
}</script>"""


class Shop(BaseHTTPRequestHandler):
    def reply(self, status: int, text: str = "", *headers: tuple[str, str]) -> None:
        self.send_response(status)
        kind = "application/json" if text.startswith("{") else "text/html; charset=utf-8"
        for name, value in [("Content-Type", kind), ("Content-Length", str(len(text.encode()))), *headers]:
            self.send_header(name, value)
        self.end_headers()
        self.wfile.write(text.encode())

    def do_GET(self) -> None:
        pages = {"/login": LOGIN, "/": HOME, f"/orders/{ORDER}/photo": PHOTO}
        if self.path == f"/confirm/{LINK}":
            cookies = [f"session={SESSION}; Path=/; HttpOnly; Secure", f"XSRF-TOKEN={XSRF}; Path=/"]
            self.reply(302, "", ("Location", "/"), *(("Set-Cookie", cookie) for cookie in cookies))
        else:
            self.reply(200 if self.path in pages else 404, pages.get(self.path, ""))

    def do_POST(self) -> None:
        body = self.rfile.read(int(self.headers["Content-Length"])).decode(errors="replace")
        has_bearer = self.headers["Authorization"] == f"Bearer {BEARER}"
        if self.path == "/login" and parse_qs(body) == {"csrf_token": [CSRF], "password": ["open sesame"]}:
            with smtplib.SMTP("localhost", 1025, "shop") as smtp:
                smtp.sendmail("shop@a.example", "ann@b.example", f"Subject: Log in\n\nhttp://shop/confirm/{LINK}")
            self.reply(200, "Sent")
        elif SESSION not in self.headers.get("Cookie", ""):
            self.reply(401)
        elif self.path == "/token" and self.headers["X-XSRF-Token"] == XSRF:
            self.reply(200, json.dumps({"access_token": BEARER}))
        elif self.path == "/orders" and has_bearer and json.loads(body) == {"item": 'a "mug" {é}'}:
            self.reply(201, json.dumps({"id": ORDER}))
        elif self.path == "/payments" and has_bearer and json.loads(body) == {"order_id": ORDER}:
            self.reply(201, "{}")
        elif self.path == f"/orders/{ORDER}/photo" and CSRF in body and "PNG" in body:
            print("the photo has arrived")
            self.reply(200, "Thanks")
        else:
            self.reply(403)


ThreadingHTTPServer((sys.argv[1], int(sys.argv[2])), Shop).serve_forever()
