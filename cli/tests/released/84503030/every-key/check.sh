# Fails unless the keys of the system file have had their effects.
set -eux
[ "$1" = 'till hello there ${literal}' ]
[ "$NOTES_TOKEN" = made-up-token ]
[ "$(cat /etc/app/motd)" = mounted ]
[ "$(date +%F)" = 2027-06-01 ]
[ "$(python3 -S request.py GET localhost)" = "set-up migrated stopped" ]
