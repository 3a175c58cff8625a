//! Read-back: the reads of the tests, which holdover sends again to see the state of any store.
//!
//! A test that fails never sends its last reads. So all runs take theirs from one whole fault-free run, the *model*, and give
//! them their own ids and credentials. For example, the model reads `/orders/a1` after `POST /orders` has returned `a1`. In
//! a run whose retry of that request has returned `b2`, holdover reads `/orders/b2`.

mod exchange;
mod handling;
mod message;
pub mod probe;
mod renaming;
#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use holdover_wire::field_name::is_credential;
use holdover_wire::http1;

pub use self::exchange::Exchange;
pub(crate) use self::handling::changes_state;
pub use self::message::{Collector, Message};
use self::renaming::{Clearing, Renaming};
use super::leaves::{self, Leaf};
use super::page;
use super::record::{Omission, PRESENCE, Record, Source};
use crate::history::History;

/// The most reads that a run sends. Each route gets one before any gets a second.
pub const READS_MAX: usize = 64;

/// A read that the user has asked for, beside those of the tests.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct FurtherRead {
    /// The server's name, perhaps with a port. By default, it is that of the client's latest request.
    pub authority: Option<String>,
    pub target: String,
}

/// The clients whose reads are sent again, each with its further reads.
pub type Readers = BTreeMap<String, BTreeSet<FurtherRead>>;

/// The reads of a workload.
#[derive(Default)]
pub struct Model {
    exchanges: Vec<Exchange>,
    /// The record of each distinct read, without an answer. Its variant is the index of its exchange.
    reads: Vec<Record>,
    issued_ids: BTreeSet<String>,
}

/// A read that is ready to be sent.
#[derive(Clone)]
pub struct Read {
    /// It has no answer yet. If it has an omission, the read must not be sent.
    pub record: Record,
    pub address: String,
    pub request: Message,
    /// The status that the test got in the model.
    usual_status: Option<u16>,
    /// The request with the cookies that a browser would have, if some response has cleared one and set another.
    renewed: Option<Message>,
}

impl Model {
    /// `exchanges` are those of `run`.
    pub fn new(run: &History, mut exchanges: Vec<Exchange>, clients: &Readers) -> Self {
        let issued_ids = renaming::issued_ids(&exchanges);
        let mut unsent = Vec::new();
        for read in &run.reads {
            let call = &run.operations[read.call];
            if let Some(server) = &call.peer
                && clients.contains_key(&*call.host.name)
                && call.delivery.store.is_none()
                && exchanges.iter().all(|exchange| exchange.call != read.call)
            {
                let record = Record::new(Source::Read, &server.role, call.label());
                unsent.push(record.omitted(Omission::Unrepeatable));
            }
        }
        let own_count = exchanges.len();
        for (client, reads) in clients {
            for read in reads {
                if let Some(exchange) = further(&exchanges[..own_count], client, read) {
                    exchanges.push(exchange);
                } else {
                    let name = format!("GET {}", read.target);
                    let record = Record::new(Source::Read, &client.as_str().into(), &name);
                    unsent.push(record.omitted(Omission::Unanswered));
                }
            }
        }
        let mut reads = distinct_reads(run, &exchanges);
        apply_limit(&mut reads, own_count);
        reads.extend(unsent.into_iter().map(|record| Record { variant: usize::MAX, ..record }));
        Self { exchanges, reads, issued_ids }
    }

    pub fn is_empty(&self) -> bool {
        self.reads.is_empty()
    }

    /// Leaves out the reads that a [`probe`] has found.
    pub fn omit_writing_reads(&mut self, variants: &BTreeSet<usize>) {
        for read in self.reads.iter_mut().filter(|read| variants.contains(&read.variant)) {
            read.omission = Some(Omission::ChangesState);
        }
    }

    /// The tests' own reads, as far as the model's run sends them again. The user has asked for any others.
    pub fn repeated_reads(&self) -> Vec<Read> {
        let mut reads = self.reads(&self.exchanges);
        reads.retain(|read| read.record.omission.is_none() && read.usual_status.is_some());
        reads
    }

