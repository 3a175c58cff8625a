//! Reads the rows of a PostgreSQL server, with the simple queries of its protocol.
//!
//! A driver would bring its own sockets, timers and randomness, and none of them is simulated.

use holdover_engine::net::TcpStream;
use holdover_history::rows::{Extent, Row, Table};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _, BufReader};

use super::query::{listed_tables, malformed, without_reader};
use super::{Read, Source, Store, Unread, password};

const PROTOCOL_3: u32 = 3 << 16;

/// The codes with which a server asks for a password, or accepts it.
const ACCEPTED: u32 = 0;
const CLEARTEXT: u32 = 3;
const MD5: u32 = 5;
const SASL: u32 = 10;
const SASL_CONTINUE: u32 = 11;
const SASL_FINAL: u32 = 12;

/// PostgreSQL takes the user from the start-up message instead.
const SCRAM_FIRST: &str = "n=,r=holdover";

/// The SQLSTATEs of an unknown user, a wrong password, an unknown database and a missing privilege.
const REFUSALS: [&str; 4] = ["28000", "28P01", "3D000", "42501"];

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

pub(super) struct Postgres;

impl Store for Postgres {
    fn tables<'a>(&'a self, source: &'a Source) -> Read<'a> {
        Box::pin(tables(source))
    }
}

/// The tables of every database.
async fn tables(source: &Source) -> Result<Vec<Table>, Unread> {
    let first = source.database.login.database.as_deref().unwrap_or("postgres");
    let mut session = Session::open(source, first).await?;
    let results = session.query(SERVER).await?;
    let [facts, databases] = &results[..] else { return Err(malformed()) };
    if is_set(facts, 0) {
        let replication = session.query(REPLICATION).await?.concat();
        if is_set(&replication, 0) {
            return Err(Unread::Replica);
        }
        source.has_replica.set(is_set(&replication, 1));
    }
    let has_commit_times = is_set(facts, 1);
    let mut tables = session.tables(source, has_commit_times).await?;
    let names = databases.iter().flatten().flatten().map(String::as_str).chain(["postgres"]);
    for name in names.filter(|name| *name != first) {
        match Session::open(source, name).await {
            Ok(session) => tables.extend(session.tables(source, has_commit_times).await?),
            Err(Unread::Refused(_)) => {
                let path = format!("{name}.*");
                tables.push(Table::empty(&source.role(), path.clone(), path, Extent::Forbidden));
            }
            Err(unread) => return Err(unread),
        }
    }
    Ok(tables)
}

/// Whether a column of the first row is true, or a setting that is on.
fn is_set(rows: &[Row], column: usize) -> bool {
    matches!(rows.first().and_then(|row| row.get(column)?.as_deref()), Some("t" | "on"))
}

struct Session(BufReader<TcpStream>);

impl Session {
    async fn open(source: &Source, database: &str) -> Result<Self, Unread> {
        let login = &source.database.login;
        let user = login.user.as_deref().unwrap_or("postgres");
        let mut session = Self(BufReader::new(TcpStream::connect(&*source.address()).await?));
        let options = format!("user\0{user}\0database\0{database}\0client_encoding\0UTF8\0\0");
        session.send(b"", &[&PROTOCOL_3.to_be_bytes()[..], options.as_bytes()].concat()).await?;
        session.log_in(user, &login.password).await?;
        Ok(session)
    }

