//! Reads the rows of a MariaDB or MySQL server, with the text queries of its protocol.

use std::sync::Arc;

use holdover_engine::net::TcpStream;
use holdover_history::rows::{Extent, Row, Table};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _, BufReader};

use super::query::{listed_tables, malformed};
use super::{Read, Source, Store, Unread};

/// `CLIENT_LONG_PASSWORD`, `CLIENT_PROTOCOL_41` and `CLIENT_SECURE_CONNECTION`.
const CAPABILITIES: u32 = 0x8201;
const UTF8MB4: u8 = 45;

/// A longer payload continues in the next packet.
const PACKET_BYTES_MAX: usize = 0xff_ffff;

const QUIT: u8 = 1;
const QUERY: u8 = 3;

const OK: u8 = 0;
const NULL: u8 = 0xfb;
const END: u8 = 0xfe;
const ERROR: u8 = 0xff;

const SETTINGS: [&str; 2] = [
    "SET lock_wait_timeout = 2, time_zone = '+00:00'",
    "START TRANSACTION WITH CONSISTENT SNAPSHOT",
];

const REPLICAS: &str = "SELECT 1 FROM information_schema.processlist WHERE command LIKE 'Binlog Dump%' \
    OR command LIKE 'Slave%'";

/// See [`listed_tables`]. The server's estimate of a table's rows spares reading a large one.
const CATALOGUE: &str = "SELECT concat('`', replace(table_schema, '`', '``'), '`.`', \
    replace(table_name, '`', '``'), '`'), concat(table_schema, '.', table_name), table_name, table_rows > 20000, \
    column_name, column_key = 'PRI', extra LIKE '%auto_increment%', '', \
    data_type IN ('date', 'time', 'datetime', 'timestamp') \
    FROM information_schema.columns JOIN information_schema.tables USING (table_schema, table_name) \
    WHERE table_type = 'BASE TABLE' \
    AND columns.table_schema NOT IN ('information_schema', 'mysql', 'performance_schema', 'sys') \
    AND tables.table_schema NOT IN ('information_schema', 'mysql', 'performance_schema', 'sys') \
    ORDER BY 1, ordinal_position";

pub(super) struct MySql;

impl Store for MySql {
    fn tables<'a>(&'a self, source: &'a Source) -> Read<'a> {
        Box::pin(async { tables(&source.address(), &source.role()).await })
    }
}

/// The tables of every database.
async fn tables(address: &str, role: &Arc<str>) -> Result<Vec<Table>, Unread> {
    let mut session = Session::open(address).await?;
    if !session.query(REPLICAS).await?.is_empty() {
        return Err(Unread::Replicated);
    }
    for setting in SETTINGS {
        session.query(setting).await?;
    }
    let mut tables = Vec::new();
    for table in listed_tables(role, session.query(CATALOGUE).await?)? {
        if table.is_large {
            tables.push(table.with_rows(Vec::new(), Extent::TooLarge));
        } else {
            let rows = session.query(&table.query('`', "true")).await?;
            tables.push(table.with_rows(rows, Extent::Whole));
        }
    }
    session.send(0, &[QUIT]).await?;
    Ok(tables)
}

struct Session(BufReader<TcpStream>);

impl Session {
    async fn open(address: &str) -> Result<Self, Unread> {
        let mut session = Self(BufReader::new(TcpStream::connect(address).await?));
        session.receive().await?;
        let size = 0_u32.to_le_bytes();
        let login = [&CAPABILITIES.to_le_bytes()[..], &size, &[UTF8MB4], &[0; 23], b"root\0\0"];
        session.send(1, &login.concat()).await?;
        if session.receive().await?.first() != Some(&OK) {
            return Err(Unread::Failed("the user root needs a password".into()));
        }
        Ok(session)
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
        Ok(self.0.write_all(&[&length[..3], &[sequence], payload].concat()).await?)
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
            let length = self.0.read_u32_le().await? as usize & PACKET_BYTES_MAX;
            let start = payload.len();
            payload.resize(start + length, 0);
            self.0.read_exact(&mut payload[start..]).await?;
            if length < PACKET_BYTES_MAX {
                break;
            }
        }
        match &payload[..] {
            [ERROR, _, _, message @ ..] => {
                Err(Unread::Failed(String::from_utf8_lossy(message).into()))
            }
            _ => Ok(payload),
        }
    }
}

fn row(mut packet: &[u8]) -> Option<Row> {
    let mut row = Row::new();
    while let Some(first) = packet.split_off_first().copied() {
        let length_bytes = match first {
            NULL => {
                row.push(None);
                continue;
            }
            0xfc => packet.split_off(..2)?,
            0xfd => packet.split_off(..3)?,
            0xfe => packet.split_off(..8)?,
            _ => &[first],
        };
        let length = length_bytes.iter().rev().fold(0, |high, byte| high << 8 | usize::from(*byte));
        row.push(Some(String::from_utf8_lossy(packet.split_off(..length)?).into()));
    }
    Some(row)
}
