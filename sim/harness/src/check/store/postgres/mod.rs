//! Reads the rows of a PostgreSQL server, and the changes that have led to them.

mod session;
mod stream;

use holdover_engine::world::guest::CHANGE_SLOT;
use holdover_history::changes::Stream;
use holdover_history::rows::{Extent, Row, Table};

use super::query::{listed_tables, malformed};
use super::{Contents, Read, Source, Store, Unread};
use session::Session;

/// These replace any of the database's or the role's own.
const SETTINGS: &str = "SET lock_timeout = '2s'; SET statement_timeout = 0; SET search_path = pg_catalog; \
    SET TimeZone = UTC; SET DateStyle = ISO; BEGIN ISOLATION LEVEL REPEATABLE READ READ ONLY";

const SERVER: &str = "SELECT pg_is_in_recovery() OR EXISTS (SELECT FROM pg_stat_get_wal_senders()), \
    current_setting('track_commit_timestamp'); \
    SELECT datname FROM pg_database WHERE datallowconn AND NOT datistemplate AND datname <> 'postgres' ORDER BY 1";

/// Whether the server is a replica, and whether it has one. A consumer of logical changes has a database.
const REPLICATION: &str = "SELECT pg_is_in_recovery(), EXISTS (SELECT FROM pg_stat_get_wal_senders() \
    JOIN pg_stat_get_activity(NULL) USING (pid) WHERE datid IS NULL)";

/// Whether a table is the application's. One that was created in single-user mode has an OID like the server's own.
const IS_OWN: &str = "nspname NOT IN ('pg_catalog', 'information_schema')";

/// The size of a table with its partitions and other heirs, whose rows a query of it returns.
const TOTAL_SIZE: &str = "CASE WHEN relhassubclass THEN (WITH RECURSIVE tree(id) AS (SELECT c.oid UNION \
    SELECT inhrelid FROM pg_inherits JOIN tree ON inhparent = id) SELECT sum(pg_relation_size(id)) FROM tree) \
    ELSE pg_relation_size(c.oid) END";

/// Of a larger table, only the changed rows are read.
const WHOLE_BYTES_MAX: u32 = 256 << 10;

/// The limit on a server that cannot tell which rows have changed.
const UNTRACKED_BYTES_MAX: u32 = 4 << 20;

/// The tables of which the user may see no rows, or only some.
const FORBIDDEN: &str = "SELECT oid::regclass FROM pg_class WHERE relkind IN ('r', 'p') AND \
    (row_security_active(oid) OR NOT has_table_privilege(oid, 'SELECT') OR NOT has_schema_privilege(relnamespace, 'USAGE'))";

/// See [`listed_tables`]. Each partition would repeat its parent's rows.
fn catalogue(bytes_max: u32) -> String {
    format!(
        "SELECT c.oid::regclass, concat_ws('.', current_database(), nspname, relname), \
    concat_ws('.', nullif(nspname, 'public'), relname), {TOTAL_SIZE} > {bytes_max}, attname, \
    EXISTS (SELECT FROM pg_constraint WHERE conrelid = c.oid AND contype = 'p' AND attnum = ANY (conkey)), \
    attidentity <> '' OR atthasdef AND EXISTS (SELECT FROM pg_attrdef WHERE adrelid = c.oid AND adnum = attnum \
        AND pg_get_expr(adbin, adrelid) LIKE 'nextval(%'), \
    (SELECT min(confrelid)::regclass FROM pg_constraint WHERE conrelid = c.oid AND contype = 'f' \
        AND attnum = ANY (conkey)), \
    atttypid = ANY ('{{date,time,timetz,timestamp,timestamptz}}'::regtype[]) \
    FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace \
    JOIN pg_attribute ON attrelid = c.oid AND attnum > 0 AND NOT attisdropped \
    WHERE {IS_OWN} AND relkind IN ('r', 'p') AND NOT relispartition AND relpersistence <> 't' \
    ORDER BY nspname, relname, attnum"
    )
}

const PARTITIONS: &str = "SELECT pg_partition_root(oid), concat_ws('.', relnamespace::regnamespace, relname) \
    FROM pg_class WHERE relispartition AND relkind IN ('r', 'p')";

/// Data is prepared without commit times, so only the run's own rows have one.
const IS_CHANGED: &str = "pg_xact_commit_timestamp(xmin) IS NOT NULL";

/// The server streams only what is on its disk. Without `synchronous_commit`, that takes up to 0.6 s by default.
const FLUSH_NS: u64 = 1_000_000_000;

const NO_SLOT: &str = "only the preset keeps them, with `wal_level = logical`, ten replication slots and the plugin \
    `test_decoding`";

