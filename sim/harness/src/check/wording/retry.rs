//! The part of an explanation on a retry: what the first attempt had left, and what the retry got.

use holdover_events::text::one_line;
use holdover_history::check::{Evidence, Retried};
use holdover_history::rules::rows::RowBreach;

use super::row_table;
use crate::evidence::Secrets;
use crate::interface::Interface;
use crate::setting_text::toml_key;

/// Further writes and tables of a first attempt are only counted.
const WRITES_MAX: usize = 4;
const TABLES_MAX: usize = 2;

pub(super) const REMEDY: &str = "Make the request all or nothing: put its writes in one transaction, and store that an \
    effect is due before you make it. A retry must finish what the first attempt has left, under the same idempotency key. \
    A repeated PUT or DELETE must skip the work that is done.";

/// The first line of a problem, if the work is unfinished and its retry has got an error.
pub(super) fn headline(retried: &Retried, evidence: &Evidence) -> Option<String> {
    let is_unfinished = if let Evidence::Rows { violation, .. } = evidence {
        matches!(
            violation.breach,
            RowBreach::Unfinished(_)
                | RowBreach::HalfMade
                | RowBreach::GivenUp
                | RowBreach::Unexplained
        )
    } else {
        matches!(evidence, Evidence::Missing { .. })
    };
    let status = retried.statuses[1]?;
    if !is_unfinished || status < 400 {
        return None;
    }
    let mut tables = retried.rows.iter();
    let leftover = tables.find(|table| table.rows.iter().any(|row| row.usual.is_none()));
    let leftover = leftover.map_or_else(String::new, |table| {
        format!(", after its first attempt left a row in `{}`", table.name)
    });
    Some(one_line(&format!("the retry of `{}` fails with `{status}`{leftover}", retried.request)))
}

/// Lines of evidence, each after a line break.
pub(super) fn evidence(retried: &Retried, secrets: &Secrets) -> String {
    let Retried { client, request, statuses, first, rows } = retried;
    let [first_outcome, retry_outcome] =
        statuses.map(|status| status.map_or("no response".into(), |status| format!("`{status}`")));
    let effects = first
        .effects
        .iter()
        .map(|effect| format!("`{}` on {}", one_line(&effect.write.operation), effect.host));
    let writes = first.writes.iter().map(|label| format!("`{}`", one_line(label)));
    let mut done: Vec<_> = effects.chain(writes).collect();
    if let more @ 1.. = done.len().saturating_sub(WRITES_MAX) {
        done.splice(WRITES_MAX.., [format!("{more} more")]);
    }
    let done = if done.is_empty() { "no write".into() } else { done.join(" and ") };
    let mut text = format!(
        "\n  That is after a retry. The first `{}` of {client} got {first_outcome}, and had made {done}.",
        one_line(request)
    );
    for table in rows.iter().take(TABLES_MAX) {
        let name = one_line(&table.name);
        let rows = row_table::rows(table, secrets);
        text.extend([format!("\n  It left `{name}` like this, beside a run without it:"), rows]);
    }
    text + &format!(
        "\n  After the faults, holdover sent it again, as a user would, and got {retry_outcome}."
    )
}

pub(super) fn exemption(retried: &Retried, interface: Interface) -> String {
    let setting = if interface.is_file() {
        format!("set `retry-failed = false` in [clients.{}]", toml_key(&retried.client))
    } else {
        format!("use `Environment::without_retries_of_failed_writes({:?})`", retried.client)
    };
    format!("If no user ever tries again, {setting}.")
}
