//! The `[[rules]]` and `[log]` tables.

use std::collections::BTreeMap;
use std::sync::Arc;

use holdover::process::{Mapping, Program};
use holdover::rule::Rules;
use holdover::run::Finding;

use super::error::Invalid;
use super::event_rule::{EventRule, Form};
use super::hosts::{Context, check_references};
use super::schema::{Eventually, Limits, Log, Never, Rule, Tracked, Unique};
use super::selector::Selector;

/// Each command runs on a host of its own.
const COMMANDS_MAX: usize = 16;

/// A rule that a program checks after recovery.
pub(super) struct CommandRule {
    name: String,
    program: Program,
    compares_results: bool,
}

impl CommandRule {
    pub(super) fn checker(&self) -> Rules {
        let rule = |meaning| holdover::rule::Rule::new(&self.name, meaning, ());
        if self.compares_results {
            // The output is data, even if a row has a column named `event`.
            rule("The command's output after recovery equals that of a fault-free run.")
                .same_result(self.program.clone().without_events())
                .into()
        } else {
            rule("The command succeeds after recovery.").afterwards_run(self.program.clone()).into()
        }
    }
}

pub(super) fn mapping(log: &Log) -> Result<Mapping, Invalid> {
    let mut mapping = Mapping::default();
    let mut insert = |key: &str, names: &[String]| {
        names
            .iter()
            .try_for_each(|name| mapping.insert(key, name))
            .map_err(|error| Invalid::at(key, error))
    };
    for (table, entries) in [("fields", &log.fields), ("events", &log.events)] {
        for (key, names) in entries {
            insert(key, names).map_err(|error| error.within(table))?;
        }
    }
    insert("ignore", &log.ignore)?;
    insert("default-event", &log.default_event)?;
    Ok(mapping)
}

/// Validates all rules and returns those over events. Their names are added to `mapping`, so that
/// the log reader does not take them for misspelt receipts.
pub(super) fn over_events(
    rules: &[Rule],
    mapping: &mut Mapping,
) -> Result<Vec<Arc<EventRule>>, Invalid> {
    let mut names: std::collections::BTreeSet<_> =
        Finding::always_demanded().into_iter().map(|demand| demand.name).collect();
    let mut all = Vec::new();
    for (index, rule) in rules.iter().enumerate() {
        // A saved plan calls the absence of a finding `none`.
        if matches!(rule.name.trim(), "" | "none") || !names.insert(rule.name.clone()) {
            let message = format!("the rule name `{}` is empty or already taken", rule.name);
            return Err(Invalid::at("name", message).within(index));
        }
        all.extend(event_rule(rule, mapping).map_err(|error| error.within(index))?.map(Arc::new));
    }
    Ok(all)
}

fn event_rule(rule: &Rule, mapping: &mut Mapping) -> Result<Option<EventRule>, Invalid> {
    let no_filter = BTreeMap::new();
    let mut select = |key: &str, names: &[String], filter| {
        if names.is_empty() || names.iter().any(|name| name.trim().is_empty()) {
            return Err(Invalid::at(key, "expected the name of an event"));
        }
        for name in names {
            if mapping.event(name).is_none() {
                mapping.insert("ignore", name).map_err(|error| Invalid::at(key, error))?;
            }
        }
        Ok(Selector::new(names, filter, mapping))
    };
    let mut forms = Vec::new();
    if let Some(Unique { event, by, filter }) = &rule.unique {
        forms.push((select("unique", event, filter)?, by.to_vec(), Form::Unique));
    }
    if let Some(Never { event, filter }) = &rule.never {
        forms.push((select("never", event, filter)?, Vec::new(), Form::Never));
    }
    if let Some(Tracked { event, field, by, filter }) = &rule.monotonic {
        let form = Form::Monotonic { field: field.clone() };
        forms.push((select("monotonic", event, filter)?, by.to_vec(), form));
    }
    if let Some(Tracked { event, field, by, filter }) = &rule.maps_to_one {
        let form = Form::MapsToOne { field: field.clone() };
        forms.push((select("maps-to-one", event, filter)?, by.to_vec(), form));
    }
    if let Some(Eventually { event, then, by, filter }) = &rule.eventually {
        let form = Form::Eventually { then: select("eventually", then, &no_filter)? };
        forms.push((select("eventually", event, filter)?, by.to_vec(), form));
    }
    let commands = rule.command.iter().chain(&rule.same_result).count();
    if forms.len() + commands != 1 {
        let message = "a rule needs exactly one of `unique`, `never`, `monotonic`, `maps-to-one`, `eventually`, `command` and `same-result`";
        return Err(Invalid::at("name", message));
    }
    let command_keys = [
        ("env", !rule.env.is_empty()),
        ("env-file", !rule.env_file.is_empty()),
        ("secrets", !rule.secrets.is_empty()),
        ("expand", rule.expand),
        ("cwd", rule.cwd.is_some()),
        ("forward", !rule.forward.is_empty()),
        ("limits", rule.limits != Limits::default()),
        ("image", rule.image.is_some()),
        ("mounts", !rule.mounts.is_empty()),
    ];
    if commands == 0 {
        Invalid::reject_without("a `command` or `same-result`", &command_keys)?;
    }
    if commands > 0 && rule.allow_absent {
        return Err(Invalid::at(
            "allow-absent",
            "`allow-absent` applies to rules over events, not to a `command` or `same-result`",
        ));
    }
    for (key, tracked) in [("monotonic", &rule.monotonic), ("maps-to-one", &rule.maps_to_one)] {
        if tracked.as_ref().is_some_and(|tracked| tracked.by.contains(&tracked.field)) {
            return Err(Invalid::at(key, "`field` is also in `by`, so the rule could never fail"));
        }
    }
    Ok(forms.pop().map(|(events, by, form)| EventRule {
        name: rule.name.clone(),
        events,
        by,
        form,
        allows_absent: rule.allow_absent,
    }))
}

pub(super) fn commands(rules: &[Rule], context: &Context<'_>) -> Result<Vec<CommandRule>, Invalid> {
    let mut all = Vec::new();
    for (index, rule) in rules.iter().enumerate() {
        let Some(host) = rule.host() else { continue };
        if all.len() == COMMANDS_MAX {
            return Err(Invalid::at(
                index,
                format!("at most {COMMANDS_MAX} rules can be commands"),
            ));
        }
        let program = context.program(&host).map_err(|error| error.within(index))?;
        check_references(&program, &rule.name, &host).map_err(|error| error.within(index))?;
        all.push(CommandRule {
            name: rule.name.clone(),
            program: program.checked_events(rules.iter().flat_map(Rule::events)),
            compares_results: rule.same_result.is_some(),
        });
    }
    Ok(all)
}
