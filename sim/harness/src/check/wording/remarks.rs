//! The stored facts about what the checks have left out.

use holdover_history::check::{NotJudged, Remark};
use holdover_history::rows::Extent;
use holdover_history::rules::rows;
use holdover_history::state::{self, Coverage};
use holdover_history::{Baseline, History};

use super::state::shown_name;
use crate::check::settings::Settings;
use crate::evidence::Secrets;
use crate::fault::Microseconds;
use crate::stand_in::facts::{Fact, Facts};

/// The facts of [`Remark::Tables`] and [`Remark::State`] need references, so [`of_tables`] and [`of_state`] have those.
pub(crate) fn facts(remark: Remark, secrets: &Secrets) -> Facts {
    let (host, subject, fact) = match remark {
        Remark::Tables | Remark::State | Remark::RefusedChange | Remark::LastingRefusal { .. } => {
            return Facts::new();
        }
        Remark::OmittedInRun(coverage) => {
            return Facts::from([of_coverage(&coverage, false, secrets)]);
        }
        Remark::UnjudgedState { server, reason } => {
            (server, String::new(), Fact::UnjudgedState { reason: clause(reason) })
        }
        Remark::NoUsualState => ("".into(), String::new(), Fact::NoUsualState),
        Remark::Gap { host, operation, gap } => (host, operation, gap.into()),
        Remark::RetryDiffers { host, operation } => (host, operation, Fact::RetryDiffers),
        Remark::NoReference { host } => (host, String::new(), Fact::NoReference),
        Remark::DriftingTable((role, path)) => (role, path, Fact::DriftingTable),
        Remark::SecondRequest { server, request } => (server, request, Fact::SecondRequest),
        Remark::SerialServer(role) => (role, String::new(), Fact::SerialServer),
        Remark::UnjudgedRetry { server, request, reason } => {
            (server, request, Fact::UnjudgedRetry { reason: clause(reason) })
        }
        Remark::RetryFails { server, request, status } => {
            (server, request, Fact::RetryFails { status })
        }
        Remark::AcceptedChange { server, request, .. } => (server, request, Fact::AcceptedChange),
        Remark::UnjudgedChange { server, request } => (server, request, Fact::UnjudgedChange),
        Remark::UnjudgedCleanup { client, request } => (client, request, Fact::UnjudgedCleanup),
        Remark::LateWrite { server, request } => (server, request, Fact::LateWrite),
        Remark::UnjudgedTakeover { worker, reason } => {
            (worker, String::new(), Fact::UnjudgedTakeover { reason: clause(reason) })
        }
        Remark::UnjudgedRace { store, reason } => {
            (store, String::new(), Fact::UnjudgedRace { reason: clause(reason) })
        }
    };
    Facts::from([(host.to_string(), subject, fact)])
}

/// Completes "…, because".
pub(crate) fn clause(reason: NotJudged) -> String {
    let clause = match reason {
        NotJudged::NoReference => "no fault-free run has its requests",
        NotJudged::UnreadRows => "the rows could not be read",
        NotJudged::OmittedState => "nothing that shows its work could be read",
        NotJudged::UnreadState => "it could not be read",
        NotJudged::KnownFailure => "the run had a known failure",
        NotJudged::UnknownSender => "a missing write has no decoded request",
        NotJudged::OutOfTime => "it reached a limit before its work had had its time",
        NotJudged::CutWorkload => "a race or a takeover ended the workload early",
        NotJudged::SkippedTime => {
            "skipping the wait for a long lease breaks it even without faults"
        }
        NotJudged::NoJobStep => {
            "its fault is at no step that a worker makes after it has claimed a job"
        }
        NotJudged::OtherFault => {
            "its plan has another fault than a later restart or the loss of the stalled request"
        }
        NotJudged::NoComparedData => {
            "the system has no store, stand-in or destination to compare, or has its own rule of that name"
        }
        NotJudged::ExcludedStall => {
            "the fault model lets neither the worker nor its request be held"
        }
        NotJudged::BlockedServer => "its server handled no other request meanwhile",
        NotJudged::FailedStall => "the run failed while the worker was stalled",
        NotJudged::Unclaimed => {
            "another worker did the job at once, so the stalled one had no claim yet"
        }
        NotJudged::NoSuccessor(seconds) => {
            let waited = Microseconds(seconds * 1_000_000);
            return format!("no other attempt claimed the job within {waited}");
        }
        NotJudged::NoLateCall => {
            "no request of the old attempt arrived after the worker had resumed"
        }
        NotJudged::UnseenWrite => "a server whose data is not read accepted a late write",
        NotJudged::LocalWrite => "the workers' own files changed, and no request shows by whom",
        NotJudged::SharedChange => "another request may have made the change at the destination",
        NotJudged::NoFaultFreeRun => "the fault-free run failed",
        NotJudged::NoContender => {
            "its fault is at no write of a request or a job that can meet the rival with that number"
        }
        NotJudged::NoRival => "the workload has no other request or job with that number",
        NotJudged::NotConcurrent => "no client could send those requests at once",
        NotJudged::FailedOrder => "one of its serial orders failed",
        NotJudged::BrokenOrder => "it breaks a rule, but so does one of its serial orders",
        NotJudged::JobTaken => "another worker took its job in one of the serial orders",
        NotJudged::Unanswered => "a request got no response, or its credentials had expired",
        NotJudged::SeveralOutcomes => "another request of its run had an unknown outcome too",
    };
    clause.into()
}

