//! The results of a survey for the user, with the options that would check more.

use std::collections::BTreeSet;

use crate::discovery::Listing;
use crate::link::plain;
use crate::options::Settings;
use crate::survey::Survey;
use crate::survey::traffic::Operation;
use crate::tool::{Role, Tool};
use crate::words;

const CALLS_FILE: &str = "Give calls that work and a read of the state in a file (--calls FILE), or name a tool that lists the effects (--effects TOOL).";

fn list<'a>(names: impl IntoIterator<Item = &'a String>) -> String {
    let names: BTreeSet<_> = names.into_iter().map(String::as_str).collect();
    Vec::from_iter(names).join(", ")
}

fn requests(operations: &BTreeSet<Operation>) -> String {
    operations.iter().map(ToString::to_string).collect::<Vec<_>>().join(", ")
}

/// Names the other tools without a promise that repeated their effect in the survey. A report
/// shows only one failure of each class.
pub(crate) fn also_unsafe(survey: &Survey, listing: &Listing, tool: &str) -> String {
    let repeating = survey.usages.iter().filter(|usage| usage.accumulates());
    let is_other = |name: &&String| {
        *name != tool && listing.tool(name).and_then(Tool::retry_promise).is_none()
    };
    match list(repeating.map(|usage| &usage.call.tool).filter(is_other)) {
        none if none.is_empty() => none,
        others => format!("A second identical call also repeats the effect of {others}."),
    }
}

/// The tools whose writes to stand-ins a second identical call repeats.
#[derive(Default)]
pub(crate) struct RepeatingTools {
    /// They promise otherwise, or their API has received a key with such a request.
    pub(crate) fixable: Vec<String>,
    without_keys: Vec<String>,
}

pub(crate) fn repeating_tools(survey: &Survey, listing: &Listing) -> RepeatingTools {
    let mut tools = RepeatingTools::default();
    for usage in &survey.usages {
        let repeated = &usage.repeated_writes & &usage.outside_writes;
        let tool = usage.call.tool.clone();
        if repeated.is_empty() {
            continue;
        }
        let has_promise = listing.tool(&tool).and_then(Tool::retry_promise).is_some();
        if has_promise || !repeated.is_disjoint(&survey.keyed) {
            tools.fixable.push(tool);
        } else {
            tools.without_keys.push(tool);
        }
    }
    tools
}

/// Separates what the adapter can fix from what depends on its API.
fn responsibilities(survey: &Survey, listing: &Listing) -> Vec<String> {
    let RepeatingTools { fixable, without_keys } = repeating_tools(survey, listing);
    let mut lines = Vec::new();
    if !fixable.is_empty() {
        lines.push(format!(
            "note: the adapter can fix these tools, which repeat their effect although they promise otherwise or their API takes a key: {}. Send one stable key for each call, or withdraw the promise.",
            list(&fixable)
        ));
    }
    if !without_keys.is_empty() {
        lines.push(format!(
            "note: these tools repeat their effect, and no idempotency key was seen in such a request: {}. Unless the API has a key or a unique field for it, no adapter can make a retry safe. It can look for the earlier result first, and tell the agent not to retry blindly.",
            list(&without_keys)
        ));
    }
    lines
}

/// The notes and warnings, one per line.
pub(crate) fn lines(
    survey: &Survey,
    options: &Settings,
    listing: &Listing,
    checks_effects: bool,
) -> Vec<String> {
    let mut lines = Vec::new();
    let unknown = list(survey.unknown_names.iter().map(|unknown| &unknown.name));
    if !unknown.is_empty() {
        lines.push(format!(
            "warning: the server looked up {unknown}, which no host has. Add a host with `service = \"http\"` and that name in `aliases`."
        ));
        // Other arguments would not help.
        if !survey.shows_state() && options.survey.checks_state {
            return lines;
        }
    }
    if checks_effects {
        lines.extend(responsibilities(survey, listing));
    }
    for usage in
        survey.usages.iter().filter(|usage| checks_effects && !usage.outside_writes.is_empty())
    {
        let when = if usage.is_deferred { " in the background" } else { "" };
        lines.push(format!(
            "note: {} writes{when} with {}",
            usage.call.tool,
            requests(&usage.outside_writes)
        ));
    }
    if !survey.incidental.is_empty() {
        lines.push(format!(
            "note: not counted as effects, because a tool that reads sends them, or no working tool does: {}. A route makes one count.",
            requests(&survey.incidental)
        ));
    }
    for usage in survey.usages.iter().filter(|usage| checks_effects && !usage.shown_by.is_empty()) {
        lines.push(format!(
            "note: {} changes the state, as shown by {}",
            usage.call.tool,
            list(&usage.shown_by)
        ));
    }
    let is_invisible =
        |tool: &&String| !survey.changes_state(tool) && !survey.refusals.contains_key(*tool);
    let invisible = list(survey.writers().filter(is_invisible));
    if !invisible.is_empty() {
        lines.push(format!("note: not seen to change the state: {invisible}"));
    }
    lines.extend(possible_refusals(survey, options, listing));
    lines.extend(refusals(survey, options, listing));
    for (resource, why) in &survey.unreadable {
        lines.push(format!(
            "warning: {resource} is not checked, because it cannot be read: {why:.300}"
        ));
    }
    if !survey.per_connection.is_empty() {
        lines.push(format!(
            "warning: not checked, because a new connection does not see the same state: {}. Configure storage that the server's processes share.",
            list(&survey.per_connection)
        ));
    }
    if checks_effects && options.effects.is_none() && !survey.lost_on_restart.is_empty() {
        lines.push(format!(
            "warning: not checked after a restart, because the server keeps this state in memory: {}. Configure its storage to check that too.",
            list(&survey.lost_on_restart)
        ));
    }
    if survey
        .usages
        .iter()
        .any(|usage| !usage.shown_by.is_empty() && survey.names_file(&usage.call))
    {
        lines.push("note: files that calls name are not checked after a power loss, which may undo any write that is not synced".into());
    }
    if !checks_effects {
        let reason = if options.survey.checks_state {
            format!("No read showed a change of the state. {CALLS_FILE}")
        } else {
            "The state check is off. Name a tool that lists the effects (--effects, or `effects` in a system file).".into()
        };
        lines.push(format!(
            "warning: done-once is not checked, so duplicate effects go unnoticed. {reason}"
        ));
    }
    lines
}