    /// Answers the server's challenges until it is ready.
    async fn log_in(&mut self, user: &str, password: &str) -> Result<(), Unread> {
        loop {
            let body = match self.receive().await? {
                (b'R', body) => body,
                (b'E', body) if REFUSALS.contains(&&*error_field(&body, b'C')) => {
                    return Err(Unread::Refused(error_field(&body, b'M')));
                }
                (b'E', body) => return Err(Unread::Failed(error_field(&body, b'M'))),
                (b'Z', _) => return Ok(()),
                _ => continue,
            };
            let (code, challenge) = body.split_first_chunk().ok_or_else(malformed)?;
            let answer = match u32::from_be_bytes(*code) {
                ACCEPTED | SASL_FINAL => continue,
                _ if password.is_empty() => {
                    return Err(Unread::Refused(format!("the user {user} needs a password")));
                }
                CLEARTEXT => format!("{password}\0").into_bytes(),
                MD5 => (password::salted_md5(user, password, challenge) + "\0").into_bytes(),
                SASL => {
                    let first = format!("n,,{SCRAM_FIRST}");
                    let length = u32::try_from(first.len()).expect("it is a short constant");
                    [&b"SCRAM-SHA-256\0"[..], &length.to_be_bytes(), first.as_bytes()].concat()
                }
                SASL_CONTINUE => {
                    let challenge = String::from_utf8_lossy(challenge);
                    password::scram(password, SCRAM_FIRST, &challenge)
                        .ok_or_else(malformed)?
                        .into_bytes()
                }
                _ => {
                    return Err(Unread::Refused(format!(
                        "the user {user} cannot log in with a password"
                    )));
                }
            };
            self.send(b"p", &answer).await?;
        }
    }

    /// Reads the session's database from one snapshot, and ends the session.
    async fn tables(
        mut self,
        source: &Source,
        has_commit_times: bool,
    ) -> Result<Vec<Table>, Unread> {
        let bytes_max = if has_commit_times { WHOLE_BYTES_MAX } else { UNTRACKED_BYTES_MAX };
        let listing = format!("{}; {PARTITIONS}; {FORBIDDEN}", catalogue(bytes_max));
        let mut results = self.query(&format!("{SETTINGS}; {listing}")).await?.into_iter();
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
        let results = self.query(&queries.join("; ")).await?;
        self.send(b"X", b"").await?;
        let tables = listed.into_iter().zip(results).zip(extents);
        Ok(tables.map(|((table, rows), extent)| table.with_rows(rows, extent)).collect())
    }

    /// The rows of each statement that returns any columns.
    async fn query(&mut self, statements: &str) -> Result<Vec<Vec<Row>>, Unread> {
        self.send(b"Q", format!("{statements}\0").as_bytes()).await?;
        let mut results = Vec::<Vec<Row>>::new();
        loop {
            match self.receive().await? {
                (b'T', _) => results.push(Vec::new()),
                (b'D', body) => results
                    .last_mut()
                    .ok_or_else(malformed)?
                    .push(row(&body).ok_or_else(malformed)?),
                (b'E', body) => return Err(Unread::Failed(error_field(&body, b'M'))),
                (b'Z', _) => return Ok(results),
                _ => {}
            }
        }
    }

    async fn send(&mut self, tag: &[u8], body: &[u8]) -> Result<(), Unread> {
        let length = u32::try_from(body.len() + 4).map_err(|_| malformed())?;
        Ok(self.0.write_all(&[tag, &length.to_be_bytes(), body].concat()).await?)
    }

    /// The tag and the body of the next message.
    async fn receive(&mut self) -> Result<(u8, Vec<u8>), Unread> {
        let tag = self.0.read_u8().await?;
        let length = self.0.read_u32().await?.saturating_sub(4);
        let mut body = Vec::new();
        (&mut self.0).take(length.into()).read_to_end(&mut body).await?;
        Ok((tag, body))
    }
}

fn error_field(body: &[u8], tag: u8) -> String {
    let field = body.split(|byte| *byte == 0).find_map(|field| field.strip_prefix(&[tag]));
    without_reader(&String::from_utf8_lossy(field.unwrap_or_default()))
}

fn row(mut body: &[u8]) -> Option<Row> {
    let mut row = Row::new();
    for _ in 0..u16::from_be_bytes(*body.split_off(..2)?.first_chunk()?) {
        let value = match usize::try_from(i32::from_be_bytes(*body.split_off(..4)?.first_chunk()?))
        {
            Ok(length) => Some(String::from_utf8_lossy(body.split_off(..length)?).into()),
            Err(_) => None,
        };
        row.push(value);
    }
    Some(row)
}
