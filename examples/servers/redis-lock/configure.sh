# Servers and Sentinels record a failover in their configuration, so it is kept in a volume.
set -e
cd /data
echo 'dir /data
protected-mode no
jemalloc-bg-thread no' | tee sentinel.conf >redis.conf

# Every write is synced, so a restart cannot lose the lock.
echo 'appendonly yes
appendfsync always
save ""
repl-diskless-sync-delay 0
hz 2' >>redis.conf
[ "$HOSTNAME" = primary ] || echo 'replicaof primary 6379' >>redis.conf

echo 'sentinel resolve-hostnames yes
sentinel monitor main primary 6379 1
sentinel down-after-milliseconds main 2000
sentinel failover-timeout main 5000' >>sentinel.conf
