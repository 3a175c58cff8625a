//! The fault model: assumptions about the faults that a system will not face.
//!
//! Search, mutation and shrinking all respect the assumptions. A pass depends on them, so they are
//! printed with the verdict.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::ops::RangeInclusive;
use std::time::Duration;

use holdover_history::state::read_back::Readers;
use holdover_standin::{DefinitionError, Route, WebhookStyle};

use super::proxy_model::ProxyModel;
use crate::fault::{
    DiskFault, Fault, FaultKind, Microseconds, PlannedFault, ProxyFault, ProxyFaultKind,
};
use crate::plan::edit::change_durations;
use crate::world::{Filesystem, nanoseconds};

/// The fields of faults that say how long a host or a link is affected.
const DURATION_FIELDS: [&str; 4] = ["for_us", "restart_after_us", "down_us", "extra_us"];

/// The fault model of a system.
///
/// By default every fault is allowed except permanent host failures and restores from an old
/// backup. Enable those with [`one_may_be_gone`](Self::one_may_be_gone) and
/// [`may_be_restored`](Self::may_be_restored).
///
/// ```
/// use holdover::fault::FaultKind;
/// use holdover::system::Environment;
///
/// let environment = Environment::default()
///     .never_crashes("database")
///     .never_apart("database", "worker-1")
///     .clocks_drift_at_most(200)
///     .one_may_be_gone(["worker-1", "worker-2"])
///     .without([FaultKind::DuplicateDatagrams]);
/// assert!(environment.to_string().contains("database never crashes"));
/// ```
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Environment {
    promises: Vec<Promise>,
    /// Groups of hosts in which at most one may fail permanently.
    losable: Vec<BTreeSet<String>>,
    /// Hosts whose disk may be restored from an old backup.
    restorable: BTreeSet<String>,
    filesystem: Filesystem,
    longest_us: Option<u64>,
    proxies: ProxyModel,
    /// The grace period of each host that has its own.
    graces_us: BTreeMap<String, u64>,
    /// The requests with which a client plays a provider, after the client's name.
    pub(super) webhooks: BTreeSet<(String, String)>,
    pub(super) clients: ClientChoices,
}

/// What a fault model says about single clients, in place of the default.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub(super) struct ClientChoices {
    pub(super) read_back: Readers,
    pub(super) not_read_back: BTreeSet<String>,
    pub(super) retried: BTreeSet<String>,
    pub(super) not_retried: BTreeSet<String>,
}

/// One assumption of a fault model.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Promise {
    /// Only these kinds of fault occur.
    Only(BTreeSet<FaultKind>),
    /// These kinds of fault never occur.
    Without(BTreeSet<FaultKind>),
    /// These kinds of fault never affect these hosts.
    Never {
        /// The protected hosts.
        hosts: BTreeSet<String>,
        /// The excluded kinds of fault.
        kinds: BTreeSet<FaultKind>,
        /// The description printed after the host names.
        meaning: String,
    },
    /// These two hosts are never partitioned from each other.
    NeverApart(String, String),
    /// The maximum clock drift, in parts per million.
    DriftPpmMax(u32),
    /// The maximum clock step, in microseconds.
    StepUsMax(u64),
}

/// The kinds of fault that end only the process.
const KILLS: [FaultKind; 2] = [FaultKind::Kill, FaultKind::Terminate];

/// The kinds of fault in which a disk misbehaves.
const DISK: [FaultKind; 8] = [
    FaultKind::Tear,
    FaultKind::Fail,
    FaultKind::Slow,
    FaultKind::Fill,
    FaultKind::Restore,
    FaultKind::FailSync,
    FaultKind::FailMetadata,
    FaultKind::Latency,
];

/// Whether excluding `kinds` excludes `kind`, directly or as a special case of one of them.
fn excludes(kinds: &BTreeSet<FaultKind>, kind: FaultKind) -> bool {
    let general = match kind {
        FaultKind::Suspend | FaultKind::FreezeOne => FaultKind::Freeze,
        FaultKind::PowerLoss => FaultKind::Crash,
        FaultKind::FailSync | FaultKind::FailMetadata => FaultKind::Fail,
        FaultKind::Latency => FaultKind::Slow,
        FaultKind::DnsDelay => FaultKind::Delay,
        FaultKind::DnsFailure => FaultKind::Partition,
        _ => kind,
    };
    kinds.contains(&kind) || kinds.contains(&general)
}

