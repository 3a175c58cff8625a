//! What stands in the checker for what goes wrong in the world, and why nothing does where nothing
//! does.
//!
//! "Safe" is worth as much as what was allowed to go wrong. A fault, a misuse or an intervention that
//! the world has and no bound has is where the two come to disagree; a new one does not compile
//! without its line here. `ARCHITECTURE.md` has the table, and a test keeps it so.

use holdover_model::check::Budget;

use crate::stack::{Effect, Forgery, Intervention, Misuse};
use holdover_engine::fault::FaultKind;

/// What stands for something: budgets, if it takes any, and how they do.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Counterpart {
    /// The budgets from which it is taken; none if it needs none.
    pub budgets: &'static [Budget],
    /// How they stand for it, or why nothing has to.
    pub how: &'static str,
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

const LATE: &str =
    "needs none: any message may take as long as it likes, and any timer may fire first";

/// What stands for a kind of fault.
pub fn of_fault(kind: FaultKind) -> Counterpart {
    match kind {
        FaultKind::Freeze
        | FaultKind::Stall
        | FaultKind::Throttle
        | FaultKind::Partition
        | FaultKind::PartitionOneWay
        | FaultKind::PartitionGroups
        | FaultKind::Delay
        | FaultKind::Late
        | FaultKind::SlowLink
        | FaultKind::Slow => by(&[], LATE),
        FaultKind::Crash | FaultKind::CrashLoop => {
            by(CRASHES, "a role starts again with what it kept")
        }
        FaultKind::Tear => by(CRASHES, "an entry that was cut short was never kept"),
        FaultKind::Fail | FaultKind::Fill => {
            by(CRASHES, "a role whose disk fails stops, and starts again")
        }
        FaultKind::Restore => by(&[Budget::Restores], "from any earlier moment"),
        FaultKind::ClockStep => by(&[Budget::ClockSteps], "by a lease term, forward or back"),
        FaultKind::ClockDrift => {
            by(&[Budget::ClockSteps], "what a clock gains or loses adds up to a step")
        }
        FaultKind::Reset
        | FaultKind::LoseRequest
        | FaultKind::LoseResponse
        | FaultKind::LoseMessage => by(
            &[Budget::Losses, Budget::Resends],
            "for safety, what is never delivered is as good as lost",
        ),
        FaultKind::LoseDatagrams | FaultKind::DuplicateDatagrams | FaultKind::ReorderDatagrams => {
            by(
                &[Budget::Takeovers],
                "only heartbeats are datagrams: a worker is suspected, rightly or not",
            )
        }
        FaultKind::Redeliver => by(&[Budget::Duplications], "a copy stays under way"),
        FaultKind::GoneCrash | FaultKind::GoneFreeze | FaultKind::GoneCutOff => {
            by(&[Budget::LossesForGood], "a worker does nothing any more, and hears nothing")
        }
        FaultKind::GoneStall => {
            by(&[Budget::StuckJobs], "a job gets no further, and its worker renews its lease")
        }
    }
}

/// What stands for a misuse.
pub fn of_misuse(misuse: Misuse) -> Counterpart {
    match misuse {
        Misuse::ClaimedAtOnce { .. } => by(
            &[Budget::Duplications, Budget::Retries],
            "a claim arrives twice, or from two workers",
        ),
        Misuse::IdReused { .. } => {
            by(&[Budget::ReusedIds], "for an intent in which everything is changed that can be")
        }
        Misuse::Forged { .. } => by(
            &[Budget::InventedEpochs],
            "whoever admits an earlier epoch, or another worker's, admits a higher one",
        ),
        Misuse::ApprovalReplayed { .. } => {
            by(&[], "needs none: bounds say whose consents are shown (`--consents`)")
        }
        Misuse::SameChange { .. } => {
            by(&[], "needs none: all operations of a bound want the same change")
        }
    }
}

/// What stands for an intervention.
pub fn of_intervention(intervention: Intervention) -> Counterpart {
    match intervention {
        Intervention::Revoke(_) => by(&[Budget::Revocations], "at any time"),
        Intervention::Recreate(_) => by(&[Budget::Recreations], "at any time"),
        Intervention::Misconfigure => by(&[Budget::Misconfigurations], "at any time"),
    }
}

/// Everything that goes wrong in the world, with what stands for it.
pub fn all() -> Vec<(String, Counterpart)> {
    let faults = FaultKind::ALL.iter().map(|kind| (format!("fault `{kind}`"), of_fault(*kind)));
    let misuses = [
        ("claimed-at-once", Misuse::ClaimedAtOnce { times: 2 }),
        ("id-reused", Misuse::IdReused { changed: crate::stack::Change::Payload }),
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

/// The same as a table.
pub fn to_markdown() -> String {
    let row = |(what, Counterpart { budgets, how }): (String, Counterpart)| {
        let budgets: Vec<_> = budgets.iter().map(|budget| format!("`{budget}`")).collect();
        format!("| {what} | {} | {how} |\n", budgets.join(", "))
    };
    let rows: String = all().into_iter().map(row).collect();
    format!("| in the world | in the checker | |\n| --- | --- | --- |\n{rows}")
}
