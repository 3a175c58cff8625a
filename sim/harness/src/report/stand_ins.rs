//! The part of a summary on stand-ins: which requests were effects, and which responses were guessed.

use std::collections::BTreeSet;
use std::mem::discriminant;

use holdover_standin::{NoticeKind, Omission};

use super::detail::Detail;
use crate::interface::Interface;
use crate::stand_in::facts::{Fact, Facts};
use crate::stand_in::{DefaultRule, Role, notice_wording};
use crate::sweep::Results;

/// The [`lines`], and the default rules that did not apply.
pub(super) fn summary(results: &Results, detail: Detail) -> Vec<String> {
    let mut lines = lines(results, detail);
    if !results.decides_coverage() {
        return lines;
    }
    let names: Vec<_> = results.inapplicable_rules().map(DefaultRule::name).collect();
    if detail == Detail::Brief && names.len() > 1 && results.missing_evidence().is_none() {
        lines.push(format!(
            "rules not checked, for lack of anything to compare: {}",
            names.join(", ")
        ));
    } else {
        lines.extend(results.inapplicable_rules().map(|rule| {
            format!(
                "rule {}: not checked, because {}",
                rule.name(),
                results.inapplicable_reason(rule)
            )
        }));
    }
    lines
}

pub(super) fn lines(results: &Results, detail: Detail) -> Vec<String> {
    let Some(activity) = results.counts.observations.activity() else { return Vec::new() };
    let (facts, interface) = (&activity.stand_ins, results.definition.interface);
    let hosts: BTreeSet<_> = facts.iter().map(|(host, ..)| host).collect();
    let mut lines: Vec<_> =
        hosts.iter().filter_map(|host| roles(facts, host, detail, interface)).collect();
    let mut distinct: Vec<_> = facts.iter().collect();
    distinct.dedup_by_key(|(host, operation, fact)| (host, operation, discriminant(fact)));
    distinct.retain(|(host, route, fact)| {
        *fact != Fact::Route
            || results.decides_coverage()
                && !facts.contains(&(host.clone(), route.clone(), Fact::MatchedRoute))
    });
    // The blind spot says the same.
    distinct.retain(|(host, operation, fact)| {
        let spot = || Fact::Notice(NoticeKind::BlindSpot(Omission::Operation).about(operation));
        *fact != Fact::Fallback || !facts.contains(&(host.clone(), String::new(), spot()))
    });
    lines.extend(
        distinct
            .iter()
            .filter_map(|(host, operation, fact)| remark(host, operation, fact, interface)),
    );
    lines.extend(hosts.iter().flat_map(|host| notices(results, host)));
    lines.extend(super::databases::lines(results, detail));
    lines
}

fn notices(results: &Results, host: &str) -> Vec<String> {
    let mut notices = Vec::new();
    for (own, _, fact) in results.stand_in_facts() {
        if own == host
            && let Fact::Notice(notice) = fact
        {
            notices.push(notice);
        }
    }
    let mut lines = notice_wording::lines(host, &notices, results.decides_coverage());
    // A sweep that passes has them among its warnings. Elsewhere, one may explain a failure.
    if !results.decides_coverage() || results.late_blind_spots().is_empty() {
        for notice in notices {
            if let NoticeKind::BlindSpot(omission) = &notice.kind {
                let note = notice_wording::blind_spot(
                    host,
                    omission,
                    &notice.name,
                    results.definition.interface,
                );
                lines.push(format!("warning: {note}"));
            }
        }
    }
    lines
}

/// The class of each route. A brief summary has only the writes that no rule watches.
fn roles(facts: &Facts, host: &str, detail: Detail, interface: Interface) -> Option<String> {
    let titles = [
        (Role::Effect, "as effects"),
        (Role::Update, "as updates, which may be repeated"),
        (Role::Exempt, "as no effect"),
        (Role::Read, "as reads"),
    ];
    let lists = titles.iter().filter_map(|(role, title)| {
        if detail == Detail::Brief && *role != Role::Exempt {
            return None;
        }
        let own =
            facts.iter().filter(|(own, _, fact)| own == host && *fact == Fact::Received(*role));
        let names: Vec<_> = own.map(|(_, operation, _)| format!("`{operation}`")).collect();
        (!names.is_empty()).then(|| format!("{title}: {}", names.join(", ")))
    });
    let lists = Some(lists.collect::<Vec<_>>().join("; ")).filter(|lists| !lists.is_empty())?;
    let setting = if interface.is_file() {
        format!("`effect` in [[hosts.{host}.routes]]")
    } else {
        "`Route::effect`".into()
    };
    Some(format!("{host} counted {lists}. To change that, set {setting}"))
}

