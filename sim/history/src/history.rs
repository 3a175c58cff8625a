//! The history of one run.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;
use std::sync::{Arc, OnceLock};

use holdover_standin::Fate;
use holdover_wire::{Boundary, Cells, ResponseClass};

use crate::cause::flow::{self, Cause, Step};
use crate::changes::change::StoreChange;
use crate::clocks::WallClocks;
use crate::compensation::mark_cancelled;
use crate::operation::{Host, HostKind, Kind, Operation};
use crate::outside::{OutsideWrite, Sending};
use crate::request::ClientRequest;
use crate::rows::cells;
use crate::rows::table::Table;
use crate::rows::tables::Tables;
use crate::rows::write::{RowWrite, statements};
use crate::state::collection::State;
use crate::text::Words;
use crate::transaction::transactions;
use crate::webhook::event::{SentEvent, settle_copies};
use crate::work::handlers::{self, Act};
use crate::work::model::Works;

/// What an observer has recorded of a run.
#[derive(Default)]
pub struct Observed {
    /// In the order of their times.
    pub operations: Vec<Operation>,
    /// The requests that stand-ins have received, apart from plain reads, in the order of their arrival.
    pub writes: Vec<OutsideWrite>,
    /// The events that stand-ins have sent or are going to.
    pub events: Vec<SentEvent>,
    /// The stand-ins whose buyer has not paid, because no person has received the URL.
    pub waiting_buyers: Vec<Arc<str>>,
    /// The writes to SQLite files.
    pub file_writes: Vec<RowWrite>,
    /// The servers with names such as `worker-1`, which may occur in values.
    pub replicas: Vec<String>,
    /// The times at which each host synced its disk.
    pub syncs_ns: BTreeMap<Arc<str>, Vec<u64>>,
    /// The times at which each host's process ended.
    pub stops_ns: BTreeMap<Arc<str>, Vec<u64>>,
    /// Whether a client has failed, so that it may not have submitted all of its work.
    pub has_failed_client: bool,
    /// The Unix time at which the run starts.
    pub start_unix_ns: u64,
    /// The faults of the hosts' wall clocks.
    pub clocks: WallClocks,
    /// The duration of the run.
    pub end_ns: u64,
}

/// The result of an operation, once its transaction has ended.
#[derive(Clone, Copy, Default)]
pub(crate) struct Outcome {
    /// Whether the peer carried it out.
    pub(crate) is_applied: bool,
    /// Whether the sender learned of that.
    pub(crate) is_confirmed: bool,
}

/// The operations of a run, with the requests of its clients and the changes to its outside APIs.
#[derive(Default)]
pub struct History {
    /// In the order of their times.
    pub operations: Vec<Operation>,
    /// The effects and updates at stand-ins, in the order of their arrival.
    pub writes: Vec<OutsideWrite>,
    /// The committed writes to tables, in the order in which they were made.
    pub row_writes: Vec<RowWrite>,
    /// The changes of rows, in order. A server's changes come with its [rows](Self::set_tables).
    pub changes: Vec<Arc<StoreChange>>,
    /// The servers whose changes are among those, each with whether they name every changed row and its author.
    pub(crate) streamed_hosts: BTreeMap<Arc<str>, bool>,
    /// The writes that such a server has confirmed, and then lost when it stopped.
    pub(crate) lost_writes: Vec<RowWrite>,
    /// The committed rows at the end. `None` if they were not read.
    pub(crate) tables: Option<Tables>,
    /// The answers to the reads, the keys and the files at the end. `None` if they were not read.
    pub state: Option<State>,
    /// The time by which the rows and the state had been read, if the run went on meanwhile.
    pub read_ns: Option<u64>,
    pub(crate) events: Vec<SentEvent>,
    /// See [`Observed::waiting_buyers`].
    pub waiting_buyers: Vec<Arc<str>>,
    pub(crate) replicas: Vec<String>,
    /// The requests that only a guess makes repeatable, as if each were an effect.
    pub(crate) guessed: Vec<OutsideWrite>,
    /// The clients' writes to servers.
    pub(crate) requests: Vec<ClientRequest>,
    /// Their other calls to servers.
    pub(crate) reads: Vec<ClientRequest>,
    /// The indices of the writes that holdover has sent again for a client. They are among `requests`, as copies.
    pub(crate) retries: Vec<usize>,
    /// The outcome of each operation.
    pub(crate) outcomes: Vec<Outcome>,
    pub(crate) syncs_ns: BTreeMap<Arc<str>, Vec<u64>>,
    pub(crate) stops_ns: BTreeMap<Arc<str>, Vec<u64>>,
    pub(crate) has_failed_client: bool,
    pub(crate) start_unix_ns: u64,
    pub(crate) clocks: WallClocks,
    pub(crate) end_ns: u64,
    pub(crate) derived: Derived,
}