fn excludes_proxy(kinds: &BTreeSet<FaultKind>, kind: ProxyFaultKind) -> bool {
    kind.general_kinds().iter().any(|general| kinds.contains(general))
}

/// A failover takes its server out of service. Unlike a general kind, this does not concern the client.
fn excludes_failover(kinds: &BTreeSet<FaultKind>, kind: ProxyFaultKind) -> bool {
    kind == ProxyFaultKind::RedisReadOnly && KILLS.iter().all(|kill| kinds.contains(kill))
}

/// A test that excludes `crash` assumes that its processes keep their memory.
fn with_kills(kinds: impl IntoIterator<Item = FaultKind>) -> BTreeSet<FaultKind> {
    let mut kinds: BTreeSet<_> = kinds.into_iter().collect();
    if kinds.contains(&FaultKind::Crash) {
        kinds.extend(KILLS);
    }
    kinds
}

/// The general kinds, which promises list, and those of proxy faults.
fn split(kinds: impl IntoIterator<Item = FaultKind>) -> (BTreeSet<FaultKind>, Vec<ProxyFaultKind>) {
    let (general, of_proxies): (BTreeSet<_>, BTreeSet<_>) =
        kinds.into_iter().partition(|kind| kind.as_proxy().is_none());
    (general, of_proxies.into_iter().filter_map(FaultKind::as_proxy).collect())
}

impl Environment {
    /// Allows only these kinds of fault.
    #[must_use]
    pub fn only(self, kinds: impl IntoIterator<Item = FaultKind>) -> Self {
        let (general, of_proxies) = split(kinds);
        self.with(Promise::Only(general)).with_proxy_faults(of_proxies)
    }

    /// Excludes these kinds of fault.
    ///
    /// Excluding a kind also excludes its special cases:
    ///
    /// | Kind | Special cases |
    /// | --- | --- |
    /// | `freeze` | `freeze-one`, `suspend`, `quiet-period` |
    /// | `crash` | `disk.power-loss`, `kill`, `terminate`, `redis-readonly` |
    /// | `partition` | `dns-failure`, `forget-connection`, `outage*` |
    /// | `delay` | `dns-delay`, `replica-lag` |
    /// | `late` | `race`, `hold-request` |
    /// | `disk.fail` | `disk.fail-sync`, `disk.fail-metadata` |
    /// | `disk.slow` | `disk.latency` |
    /// | `lose-request` | `http-error-before`, `sql-*`, `redis-*`, `outage*` |
    /// | `lose-response` | `http-error-after`, `outage-after`, `cut-response`, `end-stream`, `saved-error` |
    /// | `redeliver` | `duplicate-request`, `concurrent-request`, `retry-request` |
    /// | `reset` | `forget-connection` |
    #[must_use]
    pub fn without(self, kinds: impl IntoIterator<Item = FaultKind>) -> Self {
        let (general, of_proxies) = split(kinds);
        let environment = self.without_proxy_faults(of_proxies);
        if general.is_empty() {
            environment
        } else {
            environment.with(Promise::Without(with_kills(general)))
        }
    }

    /// Like [`without`](Self::without), for one host.
    #[must_use]
    pub fn never(self, host: &str, kinds: impl IntoIterator<Item = FaultKind>) -> Self {
        let (general, of_proxies) = split(kinds);
        let environment = self.never_proxy_faults(host, of_proxies);
        if general.is_empty() {
            return environment;
        }
        let kinds = with_kills(general);
        let names: Vec<_> = kinds.iter().map(|kind| kind.name()).collect();
        let meaning = format!("is exempt from {}", names.join(", "));
        environment.with(Promise::Never { hosts: [host.into()].into(), kinds, meaning })
    }

    /// Excludes every fault that takes this host down: power loss, kill and termination.
    #[must_use]
    pub fn never_crashes(self, host: &str) -> Self {
        let kinds = FaultKind::POWER_LOSSES.into_iter().chain(KILLS).collect();
        self.with(Promise::Never {
            hosts: [host.into()].into(),
            kinds,
            meaning: "never crashes".into(),
        })
    }

    /// Excludes power losses on this host. Its process can still be killed or terminated, which
    /// unsynced writes survive.
    #[must_use]
    pub fn never_loses_power(self, host: &str) -> Self {
        let (kinds, meaning) = (FaultKind::POWER_LOSSES.into(), "never loses power".into());
        self.with(Promise::Never { hosts: [host.into()].into(), kinds, meaning })
    }

