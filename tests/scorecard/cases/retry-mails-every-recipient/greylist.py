"""An SMTP server that defers Bob's address once. Run it only under holdover."""

import socketserver

greylist = {b"rcpt to:<bob@b.example>\r\n"}


class Session(socketserver.StreamRequestHandler):
    def handle(self) -> None:
        self.wfile.write(b"220 mail ESMTP\r\n")
        for line in map(bytes.lower, self.rfile):
            if line in greylist:
                greylist.remove(line)
                self.wfile.write(b"450 Try again later\r\n")
                continue
            if line == b"data\r\n":
                self.wfile.write(b"354 Continue\r\n")
                while self.rfile.readline() not in (b".\r\n", b""):
                    pass
            self.wfile.write(b"250 OK\r\n")


socketserver.TCPServer(("0.0.0.0", 25), Session).serve_forever()
