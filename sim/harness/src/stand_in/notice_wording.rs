//! The words for what a stand-in has left out, and for the entries of its settings that matched nothing.

use std::collections::{BTreeMap, BTreeSet};

use holdover_standin::{List, Notice, NoticeKind, Omission, stripe_event_types};

use crate::interface::Interface;

const NAMES_MAX: usize = 12;
const NAME_CHARS_MAX: usize = 120;

fn quoted(name: &str) -> String {
    format!("`{:.NAME_CHARS_MAX$}`", name.escape_debug().to_string())
}

/// The nearest candidate, if it needs at most one edit for three characters.
fn suggestion<'a>(name: &str, candidates: impl Iterator<Item = &'a str>) -> String {
    if name.len() > NAME_CHARS_MAX {
        return String::new();
    }
    match candidates.map(|other| (strsim::osa_distance(name, other), other)).min() {
        Some((edits, nearest)) if edits <= name.len().max(3) / 3 => {
            format!(" (the nearest is {})", quoted(nearest))
        }
        _ => String::new(),
    }
}

fn enumeration(names: &BTreeSet<&str>, describe: impl Fn(&str) -> String) -> String {
    let mut shown: Vec<_> = names.iter().take(NAMES_MAX).map(|name| describe(name)).collect();
    if names.len() > NAMES_MAX {
        shown.push(format!("and {} more", names.len() - NAMES_MAX));
    }
    shown.join(", ")
}

/// The thing that is not emulated.
pub(crate) fn subject(omission: &Omission, name: &str) -> String {
    let name = quoted(name);
    match omission {
        Omission::Parameter(operation) => format!("{name} of `{operation}`"),
        Omission::Operation => name,
        Omission::Event => format!("the event {name}"),
        Omission::Tool => format!("the tool {name}"),
    }
}

/// Says what was not tested, and how to change that.
pub(crate) fn blind_spot(
    host: &str,
    omission: &Omission,
    name: &str,
    interface: Interface,
) -> String {
    let subject = subject(omission, name);
    let route =
        if interface.is_file() { format!("[[hosts.{host}.routes]]") } else { "a `Route`".into() };
    match omission {
        Omission::Parameter(_) => format!(
            "{host} does not emulate {subject}, so the real amounts, fields and events may differ. To accept that, \
             add {route} for that request."
        ),
        Omission::Operation => format!(
            "{host} does not emulate {subject}, so it changed no other object and sent no event. To describe it, \
             add {route} with its `response` and `effect`."
        ),
        Omission::Event => format!(
            "{host} never sends {subject}{}, so its handler was not tested. Correct or remove that subscription, or \
             add {route} with such a `webhook`.",
            suggestion(name, stripe_event_types())
        ),
        Omission::Tool => format!(
            "{host} cannot call {subject}, so the code behind it was not tested. Offer it as a function, or add \
             {route} with a `response` that calls it."
        ),
    }
}

/// The lines for a host's notices, apart from blind spots. An entry is unused only if the workload `has_finished`.
pub(crate) fn lines(host: &str, notices: &[&Notice], has_finished: bool) -> Vec<String> {
    let mut groups = BTreeMap::<_, BTreeSet<&str>>::new();
    for Notice { kind, name } in notices {
        groups.entry(kind).or_default().insert(name);
    }
    let lines = groups.iter().filter_map(|(kind, names)| {
        let all = enumeration(names, quoted);
        Some(match kind {
            NoticeKind::IgnoredParameter(operation) => format!("note: {host} ignored {all} of `{operation}`"),
            NoticeKind::HostedTool => format!("note: {host} calls no tool that the provider runs itself: {all}"),
            NoticeKind::IgnoredOverride => format!(
                "warning: {host} ignored {all} in the fragment of its endpoint's URL; it follows `rc` from 0 to 5, \
                 and `rp` with 4xx, 5xx, ct, rt or all"
            ),
            NoticeKind::Listed(list) if has_finished => {
                unused(host, *list, names, groups.get(&NoticeKind::Seen(*list)).unwrap_or(&BTreeSet::new()))?
            }
            NoticeKind::Listed(_) | NoticeKind::Seen(_) | NoticeKind::BlindSpot(_) => return None,
        })
    });
    lines.collect()
}

fn unused(
    host: &str,
    list: List,
    listed: &BTreeSet<&str>,
    seen: &BTreeSet<&str>,
) -> Option<String> {
    let unused = listed - seen;
    if unused.is_empty() {
        return None;
    }
    let names = enumeration(&unused, |name| {
        quoted(name) + &suggestion(name, seen.difference(listed).copied())
    });
    Some(match list {
        List::Events => format!("warning: no event of {host} matched the subscription to {names}"),
        List::Replies => format!(
            "warning: no request to {host} matched its {}",
            enumeration(&unused, |number| format!("reply {number}"))
        ),
        List::ReplyTools => {
            format!("warning: the replies of {host} name a tool that no request offered: {names}")
        }
        List::Webhooks => format!("warning: no request of {host} matched its webhook {names}"),
    })
}