pub(super) struct Postgres;

impl Store for Postgres {
    fn tables<'a>(&'a self, source: &'a Source) -> Read<'a> {
        Box::pin(contents(source))
    }
}

/// The tables and the changes of every database.
async fn contents(source: &Source) -> Result<Contents, Unread> {
    let first = source.database.login.database.as_deref().unwrap_or("postgres");
    let mut session = Session::open(source, first).await?;
    let slot =
        format!("SELECT database FROM pg_replication_slots WHERE slot_name = '{CHANGE_SLOT}'");
    let results = session.query(&format!("{SERVER}; {slot}")).await?;
    let [facts, databases, slot] = &results[..] else { return Err(malformed()) };
    if is_set(facts, 0) {
        let replication = session.query(REPLICATION).await?.concat();
        if is_set(&replication, 0) {
            return Err(Unread::Replica);
        }
        source.has_replica.set(is_set(&replication, 1));
    }
    let has_commit_times = is_set(facts, 1);
    let slot_owner = slot.iter().flatten().flatten().next();
    let mut tables = Vec::new();
    let mut stream = if slot_owner.is_some() {
        Ok(Stream { lag_ns: FLUSH_NS, ..Stream::default() })
    } else {
        Err(NO_SLOT.to_owned())
    };
    let others = databases.iter().flatten().flatten().map(String::as_str).chain(["postgres"]);
    let mut first_session = Some(session);
    for name in [first].into_iter().chain(others.filter(|name| *name != first)) {
        let opened = match first_session.take() {
            Some(session) => Ok(session),
            None => Session::open(source, name).await,
        };
        let mut session = match opened {
            Ok(session) => session,
            Err(Unread::Refused(_)) => {
                let path = format!("{name}.*");
                tables.push(Table::empty(&source.role(), path.clone(), path, Extent::Forbidden));
                continue;
            }
            Err(unread) => return Err(unread),
        };
        let own = read_tables(&mut session, source, has_commit_times).await?;
        if let (Ok(whole), Some(owner), false) = (&mut stream, &slot_owner, own.is_empty()) {
            match stream::read(&mut session, name, owner).await {
                Ok(decoded) => {
                    whole.commits.extend(decoded.commits);
                    whole.omitted_tables.extend(decoded.omitted_tables);
                }
                Err(Unread::Failed(reason) | Unread::Refused(reason)) => stream = Err(reason),
                Err(unread) => return Err(unread),
            }
        }
        tables.extend(own);
        session.close().await?;
    }
    Ok(Contents { tables, read_stream: Some(Box::new(|_| stream)) })
}

/// Whether a column of the first row is true, or a setting that is on.
fn is_set(rows: &[Row], column: usize) -> bool {
    matches!(rows.first().and_then(|row| row.get(column)?.as_deref()), Some("t" | "on"))
}

/// Reads a session's database from one snapshot.
async fn read_tables(
    session: &mut Session,
    source: &Source,
    has_commit_times: bool,
) -> Result<Vec<Table>, Unread> {
    let bytes_max = if has_commit_times { WHOLE_BYTES_MAX } else { UNTRACKED_BYTES_MAX };
    let listing = format!("{}; {PARTITIONS}; {FORBIDDEN}", catalogue(bytes_max));
    let mut results = session.query(&format!("{SETTINGS}; {listing}")).await?.into_iter();
    let mut listed = listed_tables(&source.role(), results.next().ok_or_else(malformed)?)?;
    for row in results.next().ok_or_else(malformed)? {
        if let [Some(root), Some(path)] = &row[..]
            && let Some(parent) = listed.iter_mut().find(|parent| parent.quoted == *root)
        {
            parent.table.partitions.push(path.clone());
        }
    }
    let forbidden: Vec<String> = results.flatten().flatten().flatten().collect();
    let plans = listed.iter().map(|table| match (table.is_large, has_commit_times) {
        _ if forbidden.contains(&table.quoted) => {
            (Extent::Forbidden, "SELECT 1 WHERE false".into())
        }
        (false, _) => (Extent::Whole, table.query('"', "true")),
        (true, true) => (Extent::Changed, table.query('"', IS_CHANGED)),
        (true, false) => (Extent::TooLarge, table.query('"', "false")),
    });
    let (extents, queries): (Vec<_>, Vec<String>) = plans.unzip();
    let results = session.query(&queries.join("; ")).await?;
    let tables = listed.into_iter().zip(results).zip(extents);
    Ok(tables.map(|((table, rows), extent)| table.with_rows(rows, extent)).collect())
}
