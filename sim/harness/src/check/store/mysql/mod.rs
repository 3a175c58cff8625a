//! Reads the rows of a MariaDB or MySQL server, with the text queries of its protocol, and the changes that have led to them.

mod binlog;
mod columns;

use holdover_engine::net::TcpStream;
use holdover_history::changes::Stream;
use holdover_history::rows::{Extent, Row, Table};
use holdover_history::stored_text;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _, BufReader};

use self::columns::{Cursor, Form, Forms};
use super::log_files::LogFiles;
use super::query::{Listed, listed_tables, malformed, without_reader};
use super::{Contents, Read, Source, Store, Unread, password};
use crate::database::Database;
use crate::world::World;

/// `CLIENT_LONG_PASSWORD`, `CLIENT_PROTOCOL_41` and `CLIENT_SECURE_CONNECTION`.
const CAPABILITIES: u32 = 0x8201;
const CLIENT_PLUGIN_AUTH: u32 = 0x8_0000;
const UTF8MB4: u8 = 45;

/// A longer payload continues in the next packet.
const PACKET_BYTES_MAX: usize = 0xff_ffff;

const QUIT: u8 = 1;
const QUERY: u8 = 3;

const OK: u8 = 0;
const NULL: u8 = 0xfb;
const END: u8 = 0xfe;
const ERROR: u8 = 0xff;

/// The packets of a login, and the steps of `caching_sha2_password`.
const MORE_DATA: u8 = 1;
const SWITCH_PLUGIN: u8 = 0xfe;
const REQUEST_KEY: u8 = 2;
const IS_CACHED: u8 = 3;
const IS_UNCACHED: u8 = 4;

const NONCE_BYTES: usize = 20;
const NATIVE_PLUGIN: &str = "mysql_native_password";

/// The errors that deny access to a user or its host, or to a table or column, or that demand TLS or another plugin.
const REFUSALS: [u16; 8] = [1044, 1045, 1130, 1142, 1143, 1251, 1698, 3159];

const SETTINGS: [&str; 2] = [
    "SET lock_wait_timeout = 2, time_zone = '+00:00'",
    "START TRANSACTION WITH CONSISTENT SNAPSHOT",
];

/// Whether the server is a replica, as MariaDB and MySQL name those threads, and whether it has one.
const REPLICATION: &str = "SELECT max(command LIKE 'Slave%' OR user = 'system user' AND command = 'Connect'), \
    max(command LIKE 'Binlog Dump%') FROM information_schema.processlist";

/// The catalogue omits the tables that a user may not read. One who may read this table is assumed to see them all.
const PRIVILEGED: &str = "SELECT 1 FROM mysql.db LIMIT 0";

/// The path of a table, one of its columns, and the path of the table that it refers to.
const FOREIGN_KEYS: &str = "SELECT concat(table_schema, '.', table_name), column_name, \
    concat(referenced_table_schema, '.', referenced_table_name) FROM information_schema.key_column_usage \
    WHERE referenced_table_name IS NOT NULL \
    AND table_schema NOT IN ('information_schema', 'mysql', 'performance_schema', 'sys') ORDER BY 1, 2, 3";

/// See [`listed_tables`]. The server's estimate of a table's rows spares reading a large one.
const CATALOGUE: &str = "SELECT concat('`', replace(table_schema, '`', '``'), '`.`', \
    replace(table_name, '`', '``'), '`'), concat(table_schema, '.', table_name), table_name, table_rows > 20000, \
    column_name, column_key = 'PRI', extra LIKE '%auto_increment%', '', \
    data_type IN ('date', 'time', 'datetime', 'timestamp') \
    FROM information_schema.columns JOIN information_schema.tables USING (table_schema, table_name) \
    WHERE table_type IN ('BASE TABLE', 'SYSTEM VERSIONED') \
    AND columns.table_schema NOT IN ('information_schema', 'mysql', 'performance_schema', 'sys') \
    AND tables.table_schema NOT IN ('information_schema', 'mysql', 'performance_schema', 'sys') \
    ORDER BY 1, ordinal_position";