/// What follows from a history. Each part is computed once, and only if a rule needs it.
#[derive(Default)]
pub(crate) struct Derived {
    causes: OnceLock<Vec<Cause>>,
    acts: OnceLock<Vec<Act>>,
    cells: OnceLock<Vec<Option<Cells>>>,
    /// The writes that have each line in their request.
    key_writers: OnceLock<BTreeMap<Vec<u8>, Vec<usize>>>,
    pub(crate) works: OnceLock<Arc<Works>>,
    /// The indices of the clean-ups.
    pub(crate) cleanups: OnceLock<Vec<usize>>,
}

impl History {
    /// Derives the outcomes, the clients' requests and the compensations.
    pub fn new(observed: Observed) -> Self {
        let Observed {
            mut operations,
            mut writes,
            events,
            waiting_buyers,
            file_writes,
            replicas,
            syncs_ns,
            stops_ns,
            has_failed_client,
            start_unix_ns,
            clocks,
            end_ns,
        } = observed;
        let substitutes = settle_copies(&mut operations);
        for write in &mut writes {
            if let Some(index) = write.call {
                write.sending = Sending::of(&operations[index]);
            }
        }
        let guessed = writes.iter().filter_map(OutsideWrite::as_guessed_effect).collect();
        writes.retain(|write| write.write.is_watched());
        mark_cancelled(&mut writes);
        let is_request = |operation: &Operation| {
            operation.kind == Kind::Call
                && operation.host.kind == HostKind::Client
                && (operation.writes || operation.is_work)
                && !operation.goes_to(HostKind::StandIn)
        };
        let requests = operations.iter().enumerate().filter(|(_, operation)| is_request(operation));
        let requests = requests.map(|(index, operation)| {
            ClientRequest::of(index, operation, substitutes.contains(&index))
        });
        let (requests, reads): (Vec<_>, _) =
            requests.partition(|request| operations[request.call].writes);
        let calls = requests.iter().map(|request| request.call);
        let retries = calls.filter(|call| operations[*call].delivery.is_retry).collect();
        let outcomes = outcomes(&operations);
        let mut row_writes = statements(&operations, |index| outcomes[index].is_applied);
        let changes = file_writes.iter().flat_map(|write| write.changes.clone()).collect();
        row_writes.extend(file_writes);
        row_writes.sort_by_key(|write| write.at_ns);
        Self {
            row_writes,
            changes,
            streamed_hosts: BTreeMap::new(),
            lost_writes: Vec::new(),
            tables: None,
            read_ns: None,
            state: None,
            events,
            waiting_buyers,
            replicas,
            requests,
            reads,
            retries,
            outcomes,
            operations,
            writes,
            guessed,
            syncs_ns,
            stops_ns,
            has_failed_client,
            start_unix_ns,
            clocks,
            end_ns,
            derived: Derived::default(),
        }
    }

