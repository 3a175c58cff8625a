# Fails unless each variable has the value that its key in holdover.toml selects.
set -ex
[ "$FIRST $LAYERED" = "first late" ]
[ "$EXPANDED|$DOTENV|$RAW|$NODE" = 'north-east|north-$unset|"kept" # too|in ticks' ]
[ "$LOGIN $DATABASE $SCHEMA" = "reader shop sales" ]
[ "$REGION $IMAGE $PROGRAM $OPTION" = "south shop:1 serve --fast" ]

# The stand-in accepts the next version, and only once.
put() {
  exec 3<>/dev/tcp/api/80
  printf 'PUT /pages/1 HTTP/1.0\r\nContent-Type: application/json\r\nContent-Length: 24\r\n\r\n{"version":1,"text":"%s"}' "$1" >&3
  read -r _ status _ <&3
}
sleep 1
put a && [ "$status" -lt 300 ] || exit 1
put b && [ "$status" -ge 400 ] || exit 1
