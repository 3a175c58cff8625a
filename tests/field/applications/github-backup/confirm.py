"""Closes the connection halfway through a release asset. No later backup repairs the file."""

import json
import ssl
import subprocess
import tempfile
import threading
from http.server import BaseHTTPRequestHandler, HTTPServer
from pathlib import Path

from loopback import HOST, check, free_port

PORT = free_port()
CONTENT = b"The first half, and the second half."
ASSET = {"name": "notes.txt", "size": len(CONTENT), "url": f"https://{HOST}:{PORT}/asset"}
REPOSITORY = {"name": "notes", "full_name": "ann/notes", "has_wiki": False, "clone_url": "unused"}
RESPONSES = {
    "/api/v3/repos/ann/notes": json.dumps(REPOSITORY).encode(),
    "/api/v3/repos/ann/notes/releases": json.dumps(
        [{"tag_name": "v1", "assets": [ASSET]}]
    ).encode(),
    "/asset": CONTENT,
    "/api/v3/user": json.dumps({"login": "ann"}).encode(),
}


class GitHub(BaseHTTPRequestHandler):
    cuts_asset = True

    def do_GET(self) -> None:
        body = RESPONSES[self.path.partition("?")[0]]
        self.send_response_only(200)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body[:14] if body == CONTENT and self.cuts_asset else body)


def serve(directory: str) -> None:
    request = (
        "openssl req -x509 -newkey ed25519 -nodes -keyout key.pem -out cert.pem -subj /CN=test"
    )
    command = [*request.split(), "-addext", f"subjectAltName=IP:{HOST}"]
    subprocess.run(command, cwd=directory, check=True, capture_output=True)
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(f"{directory}/cert.pem", f"{directory}/key.pem")
    server = HTTPServer((HOST, PORT), GitHub)
    server.socket = context.wrap_socket(server.socket, server_side=True)
    threading.Thread(target=server.serve_forever, daemon=True).start()


def back_up(directory: str) -> bool:
    """Whether a full backup succeeds without a warning."""
    command = [
        "env",
        f"SSL_CERT_FILE={directory}/cert.pem",
        "python3",
        "-m",
        "github_backup",
        "ann",
    ]
    command += [f"--github-host={HOST}:{PORT}", f"--output-directory={directory}"]
    command += ["--repository=notes", "--releases", "--assets", "--log-level=warning"]
    return not subprocess.check_output(command, stderr=subprocess.STDOUT, timeout=60)


with tempfile.TemporaryDirectory() as directory:
    serve(directory)
    asset = Path(directory, "repositories/notes/releases/v1/notes.txt")
    check(back_up(directory), "a backup whose download is cut succeeds without a warning")
    check(asset.read_bytes() == CONTENT[:14], "the asset is truncated")
    GitHub.cuts_asset = False
    check(back_up(directory) and asset.read_bytes() != CONTENT, "the next backup leaves it so")
    asset.unlink()
    check(back_up(directory) and asset.read_bytes() == CONTENT, "deleting the file repairs it")
