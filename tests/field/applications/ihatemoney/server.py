"""Serves I Hate Money with Waitress, on the address in the first argument."""

import os
import sys
import tempfile

from ihatemoney.run import create_app
from waitress import serve

# Python would find this directory by writing to it, which ends the boot image early.
tempfile.tempdir = "/tmp"
os.environ["IHATEMONEY_SETTINGS_FILE_PATH"] = os.path.abspath("settings.py")
serve(create_app(), listen=sys.argv[1], asyncore_loop_timeout=3600)
