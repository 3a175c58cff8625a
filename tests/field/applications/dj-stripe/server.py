"""Serves the site with Waitress, on the address in the first argument."""

import sys
import tempfile
from importlib import import_module

from django.core.wsgi import get_wsgi_application
from waitress import serve

# Python would find this directory by writing to it, which ends the boot image early.
tempfile.tempdir = "/tmp"
application = get_wsgi_application()
import_module("shop")  # Otherwise each run would import it, at its first request.
serve(application, listen=sys.argv[1], asyncore_loop_timeout=3600)