    /// Excludes every disk fault on this host, including slowness.
    #[must_use]
    pub fn disk_never_fails(self, host: &str) -> Self {
        let (kinds, meaning) = (DISK.into(), "has a disk that never fails".into());
        self.with(Promise::Never { hosts: [host.into()].into(), kinds, meaning })
    }

    /// Excludes partitions and forgotten connections between these two hosts.
    #[must_use]
    pub fn never_apart(self, one: &str, other: &str) -> Self {
        self.with(Promise::NeverApart(one.into(), other.into()))
    }

    /// Limits clock drift to `ppm` parts per million.
    #[must_use]
    pub fn clocks_drift_at_most(self, ppm: u32) -> Self {
        self.with(Promise::DriftPpmMax(ppm))
    }

    /// Limits clock steps to `us` microseconds.
    #[must_use]
    pub fn clocks_are_set_by_at_most(self, us: u64) -> Self {
        self.with(Promise::StepUsMax(us))
    }

    /// Allows one of these hosts to fail permanently. The workload must finish without it.
    #[must_use]
    pub fn one_may_be_gone<N: Into<String>>(mut self, of: impl IntoIterator<Item = N>) -> Self {
        self.losable.push(of.into_iter().map(Into::into).collect());
        self
    }

    /// Allows this host's disk to be restored from an old backup, which loses synced data.
    #[must_use]
    pub fn may_be_restored(mut self, host: &str) -> Self {
        self.restorable.insert(host.into());
        self
    }

    /// Adds these [proxy faults](ProxyFault), with any status, to the kinds of [`only`](Self::only).
    /// Without `only`, every proxy fault is allowed.
    ///
    /// ```
    /// use holdover::fault::FaultKind;
    /// use holdover::fault::ProxyFaultKind::{DuplicateRequest, HttpErrorAfter};
    /// use holdover::system::Environment;
    ///
    /// let environment =
    ///     Environment::default().only([FaultKind::Crash]).with_proxy_faults([HttpErrorAfter(502)]);
    /// assert!(environment.has_proxy_fault(HttpErrorAfter(504)));
    /// assert!(!environment.has_proxy_fault(DuplicateRequest));
    /// ```
    #[must_use]
    pub fn with_proxy_faults(mut self, kinds: impl IntoIterator<Item = ProxyFaultKind>) -> Self {
        self.proxies.listed.extend(kinds.into_iter().map(ProxyFaultKind::name));
        self
    }

    /// Excludes these proxy faults, with any status.
    #[must_use]
    pub fn without_proxy_faults(mut self, kinds: impl IntoIterator<Item = ProxyFaultKind>) -> Self {
        self.proxies.exclude(None, kinds);
        self
    }

    /// Like [`without_proxy_faults`](Self::without_proxy_faults), for the connections to and from
    /// one host.
    #[must_use]
    pub fn never_proxy_faults(
        mut self,
        host: &str,
        kinds: impl IntoIterator<Item = ProxyFaultKind>,
    ) -> Self {
        self.proxies.exclude(Some(host), kinds);
        self
    }

    /// Declares that the connections to this host stand for its standard streams, which pass through
    /// no proxy. Its own requests still do.
    #[must_use]
    pub fn serves_stdio(mut self, host: &str) -> Self {
        self.proxies.stdio_servers.insert(host.into());
        self
    }

    /// Assumes this filesystem's guarantees on every host. The default is POSIX's minimum.
    #[must_use]
    pub fn filesystem(self, filesystem: Filesystem) -> Self {
        Self { filesystem, ..self }
    }

    /// The filesystem whose guarantees are assumed.
    pub fn assumed_filesystem(&self) -> Filesystem {
        self.filesystem
    }

    /// The accepted values of [`longest_fault`](Self::longest_fault).
    pub const LONGEST_FAULT_RANGE: RangeInclusive<Duration> =
        Duration::from_millis(10)..=Duration::from_hours(6);

    /// Sets the duration of a sweep's longest faults, in place of one that is derived from the
    /// system's timeouts. Saved plans keep their durations.
    ///
    /// The value is clamped to [`LONGEST_FAULT_RANGE`](Self::LONGEST_FAULT_RANGE).
    #[must_use]
    pub fn longest_fault(self, longest: Duration) -> Self {
        let (min, max) = Self::LONGEST_FAULT_RANGE.into_inner();
        Self { longest_us: Some(nanoseconds(longest.clamp(min, max)) / 1_000), ..self }
    }

