//! The sockets and timers around a stand-in's state machine.

use std::cell::RefCell;
use std::io;
use std::net::SocketAddr;
use std::num::NonZeroU16;
use std::rc::Rc;
use std::time::Duration;

use holdover_engine::net::{TcpListener, TcpStream};
use holdover_standin::{
    Answer, Answered, Api, BODY_BYTES_MAX, Model, NoticeKind, Request, Response, Shortfall,
    Webhooks, Write,
};
use holdover_wire::http1::{Head, Message, Piece, Reader};
use serde_json::{Map, Value};
use tokio::io::{AsyncBufReadExt as _, AsyncWriteExt as _, BufReader};
use tokio::sync::oneshot;

use super::clock::now;
use super::courier::{Courier, REDIRECT_WAIT_US};
use super::deliveries::{Buyer, NextChange, Payment};
use super::sender::Served;
use super::surroundings::Surroundings;
use crate::evidence::Evidence;
use crate::time::{sleep, timeout};
use crate::world;

/// The time between two events of a stream, in which a fault can end it.
const EVENT_GAP: Duration = Duration::from_millis(1);

const HTTP_PORT: u16 = 80;

/// What the tasks of one stand-in share.
struct Provider {
    api: RefCell<Api>,
    /// It answers the requests that it knows, in front of the API.
    model: Option<RefCell<Model>>,
    courier: Option<Courier>,
    surroundings: Rc<RefCell<Surroundings>>,
}

impl Provider {
    /// Passes on what the state machine has produced. See [`Courier::send`] for the result.
    fn follow_up(self: &Rc<Self>, awaited_event: Option<&str>) -> Option<oneshot::Receiver<()>> {
        let events = self.api.borrow_mut().take_events();
        let response =
            self.courier.as_ref().and_then(|courier| courier.send(events, awaited_event));
        for object in self.api.borrow_mut().take_payments() {
            world::show(&Payment { object });
        }
        for mut notice in self.api.borrow_mut().take_notices() {
            notice.name = world::masked(&notice.name);
            world::show(&notice);
            if let NoticeKind::BlindSpot(omission) = notice.kind {
                world::show(&Shortfall::Provider(omission, notice.name));
            }
        }
        self.schedule_change();
        response
    }

    /// Waits for the next change that needs no request.
    fn schedule_change(self: &Rc<Self>) {
        let due = self.api.borrow().next_change();
        world::show(&NextChange(due.map(world::nanoseconds)));
        let Some(due) = due else { return };
        let provider = Rc::clone(self);
        drop(tokio::task::spawn_local(async move {
            sleep(due.saturating_sub(now().since_start)).await;
            if provider.api.borrow().next_change().is_some_and(|next| next <= due) {
                let has_reached_buyer = |session: &str| {
                    let has_url = provider.surroundings.borrow().has_reached_buyer(session);
                    world::show(&Buyer { session: session.into(), has_url });
                    has_url
                };
                provider.api.borrow_mut().advance(now(), &has_reached_buyer);
                provider.follow_up(None);
            }
        }));
    }
}

pub(super) async fn serve(
    api: Api,
    model: Option<Model>,
    endpoint: Option<Webhooks>,
    further_port: Option<NonZeroU16>,
    surroundings: Rc<RefCell<Surroundings>>,
) {
    let courier = endpoint.map(Courier::start);
    let model = model.map(RefCell::new);
    let api = Rc::new(Provider { api: RefCell::new(api), model, courier, surroundings });
    let converse = move |stream, peer| converse(stream, peer, Rc::clone(&api));
    if let Some(port) = further_port.map(NonZeroU16::get).filter(|port| *port != HTTP_PORT) {
        drop(tokio::task::spawn_local(listen(port, converse.clone())));
    }
    listen(HTTP_PORT, converse).await;
}

/// Gives each connection a task of its own.
pub(super) async fn listen<F: Future + 'static>(
    port: u16,
    converse: impl Fn(TcpStream, SocketAddr) -> F,
) {
    let address = format!("0.0.0.0:{port}");
    let listener = TcpListener::bind(&*address).await.expect("a new host has free ports");
    loop {
        match listener.accept().await {
            Ok((stream, peer)) => drop(tokio::task::spawn_local(converse(stream, peer))),
            Err(_) => sleep(EVENT_GAP).await,
        }
    }
}

