//! Sampling of a plan's faults and their triggers.

use super::Profile;
use super::swarm::Draw;
use super::targets::{Messages, Targets};
use crate::fault::catalogue::{
    BACKUP_AGE_US, BYTES_PER_S, CRASH_DOWN_US, CRASH_UP_US, CRASHES, DISK_LATENCY_US, DISK_US,
    DNS_US, DRIFT_PPM, FREE_BYTES, GRACE_US, MESSAGES, PERCENT, Range, SPLIT_US, STEP_US,
    SURVIVORS, TORN_BYTES, TURN_US,
};
use crate::fault::{
    Cut, DiskFault, ExecutionUnit, Fault, FaultKind, GoneFault, PlannedFault, Trigger,
};

/// The most attempts to sample a fault that the fault model allows.
const TRIES: usize = 20;

/// See [`Draw::exchange_one`].
const EXCHANGED_ONE_IN: u64 = 8;

impl Draw<'_> {
    pub(super) fn faults(&mut self, all: &[FaultKind]) -> Vec<PlannedFault> {
        let Profile { faults_min, faults_max, control_one_in, .. } = *self.profile;
        if self.between(1, control_one_in.max(1)) == 1 {
            return Vec::new();
        }
        if all.is_empty() {
            return Vec::new();
        }
        let mut kinds: Vec<_> =
            all.iter().copied().filter(|_| self.is_uniform() || self.is_heads()).collect();
        if kinds.is_empty() {
            kinds.push(self.pick(all));
        }
        let count = self.between(faults_min, faults_max);
        (0..count)
            .filter_map(|_| {
                let kind = self.pick(&kinds);
                self.fault_that_fits(kind)
            })
            .collect()
    }

    /// Samples a fault of this kind that the fault model allows.
    pub(super) fn fault_that_fits(&mut self, kind: FaultKind) -> Option<PlannedFault> {
        (0..TRIES).find_map(|_| {
            let fault = self.fault_in_style(kind);
            self.environment.fit(fault)
        })
    }

    /// Sometimes replaces the first fault with one of these kinds, at about the rate of the other
    /// kinds. Sampling them separately keeps the remaining plans of existing seeds unchanged.
    pub(super) fn exchange_one(&mut self, all: &[FaultKind], faults: &mut [PlannedFault]) {
        self.replace_sometimes(EXCHANGED_ONE_IN, all, faults.first_mut());
    }

    /// Replaces faults so that each of these kinds is about as frequent as each of `others` kinds.
    pub(super) fn substitute(
        &mut self,
        all: &[FaultKind],
        others: usize,
        faults: &mut [PlannedFault],
    ) {
        let kinds: Vec<_> =
            all.iter().copied().filter(|_| self.is_uniform() || self.is_heads()).collect();
        if kinds.is_empty() {
            return;
        }
        for planned in faults {
            if self.between(1, (all.len() + others) as u64) <= all.len() as u64 {
                let kind = self.pick(&kinds);
                if let Some(fault) = self.fault_that_fits(kind) {
                    *planned = fault;
                }
            }
        }
    }

    /// Sometimes replaces the last fault with a permanent failure.
    pub(super) fn add_permanent_failure(&mut self, all: &[FaultKind], faults: &mut [PlannedFault]) {
        self.replace_sometimes(self.profile.loss_one_in.max(1), all, faults.last_mut());
    }

    fn replace_sometimes(
        &mut self,
        one_in: u64,
        all: &[FaultKind],
        planned: Option<&mut PlannedFault>,
    ) {
        if self.between(1, one_in) == 1
            && !all.is_empty()
            && let Some(planned) = planned
        {
            let kind = self.pick(all);
            if let Some(fault) = self.fault_that_fits(kind) {
                *planned = fault;
            }
        }
    }

    fn fault_in_style(&mut self, kind: FaultKind) -> PlannedFault {
        let mut planned = self.fault(kind);
        if self.is_uniform() {
            planned.trigger = Trigger::At { at_us: self.between(0, self.profile.heal_at_us()) };
        }
        planned
    }

    #[expect(clippy::too_many_lines, reason = "one arm per fault")]
    pub(super) fn fault(&mut self, kind: FaultKind) -> PlannedFault {
        let Profile { fault_us_min, fault_us_max, .. } = *self.profile;
        let for_us = self.between_log(fault_us_min, fault_us_max);
        let targets = self.targets;
        let (mut from, mut to) = if targets.conversations.is_empty() {
            Default::default()
        } else {
            self.pick(&targets.conversations)
        };
        let trigger = match kind {
            // The fault affects the packet that triggers it.
            FaultKind::LoseRequest | FaultKind::Late => self.before_packet(&from, &to),
            FaultKind::LoseResponse => self.before_packet(&to, &from),
            FaultKind::Stall => self.at_point(),
            FaultKind::Tear
            | FaultKind::Fail
            | FaultKind::Slow
            | FaultKind::Fill
            | FaultKind::PowerLoss
            | FaultKind::FailSync
            | FaultKind::FailMetadata
            | FaultKind::Latency => {
                return self.disk(kind, for_us, (&from, &to));
            }
            kind if kind.is_for_good() => return self.loss(kind),
            _ => self.trigger(&from, &to),
        };
        if is_datagrams(kind) {
            (from, to) = self.pick(&targets.datagrams);
        }
        let may_turn = matches!(
            kind,
            FaultKind::PartitionOneWay
                | FaultKind::SlowLink
                | FaultKind::ShortReads
                | FaultKind::ShortWrites
        );
        if (may_turn || is_datagrams(kind)) && self.is_heads() {
            (from, to) = (to, from);
        }
        let fault = match kind {
            FaultKind::Freeze
            | FaultKind::Crash
            | FaultKind::CrashLoop
            | FaultKind::Throttle
            | FaultKind::Kill
            | FaultKind::Terminate
            | FaultKind::Upgrade
            | FaultKind::Rollback
            | FaultKind::Suspend
            | FaultKind::FreezeOne
            | FaultKind::Stall
            | FaultKind::ClockStep
            | FaultKind::ClockDrift => self.machine(kind, &trigger, for_us),
            FaultKind::Partition => Fault::Partition { a: vec![from], b: vec![to], for_us },
            FaultKind::PartitionOneWay => {
                Fault::PartitionOneWay { from, to, for_us, cut: Cut::Ahead }
            }
            FaultKind::PartitionGroups => Fault::PartitionGroups { groups: self.groups(), for_us },
            FaultKind::Delay => Fault::Delay { from, to, extra_us: self.extra_us(), for_us },
            FaultKind::Late => Fault::Late { from, to, extra_us: self.extra_us() },
            FaultKind::SlowLink => {
                Fault::SlowLink { from, to, bytes_per_s: self.within(BYTES_PER_S), for_us }
            }
            FaultKind::ShortReads => {
                Fault::ShortReads { from, to, extra_us: self.within(SPLIT_US), for_us }
            }
            FaultKind::ShortWrites => Fault::ShortWrites { host: from, for_us },
            FaultKind::DnsFailure => Fault::DnsFailure { host: self.resolving_host(), for_us },
            FaultKind::DnsDelay => Fault::DnsDelay {
                host: self.resolving_host(),
                extra_us: self.within(DNS_US),
                for_us,
            },
            FaultKind::Reset => Fault::Reset { a: from, b: to },
            FaultKind::LoseRequest => Fault::LoseRequest { from, to },
            FaultKind::LoseResponse => Fault::LoseResponse { from, to },
            FaultKind::LoseDatagrams => {
                Fault::LoseDatagrams { from, to, percent: self.within(PERCENT), for_us }
            }
            FaultKind::DuplicateDatagrams => {
                Fault::DuplicateDatagrams { from, to, percent: self.within(PERCENT), for_us }
            }
            FaultKind::ReorderDatagrams => {
                let (percent, extra_us) = (self.within(PERCENT), self.extra_us());
                Fault::ReorderDatagrams { from, to, percent, extra_us, for_us }
            }
            FaultKind::LoseMessage => {
                let (from, to, kind) = self.message();
                let times = u32::try_from(self.within(MESSAGES)).unwrap_or(u32::MAX);
                Fault::LoseMessage { from, to, kind, times }
            }
            FaultKind::Redeliver => {
                let (from, to, kind) = self.message();
                Fault::Redeliver { from, to, kind, after_us: self.extra_us() }
            }
            FaultKind::Restore => Fault::Disk(DiskFault::Restore {
                host: self.restorable(),
                age_us: self.within(BACKUP_AGE_US),
                restart_after_us: for_us,
            }),
            _ => unreachable!(
                "kinds with their own trigger return early, and proxy faults are drawn elsewhere"
            ),
        };
        PlannedFault { trigger, fault }
    }

    /// Samples a process or clock fault.
    fn machine(&mut self, kind: FaultKind, trigger: &Trigger, for_us: u64) -> Fault {
        match kind {
            FaultKind::Freeze => Fault::Freeze { host: self.target_host(trigger), for_us },
            FaultKind::Crash => {
                Fault::Crash { host: self.target_host(trigger), restart_after_us: for_us }
            }
            FaultKind::Kill => {
                Fault::Kill { host: self.target_host(trigger), restart_after_us: for_us }
            }
            FaultKind::Terminate => Fault::Terminate {
                host: self.target_host(trigger),
                grace_us: GRACE_US,
                restart_after_us: for_us,
            },
            FaultKind::Upgrade => Fault::Upgrade {
                host: self.target_host(trigger),
                grace_us: GRACE_US,
                restart_after_us: for_us,
            },
            FaultKind::Rollback => Fault::Rollback {
                host: self.target_host(trigger),
                grace_us: GRACE_US,
                restart_after_us: for_us,
            },
            FaultKind::Suspend => Fault::Suspend { host: self.target_host(trigger), for_us },
            FaultKind::FreezeOne => Fault::FreezeOne {
                host: self.target_host(trigger),
                unit: ExecutionUnit::Thread,
                nth: None,
                for_us,
            },
            FaultKind::CrashLoop => Fault::CrashLoop {
                host: self.target_host(trigger),
                times: u32::try_from(self.within(CRASHES)).unwrap_or(u32::MAX),
                down_us: self.within(CRASH_DOWN_US),
                up_us: self.within(CRASH_UP_US),
            },
            FaultKind::Throttle => Fault::Throttle {
                host: self.target_host(trigger),
                by_us: self.within(TURN_US),
                for_us,
            },
            FaultKind::Stall => {
                let (host, point) = match trigger {
                    Trigger::Point { host, name, .. } => (host.clone(), name.clone()),
                    _ => unreachable!("a stall is triggered at its point"),
                };
                Fault::Stall { host, point, for_us }
            }
            FaultKind::ClockStep => {
                let by_us = self.either_way(STEP_US);
                Fault::ClockStep { host: self.target_host(trigger), by_us }
            }
            FaultKind::ClockDrift => {
                let ppm = i32::try_from(self.either_way(DRIFT_PPM)).unwrap_or(i32::MAX);
                Fault::ClockDrift { host: self.target_host(trigger), ppm, for_us }
            }
            _ => unreachable!("this kind has another type of target"),
        }
    }

    /// Samples a permanent failure, at one of the host's failpoints if it has any.
    fn loss(&mut self, kind: FaultKind) -> PlannedFault {
        let losable: Vec<_> = self.environment.losable().map(str::to_owned).collect();
        let points = self.targets.points.iter().filter(|(host, _)| losable.contains(host));
        let points: Vec<_> = points.cloned().collect();
        let (host, point, trigger) = if points.is_empty() {
            let at_us = self.between(0, self.profile.fault_within_us);
            (self.pick(&losable), String::new(), Trigger::At { at_us })
        } else {
            let (host, point) = self.pick(&points);
            let nth = self.between_log(1, 4);
            (host.clone(), point.clone(), Trigger::Point { host, name: point, nth })
        };
        let fault = match kind {
            FaultKind::GoneCrash => GoneFault::Crash { host },
            FaultKind::GoneFreeze => GoneFault::Freeze { host },
            FaultKind::GoneCutOff => GoneFault::CutOff { host },
            _ => GoneFault::Stall { host, point },
        };
        PlannedFault { trigger, fault: Fault::Gone(fault) }
    }

    fn disk(&mut self, kind: FaultKind, for_us: u64, (from, to): (&str, &str)) -> PlannedFault {
        let host = self.pick(&self.targets.disks);
        // Half are injected between a write and its sync, if a failpoint marks it. Only unsynced
        // writes can tear.
        let trigger = if let Some(name) = &self.targets.sync_point
            && self.is_heads()
        {
            let nth = self.between_log(1, 16);
            Trigger::Point { host: host.clone(), name: name.clone(), nth }
        } else {
            self.trigger(from, to)
        };
        let fault = match kind {
            FaultKind::Tear => {
                let kept_bytes = self.within(TORN_BYTES);
                DiskFault::Tear { host, kept_bytes, restart_after_us: for_us }
            }
            FaultKind::Fail => DiskFault::Fail { host, for_us },
            FaultKind::Slow => DiskFault::Slow { host, by_us: self.within(DISK_US), for_us },
            FaultKind::PowerLoss => {
                // Metadata without data is the subset that breaks most programs.
                let survivors =
                    if self.between(0, 3) == 0 { 0 } else { self.between(1, SURVIVORS.max) };
                DiskFault::PowerLoss { host, survivors, restart_after_us: for_us }
            }
            FaultKind::FailSync => DiskFault::FailSync { host, for_us },
            FaultKind::FailMetadata => {
                DiskFault::FailMetadata { host, no_space: self.is_heads(), for_us }
            }
            FaultKind::Latency => {
                let by_us = self.within(Range {
                    max: self.profile.fault_us_max.max(DISK_LATENCY_US.min),
                    ..DISK_LATENCY_US
                });
                DiskFault::Latency { host, by_us, for_us }
            }
            _ => DiskFault::Fill { host, free_bytes: self.within(FREE_BYTES), for_us },
        };
        PlannedFault { trigger, fault: Fault::Disk(fault) }
    }

    fn within(&mut self, range: Range) -> u64 {
        self.between_log(range.min, range.max)
    }

    fn either_way(&mut self, range: Range) -> i64 {
        let size = i64::try_from(self.within(range)).unwrap_or(i64::MAX);
        if self.is_heads() { size } else { -size }
    }

    /// A delay that is long enough to matter and ends before faults heal.
    fn extra_us(&mut self) -> u64 {
        self.between_log(self.profile.fault_us_min, self.profile.fault_us_max / 2)
    }

    /// A kind of message, in either direction.
    fn message(&mut self) -> (String, String, String) {
        let Messages { from, to, there, back } = self.pick(&self.targets.messages);
        let is_there = back.is_empty() || (!there.is_empty() && self.is_heads());
        if is_there { (from, to, self.pick(&there)) } else { (to, from, self.pick(&back)) }
    }

    /// Three groups, one possibly empty, and sometimes a host that bridges them.
    fn groups(&mut self) -> Vec<Vec<String>> {
        let mut groups = vec![Vec::new(); 3];
        for host in &self.targets.hosts {
            match self.between(0, 6) {
                6 => {}
                number => {
                    let group =
                        usize::try_from(number % 3).expect("a remainder of 3 fits in usize");
                    groups[group].push(host.clone());
                }
            }
        }
        groups
    }

    fn before_packet(&mut self, from: &str, to: &str) -> Trigger {
        let nth = self.between_log(1, 12);
        Trigger::BeforePacket { from: from.into(), to: to.into(), nth }
    }

    fn at_point(&mut self) -> Trigger {
        let (host, name) = self.pick(&self.targets.points);
        Trigger::Point { host, name, nth: self.between_log(1, 4) }
    }

    pub(super) fn trigger(&mut self, from: &str, to: &str) -> Trigger {
        let Targets { points, events, .. } = self.targets;
        let ways = [true, !points.is_empty(), !from.is_empty(), !events.is_empty()];
        let ways: Vec<_> = (0..ways.len()).filter(|way| ways[*way]).collect();
        match self.pick(&ways) {
            0 => Trigger::At { at_us: self.between(0, self.profile.fault_within_us) },
            1 => self.at_point(),
            2 => self.before_packet(from, to),
            _ => {
                let kind = self.pick(events);
                Trigger::Event { kind, nth: self.between_log(1, 6), host: None }
            }
        }
    }

    /// The target of a process fault: the trigger's host, or a random one.
    fn target_host(&mut self, trigger: &Trigger) -> String {
        match trigger {
            Trigger::Point { host, .. } => host.clone(),
            Trigger::BeforePacket { from, .. } => from.clone(),
            _ => {
                let Targets { replaceable, others, .. } = self.targets;
                let is_replaceable =
                    others.is_empty() || (!replaceable.is_empty() && self.is_heads());
                self.pick(if is_replaceable { replaceable } else { others })
            }
        }
    }

    /// A host that may look up names: a sender of datagrams, or either end of a connection.
    fn resolving_host(&mut self) -> String {
        let Targets { conversations, datagrams, .. } = self.targets;
        let ends = conversations.iter().flat_map(|(first, second)| [first, second]);
        let hosts: Vec<_> = ends.chain(datagrams.iter().map(|(from, _)| from)).collect();
        String::clone(self.pick(&hosts))
    }

    /// A host whose disk may be restored from a backup.
    fn restorable(&mut self) -> String {
        let restorable: Vec<_> = self.environment.restorable().map(str::to_owned).collect();
        match &restorable[..] {
            [only] => only.clone(),
            several => self.pick(several),
        }
    }
}

fn is_datagrams(kind: FaultKind) -> bool {
    matches!(
        kind,
        FaultKind::LoseDatagrams | FaultKind::DuplicateDatagrams | FaultKind::ReorderDatagrams
    )
}