    /// Each operation with its cause.
    pub(crate) fn steps(&self) -> Vec<Step<'_>> {
        let causes = self.derived.causes.get_or_init(|| {
            flow::steps(&self.operations, self.end_ns).into_iter().map(Cause::of).collect()
        });
        causes.iter().zip(&self.operations).map(|(cause, call)| cause.with(call)).collect()
    }

    pub(crate) fn acts(&self) -> &[Act] {
        self.derived.acts.get_or_init(|| {
            handlers::acts(&self.operations, &self.row_writes, |host, span_ns| {
                self.has_stopped(host, span_ns)
            })
        })
    }

    /// The values of each operation that is an SQL call.
    pub(crate) fn cells(&self) -> &[Option<Cells>] {
        self.derived.cells.get_or_init(|| cells::decode(&self.operations))
    }

    /// The Unix time that a host's wall clock shows at some moment of the run.
    pub(crate) fn unix_ms_on(&self, host: &Host, at_ns: u64) -> i64 {
        let true_ms = (self.start_unix_ns.saturating_add(at_ns) / 1_000_000).cast_signed();
        true_ms.saturating_add(self.clocks.offset_ms(&host.name, at_ns))
    }

    pub(crate) fn unix_us_on(&self, host: &str, at_ns: u64) -> i64 {
        let true_us = (self.start_unix_ns.saturating_add(at_ns) / 1_000).cast_signed();
        true_us.saturating_add(self.clocks.offset_us(host, at_ns))
    }

    /// The writes of an act, one for each table.
    pub(crate) fn writes_of_act(&self, act: usize) -> &[RowWrite] {
        let Some(first) = self.acts()[act].row_write else { return &[] };
        let further = self.row_writes[first + 1..].iter().take_while(|write| write.is_secondary);
        &self.row_writes[first..=first + further.count()]
    }

    /// The values of a write to a file, or of its statement.
    pub(crate) fn cells_of<'a>(&'a self, write: &'a RowWrite) -> Option<&'a Cells> {
        write.cells.as_ref().or_else(|| self.cells()[write.call?].as_ref())
    }

    /// The indices of the commands that were carried out, and may have changed a key of Redis.
    pub(crate) fn writers_of_key(&self, key: &str) -> &[usize] {
        let all = self.derived.key_writers.get_or_init(|| {
            let mut all = BTreeMap::<_, Vec<_>>::new();
            for (index, call) in self.operations.iter().enumerate() {
                if call.is_write() && call.access.is_none() && self.outcomes[index].is_applied {
                    for line in call.sent_lines().collect::<BTreeSet<_>>() {
                        all.entry(line.to_vec()).or_default().push(index);
                    }
                }
            }
            all
        });
        all.get(key.as_bytes()).map_or(&[], Vec::as_slice)
    }

    /// The calls that a server, and those that it calls, may have made for one of this run's requests.
    pub(crate) fn handling(&self, request: &Operation) -> Vec<&Operation> {
        let first = self.operations.partition_point(|call| call.at_ns < request.at_ns);
        let mut calls = Vec::<&Operation>::new();
        for (call, act) in self.operations.iter().zip(self.acts()).skip(first) {
            if call.at_ns > request.end_ns() {
                break;
            }
            let mut handled = act.handlers.iter().map(|handler| &self.operations[*handler]);
            if call.host.kind == HostKind::Server
                && call.is_work
                && call.end_ns() <= request.end_ns()
                && handled.any(|handler| {
                    [&request].into_iter().chain(&calls).any(|own| std::ptr::eq(*own, handler))
                })
            {
                calls.push(call);
            }
        }
        calls
    }

    /// The time of the clients' first write. What precedes it only sets the system up.
    pub(crate) fn start_ns(&self) -> u64 {
        self.requests.first().map_or(0, |request| request.sending.sent_ns)
    }

    /// Whether the clients change something only by their requests to servers, so that a reference can repeat a
    /// part of their work.
    pub(crate) fn has_only_requests(&self) -> bool {
        let is_own_write = |write: &OutsideWrite| write.sending.kind == Some(HostKind::Client);
        !self.requests.is_empty() && !self.writes.iter().any(is_own_write)
    }

    /// Adds the rows at the end, and the changes that were read with them. A write to a partition then names its table.
    pub fn set_tables(&mut self, tables: Tables) {
        for stream in tables.streams() {
            if !self.streamed_hosts.contains_key(&stream.host) {
                self.apply_stream(stream, &tables);
            }
        }
        for write in &mut self.row_writes {
            let is_parent = |table: &&Table| {
                table.partitions.iter().any(|path| write.goes_to(&table.role, path))
            };
            if let Some(parent) = tables.iter().find(is_parent) {
                write.table.clone_from(&parent.path);
            }
        }
        self.tables = Some(tables.with_streams(Vec::new()));
        self.derived =
            Derived { cells: std::mem::take(&mut self.derived.cells), ..Derived::default() };
    }

    /// Takes the rows of another run of its workload, for their columns and keys.
    pub fn borrow_tables(&mut self, other: &Self) {
        self.set_tables(other.tables.clone().unwrap_or_default());
    }

    /// The values in the keys of all tables.
    pub(crate) fn keys(&self) -> BTreeSet<&str> {
        let mut keys = BTreeSet::new();
        for table in self.tables.iter().flatten() {
            let fields = table.rows.iter().flat_map(|row| table.columns.iter().zip(row));
            let own = fields.filter(|(column, _)| column.is_key || column.is_serial);
            keys.extend(own.filter_map(|(_, value)| value.as_deref()));
        }
        keys
    }

    /// The Unix time at which it has started.
    pub(crate) fn start_unix_s(&self) -> i64 {
        (self.start_unix_ns / 1_000_000_000).cast_signed()
    }

    /// The duration of the run.
    pub fn end_ns(&self) -> u64 {
        self.end_ns
    }

    /// The time of the clients' last call to a server.
    pub fn last_request_ns(&self) -> u64 {
        let calls = self.requests.iter().chain(&self.reads);
        calls.map(|request| self.operations[request.call].at_ns).max().unwrap_or(0)
    }

    /// Whether a stand-in has received a write on the route of `model` from some time on, and has not only replayed its answer.
    pub(crate) fn has_write_since(&self, model: &OutsideWrite, since_ns: u64) -> bool {
        let mut later = self.writes.iter().filter(|write| write.at_ns >= since_ns);
        later.any(|write| write.route() == model.route() && write.write.fate != Fate::Replayed)
    }

    /// Whether a host has synced its disk in a span of time.
    pub fn has_synced(&self, host: &str, during_ns: &RangeInclusive<u64>) -> bool {
        self.syncs_ns.get(host).into_iter().flatten().any(|at_ns| during_ns.contains(at_ns))
    }

    /// Every word that the clients have sent.
    pub(crate) fn sent_words(&self) -> Words {
        let calls = self.requests.iter().chain(&self.reads);
        calls.flat_map(|request| request.tokens.iter().cloned()).collect()
    }

    /// Whether a client has seen a write fail that had reached its server.
    pub(crate) fn has_failed_attempt(&self) -> bool {
        self.requests.iter().any(|request| {
            let delivery = &self.operations[request.call].delivery;
            delivery.packet.is_some()
                && delivery.arrived_ns.is_some()
                && !self.outcomes[request.call].is_confirmed
        })
    }

    /// Whether a call of a server has failed while a request was being handled.
    pub(crate) fn has_failed_call_during(&self, request: &Operation) -> bool {
        self.operations.iter().zip(&self.outcomes).any(|(call, outcome)| {
            call.host.kind == HostKind::Server
                && (request.at_ns..request.end_ns()).contains(&call.at_ns)
                && !outcome.is_confirmed
        })
    }

    /// Whether a time is between the clients' requests, so that the next could overtake the work done then.
    pub(crate) fn is_overtakable(&self, at_ns: u64) -> bool {
        let mut requests = self.requests.iter().map(|request| &self.operations[request.call]);
        requests.find(|request| request.end_ns() >= at_ns).is_some_and(|next| next.at_ns > at_ns)
    }

    /// The indices of the calls of each [transaction](transactions).
    pub(crate) fn transactions(&self) -> Vec<Vec<usize>> {
        transactions_of(&self.operations)
    }

    /// The time at which a server has answered a call, or else has stopped after its arrival.
    pub(crate) fn closed_ns(&self, call: &Operation) -> Option<u64> {
        call.answered_ns.or_else(|| {
            let arrived_ns = call.delivery.arrived_ns?;
            self.stops_ns.get(call.peer_name()?)?.iter().copied().find(|ns| *ns >= arrived_ns)
        })
    }

    /// Whether a host's process ended between two times.
    pub fn has_stopped(&self, host: &str, [from_ns, to_ns]: [u64; 2]) -> bool {
        let mut stops = self.stops_ns.get(host).into_iter().flatten();
        stops.any(|at_ns| (from_ns..=to_ns).contains(at_ns))
    }
}

