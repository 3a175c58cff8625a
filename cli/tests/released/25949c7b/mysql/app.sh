# Prints the code of a lock timeout, if there is one.
error=$(mariadb --no-defaults -h db -u root app -e 'BEGIN; UPDATE stock SET n = 1; COMMIT' 2>&1 | grep -o 1205)
echo "event=finished error=${error:-nothing}"