async fn converse(stream: TcpStream, peer: SocketAddr, api: Rc<Provider>) -> io::Result<()> {
    let mut stream = BufReader::new(stream);
    loop {
        let (head, body) = match read(&mut stream).await? {
            Ok(request) => request,
            Err(refusal) => return stream.write_all(&refusal.parts("", true).concat()).await,
        };
        let closes = closes(&head);
        let request =
            Request { method: head.method, target: head.target, headers: head.headers, body };
        let Handled { response, mut delay, awaited_event } = handle(&api, &request, peer);
        if let Some(delivery) = api.follow_up(awaited_event.as_deref()) {
            drop(timeout(Duration::from_micros(REDIRECT_WAIT_US), delivery).await);
        }
        for part in response.parts(&request.method, closes) {
            if !delay.is_zero() {
                sleep(delay).await;
            }
            stream.write_all(&part).await?;
            delay = EVENT_GAP;
        }
        if closes {
            return Ok(());
        }
    }
}

/// Whether a request is the last of its connection.
pub(super) fn closes(head: &Head) -> bool {
    head.minor_version == 0
        || head.header("connection").is_some_and(|value| value.eq_ignore_ascii_case("close"))
}

/// Returns the next request, or the response to a malformed one. One that is cut short has no effect.
pub(super) async fn read(
    stream: &mut BufReader<TcpStream>,
) -> io::Result<Result<(Head, Vec<u8>), Response>> {
    let (mut reader, mut head, mut body) = (Reader::default(), None, Vec::new());
    loop {
        let mut data = stream.fill_buf().await?;
        let (available, mut awaits_consent) = (data.len(), false);
        if available == 0 {
            return Err(io::ErrorKind::UnexpectedEof.into());
        }
        match reader.read(&mut data, Message::Request) {
            Piece::Head(read) => awaits_consent = head.insert(read).header("expect").is_some(),
            Piece::Body(part) if body.len() <= BODY_BYTES_MAX => body.extend(part),
            Piece::Body(_) | Piece::NotHttp | Piece::Other => {}
        }
        let consumed = available - data.len();
        stream.consume(consumed);
        if reader.is_opaque() {
            return Ok(Err(Response::error(400, "malformed", "The stand-in speaks only HTTP/1.")));
        } else if let Some(head) = head.take_if(|_| reader.is_between_messages()) {
            let refusal = || Response::error(413, "too_large", "The body is too large.");
            return Ok((body.len() <= BODY_BYTES_MAX).then_some((head, body)).ok_or_else(refusal));
        } else if awaits_consent {
            stream.write_all(b"HTTP/1.1 100 Continue\r\n\r\n").await?;
        }
    }
}

/// The part of an [`Answer`] that its connection needs.
struct Handled {
    response: Response,
    delay: Duration,
    awaited_event: Option<String>,
}

fn handle(provider: &Provider, request: &Request, peer: SocketAddr) -> Handled {
    let api = &mut *provider.api.borrow_mut();
    let failing_callers = std::mem::take(&mut provider.surroundings.borrow_mut().failing_callers);
    for address in
        failing_callers.iter().filter_map(|caller| world::syscall::lookup(caller)).flatten()
    {
        api.fail_next_write(address);
    }
    let answer = match &provider.model {
        Some(model) => model.borrow_mut().handle(api, request, peer, now()),
        None => api.handle(request, peer, now()),
    };
    let (Ok(Answer { response, .. }) | Err(response)) = &answer;
    world::show(&Served { caller: peer.ip().to_canonical(), refusal: refusal(response) });
    match answer {
        Ok(Answer { response, delay, awaited_event, answered, write, event }) => {
            let has_own_response = answered.route.is_some() && answered.guess.is_none();
            if !has_own_response && let Some(shortfall) = Shortfall::of(request) {
                world::show(&shortfall);
            }
            report(&answered, write, event);
            Handled { response, delay, awaited_event }
        }
        Err(response) => Handled { response, delay: Duration::ZERO, awaited_event: None },
    }
}

/// The message of an error in the form of Stripe, the model APIs and the stand-in itself.
fn refusal(response: &Response) -> Option<String> {
    if response.status < 400 {
        return None;
    }
    let body: Value = serde_json::from_slice(&response.body).ok()?;
    Some(body["error"]["message"].as_str()?.into())
}

/// Passes a request to the watchers and the rules.
pub(super) fn report(
    answered: &Answered,
    write: Option<Write>,
    event: Option<(String, Map<String, Value>)>,
) {
    world::show(answered);
    let event = event.map(|(name, fields)| Evidence::named(&name, fields));
    world::emit_evidence(write.map(Evidence::new).into_iter().chain(event).collect());
}
