"""An HTTP client and server for fixtures, with one request per connection.

A command boots each program about ten times, and importing `http.client` or `http.server` takes most of a boot.
The tests of TLS, of wording and of released samples use those modules.
"""

import _socket
import _thread


class Headers(dict):
    """Names have no case, and a missing header is `None`."""

    def get(self, name, default=None):
        return super().get(name.lower(), default)

    __getitem__ = get

    def __contains__(self, name):
        return super().__contains__(name.lower())


class Stream:
    """It raises `ConnectionError` if a message is incomplete."""

    def __init__(self, peer):
        self.peer = peer
        self.unread = b""
        self.write = peer.sendall

    def receive(self):
        data = self.peer.recv(65536)
        self.unread += data
        return bool(data)

    def read(self, size=None):
        while size is None or len(self.unread) < size:
            if self.receive():
                continue
            if size is not None:
                raise ConnectionError("the body is incomplete")
            size = len(self.unread)
        data, self.unread = self.unread[:size], self.unread[size:]
        return data

    def read_head(self):
        """Returns the words of the first line, and the headers."""
        while b"\r\n\r\n" not in self.unread:
            if not self.receive():
                raise ConnectionError("the head is incomplete")
        head, self.unread = self.unread.split(b"\r\n\r\n", 1)
        start, *lines = head.decode().split("\r\n")
        fields = (line.split(":", 1) for line in lines)
        return start.split(), Headers((name.lower(), value.strip()) for name, value in fields)

    def write_message(self, start, headers, body):
        lines = [start, *(f"{name}: {value}" for name, value in headers.items())]
        self.write("\r\n".join([*lines, "", ""]).encode() + body)


class Response:
    def __init__(self, stream):
        start, self.headers = stream.read_head()
        assert not self.headers["Transfer-Encoding"], "use http.client for chunks"
        self.status = int(start[1])
        length = "0" if self.status == 204 else self.headers["Content-Length"]
        self.body = stream.read(length and int(length))


def request(host, method, path, body="", headers=None, timeout=5, port=80):
    peer = _socket.socket()
    try:
        peer.settimeout(timeout)
        peer.connect((host, port))
        stream = Stream(peer)
        headers = {"Host": host, "Content-Length": len(body.encode()), **(headers or {})}
        stream.write_message(f"{method} {path} HTTP/1.1", headers, body.encode())
        return Response(stream)
    finally:
        peer.close()


class Request:
    def __init__(self, stream):
        self.stream = stream
        (self.method, self.path, _), self.headers = stream.read_head()
        self.body = stream.read(int(self.headers["Content-Length"] or 0))

    def respond(self, status, body=b"", headers=None):
        headers = {"Connection": "close", "Content-Length": len(body), **(headers or {})}
        self.stream.write_message(f"HTTP/1.1 {status} -", headers, body)


class Server:
    """Passes each `Request` on port 80 to `handle`. An idle server wakes only every `poll` seconds."""

    def __init__(self, handle, is_threaded=False, poll=None, read_timeout=None):
        self.handle = handle
        self.is_threaded = is_threaded
        self.read_timeout = read_timeout
        self.listener = _socket.socket()
        self.listener.setsockopt(_socket.SOL_SOCKET, _socket.SO_REUSEADDR, 1)
        self.listener.bind(("", 80))
        self.listener.listen(16)
        self.listener.settimeout(poll)

    def answer(self, peer):
        try:
            peer.settimeout(self.read_timeout)
            self.handle(Request(Stream(peer)))
        except OSError as error:
            print("dropped a request:", error, flush=True)
        finally:
            peer.close()

    def serve_once(self):
        try:
            peer = _socket.socket(fileno=self.listener._accept()[0])
        except TimeoutError:
            return
        if self.is_threaded:
            _thread.start_new_thread(self.answer, (peer,))
        else:
            self.answer(peer)

    def serve_forever(self):
        while True:
            self.serve_once()
