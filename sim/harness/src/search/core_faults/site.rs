//! The distinct sites of a run, each with its most promising occurrence.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use holdover_standin::WebhookStyle;

use super::relation::{EarlyWrite, Part, Relation};
use crate::search::census::{Census, Likeness, Moment, TimedMoment};
use crate::search::sites::{self, RankedMoment};
use crate::stand_in::StandIn;
use crate::system::Depth;
use crate::system::webhooks::WebhookSources;
use crate::wire::listed::{self, COMMITS_MAX, EVENT, POSITION_MAX};
use crate::wire::{Exchange, Names, Request, TlsRecord, site_role};
use crate::world::SYNC;

/// A request without a response for this long is a blocking call.
const BLOCKING_US: u64 = 500_000;

/// The identity of a site in any run.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub(in crate::search) struct SiteKey {
    pub(super) role: String,
    /// The role that receives a request.
    pub(super) peer: Option<String>,
    step: Step,
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
enum Step {
    /// A decoded request. A commit is told apart by the writes of its transaction.
    Request(Arc<Request>, Vec<Arc<Request>>),
    /// Any request that sets up a connection or a schema.
    Setup,
    Undecoded {
        position: usize,
    },
    /// The number of syncs from this one to the host's response, if it precedes one.
    Sync(Option<usize>),
    /// An event, a failpoint or a named message.
    Named(String),
}

impl SiteKey {
    pub(super) fn request(&self) -> Option<&Arc<Request>> {
        match &self.step {
            Step::Request(request, _) => Some(request),
            Step::Setup | Step::Undecoded { .. } | Step::Sync(_) | Step::Named(_) => None,
        }
    }

    /// Whether both differ at most in their sender.
    pub(super) fn is_same_request(&self, other: &Self) -> bool {
        self.peer == other.peer && self.step == other.step
    }

    pub(super) fn is_undecoded(&self) -> bool {
        matches!(self.step, Step::Undecoded { .. })
    }

    /// Its label with `{id}` for its actions, if it has any.
    pub(super) fn general_label(&self, names: &Names) -> Option<String> {
        let request = self.request()?;
        let general = names.general(request);
        (general != names.get(request)).then(|| general.to_owned())
    }

    /// The words for this site in reports.
    pub(super) fn label(&self, names: &Names) -> String {
        match &self.step {
            Step::Request(request, commits) => listed::request(request, commits, names),
            Step::Setup => listed::SETUP.into(),
            Step::Undecoded { position } => listed::undecoded(*position),
            Step::Sync(None) => SYNC.into(),
            Step::Sync(Some(count)) => listed::sync_before_response(*count),
            Step::Named(name) => name.clone(),
        }
    }
}

/// A kind of request of a client.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Entry {
    pub(super) request: SiteKey,
    /// The fingerprint of its work, for a step next to an effect.
    pub(super) work: Option<u64>,
}

/// The place of an occurrence in its series.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(in crate::search) enum Position {
    Middle,
    Last,
    First,
}

/// One occurrence of a site.
#[expect(clippy::struct_excessive_bools, reason = "the properties are independent")]
pub(in crate::search) struct Occurrence<'a> {
    /// The run that it is from.
    pub(super) census: &'a Census,
    pub(in crate::search) key: SiteKey,
    pub(in crate::search) site: RankedMoment<'a>,
    pub(super) exchange: Option<&'a Exchange>,
    is_idle: bool,
    /// The packets of the response.
    pub(super) responses: Vec<TimedMoment>,
    /// Whether the host's previous request was a write to another role.
    pub(super) follows_other_store: bool,
    /// Whether its host holds a lock on this server that ends with its session.
    pub(super) holds_session_lock: bool,
    /// Whether the server kept this request, or another of its site, waiting.
    pub(super) may_block: bool,
    pub(super) relation: Relation,
    pub(super) early_write: Option<EarlyWrite>,
    /// For an effect, the last response or event of its sender before it.
    pub(super) checked: Option<TimedMoment>,
    /// The packets of the response that precede the request's effect, such as a session ticket.
    pub(super) interim_packets: usize,
    /// Equal for the occurrences of a request within one job.
    pub(super) series: Option<usize>,
    /// For an effect, the time by which the jobs that run beside its own have been acknowledged.
    pub(super) overtaken_us: Option<u64>,
    /// Whether its host was handling a request, rather than a job.
    pub(super) is_in_handler: bool,
    /// Whether it is a write that one of the system's destinations accepts.
    pub(super) is_to_destination: bool,
    /// Whether it is a write that its server may drop once its sender has given up.
    pub(super) is_cancellable: bool,
    /// Its provider's style, if it is a webhook.
    pub(super) webhook: Option<WebhookStyle>,
    /// The client's request that has caused it. Only a system with several tests tells sites apart by that.
    pub(super) entry: Option<Entry>,
}

