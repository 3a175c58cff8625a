"""Repeats a browser's session against SERVER_URL. `holdover init` wrote this file, and you can edit it."""

from __future__ import annotations

import json
import os
import re
import sys
import time
from html.parser import HTMLParser
from http.client import HTTPConnection, HTTPResponse, HTTPSConnection
from http.cookiejar import CookieJar
from pathlib import Path
from typing import Any, NoReturn
from urllib.parse import quote, unquote, urlencode, urljoin, urlsplit
from urllib.request import Request, urlopen

# The server sees the recorded names, so its checks of hosts and origins pass.
HOST = "localhost:8000"
ORIGIN = "http://localhost:8000"
ACCEPT = "*/*"
USER_AGENT = "Mozilla/5.0"


def session(browser: Browser) -> None:
    browser.get("/")


# The rest is the same in each script.

TIMEOUT_S = 30
POLLS_MAX = 120
SAMPLE_PNG = bytes.fromhex(
    "89504e470d0a1a0a0000000d49484452000000010000000108000000003a7e9b55"
    "0000000a49444154789c636000000002000148afa4710000000049454e44ae426082"
)


class Browser:
    """Keeps cookies, and stops at the first response that differs from the recording in its status."""

    def __init__(self, url: str) -> None:
        self.server = urlsplit(url)
        self.cookies = CookieJar()
        self.authorization = ""
        self.location = ""
        self.page = "/"
        self.fields: dict[str, list[str]] = {}
        self.replies: list[Reply] = []
        self.taken: set[tuple[str, str]] = set()

    def get(self, path: str, **options: Any) -> Reply:
        return self.send("GET", path, **options)

    def post(self, path: str, **options: Any) -> Reply:
        return self.send("POST", path, **options)

    def poll(self, path: str, until: tuple[str, str] = ("", ""), pending: Any = (), **options: Any) -> Reply:
        """Repeats a read while its status is `pending`, and `until` a field has a state."""
        name, state = until
        for _ in range(POLLS_MAX):
            time.sleep(1)
            reply = self.get(path, pending=pending, **options)
            if reply.status not in pending and (not name or state in reply.leaves(name)):
                return reply
        sys.exit(f"{name} of {path} never became {state}" if name else f"{path} still answers {reply.status}")

    def follow(self, path: str, **options: Any) -> Reply:
        if unquote(self.location) != unquote(path):
            sys.exit(f"expected a redirect to {path}, but it leads to {self.location}")
        if "until" in options or "pending" in options:
            return self.poll(path, **options)
        return self.get(path, **options)

    def send(
        self,
        method: str,
        path: str,
        query: Any = (),
        headers: Any = (),
        cookies: Any = (),
        expect: int | None = 200,
        pending: Any = (),
        **body: Any,
    ) -> Reply:
        if method != "GET":
            time.sleep(1)  # A person pauses before each action.
        target = quote(path, safe="/%:@!$&'()*+,;=") + ("?" + urlencode(query) if query else "")
        content_type, content = encode(**body)
        usual = {
            "Host": HOST,
            "Accept": ACCEPT,
            "User-Agent": USER_AGENT,
            "Origin": ORIGIN,
            "Referer": ORIGIN + self.page,
            "X-Forwarded-Proto": "https" if ORIGIN.startswith("https") else "",
            "Authorization": self.authorization,
            "Content-Type": content_type,
        }
        # Browsers send secure cookies to localhost, so the jar is told that this is HTTPS.
        request = Request(f"https://{HOST}{target}")
        for name, value in {**usual, **dict(headers)}.items():
            if value != "":
                request.add_header(name, str(value))
        self.cookies.add_cookie_header(request)
        if cookies:
            kept = [pair.split("=", 1) for pair in request.get_header("Cookie", "").split("; ") if "=" in pair]
            merged = {**dict(kept), **dict(cookies)}
            request.add_header("Cookie", "; ".join(f"{name}={value}" for name, value in merged.items()))
        connect = HTTPSConnection if self.server.scheme == "https" else HTTPConnection
        connection = connect(self.server.netloc, timeout=TIMEOUT_S)
        connection.request(method, target, content, dict(request.header_items()))
        response = connection.getresponse()
        reply = Reply(f"{method} {path}", response)
        connection.close()
        self.cookies.extract_cookies(response, request)
        if response.status not in (expect, *pending) and (expect or response.status >= 400):
            sys.exit(f"{method} {path} got {response.status} instead of {expect or 'a success'}: {reply.text[:300]!r}")
        self.location = urlsplit(urljoin(target, response.headers.get("Location", ""))).path
        self.fields.update(reply.fields)
        self.replies.append(reply)
        if method == "GET" and reply.is_page:
            self.page = target
        return reply

    def cookie(self, name: str) -> str:
        return pick([unquote(own.value or "") for own in self.cookies if own.name == name], 0, f"cookie {name}")

    def csrf_token(self, name: str) -> str:
        cookies = [self.cookie(own.name) for own in self.cookies if re.search("(?i)[cx]srf", own.name)]
        fields = [values[0] for own, values in self.fields.items() if re.search("(?i)csrf(.*token)?$", own)]
        others = cookies + fields if "xsrf" in name.lower() else fields + cookies
        return pick(self.fields.get(name, []) + others, 0, f"field or cookie for {name}")

    def look_up(self, name: str, id_of: str = "", recorded: str = "") -> str:
        """Returns the newest fitting value that no earlier call has taken, or else the recorded one."""
        for reply in reversed(self.replies):
            values = reply.hidden.get(name, [])
            if id_of:
                keys = f"{id_of}_?id" + ("|_?id|uuid" if id_of.rstrip("y") in reply.request else "")
                links = [part for part in matches(f"/{name}/{{}}", reply.text) if re.search(r"\d", part)]
                values = values + reply.leaves(keys) + links
            if recorded in values:
                values = [recorded, *values]
            for value in values:
                if (id_of, value) not in self.taken:
                    self.taken.add((id_of, value))
                    return value
        return recorded or sys.exit(f"found no value for {name} in any response")