#[deny(clippy::wildcard_enum_match_arm, reason = "a new fact must not be dropped in silence")]
#[expect(clippy::too_many_lines, reason = "one arm for each fact")]
fn remark(host: &str, operation: &str, fact: &Fact, interface: Interface) -> Option<String> {
    let request = format!("`{operation}` to {host}");
    let route = if interface.is_file() {
        format!(
            "add [[hosts.{host}.routes]] with `request = {operation:?}` and `response = {{ ... }}`"
        )
    } else {
        format!("add `Route::new({operation:?})` with a `response`")
    };
    let guess = |status, body| {
        format!(
            "the guessed response to {request}: `{}`. To give the real API's, {route}",
            format!("{status} {body}").trim_end()
        )
    };
    Some(match fact {
        // Roles, notices and databases have their own lines. A matched route needs none.
        Fact::Received(_)
        | Fact::MatchedRoute
        | Fact::Notice(_)
        | Fact::DeclaredHarmless
        | Fact::UnreadWrite
        | Fact::ComparedTable
        | Fact::VaryingTable
        | Fact::HousekeepingTable
        | Fact::DriftingTable
        | Fact::LargeTable
        | Fact::ForbiddenTable
        | Fact::VirtualTable
        | Fact::UnreadChanges { .. }
        | Fact::Server(_)
        | Fact::UnreadAfterFaults { .. }
        | Fact::ComparedRecords(_)
        | Fact::OmittedRecords { .. }
        | Fact::UnreadRecords { .. }
        | Fact::UnjudgedState { .. }
        | Fact::NoUsualState
        | Fact::UnknownKey
        | Fact::UnjudgedRetry { .. }
        | Fact::RetryFails { .. }
        | Fact::UnjudgedCleanup
        | Fact::SecondRequest
        | Fact::VaryingColumn
        | Fact::MovableColumn
        | Fact::VaryingRows
        | Fact::SerialServer
        | Fact::UnknownColumn
        | Fact::UnreadRows { .. }
        | Fact::UnjudgedRace { .. }
        | Fact::LateWrite
        | Fact::UnjudgedTakeover { .. }
        | Fact::UnreadStore => {
            return None;
        }
        Fact::UnhandledWebhook { outcome } => format!(
            "warning: without faults, the webhook `{}` of {host} got {outcome}, so no rule saw its work. Check the \
             endpoint's URL and secret, or leave the event out of its subscriptions",
            operation.escape_debug()
        ),
        Fact::NoHandledWebhook => format!(
            "warning: no webhook of {host} was accepted, so its handler was not tested. The workload must cause an event that the endpoint subscribes to"
        ),
        Fact::WaitingBuyer => format!(
            "warning: a Checkout Session of {host} was never paid, because its URL reached no client and no other stand-in. Let your test receive or open the URL"
        ),
        Fact::LostWebhook => format!(
            "note: after some faults, {host} gave up on the webhook `{}`, as the real provider does. Those runs were \
             not checked for lost work or data",
            operation.escape_debug()
        ),
        Fact::Fallback => format!(
            "note: {host} does not know `{operation}`, so the generic stand-in has guessed its response, and sent no event. To give the real API's, {route}"
        ),
        Fact::Route => format!("warning: no request matched the route `{operation}` of {host}"),
        Fact::Uncounted => format!(
            "warning: effect-once did not check {request}, because fault-free runs repeat it a varying \
             number of times. It is periodic or a poll, or the workload is random"
        ),
        Fact::CountVaries => format!(
            "note: the number of {request} varies without faults, so effect-once finds only a repetition \
             that has the same parameters"
        ),
        Fact::RepeatsWithoutFaults => format!(
            "note: fault-free runs also repeat {request} with the same parameters, which effect-once takes to be intended"
        ),
        Fact::NoReference => format!(
            "warning: the writes to {host} were not compared, because most fault-free runs fail with other seeds and timings"
        ),
        Fact::RetryDiffers => format!(
            "warning: a retry of {request} was rejected, because it had the same key but another time or \
             nonce. Send the same parameters in each attempt"
        ),
        Fact::AcceptedChange => format!(
            "note: {request} is not refused if it has a used id and another payload. That is an outcome of a sweep, \
             and breaks one-intent-per-key in a system that names a destination"
        ),
        Fact::UnjudgedChange => format!(
            "warning: one-intent-per-key did not check whether {request} is refused if it has a used id and another \
             payload, because holdover could send no valid one. Let a test send it"
        ),
        Fact::FailedGuess { status, body } => {
            format!("warning: a program failed after {}", guess(status, body))
        }
        Fact::MisleadingGuess { status, body } => {
            format!("note: an effect was repeated after {}", guess(status, body))
        }
    })
}
