"""A shop that mails a receipt for each order. MODE says what it does after an error, and PORT selects TLS."""

import os
import sys

import light_http


def send_plainly() -> None:
    """It needs none of the modules that make `send_with_tls` slow to start."""
    import socket

    head = f"From: shop@a.example\r\nTo: ann@b.example\r\nSubject: Receipt\r\nMessage-ID: <{os.urandom(8).hex()}@a.example>"
    envelope = ["HELO shop", "MAIL FROM:<shop@a.example>", "RCPT TO:<ann@b.example>"]
    with socket.create_connection((b"smtp.mail.example", 25), 2) as peer:
        peer.recv(999)
        for command in [*envelope, "DATA", f"{head}\r\n\r\nThanks\r\n.", "QUIT"]:
            peer.sendall(f"{command}\r\n".encode())
            if not peer.recv(999).startswith((b"2", b"3")):
                raise ConnectionError("the mail was not accepted")


def send_with_tls() -> None:
    import smtplib
    import ssl
    from email.message import EmailMessage
    from email.utils import formatdate, make_msgid

    message = EmailMessage()
    message["From"], message["To"], message["Subject"] = "shop@a.example", "ann@b.example", "Receipt"
    message["Date"], message["Message-ID"] = formatdate(), make_msgid(domain="a.example")
    message.set_content("Thanks")
    message.add_alternative("<p>Thanks</p>", subtype="html")
    port = int(os.environ["PORT"])
    context = ssl.create_default_context(cafile="/etc/holdover-ca.pem")
    if port == 465:
        server: smtplib.SMTP = smtplib.SMTP_SSL("smtp.mail.example", port, "shop", timeout=2, context=context)
    else:
        server = smtplib.SMTP("smtp.mail.example", port, "shop", timeout=2)
    with server:
        if port == 587:
            server.starttls(context=context)
        server.login("shop", "hunter2")
        server.send_message(message)


def handle(request: light_http.Request) -> None:
    send = send_plainly if os.environ["PORT"] == "25" else send_with_tls
    status = 200
    try:
        send()
    except OSError:
        if os.environ["MODE"] == "retries":
            send()
        elif os.environ["MODE"] == "returns":
            status = 500
    request.respond(status)


if sys.argv[1] == "serve":
    light_http.Server(handle).serve_forever()
sys.exit(light_http.request("shop", "POST", "/orders", timeout=30).status != 200)
