//! What a call reads or changes, in one form for every protocol.

use std::sync::Arc;

use bytes::Bytes;
use holdover_wire::{Access, Change, redis};

use crate::history::History;
use crate::operation::{HostKind, Kind, Operation};
use crate::rows::table::bare_name;
use crate::text::{Words, request_line};

/// The part of a store that a call addresses, as exactly as its protocol tells.
#[derive(PartialEq, Eq, Debug)]
pub(super) enum Item {
    /// The table or collection of a write, or every name in a query.
    Tables(Words),
    /// A key of Redis.
    Key(Bytes),
    /// A path at a stand-in, with a final slash. It includes the paths below it.
    Path(String),
    /// Anything that another server of the system keeps.
    Whole,
}

/// One call's use of one item.
#[derive(Debug)]
pub(super) struct Touch {
    /// The index of the call.
    pub(super) call: usize,
    /// The role that has the data.
    pub(super) store: Arc<str>,
    pub(super) item: Item,
    pub(super) change: Change,
    /// Whether it keeps other writers out.
    pub(super) is_guard: bool,
}

impl Touch {
    /// The touches of the call with this index. A message to a broker has none.
    pub(super) fn of(history: &History, index: usize) -> Vec<Self> {
        let call = &history.operations[index];
        let (Some(peer), Kind::Call) = (&call.peer, call.kind) else { return Vec::new() };
        let touch = |item, change, is_guard| Self {
            call: index,
            store: Arc::clone(&peer.role),
            item,
            change,
            is_guard,
        };
        if let Some(access) = &call.access {
            return vec![touch(Item::Tables(tables(access)), access.change, access.locks())];
        }
        if call.delivery.store.is_some() {
            let keys = redis::accesses(&call.sent.concat()).into_iter();
            return keys.map(|key| touch(Item::Key(key.key), key.change, key.is_guard)).collect();
        }
        let item = match (peer.kind, request_line(&call.sent)) {
            (HostKind::Server, _) => Item::Whole,
            (HostKind::StandIn, Some((_, path))) => {
                Item::Path(format!("{}/", path.trim_end_matches('/')))
            }
            (HostKind::StandIn | HostKind::Client, _) => return Vec::new(),
        };
        vec![touch(item, change_of_request(call), false)]
    }

    pub(super) fn is_read(&self) -> bool {
        self.change == Change::Read
    }

    pub(super) fn is_of_table(&self) -> bool {
        matches!(self.item, Item::Tables(_))
    }

    /// Whether both may address the same data. That is meaningless for two queries, which share their keywords.
    pub(super) fn overlaps(&self, other: &Self) -> bool {
        self.store == other.store
            && match (&self.item, &other.item) {
                (Item::Tables(own), Item::Tables(others)) => !own.is_disjoint(others),
                (Item::Path(own), Item::Path(other)) => {
                    own.starts_with(other) || other.starts_with(own)
                }
                (Item::Whole, _) | (_, Item::Whole) => true,
                (own, other) => own == other,
            }
    }

    /// Whether it may change the data that the other addresses.
    pub(super) fn changes(&self, other: &Self) -> bool {
        !self.is_read() && self.overlaps(other)
    }
}

fn tables(access: &Access) -> Words {
    let mut names = Words::new();
    if access.change == Change::Read {
        names.clone_from(&access.mentions);
    }
    if !access.collection.is_empty() {
        names.insert(bare_name(&access.collection));
    }
    names
}

/// A `POST`, a remote procedure and an undecoded request may do anything.
fn change_of_request(call: &Operation) -> Change {
    match request_line(&call.sent) {
        _ if !call.writes => Change::Read,
        Some(("PUT" | "PATCH", _)) => Change::Set,
        Some(("DELETE", _)) => Change::Delete,
        _ => Change::Unknown,
    }
}
