# Prints the code of each error that the stores return.
errors=$({
  psql -X -h db -U postgres -v VERBOSITY=verbose \
    -c BEGIN -c 'INSERT INTO orders VALUES (1)' -c 'UPDATE stock SET n = 1' -c ROLLBACK \
    -c 'BEGIN ISOLATION LEVEL SERIALIZABLE' -c 'UPDATE seats SET n = 1' -c ROLLBACK \
    -c 'DELETE FROM jobs'
  redis-cli -h cache get price
  redis-cli -h cache incr visits
} 2>&1 | grep -oE '40P01|40001|57P01|^LOADING|^READONLY' | paste -sd,)
echo "event=finished errors=${errors:-nothing}"
