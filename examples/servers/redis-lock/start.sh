# Redis refuses a log that a power loss has torn, and asks its operator for this repair.
for log in /data/*/*.incr.aof; do
    [ ! -s "$log" ] || echo y | redis-check-aof --fix "$log" >/dev/null
done
[ "$HOSTNAME" = standby ] || exec redis-server /data/redis.conf

# The host restarts if either process exits.
redis-server /data/redis.conf &
sleep 0.1 # lets the replica connect before the Sentinel looks for it
redis-server /data/sentinel.conf --sentinel &
wait -n
