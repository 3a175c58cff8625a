# Redis refuses a log that a power loss has torn, and asks its operator for this repair.
for log in /data/*/*.incr.aof; do
    [ ! -s "$log" ] || echo y | redis-check-aof --fix "$log" >/dev/null
done
exec redis-server /data/redis.conf
