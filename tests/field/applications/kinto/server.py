"""Serves Kinto with Waitress, as `kinto start` does, on the address in the first argument."""

import sys
import tempfile

from pyramid.paster import get_app
from waitress import serve

# Python would find this directory by writing to it, which ends the boot image early.
tempfile.tempdir = "/tmp"
serve(get_app("kinto.ini"), listen=sys.argv[1], asyncore_loop_timeout=3600)
