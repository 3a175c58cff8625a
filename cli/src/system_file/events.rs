//! The `[[events]]` tables.

use holdover::process::{EventPattern, Program};
use holdover::rule::Term;
use holdover_audit::decode::same_name;

use super::error::Invalid;
use super::hosts::Group;
use super::schema::{Event, Rule, SystemFile};

/// Gives each host and client the patterns, and the names of the events that the rules use.
pub(super) fn apply(file: &SystemFile, groups: &mut [Group]) -> Result<(), Invalid> {
    let patterns = file.events.iter().enumerate().map(|(index, event)| {
        compile(file, event).map_err(|error| error.within(index).within("events"))
    });
    let patterns: Vec<_> = patterns.collect::<Result<_, _>>()?;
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
    required.find(|used| !is_declared(used) && Term::is_misspelling(used, name))
}
