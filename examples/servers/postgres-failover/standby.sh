set -e
export PGDATA=/data/standby
[ -d $PGDATA ] || pg_basebackup -h primary -U postgres -D $PGDATA --write-recovery-conf --checkpoint=fast
# A power loss can leave an empty lock file, which the server refuses to replace.
[ ! -e $PGDATA/postmaster.pid ] || rm $PGDATA/postmaster.pid
exec postgres -h '*' -k '' -c shared_buffers=4MB -c recovery_init_sync_method=syncfs \
    -c autovacuum=off -c bgwriter_delay=10s -c max_logical_replication_workers=0
