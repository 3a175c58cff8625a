//! The part of a summary on databases: which rows were compared, and which were not.

use std::collections::BTreeSet;

use holdover_history::rows::ROWS_MAX;
use holdover_history::state::{Omission, Source};
use serde::Serialize;

use super::detail::Detail;
use super::records;
use crate::interface::{Interface, Setting};
use crate::setting_text::toml_key;
use crate::stand_in::facts::{Fact, ServerState};
use crate::sweep::Results;

/// More compared tables, and more reads, keys or files, are only counted. [`left_out`] names all that is left out.
const TABLES_MAX: usize = 12;

const FORBIDDEN: &str = "the user with which holdover logs in may not read all rows";
const VIRTUAL: &str = "only its own module can read such a virtual table";

pub(super) fn lines(results: &Results, detail: Detail) -> Vec<String> {
    let hosts: BTreeSet<_> = results.stand_in_facts().map(|(host, ..)| host).collect();
    let mut lines = Vec::new();
    for host in hosts {
        let own = || results.stand_in_facts().filter(move |(other, ..)| other == host);
        let kinds: BTreeSet<_> = own().map(|(.., fact)| fact).collect();
        for kind in kinds {
            if detail == Detail::Brief
                && matches!(kind, Fact::ComparedTable | Fact::ComparedRecords(_))
            {
                continue;
            }
            let tables = own().filter(|(.., fact)| fact == kind);
            let mut names: Vec<_> = tables.map(|(_, table, _)| format!("`{table}`")).collect();
            if let more @ 1.. = names.len().saturating_sub(TABLES_MAX)
                && matches!(
                    kind,
                    Fact::ComparedTable | Fact::ComparedRecords(_) | Fact::OmittedRecords { .. }
                )
            {
                names.splice(TABLES_MAX.., [format!("and {more} more")]);
            }
            lines.extend(line(kind, host, &names.join(", "), results.definition.interface));
        }
    }
    lines
}

