//! The writes that a run's stand-ins have received, and the clients' requests that may have caused them.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use holdover_standin::{Change, Write, words};

use crate::rule::comparison::{hide_replicas, is_generated, mask_times, replace_words};
use crate::wire::{Call, ResponseClass};
use crate::world::{HostFacts, Record};

/// The sender and the times of a request.
#[derive(Clone, Default)]
pub(crate) struct Sending {
    pub(crate) client: Arc<str>,
    pub(super) sent_ns: u64,
    /// The time at which the sender received a successful response.
    accepted_ns: Option<u64>,
}

impl Sending {
    fn of(call: &Call) -> Self {
        let received = call.received.as_ref();
        let success = received.filter(|one| !matches!(one.class, ResponseClass::Error(_)));
        let accepted_ns =
            if call.expects_response { success.map(|one| one.at_ns) } else { call.arrived_ns };
        Self { client: Arc::clone(&call.client), sent_ns: call.sent_ns, accepted_ns }
    }

    pub(super) fn was_accepted(&self) -> bool {
        self.accepted_ns.is_some()
    }

    pub(super) fn was_accepted_before(&self, other: &Self) -> bool {
        self.accepted_ns.is_some_and(|at_ns| at_ns <= other.sent_ns)
    }
}

pub(crate) struct Entry {
    pub(crate) write: Write,
    pub(crate) host: Arc<str>,
    pub(super) record: usize,
    pub(crate) at_ns: u64,
    pub(crate) sending: Sending,
    /// The host and the operation with the path, and then the parameters. No replica is named.
    pub(super) row: Vec<(String, String)>,
    /// The row without its times.
    pub(super) timeless: String,
    /// The row without any word that has a digit, such as a serial id or the number of an attempt.
    pub(super) outline: String,
    /// Whether it was taken back, or has taken another effect back.
    pub(super) is_cancelled: bool,
}

impl Entry {
    fn new(record: &Record, index: usize, calls: &[Call], replicas: &[String]) -> Option<Self> {
        let write = record.event.get::<Write>()?.clone();
        let operation = format!("{} {}", record.host, write.operation);
        let fields = [(&operation, &write.path)].into_iter().chain(&write.parameters);
        let row: Vec<_> =
            fields.map(|(name, value)| (name.clone(), hide_replicas(value, replicas))).collect();
        let text: String = row.iter().flat_map(|(name, value)| [name, "\0", value, "\0"]).collect();
        let timeless = mask_times(&text, write.unix_s);
        Some(Self {
            host: Arc::clone(&record.host),
            record: index,
            at_ns: record.at_ns,
            sending: call_of(record, calls).map(Sending::of).unwrap_or_default(),
            outline: operation + &replace_words(&timeless, |word| word.contains(char::is_numeric)),
            timeless,
            row,
            write,
            is_cancelled: false,
        })
    }

    /// The host and the operation.
    pub(super) fn operation(&self) -> &str {
        &self.row[0].0
    }

    /// Whether it is carried out, and counts for `effect-once`. A `PUT` counts if it creates its object.
    pub(super) fn counts(&self) -> bool {
        self.write.is_effect() || self.write.issued.is_some()
    }

    /// Its words that look like generated ids.
    pub(super) fn ids(&self) -> BTreeSet<String> {
        let mut ids = BTreeSet::new();
        replace_words(&self.timeless, |word| is_generated(word) && ids.insert(word.into()));
        ids
    }

    fn numbers(&self) -> impl Iterator<Item = u32> {
        self.row.iter().flat_map(|(_, value)| words::numbers(value))
    }

    /// Whether it has the id of the object that an earlier effect has created.
    fn names(&self, earlier: &Self) -> bool {
        let [own, other] = [self, earlier].map(|entry| &entry.write);
        if own.change != Change::Adds && own.object.is_some() {
            return own.object == other.object;
        }
        let id = other.object.as_deref().and_then(|path| path.rsplit('/').next());
        self.numbers().any(|number| Some(number) == other.issued)
            || id.is_some_and(|id| self.has_value(id))
    }

    /// Whether it has the key of an earlier effect, or the client's own reference. A client that has lost
    /// the response knows no id.
    fn refers_to(&self, earlier: &Self) -> bool {
        let shared = earlier.write.parameters.iter().filter(|(name, _)| !is_money(name));
        let mut shared = shared
            .filter_map(|(name, value)| Some(self.write.parameters.get(name)? == value))
            .peekable();
        earlier.write.key.as_ref().is_some_and(|key| self.has_value(key))
            || self.write.change == Change::Adds
                && shared.peek().is_some()
                && shared.all(|is_equal| is_equal)
    }

    fn has_value(&self, text: &str) -> bool {
        self.row.iter().any(|(_, value)| value.split('/').any(|part| part == text))
    }

    /// Whether it could take back all of an earlier effect.
    fn covers(&self, earlier: &Self) -> bool {
        let other = &earlier.write;
        let is_partial = self.write.parameters.iter().any(|(name, value)| {
            is_money(name) && other.parameters.get(name).is_some_and(|whole| whole != value)
        });
        self.host == earlier.host && other.issued.is_some() && !is_partial
    }
}

