#!/bin/sh
# Starts as root, as official images do. SWITCH is the command that changes the user.
set -e
if [ "$(id -u)" = 0 ]; then
  chown -R app:app /data
  exec $SWITCH "$0" "$@"
fi
[ -e /data/count ] || : >/data/count
exec "$@"
