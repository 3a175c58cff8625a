//! Delivers a stand-in's webhooks, and retries them by the provider's policy.
//!
//! Without faults, events arrive one at a time and in order, after their caller has recorded its response. Every
//! other timing is the result of a fault.

use std::io;
use std::rc::Rc;
use std::time::Duration;

use holdover_engine::net::TcpStream;
use holdover_standin::{Miss, WebhookEvent, Webhooks};
use holdover_wire::http1::{Message, Method, Piece, Reader};
use tokio::io::{AsyncBufReadExt as _, AsyncWriteExt as _, BufReader};
use tokio::sync::{mpsc, oneshot};

use super::clock::now;
use super::deliveries::{DeliveryStep, Progress};
use crate::time::{sleep, timeout};
use crate::world;

/// The time from a change to its first delivery.
pub(crate) const DELAY_US: u64 = 500_000;

/// The longest time for which an event waits for the previous one.
pub(crate) const TURN_US: u64 = 1_000_000;

/// The longest time for which Checkout keeps its buyer, until the endpoint has responded to the session's event.
pub(crate) const REDIRECT_WAIT_US: u64 = 10_000_000;

/// An event that waits for its turn.
struct Queued {
    /// The time of its first attempt.
    due: Duration,
    event: WebhookEvent,
    /// Dropped when the endpoint responds.
    waiter: Option<oneshot::Sender<()>>,
}

/// The queue of one endpoint.
pub(super) struct Courier {
    queue: mpsc::UnboundedSender<Queued>,
    is_repeatable: bool,
}

impl Courier {
    pub(super) fn start(endpoint: Webhooks) -> Self {
        let (sender, mut queue) = mpsc::unbounded_channel::<Queued>();
        let is_repeatable = endpoint.policy().repeats();
        let endpoint = Rc::new(endpoint);
        drop(tokio::task::spawn_local(async move {
            while let Some(Queued { due, event, waiter }) = queue.recv().await {
                sleep(due.saturating_sub(now().since_start)).await;
                let delivery =
                    tokio::task::spawn_local(deliver(Rc::clone(&endpoint), event, waiter));
                drop(timeout(Duration::from_micros(TURN_US), delivery).await);
            }
        }));
        Self { queue: sender, is_repeatable }
    }

    /// Returns a channel that closes when the endpoint responds to the `awaited` event, if that is among them.
    pub(super) fn send(
        &self,
        events: Vec<WebhookEvent>,
        awaited: Option<&str>,
    ) -> Option<oneshot::Receiver<()>> {
        let mut response = None;
        for event in events {
            show(
                &event,
                Progress::Queued { kind: event.kind.clone(), is_repeatable: self.is_repeatable },
            );
            let (waiter, receiver) = (awaited == Some(&event.id)).then(oneshot::channel).unzip();
            response = response.or(receiver);
            let due = now().since_start + Duration::from_micros(DELAY_US);
            drop(self.queue.send(Queued { due, event, waiter }));
        }
        response
    }
}

fn show(event: &WebhookEvent, progress: Progress) {
    world::show(&DeliveryStep { id: event.id.clone(), progress });
}

async fn deliver(
    endpoint: Rc<Webhooks>,
    event: WebhookEvent,
    mut waiter: Option<oneshot::Sender<()>>,
) {
    let mut misses = Vec::new();
    while let Err(miss) = attempt(&endpoint, &event, &misses).await {
        misses.push(miss);
        if matches!(miss, Miss::Status(_)) {
            drop(waiter.take());
        }
        let wait = endpoint.retry_after(&misses);
        show(&event, Progress::Missed { miss, retry_in_ns: wait.map(world::nanoseconds) });
        let Some(wait) = wait else { return };
        sleep(wait).await;
    }
    show(&event, Progress::Acknowledged);
}

async fn attempt(endpoint: &Webhooks, event: &WebhookEvent, misses: &[Miss]) -> Result<(), Miss> {
    let limit = endpoint.policy().timeout();
    let address = format!("{}:{}", endpoint.host(), endpoint.port());
    let Ok(Ok(stream)) = timeout(limit, TcpStream::connect(&*address)).await else {
        return Err(Miss::Unreachable);
    };
    let request = endpoint.request(event, misses, now().unix_s);
    show(event, Progress::Sent(request.clone().into()));
    match timeout(limit, exchange(stream, &request)).await {
        Ok(Ok(200..300)) => Ok(()),
        Ok(Ok(status)) => Err(Miss::Status(status)),
        Ok(Err(_)) => Err(Miss::Dropped),
        Err(_) => Err(Miss::TimedOut),
    }
}

/// Sends a request, and returns the status of its response.
async fn exchange(stream: TcpStream, request: &[u8]) -> io::Result<u16> {
    let mut stream = BufReader::new(stream);
    stream.write_all(request).await?;
    let mut reader = Reader::default();
    let mut status = None;
    loop {
        let mut data = stream.fill_buf().await?;
        let available = data.len();
        if available == 0 || reader.is_opaque() {
            return status.ok_or_else(|| io::ErrorKind::UnexpectedEof.into());
        }
        if let Piece::Head(head) = reader.read(&mut data, Message::ResponseTo(Method::Other)) {
            status = Some(head.status).filter(|status| *status >= 200);
        }
        let consumed = available - data.len();
        stream.consume(consumed);
        if let Some(status) = status.filter(|_| reader.is_between_messages()) {
            return Ok(status);
        }
    }
}