/// The tables of which the binary log lacks changes, because a foreign key makes those or a crash may undo them.
const OMITTED: &str = "SELECT concat(constraint_schema, '.', table_name) FROM information_schema.referential_constraints \
    WHERE constraint_schema NOT IN ('information_schema', 'mysql', 'performance_schema', 'sys') \
    AND (delete_rule NOT IN ('RESTRICT', 'NO ACTION') OR update_rule NOT IN ('RESTRICT', 'NO ACTION')) \
    UNION SELECT concat(table_schema, '.', table_name) FROM information_schema.tables \
    WHERE table_schema NOT IN ('information_schema', 'mysql', 'performance_schema', 'sys') \
    AND (engine <> 'InnoDB' OR table_type = 'SYSTEM VERSIONED')";

/// The columns whose values the log does not suffice to print, each with its table's path, its type, and whether it is
/// in the primary key.
const ODD_COLUMNS: &str = "SELECT concat(table_schema, '.', table_name), column_name, data_type, column_key = 'PRI' \
    FROM information_schema.columns WHERE table_schema NOT IN ('information_schema', 'mysql', 'performance_schema', 'sys') \
    AND (data_type IN ('binary', 'uuid', 'inet4', 'inet6', 'float', 'double') OR column_type LIKE '%zerofill%' \
    OR character_set_name NOT IN ('ascii', 'utf8', 'utf8mb3', 'utf8mb4'))";

const NO_LOG: &str =
    "only the preset keeps them, unless its settings have a binary log or weaker commits";

#[derive(Default)]
pub(super) struct MySql {
    logs: LogFiles,
}

impl Store for MySql {
    fn tables<'a>(&'a self, source: &'a Source) -> Read<'a> {
        Box::pin(contents(source, self.logs.clone()))
    }

    fn watch(&self, world: &mut World, owners: Vec<Database>) {
        self.logs.watch(world, owners, binlog::LOG);
    }
}

/// The tables and the changes of every database.
async fn contents(source: &Source, logs: LogFiles) -> Result<Contents, Unread> {
    let mut session = Session::open(source).await?;
    session.check_replication(source).await?;
    for setting in SETTINGS {
        session.query(setting).await?;
    }
    let mut tables = Vec::new();
    for table in session.list(source).await? {
        if table.is_large {
            tables.push(table.with_rows(Vec::new(), Extent::TooLarge));
            continue;
        }
        tables.push(match session.query(&table.query('`', "true")).await {
            Err(Unread::Refused(_)) => table.with_rows(Vec::new(), Extent::Forbidden),
            rows => table.with_rows(rows?, Extent::Whole),
        });
    }
    if source.database.login.user.is_some() && session.query(PRIVILEGED).await.is_err() {
        let name = "tables without a grant";
        tables.push(Table::empty(&source.role(), name.into(), name.into(), Extent::Forbidden));
    }
    let (omitted_tables, forms) =
        if logs.exist(&source.host) { session.oddities().await? } else { Default::default() };
    session.send(0, &[QUIT]).await?;
    let host = source.host.clone();
    let read_stream = move |world: &World| {
        let files: Vec<_> = logs.read(world, &host).into_values().collect();
        if files.is_empty() {
            return Err(NO_LOG.into());
        }
        let commits = binlog::commits(&files, &forms)?;
        Ok(Stream {
            commits,
            omitted_tables,
            omits_equal_values: true,
            switch: Some("sql_log_bin"),
            ..Stream::default()
        })
    };
    Ok(Contents { tables, read_stream: Some(Box::new(read_stream)) })
}

struct Session {
    stream: BufReader<TcpStream>,
    /// The number of an answer to the latest packet.
    next_sequence: u8,
}

