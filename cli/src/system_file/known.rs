//! The `[[known]]` tables.

use holdover::rule::KnownFailure;
use holdover::run::Finding;

use super::error::Invalid;
use super::schema::{Known, SystemFile};

/// A rule's name is not checked, because programs name their assertions only when they run. A sweep warns of
/// an entry that matches nothing.
pub(super) fn failures(file: &SystemFile) -> Result<Vec<KnownFailure>, Invalid> {
    let read = |(index, known)| failure(known, file).map_err(|error| error.within(index));
    file.known.iter().enumerate().map(read).collect()
}

fn failure(
    Known { rule, site, reason }: &Known,
    file: &SystemFile,
) -> Result<KnownFailure, Invalid> {
    for (key, text) in [("rule", Some(rule)), ("site", site.as_ref()), ("reason", Some(reason))] {
        if text.is_some_and(|text| text.trim().is_empty()) {
            return Err(Invalid::at(key, format!("`{key}` must not be empty")));
        }
    }
    if Finding::always_demanded().iter().any(|check| check.name == *rule) {
        let message = format!(
            "`{rule}` ends its run, and would hide other failures; expected the name of a rule or \
             assertion. For a client that fails or hangs, use `may-fail = true`"
        );
        return Err(Invalid::at("rule", message));
    }
    let mut named = file.rules.iter().filter(|declared| declared.name == *rule);
    if site.is_some() && named.any(|one| one.command.is_some() || one.same_result.is_some()) {
        let message = format!("`{rule}` checks the final state, so its failures have no `site`");
        return Err(Invalid::at("site", message));
    }
    Ok(site.iter().fold(KnownFailure::new(rule, reason), |known, site| known.at(site)))
}
