//! The `[[events]]` tables.

use holdover::process::{EventPattern, Program};
use holdover_audit::decode::same_name;
use holdover_harness::rule::Term;

use super::error::Invalid;
use super::hosts::Group;
use super::schema::{Event, Rule, SystemFile};

/// For all patterns of a file together. Each counts as at least 64 KiB.
const COMPILED_BYTES_MAX: usize = 64 << 20;

/// Gives each host and client the patterns, and the names of the events that the rules use.
pub(super) fn apply(file: &SystemFile, groups: &mut [Group]) -> Result<(), Invalid> {
    let mut patterns = Vec::new();
    let mut compiled_bytes = 0;
    for (index, event) in file.events.iter().enumerate() {
        let locate = |error: Invalid| error.within(index).within("events");
        let pattern = compile(file, event).map_err(locate)?;
        compiled_bytes += pattern.compiled_bytes();
        if compiled_bytes > COMPILED_BYTES_MAX {
            let message = format!(
                r"the patterns up to this one compile to more than the limit of {} MiB; merge some, or replace counted repetitions such as `\w{{100}}` with `\w+`",
                COMPILED_BYTES_MAX >> 20
            );
            return Err(locate(Invalid::at("pattern", message)));
        }
        patterns.push(pattern);
    }
    for Group { program, .. } in groups {
        let checked = program.clone().checked_events(file.rules.iter().flat_map(Rule::events));
        *program = patterns.iter().cloned().fold(checked, Program::event_pattern);
    }
    Ok(())
}

fn compile(file: &SystemFile, Event { name, pattern }: &Event) -> Result<EventPattern, Invalid> {
    if let Some(written) = misspelling(file, name) {
        let message = format!(
            "no rule uses the event `{name}`, but one uses `{written}`; correct the spelling, or give that rule `allow-absent = true`"
        );
        return Err(Invalid::at("name", message));
    }
    let key = if name.trim().is_empty() { "name" } else { "pattern" };
    EventPattern::new(name, pattern).map_err(|error| Invalid::at(key, error))
}

/// The name in a rule that was meant to be `name`. A sweep notices that only if the event occurs.
fn misspelling<'a>(file: &'a SystemFile, name: &str) -> Option<&'a String> {
    if file.rules.iter().flat_map(Rule::events).any(|used| same_name(used, name)) {
        return None;
    }
    let is_declared = |used: &str| file.events.iter().any(|event| same_name(&event.name, used));
    let mut required = file.rules.iter().filter(|rule| !rule.allow_absent).flat_map(Rule::events);
    required.find(|used| Term::is_misspelling(used, name) && !is_declared(used))
}
