"""Repeats a full backup, as cron would, until it has the issue's comment and the release's asset."""

import json
import socket
import sys
import time
from pathlib import Path

from github_backup.cli import main

REPOSITORY = Path("/var/backup/repositories/notes")
ASSET = REPOSITORY / "releases/v1/notes.txt"

sys.argv[1:] = ["ann", "--repository=notes", "--output-directory=/var/backup"]
sys.argv += ["--issues", "--issue-comments", "--releases", "--assets"]
# The program sets no timeout, and a silent connection would hide other bugs.
socket.setdefaulttimeout(30)

print("event=started")
while True:
    main()
    if json.loads((REPOSITORY / "issues/1.json").read_text())["comment_data"]:
        print("event=issue-saved")
    if ASSET.exists() and ASSET.read_text() == "The first half, and the second half.":
        print("event=asset-saved")
        break
    time.sleep(60)