#[deny(clippy::wildcard_enum_match_arm, reason = "a new fact must not be dropped in silence")]
#[expect(clippy::too_many_lines, reason = "one arm for each fact")]
fn line(fact: &Fact, host: &str, tables: &str, interface: Interface) -> Option<String> {
    let skipped = |reason: &str| format!("did not compare {tables} on {host}, because {reason}");
    Some(match fact {
        Fact::ComparedTable => {
            format!("compared the rows of {host}, where the workload writes {tables}")
        }
        Fact::ComparedRecords(Source::Read) => {
            format!("compared the answers of {host} to {tables}")
        }
        Fact::ComparedRecords(source) => {
            format!("compared the {} {tables} on {host}", records::plural(*source))
        }
        Fact::OmittedRecords { omission: omission @ (Omission::Expires | Omission::Queue), .. } => {
            let reason = records::reason(*omission);
            format!("note: a difference in {tables} on {host} is at most an outcome, because {reason}")
        }
        Fact::OmittedRecords { omission, is_always, .. } => {
            let level = if records::is_warning(*omission) { "warning" } else { "note" };
            let runs = if *is_always { "" } else { "some runs " };
            format!("{level}: {runs}{}", skipped(&records::reason(*omission)))
        }
        Fact::UnreadRecords { source, reason } => {
            format!("warning: the {} of {host} were not read: {reason}", records::plural(*source))
        }
        Fact::UnjudgedState { reason } => {
            format!("note: in some runs, the state of {host} was not judged, because {reason}")
        }
        Fact::NoUsualState => {
            "warning: reads, keys and files had no reference, because fault-free runs failed or reached a limit".into()
        }
        Fact::UnknownKey => format!(
            "note: the settings of {host} name {tables}, but no such key or field exists without faults"
        ),
        Fact::VaryingTable => {
            format!("note: {}", skipped("fault-free runs end with different rows"))
        }
        Fact::VaryingColumn => {
            format!("note: the values of {tables} on {host} vary without faults, and were left out")
        }
        Fact::MovableColumn => format!(
            "note: compared the values of {tables} on {host}, but not which row has each, because that varies without faults"
        ),
        Fact::VaryingRows => format!(
            "note: compared only those rows of {tables} on {host} that every fault-free run has"
        ),
        Fact::SerialServer => {
            let exemption = if interface.is_file() {
                "add `without = [\"race\"]` to [faults]"
            } else {
                "exclude races with `Environment::without_proxy_faults`"
            };
            format!(
                "warning: {host} handled the two requests of a race in sequence, so that race was not tested. Give it the \
                 threads, processes or replicas that it has in production. If it has no more there, {exemption}"
            )
        }
        Fact::HousekeepingTable => {
            format!("note: {}", skipped("servers write the rows without any request"))
        }
        Fact::DriftingTable => {
            format!("note: some runs {}", skipped("time alone changes the rows"))
        }
        Fact::LargeTable => {
            format!("warning: {}", skipped(&format!("the limit is {ROWS_MAX} rows")))
        }
        Fact::ForbiddenTable => format!("warning: {}", skipped(FORBIDDEN)),
        Fact::VirtualTable => format!("note: {}", skipped(VIRTUAL)),
        Fact::Server(ServerState::Replica) => {
            format!("note: {host} is a replica, so its own rows were not read")
        }
        Fact::Server(ServerState::RefusesLogin { reason }) => {
            let setting = if interface.is_file() { "store-login" } else { "Database::login" };
            format!(
                "warning: the rows of {host} were not read: {reason}. Give a user and a password with `{setting}`"
            )
        }
        Fact::UnreadAfterFaults { reason } => {
            format!("warning: in some runs, no rows were compared, because of {host}: {reason}")
        }
        Fact::UnjudgedRetry { reason } => {
            format!(
                "note: in some runs, the retry of {tables} to {host} was not judged, because {reason}"
            )
        }
        Fact::RetryFails { status } => {
            format!(
                "warning: after some faults, the retry of {tables} to {host} got {status}, although its work was done"
            )
        }
        Fact::UnjudgedCleanup => format!(
            "warning: in some runs, the rows were not compared before {tables} of {host}, which may have removed a difference"
        ),
        Fact::SecondRequest => {
            let remedy = interface.name_of(Setting::DeclareWebhook);
            format!(
                "note: a copy of {tables} to {host} changed rows again. same-data takes it for a second \
                 request, because it has no idempotency key. If it is a webhook, {remedy}"
            )
        }
        Fact::UnknownColumn => format!(
            "warning: the settings of {host} name {tables}, but it has no such table or column"
        ),
        Fact::UnreadRows { reason } => {
            format!("warning: the rows of {host} were not read: {reason}")
        }
        Fact::UnreadChanges { reason } => format!(
            "note: the changes of {host} were not read, so its writes were inferred from its requests: {reason}"
        ),
        Fact::UnjudgedRace { reason } => {
            format!("warning: a race on {host} was not judged, because {reason}")
        }
        Fact::LateWrite => {
            let line = if interface.is_file() {
                format!("set `destination = true` in [hosts.{}]", toml_key(host))
            } else {
                format!("add `.destination({host:?})`")
            };
            format!(
                "note: a replaced worker's {tables} still changed data on {host}, but not the result. To forbid that, {line}"
            )
        }
        Fact::UnjudgedTakeover { reason } => {
            format!("note: no-stale-effect could not judge a stall of {host}, because {reason}")
        }
        // The verdict has the first of these, and `stand_ins::remark` accounts for the others.
        Fact::UnreadStore
        | Fact::Received(_)
        | Fact::Route
        | Fact::MatchedRoute
        | Fact::DeclaredHarmless
        | Fact::Uncounted
        | Fact::CountVaries
        | Fact::RepeatsWithoutFaults
        | Fact::NoReference
        | Fact::RetryDiffers
        | Fact::AcceptedChange
        | Fact::UnjudgedChange
        | Fact::FailedGuess { .. }
        | Fact::MisleadingGuess { .. }
        | Fact::UnreadWrite
        | Fact::UnhandledWebhook { .. }
        | Fact::Fallback
        | Fact::Notice(_)
        | Fact::NoHandledWebhook
        | Fact::WaitingBuyer
        | Fact::Server(ServerState::Primary)
        | Fact::LostWebhook => return None,
    })
}