impl<'a> Occurrence<'a> {
    fn new(site: RankedMoment<'a>, census: &'a Census) -> Option<Self> {
        let (moment, exchange) = (site.moment, census.exchange(site.moment));
        let step = match (census.likeness(moment), exchange) {
            (Likeness::Packet(.., Some(label)), Some(_)) if label.request.is_setup => Step::Setup,
            (Likeness::Packet(.., Some(label)), Some(exchange)) => {
                Step::Request(Arc::clone(&label.request), exchange.commits.clone())
            }
            (Likeness::Packet(..), Some(exchange)) => {
                Step::Undecoded { position: exchange.position.min(POSITION_MAX) }
            }
            (Likeness::Packet(..), None) => {
                let Moment::Packet { is_datagram: true, .. } = moment else { return None };
                site.is_request.then_some(Step::Undecoded { position: 0 })?
            }
            (Likeness::Sync(_), _) => {
                Step::Sync(site.is_commit.then_some(site.rank.min(COMMITS_MAX)))
            }
            (Likeness::Event(kind), _) => Step::Named(format!("{EVENT}{kind}")),
            (Likeness::Point(_, name) | Likeness::Message(.., name), _) => Step::Named(name.into()),
        };
        let peer = moment.hosts().get(1).map(|host| site_role(host).to_owned());
        let key = SiteKey { role: site_role(moment.host()).into(), peer, step };
        let responses = responses(moment, census);
        let may_block =
            responses.first().is_some_and(|first| first.at_us >= site.at_us + BLOCKING_US);
        Some(Self {
            census,
            key,
            site,
            exchange,
            is_idle: census.is_idle(moment),
            responses,
            follows_other_store: false,
            holds_session_lock: false,
            may_block,
            relation: Relation::at(Depth::Workload),
            early_write: None,
            checked: None,
            interim_packets: 0,
            series: None,
            overtaken_us: None,
            is_in_handler: false,
            is_to_destination: false,
            is_cancellable: false,
            webhook: None,
            entry: None,
        })
    }

    /// The moment at which the response to this request starts.
    pub(super) fn response(&self) -> Option<&TimedMoment> {
        self.responses.get(self.interim_packets).or(self.responses.last())
    }

    /// The time of the response's last packet, or else of the occurrence itself.
    pub(super) fn end_us(&self) -> u64 {
        self.responses.last().map_or(self.site.at_us, |last| last.at_us)
    }

    /// Whether it is a request that reads or changes data, unlike a handshake or a savepoint.
    pub(super) fn is_work(&self) -> bool {
        match &self.key.step {
            Step::Request(request, _) => self.writes() || !request.target.is_empty(),
            Step::Undecoded { .. } => {
                self.exchange.is_none_or(|exchange| exchange.tls != Some(TlsRecord::Handshake))
            }
            Step::Setup | Step::Sync(_) => false,
            Step::Named(_) => self.site.is_request,
        }
    }

    /// Whether the stop signal may run code of its host. A program is known to lack a handler only at a response.
    pub(super) fn may_handle_stop(&self) -> bool {
        let host = self.site.moment.host();
        if self.census.guests.contains(host) {
            self.response()
                .is_none_or(|response| !self.census.to_unhandled_stop.contains(&response.moment))
        } else {
            self.census.sigterm_handlers.contains(host)
        }
    }

    pub(super) fn takes_session_lock(&self) -> bool {
        self.key
            .request()
            .is_some_and(|request| SessionLock::of(&request.text) == Some(SessionLock::Take))
    }

    /// Whether it is a stand-in's webhook.
    pub(super) fn is_of_provider(&self) -> bool {
        self.webhook.is_some() && !self.census.clients.contains(self.site.moment.host())
    }

    /// Whether it is a write whose effect waits for a later commit.
    pub(super) fn is_uncommitted(&self) -> bool {
        self.exchange.is_some_and(|exchange| exchange.is_uncommitted)
    }

    /// Whether it only starts a transaction, or ends one without committing a write.
    pub(super) fn is_empty_boundary(&self) -> bool {
        self.key.request().is_some_and(|request| request.is_boundary()) && !self.writes()
    }