class Reply:
    def __init__(self, request: str, response: HTTPResponse) -> None:
        self.request = request
        self.source = f"in the response to {request}"
        self.status = response.status
        self.headers = response.headers
        self.text = response.read().decode(errors="replace")
        self.is_page = "html" in self.headers.get_content_type()
        page = FieldParser(self.text if self.is_page else "")
        self.fields = page.fields
        self.hidden = page.hidden

    def json(self, *path: str | int) -> Any:
        try:
            value = json.loads(self.text)
            for key in path:
                value = value[key]
        except (ValueError, LookupError, TypeError):
            sys.exit(f"found no {list(path)} {self.source}")
        return value

    def header(self, name: str) -> str:
        return pick(self.headers.get_all(name, []), 0, f"header {name} {self.source}")

    def field(self, name: str, index: int = 0) -> str:
        return pick(self.fields.get(name, []), index, f"field {name} {self.source}")

    def find(self, pattern: str, index: int = 0, header: str = "") -> str:
        return pick(matches(pattern, self.header(header) if header else self.text), index, f"{pattern} {self.source}")

    def leaves(self, keys: str) -> list[str]:
        return re.findall(rf'(?i)"(?:{keys})":\s*"?(?!null)([\w.|+/=-]+)', self.text)

    def login(self, otherwise: str) -> str:
        for token in self.leaves("access_?token|auth_?token|jwt") + self.leaves("token|access"):
            return ("Token " if re.fullmatch("[0-9a-f]{40}", token) else "Bearer ") + token
        return otherwise