/// The line of a verdict for the stores whose data no rule has seen.
pub(super) fn unread_stores(results: &Results) -> Option<String> {
    let is_unread = |fact: &Fact| {
        matches!(
            fact,
            Fact::UnreadStore
                | Fact::UnreadRows { .. }
                | Fact::UnreadRecords { .. }
                | Fact::Server(ServerState::RefusesLogin { .. })
        )
    };
    let unread = results.stand_in_facts().filter(|(.., fact)| is_unread(fact));
    let hosts: BTreeSet<_> = unread.map(|(host, ..)| host.as_str()).collect();
    let has_reads =
        results.stand_in_facts().any(|(.., fact)| *fact == Fact::ComparedRecords(Source::Read));
    let exception = if has_reads { ", apart from what the reads show" } else { "" };
    (!hosts.is_empty()).then(|| {
        format!("NOT COMPARED: the data in {}{exception}", Vec::from_iter(hosts).join(", "))
    })
}

/// A store, table or column whose data was not compared, as `--json` has it.
#[derive(Serialize)]
pub(super) struct LeftOut<'a> {
    pub(super) host: &'a str,
    /// The table or column. `None` for a whole store.
    pub(super) name: Option<&'a str>,
    pub(super) reason: String,
}

/// All that the comparison of rows has left out, without a limit.
pub(super) fn left_out(results: &Results) -> Vec<LeftOut<'_>> {
    let entries = results.stand_in_facts().filter_map(|(host, name, fact)| {
        let reason = match fact {
            Fact::VaryingTable => "fault-free runs end with different rows".into(),
            Fact::VaryingColumn => "its values vary without faults".into(),
            Fact::MovableColumn => "which row has each value varies without faults".into(),
            Fact::VaryingRows => "some of its rows are not in every fault-free run".into(),
            Fact::HousekeepingTable => "servers write the rows without any request".into(),
            Fact::DriftingTable => "in some runs, time alone changes the rows".into(),
            Fact::LargeTable => format!("it has more than {ROWS_MAX} rows"),
            Fact::UnreadStore => {
                "it lacks `store`, is ignored, or has nothing that holdover can read".into()
            }
            Fact::OmittedRecords { omission, .. } => records::reason(*omission),
            Fact::UnjudgedState { reason } => {
                format!("the state of a run was not judged, because {reason}")
            }
            Fact::UnreadRows { reason }
            | Fact::UnreadRecords { reason, .. }
            | Fact::Server(ServerState::RefusesLogin { reason }) => reason.clone(),
            Fact::Server(ServerState::Replica) => "it is a replica".into(),
            Fact::UnreadAfterFaults { reason } => format!("in some runs: {reason}"),
            Fact::ForbiddenTable => FORBIDDEN.into(),
            Fact::VirtualTable => VIRTUAL.into(),
            Fact::UnjudgedRace { reason } => format!("a race was not judged, because {reason}"),
            Fact::UnjudgedTakeover { reason } => {
                format!("a takeover was not judged, because {reason}")
            }
            Fact::UnjudgedRetry { reason } => format!("a retry was not judged, because {reason}"),
            Fact::UnjudgedCleanup => "the rows before this clean-up had no reference".into(),
            _ => return None,
        };
        Some(LeftOut { host, name: Some(name.as_str()).filter(|name| !name.is_empty()), reason })
    });
    entries.collect()
}