fn is_money(field: &str) -> bool {
    ["amount", "cents", "currency"].iter().any(|word| field.to_lowercase().contains(word))
}

/// The request behind a stand-in's write. A proxy may have forwarded it from another port.
pub(crate) fn call_of<'a>(record: &Record, calls: &'a [Call]) -> Option<&'a Call> {
    let Write { peer, method, .. } = record.event.get()?;
    let arrived = calls.iter().filter(|call| {
        call.server == record.host
            && call.connection.0.ip().to_canonical() == peer.ip()
            && call.arrived_ns.is_some_and(|at_ns| at_ns <= record.at_ns)
            && call.response.as_ref().is_none_or(|response| response.at_ns >= record.at_ns)
            && call.data.starts_with(method.as_bytes())
    });
    arrived.max_by_key(|call| (call.connection.0.port() == peer.port(), call.arrived_ns))
}

/// A client's write to the system under test.
pub(super) struct Submission {
    pub(super) sending: Sending,
    pub(super) tokens: BTreeSet<String>,
}

impl Submission {
    fn of(call: &Call) -> Self {
        let text = String::from_utf8_lossy(&call.data);
        // The numbers in headers and in the framing of Redis would pass for values.
        let text = match text.split_once(" HTTP/1.").zip(text.split_once("\r\n\r\n")) {
            Some(((start, _), (_, body))) => format!("{start} {body}"),
            None => {
                text.split_inclusive('\n').filter(|line| !line.starts_with(['$', '*'])).collect()
            }
        };
        Self { sending: Sending::of(call), tokens: words::tokens(&text).map(Into::into).collect() }
    }

    pub(super) fn repeats(&self, other: &Self) -> bool {
        (&self.sending.client, &self.tokens) == (&other.sending.client, &other.tokens)
    }
}

#[derive(Default)]
pub(crate) struct Log {
    pub(crate) entries: Vec<Entry>,
    pub(super) submissions: Vec<Submission>,
}

impl Log {
    pub(crate) fn new(
        records: &[Record],
        calls: &[Call],
        hosts: &[HostFacts],
        replicas: &[String],
    ) -> Self {
        let entry = |(index, record)| Entry::new(record, index, calls, replicas);
        let mut entries: Vec<_> = records.iter().enumerate().filter_map(entry).collect();
        mark_cancelled(&mut entries);
        let stand_ins: BTreeSet<_> = entries.iter().map(|entry| &entry.host).collect();
        let submitted = calls.iter().filter(|call| {
            (call.request.writes || call.protocol.is_none())
                && hosts.iter().any(|host| host.is_client && *host.name == *call.client)
                && !stand_ins.contains(&call.server)
        });
        Self { submissions: submitted.map(Submission::of).collect(), entries }
    }

    pub(super) fn effects(&self) -> impl Iterator<Item = &Entry> {
        self.entries.iter().filter(|entry| entry.counts())
    }

    /// Whether an operation or an object occurs twice. Otherwise there is nothing to compare.
    pub(crate) fn has_repetition(&self) -> bool {
        let (mut operations, mut objects) = (BTreeSet::new(), BTreeSet::new());
        self.entries.iter().any(|entry| {
            !operations.insert(entry.operation())
                || entry.write.object.as_ref().is_some_and(|path| !objects.insert(path))
        })
    }

    /// Whether a word has the number of an object that a stand-in has created.
    pub(super) fn is_issued(&self, word: &str) -> bool {
        words::numbers(word)
            .any(|number| self.effects().any(|one| one.write.issued == Some(number)))
    }
}

/// Pairs each refund, cancellation or deletion with its effect. The later steps of that effect, such as
/// a capture, go with it.
fn mark_cancelled(entries: &mut [Entry]) {
    for index in 0..entries.len() {
        let (earlier, [entry, ..]) = entries.split_at_mut(index) else { break };
        if !entry.write.reverses || !entry.write.has_landed() {
            continue;
        }
        // A refund may also name its customer, who was created before the charge.
        let named = earlier.iter().rposition(|one| one.write.issued.is_some() && entry.names(one));
        let is_meant = |one: &Entry| {
            !one.is_cancelled && !one.write.reverses && entry.covers(one) && entry.refers_to(one)
        };
        let found = named.or_else(|| earlier.iter().rposition(is_meant));
        let Some(at) = found.filter(|at| entry.covers(&earlier[*at])) else { continue };
        entry.is_cancelled = !std::mem::replace(&mut earlier[at].is_cancelled, true);
        let issued = earlier[at].write.issued;
        for step in earlier.iter_mut().filter(|one| one.host == entry.host && !one.write.reverses) {
            step.is_cancelled |=
                words::numbers(&step.write.path).any(|number| Some(number) == issued);
        }
    }
}

/// Groups items by a key, and keeps their order.
pub(super) fn group<K: Ord, T>(
    items: impl IntoIterator<Item = T>,
    key: impl Fn(&T) -> K,
) -> BTreeMap<K, Vec<T>> {
    let mut groups = BTreeMap::<_, Vec<_>>::new();
    for item in items {
        groups.entry(key(&item)).or_default().push(item);
    }
    groups
}