    pub(crate) fn longest_us(&self) -> Option<u64> {
        self.longest_us
    }

    /// Sets the time between a host's stop signal and its kill, in the terminations, upgrades and
    /// rollbacks that a search generates. Saved plans keep their own.
    #[must_use]
    pub fn stop_grace(mut self, host: &str, grace: Duration) -> Self {
        self.graces_us.insert(host.into(), (nanoseconds(grace) / 1_000).min(crate::plan::DAY_US));
        self
    }

    pub(crate) fn longest_grace_us(&self) -> u64 {
        self.graces_us.values().copied().max().unwrap_or(0)
    }

    fn with(mut self, promise: Promise) -> Self {
        self.promises.push(promise);
        self
    }

    /// Excludes crashes, disk faults and permanent failures on clients.
    pub(crate) fn sparing(self, clients: &[String]) -> Self {
        let permanent = FaultKind::ALL.iter().copied().filter(|kind| kind.is_for_good());
        let kinds = permanent.chain(FaultKind::POWER_LOSSES).chain(KILLS).chain(DISK).collect();
        let meaning = match clients {
            [] => return self,
            [_] => "never crashes (client)",
            _ => "never crash (clients)",
        };
        let hosts = clients.iter().cloned().collect();
        self.with(Promise::Never { hosts, kinds, meaning: meaning.into() })
    }

    /// The hosts that may fail permanently.
    pub fn losable(&self) -> impl Iterator<Item = &str> {
        self.losable.iter().flatten().map(String::as_str)
    }

    /// The hosts whose disk may be replaced by an older backup.
    pub fn restorable(&self) -> impl Iterator<Item = &str> {
        self.restorable.iter().map(String::as_str)
    }

    /// Whether this kind of fault is allowed on any host.
    pub fn has(&self, kind: FaultKind) -> bool {
        if let Some(typical) = kind.as_proxy() {
            return self.has_proxy_fault(typical);
        }
        let is_excluded = self.promises.iter().any(|promise| match promise {
            Promise::Only(kinds) => !kinds.contains(&kind),
            Promise::Without(kinds) => excludes(kinds, kind),
            _ => false,
        });
        let is_possible = match kind {
            FaultKind::Restore => !self.restorable.is_empty(),
            kind if kind.is_for_good() => !self.losable.is_empty(),
            _ => true,
        };
        is_possible && !is_excluded
    }

    /// Whether this kind of proxy fault is allowed on any host.
    pub fn has_proxy_fault(&self, kind: ProxyFaultKind) -> bool {
        let is_excluded = |promise: &Promise| match promise {
            Promise::Only(_) => !self.proxies.listed.contains(kind.name()),
            Promise::Without(kinds) => {
                excludes_proxy(kinds, kind) || excludes_failover(kinds, kind)
            }
            _ => false,
        };
        self.proxies.has(kind) && !self.promises.iter().any(is_excluded)
    }

    /// Makes each write on a host take a few milliseconds, so that concurrent writers overlap. A
    /// healthy disk takes as long, so every fault model admits this.
    #[doc(hidden)]
    pub fn ordinary_write_time(host: &str) -> Fault {
        Fault::Disk(DiskFault::Slow { host: host.into(), by_us: 5_000, for_us: 10_000_000 })
    }

    /// Checks a plan's faults against the fault model.
    ///
    /// # Errors
    ///
    /// Returns descriptions of the first excluded fault and the assumption that it violates.
    pub fn admits(&self, faults: &[PlannedFault]) -> Result<(), (String, String)> {
        for PlannedFault { fault, .. } in faults {
            if !matches!(fault, Fault::Disk(DiskFault::Slow { host, .. }) if *fault == Self::ordinary_write_time(host))
            {
                self.admits_one(fault).map_err(|promise| (fault.to_string(), promise))?;
            }
        }
        let gone: BTreeSet<_> = faults.iter().filter_map(|one| one.fault.takes_away()).collect();
        for group in &self.losable {
            if group.iter().filter(|host| gone.contains(host.as_str())).count() > 1 {
                let gone: Vec<_> = gone.into_iter().collect();
                return Err((
                    format!("{} would fail permanently", gone.join(", ")),
                    format!("only one of {} may fail permanently", listed(group)),
                ));
            }
        }
        Ok(())
    }

