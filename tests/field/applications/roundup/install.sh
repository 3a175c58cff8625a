#!/bin/sh
# Creates a classic tracker on SQLite in the directory $1, for the URL $2.
set -eu
admin="python3 packages/bin/roundup-admin -i $1"
$admin install classic sqlite \
  "tracker_web=$2,mail_domain=example.com,mail_host=localhost,mail_debug=/dev/null,password_pbkdf2_default_rounds=1000"
$admin initialise only-for-tests