    /// Whether it is a message that a server sends unasked, such as a broker's delivery.
    pub(super) fn is_push(&self) -> bool {
        self.exchange.is_some() && !self.site.is_request
    }

    /// Whether the request found nothing to do, like most polls.
    pub(in crate::search) fn is_idle(&self) -> bool {
        self.is_idle
    }

    /// Whether it may change a server's data, now or at a later commit.
    pub(in crate::search) fn writes(&self) -> bool {
        match &self.key.step {
            Step::Request(request, commits) => request.writes || !commits.is_empty(),
            Step::Undecoded { .. } => true,
            _ => false,
        }
    }

    /// Lower values are more promising.
    pub(super) fn promise(&self) -> ((Depth, usize, Part, bool), bool, bool, usize) {
        // The earliest effect wins a tie, because a stale write needs a later one to overwrite.
        let rank = if self.relation.part == Part::Effect { 0 } else { self.site.rank_as_first() };
        (self.relation.remoteness(), rank >= sites::OUTSIDE_WORKLOAD, self.is_idle(), rank)
    }
}

/// The packets that answer a request.
fn responses(request: &Moment, census: &Census) -> Vec<TimedMoment> {
    let (Moment::Packet { from, to, .. }, Some(exchange)) = (request, census.exchange(request))
    else {
        return Vec::new();
    };
    let timed = |nth: &u64| {
        let moment =
            Moment::Packet { from: to.clone(), to: from.clone(), is_datagram: false, nth: *nth };
        Some(TimedMoment { at_us: census.time_us(&moment)?, moment })
    };
    exchange.response_nths.iter().filter_map(timed).collect()
}

/// A change to a lock that a database session holds until it ends.
#[derive(PartialEq, Eq, Debug)]
enum SessionLock {
    Take,
    Release,
}

impl SessionLock {
    /// Recognises the functions of PostgreSQL and MySQL in a label. A transaction's locks end with an error instead.
    fn of(label: &str) -> Option<Self> {
        let label = label.to_lowercase();
        let calls = |names: &[&str]| names.iter().any(|name| label.contains(name));
        if calls(&["advisory_unlock", "release_lock(", "release_all_locks("]) {
            return Some(Self::Release);
        }
        calls(&["pg_advisory_lock(", "pg_try_advisory_lock(", " get_lock("]).then_some(Self::Take)
    }
}

/// Every occurrence at which a fault can be injected, in order.
pub(in crate::search) fn occurrences(census: &Census) -> impl Iterator<Item = Occurrence<'_>> {
    let mut written = BTreeMap::new();
    let mut locked = BTreeSet::new();
    let sites = sites::all(census).into_iter();
    let sites = sites.filter(|site| site.at_us <= census.injectable_until_us);
    sites.filter_map(move |site| {
        let mut one = Occurrence::new(site, census)?;
        if let Some(peer) = &one.key.peer {
            let previous =
                written.insert(one.site.moment.host(), one.writes().then(|| peer.clone()));
            one.follows_other_store = previous.flatten().is_some_and(|other| other != *peer);
            let link = one.site.moment.hosts();
            one.holds_session_lock = locked.contains(&link);
            match one.key.request().and_then(|request| SessionLock::of(&request.text)) {
                Some(SessionLock::Take) => _ = locked.insert(link),
                Some(SessionLock::Release) => one.holds_session_lock &= !locked.remove(&link),
                None => {}
            }
        }
        Some(one)
    })
}

/// Sets [`Occurrence::webhook`].
pub(super) fn find_webhooks(all: &mut [Occurrence<'_>], sources: &WebhookSources) {
    for request in all.iter_mut().filter(|one| one.writes() && !one.is_push()) {
        let Some(exchange) = request.exchange.filter(|exchange| exchange.is_http1) else {
            continue;
        };
        let sender = request.site.moment.host();
        let is_client = request.census.clients.contains(sender);
        request.webhook =
            exchange.data.first().and_then(|data| sources.style(sender, is_client, data));
    }
}

/// Sets [`Occurrence::is_cancellable`]. Stores and stand-ins carry out every request that they receive.
pub(super) fn find_cancellable(all: &mut [Occurrence<'_>], stand_ins: &[StandIn]) {
    for write in all.iter_mut().filter(|one| one.writes() && !one.is_push()) {
        let hosts = write.site.moment.hosts();
        write.is_cancellable = write.exchange.is_some_and(|exchange| exchange.store.is_none())
            && stand_ins.iter().all(|stand_in| !hosts.contains(&stand_in.name()));
    }
}

/// The most promising occurrence of each site and entry, in order.
pub(in crate::search) fn distinct<'a>(
    occurrences: impl Iterator<Item = Occurrence<'a>>,
) -> Vec<Occurrence<'a>> {
    let mut best = BTreeMap::<_, Occurrence<'a>>::new();
    for mut occurrence in occurrences {
        let key = (occurrence.key.clone(), occurrence.entry.clone());
        if let Some(known) = best.remove(&key) {
            let may_block = known.may_block || occurrence.may_block;
            occurrence = std::cmp::min_by_key(known, occurrence, Occurrence::promise);
            occurrence.may_block = may_block;
        }
        best.insert(key, occurrence);
    }
    let mut best: Vec<_> = best.into_values().collect();
    best.sort_by_key(|occurrence| occurrence.site.scene);
    best
}

