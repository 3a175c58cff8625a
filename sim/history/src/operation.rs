//! Operations: the requests, events and other steps of a run.

use std::sync::Arc;

use bytes::Bytes;
use holdover_standin::WebhookStyle;
use holdover_standin::expects_redelivery;
use holdover_wire::redis::{self, KeyAccess};
use holdover_wire::{Access, Change, DecodeCells, Request, ResponseClass};

use crate::text::request_line;

/// The part that a host plays.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum HostKind {
    /// It submits the workload.
    Client,
    /// It belongs to the system under test.
    Server,
    /// It takes the place of an outside API.
    StandIn,
}

/// One end of an operation.
#[derive(Clone, Debug)]
pub struct Host {
    /// Its name.
    pub name: Arc<str>,
    /// The name that it shares with its replicas.
    pub role: Arc<str>,
    /// Its part.
    pub kind: HostKind,
}

/// The form of an operation.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Kind {
    /// A request on a connection.
    Call,
    /// A message that a server sends unasked, such as a broker's delivery.
    Push,
    /// An event that the host has emitted.
    Event,
    /// A datagram, a sync or a failpoint.
    Other,
}

/// One step of a host.
#[derive(Clone, Debug)]
pub struct Operation {
    /// Equal for the operations of one run that differ only in their values and replicas.
    pub site: usize,
    /// Its form.
    pub kind: Kind,
    /// The host that acts. For a push that is the recipient, as with the response to a blocking read.
    pub host: Host,
    /// The other end of a message.
    pub peer: Option<Host>,
    /// The request without its values, if it is decoded and does more than set up a connection.
    pub request: Option<Arc<Request>>,
    /// What it does to a store, if its codec says so. The search leaves this out.
    pub access: Option<Arc<Access>>,
    /// Whether it reads or changes data, unlike a handshake or a savepoint.
    pub is_work: bool,
    /// Whether it may change the peer's data, now or at a later commit.
    pub writes: bool,
    /// Whether it found nothing to do, like most polls.
    pub is_idle: bool,
    /// Its provider's style, if it is the webhook of a stand-in or a client.
    pub webhook: Option<WebhookStyle>,
    /// The time at which it was sent or occurred.
    pub at_ns: u64,
    /// The time at which the last packet of its response was sent.
    pub answered_ns: Option<u64>,
    /// The thread that acted, if that is known.
    pub thread: Option<u64>,
    /// The peer's thread that sent the response, if that is known.
    pub responder: Option<u64>,
    /// The packets of the request, or the fields of the event. They are compared, but never shown.
    pub sent: Vec<Bytes>,
    /// The packets of the response.
    pub returned: Vec<Bytes>,
    /// Its fate. The search leaves this out, because it reads only runs without faults.
    pub delivery: Delivery,
}

/// What became of a call at each end. A fault can make the server answer one thing and the sender receive
/// another.
#[derive(Clone, Default, Debug)]
pub struct Delivery {
    /// Equal for the calls of one connection.
    pub connection: usize,
    /// The number of its first packet on its link. `None` for a copy that a proxy has sent.
    pub packet: Option<u64>,
    /// The time at which it reached the peer.
    pub arrived_ns: Option<u64>,
    /// Whether it is such a copy, sent for a client that saw its own attempt fail.
    pub is_retry: bool,
    /// Whether its protocol has no response to it.
    pub is_one_way: bool,
    /// Whether its effect waits for a later commit.
    pub is_uncommitted: bool,
    /// The kind of its peer, if that only stores data.
    pub store: Option<Store>,
    /// Decodes the values of its connection, if it is an SQL call.
    pub decode_cells: Option<DecodeCells>,
    /// What an SQL server sent just before it, outside a response: a greeting, or the description of a statement.
    pub preamble: Vec<Bytes>,
    /// The outcome that the peer sent.
    pub served: Option<ResponseClass>,
    /// The response that reached the sender.
    pub reply: Option<Reply>,
}

/// The kinds of store, as far as they differ in what an empty result means.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Store {
    /// A statement that affects no row has changed nothing.
    Sql,
    /// A command may change data although it returns zero, as Redis's `HSET` does.
    Other,
}

/// A response, as its recipient saw it.
#[derive(Clone, Debug)]
pub struct Reply {
    /// The time of its arrival.
    pub at_ns: u64,
    /// Its outcome.
    pub class: ResponseClass,
    /// Such as `UPDATE 0`, `nil` or `409`.
    pub kind: String,
}

