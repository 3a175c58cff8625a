//! SQL servers with their own command, account, port and replica, and their less common tables.

#![cfg(all(target_os = "linux", target_env = "gnu"))]

use std::fs;

use holdover::process::{MySql, Postgres};
use tempfile::TempDir;

use super::folder;
use super::lost_work::assert_run;
use super::tools::is_installed;

const RETRY: &str = "lose a response db -> app at INSERT orders";
const DOUBLED: &str = "FAILS shop: same-data";
const HOLDS: &str = "rule same-data: holds";
const UNREAD: &str = "NOT COMPARED: the data in db";

const ORDER: &str = "INSERT INTO orders (item, cents) VALUES ('mug', 500)";

/// Each user has another method of authentication.
const POSTGRES_SETUP: &str = r"
set -e
initdb --no-sync --no-locale --wal-segsize=1 -U postgres /data/db
printf 'host all %s all %s\n' postgres trust old md5 plain password all scram-sha-256 > /data/db/pg_hba.conf
postgres --single -D /data/db postgres <<END
CREATE TABLE orders (item text, cents int); CREATE TABLE private (note text);
CREATE USER shop SUPERUSER PASSWORD 'hunter2'; CREATE USER plain PASSWORD 'hunter3'; GRANT SELECT ON orders TO plain;
SET password_encryption = md5; CREATE USER old SUPERUSER PASSWORD 'hunter4';
END
";

/// The `client` repeats `statement` until it has succeeded. `keys` are those of the host `db`.
pub(super) fn system_file(name: &str, client: &str, statement: &str, keys: &str) -> String {
    format!(
        "name = '{name}'
         [clients.app]
         command = ['sh', '-c', 'until timeout 3 {client} \"$0\"; do sleep 1; done', {statement:?}]
         after = 'db'
         [hosts.db]
         {keys}"
    )
}

struct Shop {
    folder: TempDir,
    /// A command that takes a statement.
    client: &'static str,
}

impl Shop {
    /// `setup` is the text of the file with that name.
    fn new(setup: &str, client: &'static str) -> Self {
        let folder = folder();
        fs::write(folder.path().join("setup"), setup).unwrap();
        Self { folder, client }
    }

    #[track_caller]
    fn assert(&self, keys: &str, statement: &str, code: i32, parts: &[&str]) {
        let file = system_file("shop", self.client, statement, keys);
        fs::write(self.folder.path().join("holdover.toml"), file).unwrap();
        assert_run(self.folder.path(), RETRY, code, parts);
    }
}

/// The key that lets a host find PostgreSQL's programs.
fn postgres_path() -> String {
    let server = Postgres::new().locate().unwrap().canonicalize().unwrap();
    format!("env.PATH = '{}:/usr/bin:/bin'", server.parent().unwrap().display())
}