    /// Whether the test may have taken the id for an exchange from a response that holdover cannot read.
    fn has_hidden_id(&self, index: usize, renaming: &Renaming) -> bool {
        let read = &self.exchanges[index];
        let writes = self.exchanges[..index].iter().filter(|exchange| exchange.label.writes);
        read.response.is_some()
            && writes.filter_map(Exchange::success).any(Message::is_opaque)
            && renaming.has_untraced_id(&read.request)
    }

    /// The reads for a run with these exchanges. One is absent if the run has never got the id that it needs.
    pub fn reads(&self, own: &[Exchange]) -> Vec<Read> {
        let counterparts = exchange::counterparts(&self.exchanges, own);
        let mut renaming = Renaming::default();
        for (usual, index) in self.exchanges.iter().zip(&counterparts) {
            if let Some(index) = index {
                renaming.learn(usual, &own[*index]);
            }
        }
        renaming.swap_taken_ids(&self.exchanges);
        let mut reads = Vec::new();
        for record in &self.reads {
            let mut read = Read {
                record: record.clone(),
                address: String::new(),
                request: Message::default(),
                usual_status: None,
                renewed: None,
            };
            if record.omission.is_none() {
                let usual = &self.exchanges[record.variant];
                read.request = match counterparts[record.variant] {
                    Some(index) => own[index].request.clone(),
                    None if self.has_hidden_id(record.variant, &renaming) => {
                        read.record.omission = Some(Omission::Undecoded);
                        usual.request.clone()
                    }
                    None if renaming.knows_ids(&usual.request, &self.issued_ids) => {
                        renaming.apply(&usual.request)
                    }
                    None => continue,
                };
                let session = of_client(own, &usual.client);
                let mut renewed = read.request.clone();
                renaming::renew_credentials(&mut read.request, &session, Clearing::Skipped);
                renaming::renew_credentials(&mut renewed, &session, Clearing::Followed);
                if renewed.cookies().any(|new| read.request.cookies().all(|old| old != new)) {
                    read.renewed = Some(renewed);
                }
                read.record.name = request_line(&read.request);
                read.address.clone_from(&usual.address);
                read.usual_status = usual.response.as_ref().map(|response| response.head.status);
            }
            reads.push(read);
        }
        reads
    }
}

impl Read {
    /// The read to try if this one is refused. Only that tells a logout from a new session that clears another cookie.
    pub fn renewed(&self) -> Option<Self> {
        Some(Self { request: self.renewed.clone()?, renewed: None, ..self.clone() })
    }

    /// The same read without its credentials, if it has any.
    pub fn anonymous(&self) -> Option<Self> {
        let credentials = credentials(&self.request);
        let mut read = self.clone();
        read.request.head.headers.retain(|header| !credentials.contains(header));
        (!credentials.is_empty()).then_some(read)
    }

    /// The record of its answer. The text of an error is not compared.
    pub fn answered(self, response: &Message) -> Record {
        let status = response.head.status;
        let has_credentials = !credentials(&self.request).is_empty();
        let is_refusal = matches!(status, 401 | 403 | 419) || has_credentials && status / 100 == 3;
        if is_refusal && self.usual_status != Some(status) {
            return self.record.omitted(Omission::Unauthorized);
        }
        let mut leaves = match status {
            408 | 429 => return self.record.omitted(Omission::Unanswered),
            400.. => Vec::new(),
            300.. => response.headers("location").map(|to| Leaf::new("location", to)).collect(),
            _ if response.is_html() => page::leaves(&response.body),
            _ => leaves::of_document(&response.body),
        };
        // GraphQL refuses a request with the status 200.
        let is_refusal =
            |leaf: &Leaf| leaf.path.starts_with("errors[]") && leaf.value == "UNAUTHENTICATED";
        if leaves.iter().any(is_refusal) {
            return self.record.omitted(Omission::Unauthorized);
        }
        leaves.push(Leaf::new(PRESENCE, status.to_string()));
        // A test may expect an error, or delete what it has read.
        let has_failed =
            self.usual_status.map_or(status >= 300, |usual| usual < 500 && status >= 500);
        Record { leaves, failed_status: has_failed.then_some(status), ..self.record }
    }
}