impl Operation {
    /// The time of its response, or else of the operation itself.
    pub fn end_ns(&self) -> u64 {
        self.answered_ns.unwrap_or(self.at_ns)
    }

    /// Whether it is work that may change data.
    pub fn is_write(&self) -> bool {
        self.is_work && self.writes
    }

    /// Whether it is a webhook or has an idempotency key, by which its server can recognise a copy at any time.
    pub fn expects_redelivery(&self) -> bool {
        self.webhook.is_some() || expects_redelivery(self.sent.iter().map(|data| &**data))
    }

    /// Whether it is a write that HTTP defines as idempotent.
    pub(crate) fn has_idempotent_method(&self) -> bool {
        matches!(request_line(&self.sent), Some(("PUT" | "DELETE", _)))
    }

    /// Whether it is another creation at the site of an earlier request. That is other work, and cancels nothing.
    pub(crate) fn is_sibling_of(&self, earlier: &Self) -> bool {
        self.site == earlier.site
            && request_line(&self.sent).is_none_or(|(method, _)| method == "POST")
    }

    /// The name of the other end.
    pub fn peer_name(&self) -> Option<&str> {
        self.peer.as_ref().map(|peer| &*peer.name)
    }

    /// Its label in reports.
    pub fn label(&self) -> &str {
        self.request.as_ref().map_or("an undecoded request", |request| &request.text)
    }

    /// Whether both address one table, key prefix or route.
    pub fn shares_target(&self, other: &Self) -> bool {
        let requests = self.request.as_ref().zip(other.request.as_ref());
        requests.is_some_and(|(own, other)| !own.target.is_empty() && own.target == other.target)
    }

    pub(crate) fn change(&self) -> Change {
        self.access.as_ref().map_or(Change::Unknown, |access| access.change)
    }

    /// Whether it gives a key of Redis an expiry, as the fill of a cache does.
    pub(crate) fn fills_cache(&self) -> bool {
        self.expiring_keys().next().is_some()
    }

    /// The keys of Redis to which it gives an expiry.
    pub(crate) fn expiring_keys(&self) -> impl Iterator<Item = Bytes> {
        let accesses = match self.delivery.store {
            Some(Store::Other) => self.key_accesses(),
            Some(Store::Sql) | None => Vec::new(),
        };
        accesses.into_iter().filter(|access| access.sets_expiry).map(|access| access.key)
    }

    /// What it does to each key, if it is a call to Redis.
    pub(crate) fn key_accesses(&self) -> Vec<KeyAccess> {
        redis::accesses(&self.sent.concat())
    }

    /// In a command of Redis, each argument has a line of its own.
    pub(crate) fn sent_lines(&self) -> impl Iterator<Item = &[u8]> {
        self.sent.iter().flat_map(|data| data.split(|byte| *byte == b'\n')).map(<[u8]>::trim_ascii)
    }

    pub(crate) fn goes_to(&self, kind: HostKind) -> bool {
        self.peer.as_ref().is_some_and(|peer| peer.kind == kind)
    }

    /// The role that has sent the message.
    pub(crate) fn sender_role(&self) -> &str {
        match (&self.peer, self.kind) {
            (Some(peer), Kind::Push) => &peer.role,
            _ => &self.host.role,
        }
    }

    pub(crate) fn site_name(&self) -> SiteName {
        SiteName {
            role: Arc::clone(&self.host.role),
            peer: self.peer.as_ref().map(|peer| Arc::clone(&peer.role)),
            request: self.request.clone(),
        }
    }
}

/// The identity of a site in any run.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) struct SiteName {
    pub(crate) role: Arc<str>,
    pub(crate) peer: Option<Arc<str>>,
    pub(crate) request: Option<Arc<Request>>,
}

#[cfg(test)]
mod tests {
    use crate::testing::history;

    #[test]
    fn only_a_command_or_its_option_sets_an_expiry() {
        let large = format!("SET page {} EX 60", "x".repeat(200_000));
        for (command, expected) in [
            ("SET page text NX px 60", true),
            ("SETEX page 60 text", true),
            ("EXPIREAT page 1767225600", true),
            ("GETEX page EX 60", true),
            (&large, true),
            ("SET unit px", false),
            ("HSET coupon expire never", false),
            ("HSETEX style FIELDS 1 unit px", false),
        ] {
            let run = history(&[], |script| script.command_at("web", "SET page", command, 1));
            assert_eq!(run.operations[0].fills_cache(), expected, "{command:.40}");
        }
    }
}