    fn admits_proxy(&self, fault: &ProxyFault) -> Result<(), String> {
        let is_listed = self.proxies.listed.contains(fault.kind.name());
        let violated = self.promises.iter().find(|promise| match promise {
            Promise::Only(_) => !is_listed,
            Promise::Without(kinds) => {
                excludes_proxy(kinds, fault.kind) || excludes_failover(kinds, fault.kind)
            }
            Promise::Never { hosts, kinds, .. } => {
                // A takeover pauses only the sender.
                let spares_server = matches!(fault.kind, ProxyFaultKind::Takeover(_));
                (excludes_proxy(kinds, fault.kind)
                    && (hosts.contains(&fault.from) || hosts.contains(&fault.to) && !spares_server))
                    || (excludes_failover(kinds, fault.kind) && hosts.contains(&fault.to))
            }
            Promise::NeverApart(one, other) => {
                let is_link = |from, to| (&fault.from, &fault.to) == (from, to);
                fault.kind.general_kinds().contains(&FaultKind::Partition)
                    && (is_link(one, other) || is_link(other, one))
            }
            Promise::DriftPpmMax(_) | Promise::StepUsMax(_) => false,
        });
        let violated = violated.map(|promise| self.describe(promise));
        violated.or_else(|| self.proxies.violated_by(fault)).map_or(Ok(()), Err)
    }

    /// Describes an assumption. The list of `only` includes its proxy faults.
    fn describe(&self, promise: &Promise) -> String {
        let Promise::Only(kinds) = promise else { return promise.to_string() };
        let names = kinds.iter().map(|kind| kind.name()).chain(self.proxies.listed.iter().copied());
        format!("faults are limited to {}", names.collect::<Vec<_>>().join(", "))
    }

    fn admits_one(&self, fault: &Fault) -> Result<(), String> {
        if let Fault::Proxy(proxy) = fault {
            proxy.kind.check()?;
            return self.admits_proxy(proxy);
        }
        if let Fault::LoseRequest { from, .. } | Fault::LoseResponse { from, .. } = fault
            && let Some(assumption) = self.proxies.single_delivery(from)
        {
            return Err(assumption);
        }
        if let Some(host) = fault.takes_away()
            && !self.losable.iter().any(|group| group.contains(host))
        {
            let losable: Vec<_> =
                self.losable.iter().map(|group| format!("one of {}", listed(group))).collect();
            if losable.is_empty() {
                return Err("no host may fail permanently".into());
            }
            let losable = losable.join(" and ");
            return Err(format!("only {losable} may fail permanently"));
        }
        if let Fault::Disk(DiskFault::Restore { host, .. }) = fault
            && !self.restorable.contains(host)
        {
            return Err(format!("the disk of {host} never loses synced data"));
        }
        match self.promises.iter().find(|promise| promise.is_broken_by(fault)) {
            Some(promise) => Err(self.describe(promise)),
            None => Ok(()),
        }
    }

    /// Spares a stand-in the faults that its provider would have to handle.
    pub(super) fn with_stand_in(mut self, host: &str, webhooks: Option<WebhookStyle>) -> Self {
        let clocks = [FaultKind::ClockStep, FaultKind::ClockDrift];
        let kinds =
            FaultKind::POWER_LOSSES.into_iter().chain(KILLS).chain(DISK).chain(clocks).collect();
        let meaning = "never crashes or loses data".into();
        self.proxies.spare_stand_in(host, webhooks);
        self.with(Promise::Never { hosts: [host.into()].into(), kinds, meaning })
    }

    /// Says that a client plays a provider when it sends this request, such as `POST /hooks/{provider}`. If
    /// [`RetryRequest`](ProxyFaultKind::RetryRequest) is allowed, the request is then delivered until it succeeds,
    /// also after the client has given up.
    ///
    /// # Errors
    ///
    /// Fails unless `request` is a path after `POST`, `PUT` or `PATCH`.
    pub fn with_webhook(mut self, client: &str, request: &str) -> Result<Self, DefinitionError> {
        Route::of_webhook(request)?;
        self.webhooks.insert((client.into(), request.into()));
        Ok(self)
    }

    /// Says that the user of a client tries again. After recovery, each HTTP/1 write that `client` saw fail is sent once
    /// more, unless the client has repeated or superseded it. The stand-ins and databases must then end as they do without
    /// faults, with that request once or twice in sequence.
    ///
    /// This is the default for each client of a system that has a program, a stand-in or a store.
    #[must_use]
    pub fn with_retries_of_failed_writes(mut self, client: &str) -> Self {
        self.clients.retried.insert(client.into());
        self
    }

