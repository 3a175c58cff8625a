"""Adds a contact and then edits it. After each change, synchronizes until that succeeds."""

import time
from base64 import b64encode
from pathlib import Path
from urllib.request import Request, urlopen

import vdirsyncer.cli.tasks
import vdirsyncer.storage.dav

CONTACT = Path("/var/laptop/bob.vcf")
CARD = "BEGIN:VCARD\r\nVERSION:3.0\r\nUID:bob\r\nFN:Bob\r\nN:;Bob;;;\r\nTEL:{}\r\nEND:VCARD\r\n"
LOGIN = {"Authorization": "Basic " + b64encode(b"ann:unused").decode()}


def succeeds(*arguments):
    try:
        vdirsyncer.cli.app(["--config=vdirsyncer.ini", *arguments])
    except SystemExit as status:
        return not status.code


print("event=started")
assert succeeds("discover", "--no-list")
for phone in "111", "222":
    # A restart continues with the latest change.
    saved = CONTACT.read_text() if CONTACT.exists() else ""
    if phone not in saved and "222" not in saved:
        CONTACT.with_suffix(".tmp").write_text(CARD.format(phone))
        CONTACT.with_suffix(".tmp").replace(CONTACT)
    while not succeeds("sync"):
        time.sleep(60)
    time.sleep(1)
cards = urlopen(Request("http://dav:5232/ann/contacts/", headers=LOGIN), timeout=30).read()
if cards.count(b"BEGIN:VCARD") == 1 and b"TEL:222" in cards:
    print("event=synchronized")