/// The first, middle and last occurrence in the longest series of each site that the workload repeats, apart
/// from the one that [`distinct`] chooses.
///
/// Syncs have no labels, so one site may cover different writes. All of them count as one series, even during a
/// start-up, unless they are those of a database server, whose recovery is well tested.
pub(super) fn others<'a, 'b>(all: &'b [Occurrence<'a>]) -> Vec<(Position, &'b Occurrence<'a>)> {
    let mut sites = BTreeMap::<_, Vec<_>>::new();
    for one in all {
        sites.entry((&one.key, &one.entry)).or_default().push(one);
    }
    let requests_to_stores = all.iter().filter(|one| {
        one.exchange.is_some_and(|exchange| exchange.store.is_some()) && !one.is_push()
    });
    let stores: BTreeSet<_> = requests_to_stores.flat_map(|one| &one.key.peer).collect();
    let mut others = Vec::new();
    for mut alike in sites.into_values() {
        let chosen = alike.iter().min_by_key(|one| one.promise()).map(|one| one.site.scene);
        alike.retain(|one| match one.key.step {
            Step::Sync(_) => !stores.contains(&one.key.role),
            _ => one.series.is_some() && one.relation.depth < Depth::All,
        });
        alike.sort_by_key(|one| one.series);
        let series = alike.chunk_by(|one, next| one.series == next.series);
        let longest = series.min_by_key(|series| Reverse(series.len()));
        let Some([first, between @ .., last]) = longest else { continue };
        let middle = between.get(between.len() / 2).map(|one| (Position::Middle, *one));
        let places = middle.into_iter().chain([(Position::Last, *last), (Position::First, *first)]);
        others.extend(places.filter(|(_, one)| Some(one.site.scene) != chosen));
    }
    others
}

/// The occurrences at which a role is in the middle of its work: its events, and its best request
/// if that is in an earlier depth.
pub(super) fn landmarks(distinct: &[Occurrence<'_>]) -> BTreeSet<usize> {
    let mut by_role = BTreeMap::<_, Vec<_>>::new();
    for occurrence in distinct {
        by_role.entry(&occurrence.key.role).or_default().push(occurrence);
    }
    let mut scenes = BTreeSet::new();
    for steps in by_role.values() {
        let requests = steps.iter().filter(|step| step.site.is_request);
        let Some(best) = requests.min_by_key(|step| (step.promise(), !step.writes())) else {
            continue;
        };
        let events: Vec<_> = steps.iter().filter(|step| step.site.is_event()).collect();
        scenes.extend(events.iter().map(|event| event.site.scene));
        let are_remote = events.iter().all(|event| event.relation.depth > best.relation.depth);
        scenes.extend(are_remote.then_some(best.site.scene));
    }
    scenes
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_locks_of_sessions_are_recognised() {
        for label in
            ["SELECT pg_advisory_lock()", "SELECT pg_try_advisory_lock()", "SELECT GET_LOCK()"]
        {
            assert_eq!(SessionLock::of(label), Some(SessionLock::Take), "{label}");
        }
        for label in [
            "SELECT pg_advisory_unlock()",
            "SELECT pg_advisory_unlock_all()",
            "SELECT RELEASE_LOCK()",
        ] {
            assert_eq!(SessionLock::of(label), Some(SessionLock::Release), "{label}");
        }
        for label in
            ["SELECT pg_advisory_xact_lock()", "SELECT widget_lock()", "SELECT advisory_locks"]
        {
            assert_eq!(SessionLock::of(label), None, "{label}");
        }
    }
}