    /// Says that the user of a client never [tries again](Self::with_retries_of_failed_writes).
    #[must_use]
    pub fn without_retries_of_failed_writes(mut self, client: &str) -> Self {
        self.clients.not_retried.insert(client.into());
        self
    }

    /// Clamps a fault to the fault model. Returns `None` if it is excluded.
    pub(crate) fn fit(&self, planned: PlannedFault) -> Option<PlannedFault> {
        let PlannedFault { trigger, mut fault } = planned;
        if let Some(longest_us) = self.longest_us {
            if fault.as_proxy().and_then(|proxy| proxy.kind.held_us()) > Some(longest_us) {
                return None;
            }
            let limit = |field: &str, us: u64| {
                if DURATION_FIELDS.contains(&field) { us.min(longest_us) } else { us }
            };
            change_durations(&mut fault, &limit);
        }
        if let Fault::Terminate { host, grace_us, .. }
        | Fault::Upgrade { host, grace_us, .. }
        | Fault::Rollback { host, grace_us, .. } = &mut fault
        {
            *grace_us = self.graces_us.get(host).copied().unwrap_or(*grace_us);
        }
        for promise in &self.promises {
            match (promise, &mut fault) {
                (Promise::DriftPpmMax(max), Fault::ClockDrift { ppm, .. }) => {
                    let max = i32::try_from(*max).unwrap_or(i32::MAX);
                    *ppm = (*ppm).clamp(-max, max);
                }
                (Promise::StepUsMax(max), Fault::ClockStep { by_us, .. }) => {
                    let max = i64::try_from(*max).unwrap_or(i64::MAX);
                    *by_us = (*by_us).clamp(-max, max);
                }
                _ => {}
            }
        }
        if let Fault::Disk(DiskFault::Slow { host, for_us, .. }) = &fault {
            // This fault pauses the whole host. `disk.latency` covers hosts that never freeze.
            let freeze = Fault::Freeze { host: host.clone(), for_us: *for_us };
            let mut exclusions =
                self.promises.iter().filter(|promise| !matches!(promise, Promise::Only(_)));
            if exclusions.any(|promise| promise.is_broken_by(&freeze)) {
                return None;
            }
        }
        self.admits_one(&fault).is_ok().then_some(PlannedFault { trigger, fault })
    }

    /// Checks that another host of the group survives. A workload may create only some of them.
    pub(crate) fn leaves_another(
        &self,
        fault: &Fault,
        is_there: impl Fn(&str) -> bool,
    ) -> Result<(), String> {
        let Some(gone) = fault.takes_away() else { return Ok(()) };
        let of_several = |group: &&BTreeSet<String>| group.len() > 1 && group.contains(gone);
        match self.losable.iter().find(of_several) {
            Some(group) if !group.iter().any(|host| host != gone && is_there(host)) => {
                Err(format!("one of {} may fail permanently, but no other exists", listed(group)))
            }
            _ => Ok(()),
        }
    }

    /// Keeps permanent failures for only the first affected host of each group.
    pub(crate) fn spare_the_last(&self, faults: &mut Vec<PlannedFault>) {
        for group in &self.losable {
            let of_group = |planned: &PlannedFault| {
                planned.fault.takes_away().filter(|host| group.contains(*host)).map(str::to_owned)
            };
            let gone = faults.iter().find_map(of_group);
            faults.retain(|planned| of_group(planned).is_none_or(|host| Some(host) == gone));
        }
    }
}

impl Promise {
    fn is_broken_by(&self, fault: &Fault) -> bool {
        match self {
            Self::Only(kinds) => !kinds.contains(&fault.kind()),
            Self::Without(kinds) => excludes(kinds, fault.kind()),
            Self::Never { hosts, kinds, .. } => {
                let is_protected = |host: &&str| hosts.contains(*host);
                excludes(kinds, fault.kind()) && fault.hosts().iter().any(is_protected)
            }
            Self::NeverApart(one, other) => fault.parts(one, other),
            Self::DriftPpmMax(max) => {
                matches!(fault, Fault::ClockDrift { ppm, .. } if ppm.unsigned_abs() > *max)
            }
            Self::StepUsMax(max) => {
                matches!(fault, Fault::ClockStep { by_us, .. } if by_us.unsigned_abs() > *max)
            }
        }
    }
}