impl Session {
    async fn open(source: &Source) -> Result<Self, Unread> {
        let login = &source.database.login;
        let user = login.user.as_deref().unwrap_or("root");
        let stream = BufReader::new(TcpStream::connect(&*source.address()).await?);
        let mut session = Self { stream, next_sequence: 0 };
        let nonce = nonce_of(&session.receive().await?).ok_or_else(malformed)?;
        let proof = proof(NATIVE_PLUGIN, &login.password, &nonce)?;
        let capabilities = CAPABILITIES | CLIENT_PLUGIN_AUTH;
        let mut account = format!("{user}\0").into_bytes();
        account.push(u8::try_from(proof.len()).expect("a proof is one hash"));
        account.extend(proof);
        account.extend(NATIVE_PLUGIN.bytes().chain([0]));
        let size = 0_u32.to_le_bytes();
        let response = [&capabilities.to_le_bytes()[..], &size, &[UTF8MB4], &[0; 23], &account];
        session.send(1, &response.concat()).await?;
        session.log_in(&login.password, nonce).await?;
        Ok(session)
    }

    /// Answers the server's further challenges until it accepts the user.
    async fn log_in(&mut self, password: &str, mut nonce: Vec<u8>) -> Result<(), Unread> {
        loop {
            let answer = match &self.receive().await?[..] {
                [OK, ..] => return Ok(()),
                [SWITCH_PLUGIN, request @ ..] => {
                    let (plugin, data) = split_text(request).ok_or_else(malformed)?;
                    nonce = data.iter().copied().take(NONCE_BYTES).collect();
                    proof(&String::from_utf8_lossy(plugin), password, &nonce)?
                }
                [MORE_DATA, IS_CACHED] => continue,
                [MORE_DATA, IS_UNCACHED] => vec![REQUEST_KEY],
                [MORE_DATA, key @ ..] => {
                    password::encrypted(password, &nonce, &String::from_utf8_lossy(key))
                        .ok_or_else(|| {
                            Unread::Refused("its RSA key cannot encrypt the password".into())
                        })?
                }
                _ => return Err(malformed()),
            };
            self.send(self.next_sequence, &answer).await?;
        }
    }

    /// Fails unless the server's own rows are to be read.
    async fn check_replication(&mut self, source: &Source) -> Result<(), Unread> {
        let flags = self.query(REPLICATION).await?.concat();
        let flags = <[_; 2]>::try_from(flags).map_err(|_| malformed())?;
        match flags.map(|flag| flag.as_deref() == Some("1")) {
            // Two servers may follow each other, and then neither is the primary.
            [true, true] => Err(Unread::Replicated),
            [true, false] => Err(Unread::Replica),
            [false, has_replica] => {
                source.has_replica.set(has_replica);
                Ok(())
            }
        }
    }

    async fn list(&mut self, source: &Source) -> Result<Vec<Listed>, Unread> {
        let columns = self.query(CATALOGUE).await?;
        let mut listed = listed_tables(&source.role(), columns)?;
        for key in self.query(FOREIGN_KEYS).await? {
            if let [Some(path), Some(name), parent] = &key[..]
                && let Some(child) = listed.iter_mut().find(|child| child.table.path == *path)
                && let Some(column) =
                    child.table.columns.iter_mut().find(|column| column.name == *name)
            {
                column.parent.clone_from(parent);
            }
        }
        Ok(listed)
    }

    /// The paths of the tables whose changes the binary log does not show exactly, and what it lacks about the others.
    async fn oddities(&mut self) -> Result<(Vec<String>, Forms), Unread> {
        let mut omitted: Vec<_> =
            self.query(OMITTED).await?.into_iter().flatten().flatten().collect();
        let mut forms = Forms::new();
        for column in self.query(ODD_COLUMNS).await? {
            let values: Vec<_> = column.into_iter().flatten().collect();
            let [path, name, kind, is_key] = <[_; 4]>::try_from(values).map_err(|_| malformed())?;
            match &*kind {
                "binary" => drop(forms.insert((path, name), Form::Binary)),
                "uuid" => drop(forms.insert((path, name), Form::Uuid)),
                _ if is_key == "1" => omitted.push(path),
                _ => {}
            }
        }
        Ok((omitted, forms))
    }

