//! Sends one read of the tests again, from a host of the simulation.

use std::time::Duration;

use holdover_engine::net::TcpStream;
use holdover_history::state::read_back::{Collector, Message, Read};
use holdover_history::state::{BYTES_MAX, Omission, Record};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};

use crate::time::{sleep, timeout};

/// A server may find a dead connection of its pool with each of the first attempts.
const ATTEMPTS: u32 = 4;
const ATTEMPT_GAP: Duration = Duration::from_secs(1);
const ATTEMPT_TIMEOUT: Duration = Duration::from_secs(20);
const CHUNK_BYTES: usize = 1 << 14;

/// The longest time that [`record`] takes.
pub(super) const READ_TIMEOUT: Duration =
    ATTEMPT_GAP.saturating_add(ATTEMPT_TIMEOUT).saturating_mul(4 * ATTEMPTS);

/// If the reading `is_repeated`, it also finds out whether the read's credentials make any difference.
pub(super) async fn record(read: Read, is_repeated: bool) -> Record {
    let anonymous = read.anonymous();
    let renewed = read.renewed();
    let mut record = answer(read).await;
    if let Some(renewed) = renewed
        && record.omission == Some(Omission::Unauthorized)
    {
        record = answer(renewed).await;
    }
    if let Some(anonymous) = anonymous
        && is_repeated
        && record.omission.is_none()
    {
        record.is_public = Some(answer(anonymous).await.leaves == record.leaves);
    }
    record
}

async fn answer(mut read: Read) -> Record {
    if read.record.omission.is_some() {
        return read.record;
    }
    let mut result = response(&read).await;
    // A page shows a message such as "Saved" only once.
    if let Ok(page) = &result
        && page.is_html()
    {
        read.request.adopt_cookies(page);
        result = response(&read).await;
    }
    match result {
        Ok(response) => read.answered(&response),
        Err(omission) => read.record.omitted(omission),
    }
}

async fn response(read: &Read) -> Result<Message, Omission> {
    let mut result = Err(Omission::Unanswered);
    let mut has_timed_out = false;
    for _ in 0..ATTEMPTS {
        match timeout(ATTEMPT_TIMEOUT, attempt(read)).await {
            Ok(Ok(mut response)) if response.head.status < 300 => {
                return response.decode().map(|()| response);
            }
            Ok(Ok(response)) if response.head.status < 500 => return Ok(response),
            Ok(Err(Omission::TooLarge)) => return Err(Omission::TooLarge),
            Ok(other) => result = other,
            Err(_) if has_timed_out => break,
            Err(_) => has_timed_out = true,
        }
        sleep(ATTEMPT_GAP).await;
    }
    result
}

async fn attempt(read: &Read) -> Result<Message, Omission> {
    let unanswered = |_| Omission::Unanswered;
    let mut stream = TcpStream::connect(read.address.as_str()).await.map_err(unanswered)?;
    stream.write_all(&read.request.encode()).await.map_err(unanswered)?;
    let mut collector = Collector::default();
    let mut chunk = vec![0; CHUNK_BYTES];
    loop {
        let length = stream.read(&mut chunk).await.map_err(unanswered)?;
        if length == 0 {
            return collector.at_close().ok_or(Omission::Unanswered);
        }
        let has_ended = collector.add_response(&chunk[..length]);
        if collector.message.as_ref().is_some_and(|response| response.body.len() > BYTES_MAX) {
            return Err(Omission::TooLarge);
        }
        if has_ended {
            return collector.message.ok_or(Omission::Unanswered);
        }
    }
}
