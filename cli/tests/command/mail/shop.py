"""A shop that mails a receipt for each order. MODE says what it does after an error, and PORT selects TLS."""

import http.client
import os
import smtplib
import ssl
import sys
from email.message import EmailMessage
from email.utils import formatdate, make_msgid
from http.server import BaseHTTPRequestHandler, HTTPServer


def send() -> None:
    message = EmailMessage()
    message["From"], message["To"], message["Subject"] = "shop@a.example", "ann@b.example", "Receipt"
    message["Date"], message["Message-ID"] = formatdate(), make_msgid(domain="a.example")
    message.set_content("Thanks")
    message.add_alternative("<p>Thanks</p>", subtype="html")
    port = int(os.environ["PORT"])
    context = None if port == 25 else ssl.create_default_context(cafile="/etc/holdover-ca.pem")
    if port == 465:
        server: smtplib.SMTP = smtplib.SMTP_SSL("smtp.mail.example", port, "shop", timeout=2, context=context)
    else:
        server = smtplib.SMTP("smtp.mail.example", port, "shop", timeout=2)
    with server:
        if port == 587:
            server.starttls(context=context)
        server.login("shop", "hunter2")
        server.send_message(message)


class Shop(BaseHTTPRequestHandler):
    def do_POST(self) -> None:
        status = 200
        try:
            send()
        except OSError:
            if os.environ["MODE"] == "retries":
                send()
            elif os.environ["MODE"] == "returns":
                status = 500
        self.send_response(status)
        self.send_header("Content-Length", "0")
        self.end_headers()


if sys.argv[1] == "serve":
    HTTPServer(("", 80), Shop).serve_forever()
connection = http.client.HTTPConnection("shop", timeout=30)
connection.request("POST", "/orders")
sys.exit(connection.getresponse().status != 200)