/// The arguments that a tool needs and that the user has not fixed.
fn open_arguments(tool: &str, options: &Settings, listing: &Listing) -> Vec<String> {
    let Some(tool) = listing.tool(tool) else { return Vec::new() };
    let fixed = options.arguments_of(tool.name(), tool.schema());
    let required = tool.schema()["required"].as_array().into_iter().flatten();
    let names: Vec<_> = required.filter_map(|name| name.as_str()).map(str::to_owned).collect();
    let all =
        || tool.schema()["properties"].as_object().into_iter().flat_map(|all| all.keys().cloned());
    let names = if names.is_empty() { all().collect() } else { names };
    names.into_iter().filter(|name| !fixed.contains_key(name)).collect()
}

fn argument_flags(tool: &str, names: &[String]) -> Vec<String> {
    names.iter().map(|name| format!("--argument {tool}.{name}=VALUE")).collect()
}

/// A warning for each likely writer that changed nothing. Without `isError`, a refusal in unknown words
/// looks like a success, so the user has to read the response.
fn possible_refusals(survey: &Survey, options: &Settings, listing: &Listing) -> Vec<String> {
    let warning = |tool: &String| {
        let is_likely = !survey.shows_state() || listing.tool(tool)?.role() == Role::Creator;
        let flags = argument_flags(tool, &open_arguments(tool, options, listing)).join(" ");
        let exchange = survey.exchanges.0.iter().find(|one| one.call.tool == *tool)?;
        let response = plain(&exchange.content).split_whitespace().collect::<Vec<_>>().join(" ");
        (is_likely && !flags.is_empty()).then(|| format!(
            "warning: {tool} had no visible effect, and responded: {response:.120}. If that is a refusal, supply its arguments ({flags})."
        ))
    };
    // State that only its own connection sees has another warning.
    let is_idle = |tool: &&String| survey.per_connection.is_empty() && !survey.changes_state(tool);
    survey.writers().filter(is_idle).filter_map(warning).collect()
}

/// A warning for each tool that never succeeded, and the options that would supply its arguments.
fn refusals(survey: &Survey, options: &Settings, listing: &Listing) -> Vec<String> {
    let required = |tool: &str| open_arguments(tool, options, listing);
    let mut lines = Vec::new();
    let mut readers = Vec::new();
    for (tool, (role, why)) in &survey.refusals {
        if let Some((operation, response)) = survey.guesses.get(tool) {
            if *role == Role::Reader {
                readers.push(tool);
            } else {
                let why = why.split_whitespace().collect::<Vec<_>>().join(" ");
                lines.push(format!(
                    "warning: {tool} is not checked, because it failed ({why:.160}) after the guessed response to {operation} ({response:.160}). Describe the API (--openapi FILE), or write that route."
                ));
            }
            continue;
        }
        let flags = argument_flags(tool, &required(tool));
        let supply = match (why.contains("timeout"), flags.is_empty()) {
            (true, _) => "Raise --timeout, or leave".into(),
            (false, true) => "Leave".into(),
            (false, false) if required(tool).iter().any(|name| words::is_id(name)) => {
                format!(
                    "Give the calls that create its record (--calls FILE), supply its arguments ({}), or leave",
                    flags.join(" ")
                )
            }
            (false, false) => format!("Supply its arguments ({}), or leave", flags.join(" ")),
        };
        lines.push(format!(
            "warning: {tool} is not checked, because it refused every call without faults: {why:.300}. {supply} it out (--exclude-tool {tool})."
        ));
    }
    if !readers.is_empty() {
        lines.push(format!(
            "note: not called, because they only read and fail after a guessed response: {}",
            list(readers)
        ));
    }
    if survey.refusals.keys().any(|tool| survey.guesses.contains_key(tool)) {
        return lines;
    }
    let mut needs = survey.refusals.keys().map(|tool| BTreeSet::from_iter(required(tool)));
    let common = needs.next().map(|first| needs.fold(first, |common, names| &common & &names));
    // An argument that another tool has accepted is not the obstacle.
    let is_open = |name: &String| {
        survey.usages.iter().all(|usage| !usage.call.arguments.0.contains_key(name))
    };
    let common = common.map(|names| names.into_iter().filter(is_open).collect::<Vec<_>>());
    if let Some(common) = common.filter(|names| !names.is_empty() && survey.refusals.len() > 1) {
        let flags: Vec<_> = common.iter().map(|name| format!("--argument {name}=VALUE")).collect();
        lines.push(format!(
            "note: to supply what all of these tools need, run: holdover mcp {} -- COMMAND",
            flags.join(" ")
        ));
    }
    lines
}