fn of_client<'a>(all: &'a [Exchange], client: &str) -> Vec<&'a Exchange> {
    all.iter().filter(|exchange| *exchange.client == *client).collect()
}

fn request_line(request: &Message) -> String {
    format!("{} {}", request.head.method, request.head.target)
}

fn credentials(request: &Message) -> Vec<(String, String)> {
    let mut headers = request.head.headers.clone();
    headers.retain(|(name, value)| {
        matches!(&**name, "authorization" | "cookie") || is_credential(name, value)
    });
    headers
}

/// A further read has the headers of its client's latest request to that server.
fn further(all: &[Exchange], client: &str, read: &FurtherRead) -> Option<Exchange> {
    let authority = read.authority.as_deref();
    let latest = of_client(all, client).into_iter().rfind(|exchange| {
        authority.is_none_or(|name| exchange.request.head.header("host") == Some(name))
    });
    let mut request = Message::default();
    request.head.method = "GET".into();
    request.head.target.clone_from(&read.target);
    let (role, address) = if let Some(latest) = latest {
        request.head.headers.clone_from(&latest.request.head.headers);
        request
            .head
            .headers
            .retain(|(name, _)| name != "content-type" && !holdover_wire::id_name::is_key(name));
        if let Some(response) = latest.success() {
            request.adopt_cookies(response);
        }
        (Arc::clone(&latest.role), latest.address.clone())
    } else {
        let (name, port) = authority?.split_once(':').unwrap_or((authority?, "80"));
        request.head.headers.push(("host".into(), authority?.into()));
        (name.into(), format!("{name}:{port}"))
    };
    Some(Exchange {
        call: usize::MAX,
        client: client.into(),
        role,
        address,
        label: http1::request(&request.head, &[]).into(),
        request,
        response: None,
        is_settled: true,
        is_retry: false,
    })
}

fn distinct_reads(run: &History, all: &[Exchange]) -> Vec<Record> {
    let mut seen = BTreeSet::new();
    let mut records = Vec::new();
    for (index, read) in all.iter().enumerate() {
        let has_type = |kind| read.response.as_ref().is_some_and(|answer| answer.has_type(kind));
        let is_asset = ["javascript", "text/css", "font/"].into_iter().any(has_type);
        if read.label.writes || is_asset || !matches!(&*read.request.head.method, "GET" | "POST") {
            continue;
        }
        let mut request = read.request.clone();
        renaming::renew_credentials(&mut request, &of_client(all, &read.client), Clearing::Skipped);
        let name = request_line(&request);
        if !seen.insert((&read.role, name.clone(), credentials(&request), request.body)) {
            continue;
        }
        let mut record = Record::new(Source::Read, &read.role, &name);
        record.pattern.clone_from(&read.label.text);
        record.variant = index;
        let alike = all.iter().filter(|other| other.repeats(read));
        let calls: Vec<_> = alike.filter_map(|other| run.operations.get(other.call)).collect();
        for step in calls.iter().flat_map(|call| run.handling(call)) {
            let collection = step.access.as_ref().map(|access| access.collection.clone());
            let store = step.peer.as_ref().map(|peer| Arc::clone(&peer.role));
            record.origins.extend(store.map(|store| (store, collection.unwrap_or_default())));
        }
        record.origins.sort();
        record.origins.dedup();
        if has_type("event-stream") || read.request.head.header("upgrade") == Some("websocket") {
            record.omission = Some(Omission::Unrepeatable);
        } else if calls.iter().any(|call| changes_state(run, call)) {
            record.omission = Some(Omission::ChangesState);
        }
        records.push(record);
    }
    records
}

/// The user's own reads, from the index `own_count` on, come first.
fn apply_limit(reads: &mut [Record], own_count: usize) {
    let mut counts = BTreeMap::<_, usize>::new();
    let mut ranked = Vec::new();
    for read in reads.iter_mut().filter(|read| read.omission.is_none()) {
        let count = counts.entry(read.pattern.clone()).or_default();
        *count += 1;
        ranked.push((if read.variant < own_count { *count } else { 0 }, read));
    }
    ranked.sort_by_key(|(rank, _)| *rank);
    for (_, read) in ranked.into_iter().skip(READS_MAX) {
        read.omission = Some(Omission::TooMany);
    }
}
