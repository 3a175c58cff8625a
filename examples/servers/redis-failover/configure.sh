# Servers and Sentinels record a failover in their configuration, so it is kept in a volume.
set -e
exec >/data/redis.conf
echo 'dir /data
protected-mode no
jemalloc-bg-thread no'
case $HOSTNAME in
redis-*) echo 'appendonly yes
appendfsync always
save ""
repl-diskless-sync-delay 0
hz 2' ;;
sentinel-*) echo 'sentinel resolve-hostnames yes
sentinel monitor main redis-1 6379 2
sentinel down-after-milliseconds main 2000
sentinel failover-timeout main 5000' ;;
esac
[ "$HOSTNAME" != redis-2 ] || echo 'replicaof redis-1 6379'