fn listed(hosts: &BTreeSet<String>) -> String {
    hosts.iter().map(String::as_str).collect::<Vec<_>>().join(", ")
}

impl fmt::Display for Promise {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let names = |kinds: &BTreeSet<FaultKind>| {
            kinds.iter().map(|kind| kind.name()).collect::<Vec<_>>().join(", ")
        };
        match self {
            Self::Only(kinds) => write!(f, "faults are limited to {}", names(kinds)),
            Self::Without(kinds) => write!(f, "faults exclude {}", names(kinds)),
            Self::Never { hosts, meaning, .. } => write!(f, "{} {meaning}", listed(hosts)),
            Self::NeverApart(one, other) => write!(f, "{one} and {other} are never partitioned"),
            Self::DriftPpmMax(ppm) => write!(f, "clocks drift by at most {ppm} ppm"),
            Self::StepUsMax(us) => write!(f, "clocks step by at most {}", Microseconds(*us)),
        }
    }
}

impl fmt::Display for Environment {
    /// Lists the assumptions on one line.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut descriptions: Vec<_> =
            self.promises.iter().map(|promise| self.describe(promise)).collect();
        descriptions.extend(self.proxies.assumptions());
        descriptions.extend(
            self.longest_us.map(|us| format!("a fault lasts at most {}", Microseconds(us))),
        );
        descriptions.extend(
            self.graces_us
                .iter()
                .map(|(host, us)| format!("{host} has {} to stop", Microseconds(*us))),
        );
        if self.restorable.is_empty() {
            descriptions.push("synced data is durable".into());
        }
        if self.filesystem != Filesystem::Posix {
            descriptions.push(format!("disks give {}'s guarantees", self.filesystem));
        }
        match &self.losable[..] {
            [] => descriptions.push("every failed host recovers".into()),
            groups => descriptions.extend(
                groups
                    .iter()
                    .map(|group| format!("at most one of {} fails permanently", listed(group))),
            ),
        }
        f.write_str(&descriptions.join("; "))
    }
}

#[cfg(test)]
mod tests {

    use super::*;
    use crate::fault::{GoneFault, Trigger};

    fn planned(fault: Fault) -> PlannedFault {
        PlannedFault { trigger: Trigger::At { at_us: 0 }, fault }
    }

    fn crash(host: &str) -> Fault {
        Fault::Crash { host: host.into(), restart_after_us: 1 }
    }

    fn gone(host: &str) -> Fault {
        Fault::Gone(GoneFault::Crash { host: host.into() })
    }

    /// Each assumption, with a fault that violates it and a near miss.
    #[test]
    fn excluding_crashes_by_name_excludes_kills() {
        let kill = Fault::Kill { host: "a".into(), restart_after_us: 1 };
        let all = Environment::default;
        assert!(all().without([FaultKind::Crash]).admits_one(&kill).is_err());
        assert!(all().never("a", [FaultKind::Crash]).admits_one(&kill).is_err());
        assert!(all().never_loses_power("a").admits_one(&kill).is_ok());
    }

    #[test]
    fn an_assumption_excludes_only_its_own_faults() {
        let cut =
            |a: &str, b: &str| Fault::Partition { a: vec![a.into()], b: vec![b.into()], for_us: 1 };
        let groups = |groups: &[&[&str]]| Fault::PartitionGroups {
            groups: groups
                .iter()
                .map(|one| one.iter().map(|host| (*host).into()).collect())
                .collect(),
            for_us: 1,
        };
        let drift = |ppm| Fault::ClockDrift { host: "a".into(), ppm, for_us: 1 };
        let step = |by_us| Fault::ClockStep { host: "a".into(), by_us };
        let kill = |host: &str| Fault::Kill { host: host.into(), restart_after_us: 1 };
        let terminate =
            |host: &str| Fault::Terminate { host: host.into(), grace_us: 1, restart_after_us: 1 };
        let suspend = |host: &str| Fault::Suspend { host: host.into(), for_us: 1 };
        let any = Environment::default;
        let cases = [
            (any().never_crashes("a"), crash("a"), crash("b")),
            (any().never_crashes("a"), kill("a"), kill("b")),
            (any().never_crashes("a"), terminate("a"), suspend("a")),
            (any().sparing(&["a".into()]), terminate("a"), terminate("b")),
            (any().never_loses_power("a"), crash("a"), kill("a")),
            (any().never("a", [FaultKind::Freeze]), suspend("a"), suspend("b")),
            (any().never_apart("a", "b"), cut("b", "a"), cut("a", "c")),
            (
                any().never_apart("a", "b"),
                groups(&[&["a"], &["b"]]),
                groups(&[&["a", "b"], &["c"]]),
            ),
            (any().clocks_drift_at_most(9), drift(-10), drift(9)),
            (any().clocks_are_set_by_at_most(9), step(10), step(-9)),
            (any().only([FaultKind::Crash]), step(1), crash("a")),
            (any().without([FaultKind::Crash]), crash("a"), step(1)),
            (any().one_may_be_gone(["a"]), gone("b"), gone("a")),
        ];
        for (environment, broken, kept) in cases {
            let descriptions = environment.to_string();
            assert!(environment.admits(&[planned(broken)]).is_err(), "{descriptions}");
            assert_eq!(environment.admits(&[planned(kept)]), Ok(()), "{descriptions}");
        }
    }