/// A form answers with a redirect once it has done its work.
fn is_success(class: &ResponseClass) -> bool {
    !matches!(class, ResponseClass::Error(code) if !matches!(&**code, "302" | "303"))
}

/// The outcome of an operation by itself.
fn own_outcome(operation: &Operation) -> Outcome {
    let delivery = &operation.delivery;
    let has_arrived = delivery.arrived_ns.is_some();
    if delivery.is_one_way || operation.kind == Kind::Push {
        return Outcome { is_applied: has_arrived, is_confirmed: has_arrived };
    }
    Outcome {
        is_applied: delivery.served.as_ref().is_some_and(is_success),
        is_confirmed: delivery.reply.as_ref().is_some_and(|reply| is_success(&reply.class)),
    }
}

fn transactions_of(operations: &[Operation]) -> Vec<Vec<usize>> {
    let deliveries = operations.iter().map(|operation| &operation.delivery);
    transactions(deliveries.map(|one| (one.connection, one.is_uncommitted)))
}

/// A statement within a transaction has the outcome of its commit, and none without one.
fn outcomes(operations: &[Operation]) -> Vec<Outcome> {
    let mut outcomes = vec![Outcome::default(); operations.len()];
    for transaction in transactions_of(operations) {
        let Some((&last, statements)) = transaction.split_last() else { continue };
        let end = &operations[last];
        if end.delivery.is_uncommitted {
            continue;
        }
        outcomes[last] = own_outcome(end);
        if end.request.as_ref().is_some_and(|one| one.boundary == Some(Boundary::Commit)) {
            for &statement in statements {
                if own_outcome(&operations[statement]).is_applied {
                    outcomes[statement] = outcomes[last];
                }
            }
        }
    }
    outcomes
}
