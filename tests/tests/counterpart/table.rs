//! The checker's counterpart of each simulated fault.
//!
//! A fault, misuse or intervention that no bound models could make the checker report a false
//! "safe". The matches here are exhaustive, so a new one does not compile without an entry. The
//! table in `docs/internals/checker.md` is generated from them.

use holdover_engine::fault::FaultKind;
use holdover_model::check::Budget;
use holdover_reference::stack::{Change, Effect, Forgery, Intervention, Misuse};

/// The checker's model of a fault.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) struct Counterpart {
    /// The budgets that the fault consumes, if any.
    pub(super) budgets: &'static [Budget],
    /// A description of the model, or the reason that none is needed.
    pub(super) how: &'static str,
}

const fn by(budgets: &'static [Budget], how: &'static str) -> Counterpart {
    Counterpart { budgets, how }
}

const CRASHES: &[Budget] = &[
    Budget::WorkerCrashes,
    Budget::AuthorityCrashes,
    Budget::LedgerCrashes,
    Budget::DestinationCrashes,
    Budget::AgentCrashes,
    Budget::SupervisorCrashes,
];

const LATE: &str = "any message can be delayed indefinitely, and any timer can fire first";

/// Returns the counterpart of a fault.
fn of_fault(kind: FaultKind) -> Counterpart {
    match kind {
        FaultKind::Freeze
        | FaultKind::Stall
        | FaultKind::Throttle
        | FaultKind::FreezeOne
        | FaultKind::DnsDelay
        | FaultKind::Latency
        | FaultKind::Partition
        | FaultKind::PartitionOneWay
        | FaultKind::PartitionGroups
        | FaultKind::Delay
        | FaultKind::Late
        | FaultKind::SlowLink
        | FaultKind::Slow => by(&[], LATE),
        FaultKind::Crash
        | FaultKind::CrashLoop
        | FaultKind::Kill
        | FaultKind::Terminate
        | FaultKind::Upgrade
        | FaultKind::Rollback => by(CRASHES, "the role restarts from its persisted state"),
        FaultKind::Tear | FaultKind::PowerLoss => by(CRASHES, "a torn entry was never persisted"),
        FaultKind::Fail | FaultKind::Fill | FaultKind::FailSync | FaultKind::FailMetadata => {
            by(CRASHES, "a role restarts when its disk fails")
        }
        FaultKind::Restore => by(&[Budget::Restores], "from any earlier moment"),
        FaultKind::ClockStep => by(&[Budget::ClockSteps], "by a lease term, forward or back"),
        FaultKind::ClockDrift => by(&[Budget::ClockSteps], "accumulated drift is a step"),
        FaultKind::Suspend => by(&[Budget::ClockSteps], "a freeze after which a clock is behind"),
        FaultKind::ShortReads | FaultKind::ShortWrites => by(&[], "roles see only whole messages"),
        FaultKind::Reset
        | FaultKind::DnsFailure
        | FaultKind::LoseRequest
        | FaultKind::LoseResponse
        | FaultKind::LoseMessage => by(
            &[Budget::Losses, Budget::Resends],
            "for safety properties, an undelivered message is a lost one",
        ),
        FaultKind::LoseDatagrams | FaultKind::DuplicateDatagrams | FaultKind::ReorderDatagrams => {
            by(
                &[Budget::Takeovers],
                "only heartbeats are datagrams: a worker is suspected, rightly or not",
            )
        }
        FaultKind::Redeliver => by(&[Budget::Duplications], "a copy stays in flight"),
        FaultKind::GoneCrash | FaultKind::GoneFreeze | FaultKind::GoneCutOff => {
            by(&[Budget::LossesForGood], "the worker takes no more steps")
        }
        FaultKind::GoneStall => {
            by(&[Budget::StuckJobs], "the job stops while its worker renews the lease")
        }
        // A proxy fault is a special case of another. The checker's roles treat an error status and a timeout alike.
        _ => of_fault(kind.as_proxy().expect("each other kind has an entry").general_kinds()[0]),
    }
}

/// Returns the counterpart of a misuse.
fn of_misuse(misuse: Misuse) -> Counterpart {
    match misuse {
        Misuse::ClaimedAtOnce { .. } => by(
            &[Budget::Duplications, Budget::Retries],
            "a claim arrives twice, or from two workers",
        ),
        Misuse::IdReused { .. } => {
            by(&[Budget::ReusedIds], "the second intent differs in every field that can change")
        }
        Misuse::Forged { .. } => by(
            &[Budget::InventedEpochs],
            "a fence that admits an earlier epoch, or another worker's, also admits a higher one",
        ),
        Misuse::ApprovalReplayed { .. } => {
            by(&[], "the bounds select which approvals are presented (`--consents`)")
        }
        Misuse::SameChange { .. } => by(&[], "all operations in a bound request the same change"),
    }
}

/// Returns the counterpart of an intervention.
fn of_intervention(intervention: Intervention) -> Counterpart {
    match intervention {
        Intervention::Revoke(_) => by(&[Budget::Revocations], "at any time"),
        Intervention::Recreate(_) => by(&[Budget::Recreations], "at any time"),
        Intervention::Misconfigure => by(&[Budget::Misconfigurations], "at any time"),
    }
}

/// Lists every fault, misuse and intervention with its counterpart.
pub(super) fn all() -> Vec<(String, Counterpart)> {
    let faults = FaultKind::ALL.iter().map(|kind| (format!("fault `{kind}`"), of_fault(*kind)));
    let misuses = [
        ("claimed-at-once", Misuse::ClaimedAtOnce { times: 2 }),
        ("id-reused", Misuse::IdReused { changed: Change::Payload }),
        ("forged", Misuse::Forged { lease: Forgery::HigherEpoch }),
        ("approval-replayed", Misuse::ApprovalReplayed { of_task: 0 }),
        ("same-change", Misuse::SameChange { of_task: 0 }),
    ];
    let misuses = misuses.map(|(name, misuse)| (format!("misuse `{name}`"), of_misuse(misuse)));
    let interventions = [
        ("revoke", Intervention::Revoke(Effect::RoutingRule)),
        ("recreate", Intervention::Recreate(Effect::RoutingRule)),
        ("misconfigure", Intervention::Misconfigure),
    ];
    let interventions =
        interventions.map(|(name, done)| (format!("intervention `{name}`"), of_intervention(done)));
    let forgetting = by(&[Budget::Forgettings], "each store at any time");
    let clean_up = ("the stores' clean-up (`retention_us`)".to_owned(), forgetting);
    faults.chain(misuses).chain(interventions).chain([clean_up]).collect()
}

/// Renders [`all`] as a table with one row per counterpart.
#[doc(hidden)]
pub(super) fn to_markdown() -> String {
    let mut groups: Vec<(Vec<String>, Counterpart)> = Vec::new();
    for (name, counterpart) in all() {
        match groups.iter_mut().find(|(_, shared)| *shared == counterpart) {
            Some((names, _)) => names.push(name),
            None => groups.push((vec![name], counterpart)),
        }
    }
    let row = |(names, Counterpart { budgets, how }): (Vec<String>, Counterpart)| {
        let budgets: Vec<_> = budgets.iter().map(|budget| format!("`{budget}`")).collect();
        let budgets = if budgets.is_empty() { "none needed".into() } else { budgets.join(", ") };
        format!("| {} | {budgets} | {how} |\n", names.join(", ").replace(", fault ", ", "))
    };
    let rows: String = groups.into_iter().map(row).collect();
    format!("| Simulation | Checker budgets | Model |\n| --- | --- | --- |\n{rows}")
}