    #[test]
    fn faults_are_clamped_to_the_assumptions_or_dropped() {
        let environment = Environment::default().clocks_drift_at_most(200);
        let drift = |ppm| planned(Fault::ClockDrift { host: "a".into(), ppm, for_us: 1 });
        assert_eq!(environment.fit(drift(-3_000)), Some(drift(-200)));
        assert_eq!(environment.never_crashes("a").fit(planned(crash("a"))), None);
    }

    #[test]
    fn at_most_one_host_of_a_group_fails_permanently() {
        let environment = Environment::default().one_may_be_gone(["a", "b"]);
        let mut faults = vec![planned(gone("b")), planned(crash("a")), planned(gone("a"))];
        let (_, promise) = environment.admits(&faults).unwrap_err();
        assert!(promise.contains("only one of a, b"), "{promise}");
        environment.spare_the_last(&mut faults);
        assert_eq!(faults, [planned(gone("b")), planned(crash("a"))]);
    }

    #[test]
    fn a_reliable_disk_never_fills() {
        let full = DiskFault::Fill { host: "till".into(), free_bytes: 0, for_us: 1_000 };
        let full = [PlannedFault { trigger: Trigger::At { at_us: 0 }, fault: Fault::Disk(full) }];
        assert!(Environment::default().admits(&full).is_ok());
        assert!(Environment::default().disk_never_fails("till").admits(&full).is_err());
    }

    #[test]
    fn proxy_faults_are_on_by_default_and_follow_their_general_kinds() {
        use ProxyFaultKind::{DuplicateRequest, ForgetConnection, HttpErrorAfter, HttpErrorBefore};

        let all = Environment::default;
        let admits = |environment: &Environment, to: &str, kind| {
            environment.fit(planned(ProxyFault::new("a", to, kind).into())).is_some()
        };
        assert!(ProxyFaultKind::ALL.iter().all(|kind| all().has_proxy_fault(*kind)));
        assert!(admits(&all().without([FaultKind::LoseMessage]), "b", ForgetConnection));
        assert!(!admits(&all().only([FaultKind::Crash]), "b", ForgetConnection));
        for (environment, excluded, kept) in [
            (all().without([FaultKind::LoseResponse]), HttpErrorAfter(500), HttpErrorBefore(503)),
            (all().without([FaultKind::LoseRequest]), HttpErrorBefore(429), HttpErrorAfter(500)),
            (all().without([FaultKind::Redeliver]), DuplicateRequest, ForgetConnection),
            (all().without([FaultKind::Partition]), ForgetConnection, DuplicateRequest),
            (
                all().without_proxy_faults([HttpErrorAfter(502)]),
                HttpErrorAfter(500),
                DuplicateRequest,
            ),
        ] {
            assert!(!admits(&environment, "b", excluded) && !environment.has_proxy_fault(excluded));
            assert!(admits(&environment, "b", kept) && environment.has_proxy_fault(kept));
        }
        for environment in [
            all().never("b", [FaultKind::Reset]),
            all().never_proxy_faults("b", [ForgetConnection]),
            all().never_apart("b", "a"),
            all().serves_stdio("b"),
        ] {
            assert!(!admits(&environment, "b", ForgetConnection), "{environment}");
            assert!(admits(&environment, "c", ForgetConnection), "{environment}");
        }
    }

    #[test]
    fn restores_are_opt_in() {
        let environment = Environment::default();
        assert!(!environment.has(FaultKind::Restore));
        assert!(environment.may_be_restored("till").has(FaultKind::Restore));
    }
}
