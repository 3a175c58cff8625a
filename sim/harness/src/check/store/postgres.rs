//! Reads the rows of a PostgreSQL server, with the simple queries of its protocol.
//!
//! A driver would bring its own sockets, timers and randomness, and none of them is simulated.

use std::sync::Arc;

use holdover_engine::net::TcpStream;
use holdover_history::rows::{Extent, Row, Table};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _, BufReader};

use super::query::{listed_tables, malformed};
use super::{Read, Source, Store, Unread};

const PROTOCOL_3: u32 = 3 << 16;

/// These replace any of the database's or the role's own.
const SETTINGS: &str = "SET lock_timeout = '2s'; SET statement_timeout = 0; SET search_path = pg_catalog; \
    SET TimeZone = UTC; SET DateStyle = ISO; BEGIN ISOLATION LEVEL REPEATABLE READ READ ONLY";

const SERVER: &str = "SELECT pg_is_in_recovery() OR EXISTS (SELECT FROM pg_stat_get_wal_senders()), \
    current_setting('track_commit_timestamp'); \
    SELECT datname FROM pg_database WHERE datallowconn AND NOT datistemplate AND datname <> 'postgres' ORDER BY 1";

/// See [`listed_tables`]. Each partition would repeat its parent's rows.
const CATALOGUE: &str = "SELECT c.oid::regclass, concat_ws('.', current_database(), nspname, relname), \
    concat_ws('.', nullif(nspname, 'public'), relname), pg_relation_size(c.oid) > 262144, attname, \
    EXISTS (SELECT FROM pg_constraint WHERE conrelid = c.oid AND contype = 'p' AND attnum = ANY (conkey)), \
    attidentity <> '' OR atthasdef AND EXISTS (SELECT FROM pg_attrdef WHERE adrelid = c.oid AND adnum = attnum \
        AND pg_get_expr(adbin, adrelid) LIKE 'nextval(%'), \
    (SELECT min(confrelid)::regclass FROM pg_constraint WHERE conrelid = c.oid AND contype = 'f' \
        AND attnum = ANY (conkey)), \
    atttypid = ANY ('{date,time,timetz,timestamp,timestamptz}'::regtype[]) \
    FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace \
    JOIN pg_attribute ON attrelid = c.oid AND attnum > 0 AND NOT attisdropped \
    WHERE c.oid >= 16384 AND relkind IN ('r', 'p') AND NOT relispartition AND relpersistence <> 't' \
    ORDER BY nspname, relname, attnum";

const PARTITIONS: &str = "SELECT pg_partition_root(oid), concat_ws('.', relnamespace::regnamespace, relname) \
    FROM pg_class WHERE relispartition AND relkind IN ('r', 'p')";

/// Data is prepared without commit times, so only the run's own rows have one.
const IS_CHANGED: &str = "pg_xact_commit_timestamp(xmin) IS NOT NULL";

pub(super) struct Postgres;

impl Store for Postgres {
    fn tables<'a>(&'a self, source: &'a Source) -> Read<'a> {
        Box::pin(async { tables(&source.address(), &source.role()).await })
    }
}

/// The tables of every database.
async fn tables(address: &str, role: &Arc<str>) -> Result<Vec<Table>, Unread> {
    let mut session = Session::open(address, "postgres").await?;
    let results = session.query(SERVER).await?;
    let [facts, databases] = &results[..] else { return Err(malformed()) };
    let fact = |index: usize| facts.first()?.get(index)?.as_deref();
    if fact(0) == Some("t") {
        return Err(Unread::Replicated);
    }
    let has_commit_times = fact(1) == Some("on");
    let mut tables = session.tables(role, has_commit_times).await?;
    for name in databases.iter().flatten().flatten() {
        tables.extend(Session::open(address, name).await?.tables(role, has_commit_times).await?);
    }
    Ok(tables)
}

struct Session(BufReader<TcpStream>);

impl Session {
    async fn open(address: &str, database: &str) -> Result<Self, Unread> {
        let mut session = Self(BufReader::new(TcpStream::connect(address).await?));
        let options = format!("user\0postgres\0database\0{database}\0client_encoding\0UTF8\0\0");
        session.send(b"", &[&PROTOCOL_3.to_be_bytes()[..], options.as_bytes()].concat()).await?;
        session.results().await?;
        Ok(session)
    }

    /// Reads the session's database from one snapshot, and ends the session.
    async fn tables(
        mut self,
        role: &Arc<str>,
        has_commit_times: bool,
    ) -> Result<Vec<Table>, Unread> {
        let results = self.query(&format!("{SETTINGS}; {CATALOGUE}; {PARTITIONS}")).await?;
        let [catalogue, partitions] = <[_; 2]>::try_from(results).map_err(|_| malformed())?;
        let mut listed = listed_tables(role, catalogue)?;
        for row in partitions {
            if let [Some(root), Some(path)] = &row[..]
                && let Some(parent) = listed.iter_mut().find(|parent| parent.quoted == *root)
            {
                parent.table.partitions.push(path.clone());
            }
        }
        let plans = listed.iter().map(|table| match (table.is_large, has_commit_times) {
            (false, _) => (Extent::Whole, table.query('"', "true")),
            (true, true) => (Extent::Changed, table.query('"', IS_CHANGED)),
            (true, false) => (Extent::TooLarge, table.query('"', "false")),
        });
        let (extents, queries): (Vec<_>, Vec<_>) = plans.unzip();
        let results = self.query(&queries.join("; ")).await?;
        self.send(b"X", b"").await?;
        let tables = listed.into_iter().zip(results).zip(extents);
        Ok(tables.map(|((table, rows), extent)| table.with_rows(rows, extent)).collect())
    }

    async fn query(&mut self, statements: &str) -> Result<Vec<Vec<Row>>, Unread> {
        self.send(b"Q", format!("{statements}\0").as_bytes()).await?;
        self.results().await
    }

    async fn send(&mut self, tag: &[u8], body: &[u8]) -> Result<(), Unread> {
        let length = u32::try_from(body.len() + 4).map_err(|_| malformed())?;
        Ok(self.0.write_all(&[tag, &length.to_be_bytes(), body].concat()).await?)
    }

    /// The rows of each statement that returns any columns, until the server is ready again.
    async fn results(&mut self) -> Result<Vec<Vec<Row>>, Unread> {
        let mut results = Vec::<Vec<Row>>::new();
        loop {
            let tag = self.0.read_u8().await?;
            let length = self.0.read_u32().await?.saturating_sub(4);
            let mut body = Vec::new();
            (&mut self.0).take(length.into()).read_to_end(&mut body).await?;
            match tag {
                b'R' if body != [0; 4] => {
                    return Err(Unread::Failed("the user postgres needs a password".into()));
                }
                b'T' => results.push(Vec::new()),
                b'D' => results
                    .last_mut()
                    .ok_or_else(malformed)?
                    .push(row(&body).ok_or_else(malformed)?),
                b'E' => {
                    let mut fields = body.split(|byte| *byte == 0);
                    let message =
                        fields.find_map(|field| field.strip_prefix(b"M")).unwrap_or_default();
                    return Err(Unread::Failed(String::from_utf8_lossy(message).into()));
                }
                b'Z' => return Ok(results),
                _ => {}
            }
        }
    }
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