    async fn query(&mut self, statement: &str) -> Result<Vec<Row>, Unread> {
        self.send(0, &[&[QUERY], statement.as_bytes()].concat()).await?;
        let mut rows = Vec::new();
        if self.receive().await?.first() == Some(&OK) {
            return Ok(rows);
        }
        // The definitions of the columns.
        while self.receive_item().await?.is_some() {}
        while let Some(packet) = self.receive_item().await? {
            rows.push(row(&packet).ok_or_else(malformed)?);
        }
        Ok(rows)
    }

    async fn send(&mut self, sequence: u8, payload: &[u8]) -> Result<(), Unread> {
        let length = payload.len().to_le_bytes();
        Ok(self.stream.write_all(&[&length[..3], &[sequence], payload].concat()).await?)
    }

    /// The next packet of a list, or `None` at its end.
    async fn receive_item(&mut self) -> Result<Option<Vec<u8>>, Unread> {
        let packet = self.receive().await?;
        let is_end = packet.first() == Some(&END) && packet.len() < 9;
        Ok((!is_end).then_some(packet))
    }

    async fn receive(&mut self) -> Result<Vec<u8>, Unread> {
        let mut payload = Vec::new();
        loop {
            let header = self.stream.read_u32_le().await?;
            self.next_sequence = header.to_le_bytes()[3].wrapping_add(1);
            let length = header as usize & PACKET_BYTES_MAX;
            let start = payload.len();
            payload.resize(start + length, 0);
            self.stream.read_exact(&mut payload[start..]).await?;
            if length < PACKET_BYTES_MAX {
                break;
            }
        }
        let [ERROR, low, high, message @ ..] = &payload[..] else { return Ok(payload) };
        let message = match message {
            [b'#', _, _, _, _, _, after_state @ ..] => after_state,
            _ => message,
        };
        let message = without_reader(&String::from_utf8_lossy(message));
        if REFUSALS.contains(&u16::from_le_bytes([*low, *high])) {
            return Err(Unread::Refused(message));
        }
        Err(Unread::Failed(message))
    }
}

/// The bytes before and after the first NUL.
fn split_text(data: &[u8]) -> Option<(&[u8], &[u8])> {
    let end = memchr::memchr(0, data)?;
    Some((&data[..end], &data[end + 1..]))
}

/// A greeting has its nonce in two parts, at fixed distances from the server's version.
fn nonce_of(greeting: &[u8]) -> Option<Vec<u8>> {
    let (_, fields) = split_text(greeting)?;
    Some([fields.get(4..12)?, fields.get(31..43)?].concat())
}

fn proof(plugin: &str, password: &str, nonce: &[u8]) -> Result<Vec<u8>, Unread> {
    match plugin {
        _ if password.is_empty() => Ok(Vec::new()),
        NATIVE_PLUGIN => Ok(password::native(password, nonce)),
        "caching_sha2_password" => Ok(password::cached_sha2(password, nonce)),
        _ => Err(Unread::Refused(format!(
            "the user needs the plugin {plugin}, instead of {NATIVE_PLUGIN} or caching_sha2_password"
        ))),
    }
}

fn row(packet: &[u8]) -> Option<Row> {
    let mut rest = Cursor(packet);
    let mut row = Row::new();
    while let Some(first) = rest.0.first() {
        if *first == NULL {
            rest.take(1);
            row.push(None);
        } else {
            row.push(Some(stored_text::of_value(rest.field()?)));
        }
    }
    Some(row)
}
