"""Serves the tracker in the first argument with Waitress, on the address in the second."""

import sys
import tempfile

from roundup.cgi.wsgi_handler import RequestDispatcher
from waitress import serve

# Python would find this directory by writing to it, which ends the boot image early.
tempfile.tempdir = "/tmp"
serve(RequestDispatcher(sys.argv[1]), listen=sys.argv[2], asyncore_loop_timeout=3600)
