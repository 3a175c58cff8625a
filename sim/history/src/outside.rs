//! The writes that stand-ins for outside APIs have received.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use holdover_standin::{Basis, Role, Write, words};
use holdover_wire::ResponseClass;

use crate::comparison::{hide_replicas, is_generated, mask_times, replace_words};
use crate::operation::{HostKind, Operation};
use crate::text::{Words, has_digit};

/// The sender and the times of a request.
#[derive(Clone, Default, Debug)]
pub struct Sending {
    /// The host that sent it.
    pub client: Arc<str>,
    /// `None` if the call was not recognised.
    pub(crate) kind: Option<HostKind>,
    pub(crate) role: Arc<str>,
    pub(crate) sent_ns: u64,
    /// The time at which the sender received a successful response.
    accepted_ns: Option<u64>,
}

impl Sending {
    pub(crate) fn of(operation: &Operation) -> Self {
        let Operation { host, delivery, .. } = operation;
        let reply = delivery.reply.as_ref();
        let success = reply.filter(|reply| !matches!(reply.class, ResponseClass::Error(_)));
        let accepted_ns =
            if delivery.is_one_way { delivery.arrived_ns } else { success.map(|one| one.at_ns) };
        Self {
            client: Arc::clone(&host.name),
            kind: Some(host.kind),
            role: Arc::clone(&host.role),
            sent_ns: operation.at_ns,
            accepted_ns,
        }
    }

    pub(crate) fn was_accepted(&self) -> bool {
        self.accepted_ns.is_some()
    }

    /// Whether the sender had seen it succeed before the other was sent.
    pub fn was_accepted_before(&self, other: &Self) -> bool {
        self.accepted_ns.is_some_and(|at_ns| at_ns <= other.sent_ns)
    }
}

/// A request that a stand-in has received.
#[derive(Clone, Debug)]
pub struct OutsideWrite {
    /// The stand-in's account of it.
    pub write: Write,
    /// The stand-in.
    pub host: Arc<str>,
    /// The index of its event. A request that is no effect has none.
    pub record: Option<usize>,
    /// The index of the operation that sent it.
    pub call: Option<usize>,
    /// The time of its arrival.
    pub at_ns: u64,
    /// Whether a buyer has paid on the page of its object.
    #[doc(hidden)]
    pub is_paid: bool,
    /// Its sender.
    pub sending: Sending,
    /// The host and the operation with the path, and then the parameters, apart from a checked epoch or version.
    /// No replica is named.
    pub(crate) row: Vec<(String, String)>,
    /// The row without its times.
    pub(crate) timeless: String,
    /// The row without any word that has a digit, such as a serial id or the number of an attempt.
    pub(crate) outline: String,
    /// Whether it was taken back, has taken another effect back, or has invited a payment that was never made.
    pub(crate) is_cancelled: bool,
}

impl OutsideWrite {
    /// `replicas` are host names such as `worker-1`, which may occur in values.
    pub fn new(write: Write, host: Arc<str>, at_ns: u64, replicas: &[String]) -> Self {
        let route = format!("{host} {}", write.operation);
        let data = write.parameters.iter().filter(|(name, _)| !write.preconditions.enforces(name));
        let fields = [(&route, &write.path)].into_iter().chain(data);
        let row: Vec<_> =
            fields.map(|(name, value)| (name.clone(), hide_replicas(value, replicas))).collect();
        let text: String = row.iter().flat_map(|(name, value)| [name, "\0", value, "\0"]).collect();
        let timeless = mask_times(&text, write.unix_s);
        Self {
            host,
            record: None,
            call: None,
            is_paid: false,
            at_ns,
            sending: Sending::default(),
            outline: route + &replace_words(&timeless, has_digit),
            timeless,
            row,
            write,
            is_cancelled: false,
        }
    }

    /// The stand-in and the operation.
    pub(crate) fn route(&self) -> &str {
        &self.row[0].0
    }

    /// The parameters, without the path.
    pub(crate) fn fields(&self) -> &[(String, String)] {
        &self.row[1..]
    }

    /// Whether it is carried out, and counts for `effect-once`. A `PUT` counts if it creates its object.
    pub(crate) fn counts(&self) -> bool {
        self.write.is_effect() || self.write.issued.is_some() || self.write.invites_payment
    }

    /// This request as an effect, if only a guess says that it may be repeated.
    pub(crate) fn as_guessed_effect(&self) -> Option<Self> {
        let is_guessed = self.write.basis == Basis::Guessed && self.write.role != Role::Effect;
        is_guessed.then(|| {
            let write = Write { role: Role::Effect, reverses: false, ..self.write.clone() };
            Self { write, ..self.clone() }
        })
    }

    /// Its words that look like generated ids.
    pub(crate) fn ids(&self) -> BTreeSet<String> {
        let mut ids = BTreeSet::new();
        replace_words(&self.timeless, |word| is_generated(word) && ids.insert(word.into()));
        ids
    }

    /// The words of its path and its values.
    pub(crate) fn words(&self) -> Words {
        self.row.iter().flat_map(|(_, value)| words::tokens(value)).map(Into::into).collect()
    }

    /// The items of each of its lists, by the name of the list. An item is its fields without their times.
    pub(crate) fn lists(&self) -> BTreeMap<&str, Vec<String>> {
        let mut items = BTreeMap::<_, String>::new();
        for (name, value) in self.fields() {
            if let Some((list, index, rest)) = list_item(name) {
                let value = mask_times(value, self.write.unix_s);
                let text = if rest.is_empty() { value } else { format!("{rest}={value}") };
                let item = items.entry((list, index)).or_default();
                if !item.is_empty() {
                    item.push(' ');
                }
                item.push_str(&text);
            }
        }
        let mut lists = BTreeMap::<_, Vec<_>>::new();
        for ((list, _), item) in items {
            lists.entry(list).or_default().push(item);
        }
        lists
    }

    /// The length of its longest list, or 1. Batching changes the number of requests, but not the sum of this.
    pub(crate) fn item_count(&self) -> usize {
        self.lists().values().map(Vec::len).max().unwrap_or(1)
    }
}

/// Splits a name such as `items.2.to` at its first index.
pub(crate) fn list_item(name: &str) -> Option<(&str, usize, &str)> {
    name.match_indices('.').find_map(|(dot, _)| {
        let tail = &name[dot + 1..];
        let (index, rest) = tail.split_once('.').unwrap_or((tail, ""));
        Some((&name[..dot], index.parse().ok()?, rest))
    })
}

/// The writes that count for `effect-once`.
pub(crate) fn effects(writes: &[OutsideWrite]) -> impl Iterator<Item = &OutsideWrite> {
    writes.iter().filter(|write| write.counts())
}

/// The effects that were not taken back.
pub(crate) fn lasting_effects(writes: &[OutsideWrite]) -> impl Iterator<Item = &OutsideWrite> {
    effects(writes).filter(|effect| !effect.is_cancelled)
}

/// The number of effects that were not taken back.
pub(crate) fn lasting(writes: &[&OutsideWrite]) -> usize {
    writes.iter().filter(|write| !write.is_cancelled).count()
}

/// The number of effects on each route that were not taken back.
pub(crate) fn landed(writes: &[OutsideWrite]) -> BTreeMap<String, usize> {
    let mut counts = BTreeMap::new();
    for effect in effects(writes).filter(|effect| !effect.is_cancelled) {
        *counts.entry(effect.route().into()).or_default() += 1;
    }
    counts
}