fn own_postgres() -> (Shop, String) {
    let keys = format!(
        "{}
         env.POSTGRES_USER = 'shop'
         env.POSTGRES_PASSWORD = 'hunter2'
         volumes = '/data'
         setup = ['sh', 'setup']
         command = ['postgres', '-D/data/db', '-h*', '-k', '', '-p', '6543', '-B4MB', '-cautovacuum=off', '-cbgwriter_delay=10s']
         ready.line = 'ready to accept'
         ",
        postgres_path()
    );
    (Shop::new(POSTGRES_SETUP, "psql -h db -p 6543 -U postgres -c"), keys)
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn a_server_from_a_command_is_read_with_its_own_account_or_named() {
    if is_installed(Postgres::new().locate()) {
        let (shop, keys) = own_postgres();
        shop.assert(&keys, ORDER, 0, &[UNREAD]);
        shop.assert(&(keys + "store = 'postgres'"), ORDER, 1, &[DOUBLED]);
    }
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn postgres_takes_each_kind_of_password_and_a_refusal_is_named() {
    if is_installed(Postgres::new().locate()) {
        let (shop, keys) = own_postgres();
        let login = |entries| format!("{keys}store = 'postgres'\nstore-login = {{ {entries} }}");
        let once = "INSERT INTO orders SELECT 'mug', 500 EXCEPT TABLE orders";
        shop.assert(&login("user = 'old', password = 'hunter4'"), once, 0, &[HOLDS]);
        shop.assert(
            &login("user = 'plain', password = 'hunter3'"),
            once,
            0,
            &[HOLDS, "did not compare `private`"],
        );
        shop.assert(
            &login("password = 'wrong'"),
            ORDER,
            0,
            &[UNREAD, "authentication failed", "`store-login`"],
        );
    }
}

#[test]
fn a_large_partitioned_table_is_compared() {
    if is_installed(Postgres::new().locate()) {
        let schema = "CREATE TABLE orders (item text, cents int) PARTITION BY LIST (item);
            CREATE TABLE others PARTITION OF orders DEFAULT;
            INSERT INTO orders SELECT 'old', generate_series(1, 12000);";
        let shop = Shop::new(schema, "psql -h db -U postgres -c");
        shop.assert("service = 'postgres'\ninit = 'setup'", ORDER, 1, &[DOUBLED]);
    }
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn the_primary_of_a_pair_is_read_and_its_replica_is_named() {
    if is_installed(Postgres::new().locate()) {
        let script = include_str!("../../../examples/servers/postgres-failover/standby.sh");
        let shop = Shop::new(&script.replace("primary", "db"), "psql -h db -U postgres -c");
        let keys = format!(
            "service = 'postgres'
             [hosts.standby]
             {}
             store = 'postgres'
             volumes = '/data'
             command = ['sh', 'setup']
             after = 'db'
             ready.line = 'ready to accept read-only'
             [clients.schema]
             command = ['psql', '-hdb', '-Upostgres', '-c', 'CREATE TABLE orders (item text, cents int)']
             after = 'standby'
             prepare = true",
            postgres_path()
        );
        shop.assert(&keys, ORDER, 1, &[DOUBLED]);
        let once = "INSERT INTO orders SELECT 'mug', 500 EXCEPT TABLE orders";
        shop.assert(&keys, once, 0, &[HOLDS, "standby is a replica"]);
    }
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn mariadb_has_its_versioned_tables_and_foreign_keys_read_with_a_password() {
    if is_installed(MySql::new().locate()) {
        let schema = "CREATE TABLE users (id int AUTO_INCREMENT PRIMARY KEY, name text);
            CREATE TABLE orders (item text, cents int, buyer int REFERENCES users (id)) WITH SYSTEM VERSIONING;
            CREATE USER shop IDENTIFIED BY 'hunter2'; GRANT SELECT ON app.* TO shop;";
        let shop = Shop::new(schema, "mariadb --no-defaults --skip-reconnect -h db -u root app -e");
        let keys = "service = 'mysql'\ninit = 'setup'\nstore-login = { user = 'shop', password = 'hunter2' }";
        shop.assert(keys, ORDER, 1, &[DOUBLED]);
        // The rollback gives the buyer another id.
        let transaction = "BEGIN; INSERT INTO users (name) VALUES ('ann'); \
            INSERT INTO orders VALUES ('mug', 500, last_insert_id()); COMMIT";
        shop.assert(keys, transaction, 0, &[HOLDS, "HOLDS", "tables without a grant"]);
    }
}

/// Neither byte is UTF-8, so a lossy reader would take both for one replacement character.
#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn mariadb_tells_two_binary_values_apart() {
    if is_installed(MySql::new().locate()) {
        let schema = "CREATE TABLE orders (id int PRIMARY KEY, token varbinary(16));
            INSERT INTO orders VALUES (1, X'F0');";
        let shop = Shop::new(schema, "mariadb --no-defaults --skip-reconnect -h db -u root app -e");
        let keys = "service = 'mysql'\ninit = 'setup'";
        let rotate = |token| {
            format!("INSERT INTO orders VALUES (1, 0) ON DUPLICATE KEY UPDATE token = {token}")
        };
        shop.assert(keys, &rotate("char(ascii(token) + 1)"), 1, &[DOUBLED, r"\xf2"]);
        shop.assert(keys, &rotate("char(241)"), 0, &[HOLDS]);
    }
}
