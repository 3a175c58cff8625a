//! Asks a PostgreSQL server which of its sessions hold and await locks.
//!
//! The query runs after the end of a replay, as the user of one of the run's own sessions.

use std::cell::RefCell;
use std::io::{self, ErrorKind};
use std::net::SocketAddr;
use std::rc::Rc;
use std::time::Duration;

use bytes::Bytes;
use holdover_engine::net::TcpStream;

use crate::run::RULE_HOST;
use crate::wire::{Call, postgres};
use crate::world::World;

/// The simulated time in which the server must answer.
const TIMEOUT: Duration = Duration::from_secs(10);

/// A poll that is in progress holds locks too, so a transaction counts only after five seconds.
const QUERY: &str = "\
    SELECT pid, host(client_addr), client_port, array_to_string(pg_blocking_pids(pid), ' '), (
        SELECT string_agg(DISTINCT coalesce('a lock in ' || relname, 'an advisory lock'), ' and ')
        FROM pg_locks LEFT JOIN pg_class ON pg_class.oid = relation
        WHERE pg_locks.pid = sessions.pid AND granted AND (locktype = 'advisory' OR (
            relkind IN ('r', 'p') AND mode <> 'AccessShareLock'
            AND xact_start < now() - interval '5 s')))
    FROM pg_stat_activity sessions WHERE client_addr IS NOT NULL AND pid <> pg_backend_pid()
    ORDER BY pid";

pub(super) struct Session {
    pub(super) pid: String,
    pub(super) client: SocketAddr,
    /// The sessions that it waits for.
    pub(super) blockers: Vec<String>,
    /// Its locks in words, such as `a lock in jobs`. Empty if it holds none that can block a write.
    pub(super) locks: String,
}

/// The sessions of the server to which `startup` was sent. `None` if the server does not answer or asks for a
/// password.
pub(super) fn sessions(world: &mut World, startup: &Call) -> Option<Vec<Session>> {
    let (address, message) = (startup.connection.1, startup.data.clone());
    let result = Rc::new(RefCell::new(None));
    let shared = Rc::clone(&result);
    world.client(&format!("{RULE_HOST}locks-{}", startup.server), move || {
        let (message, result) = (message.clone(), Rc::clone(&shared));
        async move {
            let rows = ask(address, message).await;
            *result.borrow_mut() = Some(rows.ok());
        }
    });
    let deadline = world.now() + TIMEOUT;
    // Without a result, the reason why the world has stopped does not matter.
    let _ = world.run_until_true(deadline, |_| result.borrow().is_some());
    let rows = result.take().flatten()?;
    Some(rows.into_iter().filter_map(session).collect())
}

fn session(row: Vec<String>) -> Option<Session> {
    let [pid, address, port, blockers, locks] = row.try_into().ok()?;
    let client = SocketAddr::new(address.parse().ok()?, port.parse().ok()?);
    let blockers = blockers.split_whitespace().map(str::to_owned).collect();
    Some(Session { pid, client, blockers, locks })
}

async fn ask(address: SocketAddr, startup: Bytes) -> io::Result<Vec<Vec<String>>> {
    let stream = TcpStream::connect(address).await?;
    exchange(&stream, &startup).await?;
    Ok(postgres::rows(&exchange(&stream, &postgres::query(QUERY)).await?))
}

/// Sends a message, and reads until the server is ready for the next one.
async fn exchange(stream: &TcpStream, mut message: &[u8]) -> io::Result<Vec<u8>> {
    let retry_if_blocked = |error: io::Error| match error.kind() {
        ErrorKind::WouldBlock => Ok(None),
        _ => Err(error),
    };
    while !message.is_empty() {
        stream.writable().await?;
        let written = stream.try_write(message).map(Some).or_else(retry_if_blocked)?;
        message = &message[written.unwrap_or(0)..];
    }
    let (mut response, mut buffer) = (Vec::new(), [0; 4096]);
    loop {
        match postgres::is_ready(&response) {
            Some(true) => return Ok(response),
            Some(false) => return Err(ErrorKind::PermissionDenied.into()),
            None => stream.readable().await?,
        }
        match stream.try_read(&mut buffer).map(Some).or_else(retry_if_blocked)? {
            Some(0) => return Err(ErrorKind::UnexpectedEof.into()),
            length => response.extend(&buffer[..length.unwrap_or(0)]),
        }
    }
}