/// What is compared, and what is not.
pub(crate) fn of_tables(baseline: &Baseline) -> Facts {
    let mut facts = Facts::new();
    let written: Vec<_> = baseline.runs.iter().take(1).flat_map(|run| &run.row_writes).collect();
    // A reader that sees no table on a server that is written has missed the application's data.
    for write in &written {
        let is_statement = write.call.is_some_and(|call| {
            baseline.runs[0].operations[call].delivery.store == Some(holdover_history::Store::Sql)
        });
        if is_statement && rows::tables(baseline).all(|(table, _)| table.role != write.store) {
            facts.insert((write.store.to_string(), String::new(), Fact::UnreadStore));
        }
    }
    for (table, is_compared) in rows::tables(baseline) {
        let mut add = |name, fact| facts.insert((table.role.to_string(), name, fact));
        if is_compared {
            for column in baseline.movable_columns(table) {
                add(format!("{}.{column}", table.name), Fact::MovableColumn);
            }
            if baseline.omits_rows(table) {
                add(table.name.clone(), Fact::VaryingRows);
            }
        }
        let fact = if table.extent == Extent::TooLarge {
            Fact::LargeTable
        } else if table.extent == Extent::Forbidden {
            Fact::ForbiddenTable
        } else if table.extent == Extent::Virtual {
            Fact::VirtualTable
        } else if rows::is_housekeeping(table, baseline) {
            Fact::HousekeepingTable
        } else if !is_compared {
            Fact::VaryingTable
        } else if written.iter().any(|write| write.goes_to(&table.role, &table.path)) {
            for column in rows::left_out(table, baseline) {
                add(format!("{}.{column}", table.name), Fact::VaryingColumn);
            }
            Fact::ComparedTable
        } else {
            continue;
        };
        add(table.name.clone(), fact);
    }
    facts
}

/// The answers, keys and files that are compared, and those that are not.
pub(crate) fn of_state(baseline: &Baseline, secrets: &Secrets) -> Facts {
    state::coverage(baseline).iter().map(|coverage| of_coverage(coverage, true, secrets)).collect()
}

fn of_coverage(coverage: &Coverage, is_always: bool, secrets: &Secrets) -> (String, String, Fact) {
    let source = coverage.source;
    let fact = match coverage.omission {
        Some(omission) => Fact::OmittedRecords { source, omission, is_always },
        None => Fact::ComparedRecords(source),
    };
    (coverage.role.to_string(), shown_name(&coverage.name, secrets), fact)
}

/// The stores that a run writes, and that no reader covers.
pub(crate) fn of_unread_stores(settings: &Settings, run: &History) -> Facts {
    let mut facts = Facts::new();
    for call in &run.operations {
        if let Some(store) = call.peer.as_ref().filter(|store| !settings.reads_server(&store.role))
            && call.delivery.store.is_some()
            && call.is_write()
        {
            facts.insert((store.role.to_string(), String::new(), Fact::UnreadStore));
            if !settings.leaves_out(&store.role) {
                facts.insert((store.role.to_string(), call.label().into(), Fact::UnreadWrite));
            }
        }
    }
    facts
}