class FieldParser(HTMLParser):
    def __init__(self, html: str) -> None:
        super().__init__()
        self.fields: dict[str, list[str]] = {}
        self.hidden: dict[str, list[str]] = {}
        self.select: str | None = None
        self.feed(html)

    def handle_starttag(self, tag: str, attrs: list[tuple[str, str | None]]) -> None:
        attributes = {name: value or "" for name, value in attrs}
        name = self.select if tag == "option" else attributes.get("name")
        value = attributes.get("content" if tag == "meta" else "value")
        if tag == "select":
            self.select = name
        elif tag in ("input", "button", "option", "meta") and name and value is not None:
            self.fields.setdefault(name, []).append(value)
            if attributes.get("type") == "hidden":
                self.hidden.setdefault(name, []).append(value)


class Upload:
    def __init__(self, name: str, content_type: str, text: str | None = None) -> None:
        self.name = name
        self.content_type = content_type or "application/octet-stream"
        saved = Path(__file__).parent / "uploads" / Path(name).name
        if text is not None:
            self.content = text.encode()
        elif saved.is_file():
            self.content = saved.read_bytes()
        else:
            self.content = SAMPLE_PNG if content_type.startswith("image/") else b"sample\n"


def encode(form: Any = None, data: Any = None, multipart: Any = None, file: Any = None) -> tuple[str, bytes | None]:
    if form is not None:
        return "application/x-www-form-urlencoded", urlencode(form).encode()
    if data is not None:
        return "application/json", json.dumps(data).encode()
    if multipart is None:
        return (file.content_type, file.content) if file else ("", None)
    boundary = "holdover-part-boundary"
    escapes = str.maketrans({'"': "%22", "\r": "%0D", "\n": "%0A"})
    body = b""
    for name, value in multipart.items() if isinstance(multipart, dict) else multipart:
        head = f'--{boundary}\r\nContent-Disposition: form-data; name="{name.translate(escapes)}"'
        if isinstance(value, Upload):
            head += f'; filename="{value.name.translate(escapes)}"\r\nContent-Type: {value.content_type}'
        content = value.content if isinstance(value, Upload) else str(value).encode()
        body += head.encode() + b"\r\n\r\n" + content + b"\r\n"
    return f"multipart/form-data; boundary={boundary}", body + f"--{boundary}--\r\n".encode()


def escape(value: object) -> str:
    return quote(str(value), safe="")


def matches(pattern: str, text: str) -> list[str]:
    """Returns the different values at the place of `{}` or `{number}`. A `*` is any word."""
    value = r"""([^\s"'<>&;,?#\\""" + ("/" if "/{}" in pattern else "") + "]+)"
    regex = re.escape(pattern).replace(r"\*", "[A-Za-z0-9_%-]+").replace(r"\{\}", value)
    regex = regex.replace(r"\{number\}", "([0-9]+)")
    return [unquote(found) for found in dict.fromkeys(re.findall(regex, text))]


def find_in_mail(pattern: str) -> str:
    """Waits for a mail with the pattern, and takes the newest."""
    api = os.environ.get("MAIL_URL", "http://localhost:8025") + "/api/v1"
    for _ in range(TIMEOUT_S):
        time.sleep(1)
        for summary in json.load(urlopen(f"{api}/messages", timeout=TIMEOUT_S))["messages"]:
            mail = json.load(urlopen(f"{api}/message/{summary['ID']}", timeout=TIMEOUT_S))
            if found := matches(pattern, mail["HTML"] + "\n" + mail["Text"]):
                return found[0]
    sys.exit(f"found no mail with {pattern}")


def pick(values: list[str], index: int, what: str) -> str:
    return values[index] if -len(values) <= index < len(values) else sys.exit(f"found no {what}")


def secret(name: str) -> str:
    return os.environ.get(name) or sys.exit(f"set the variable {name}")


def not_recorded() -> NoReturn:
    sys.exit('replace not_recorded() with fields, such as {"title": "A", "photo": Upload("a.png", "image/png")}')


if __name__ == "__main__":
    session(Browser(secret("SERVER_URL")))
