//! The explanation of rows that differ from those of a reference.

use holdover_events::text::one_line;
use holdover_history::check::Compared;
use holdover_history::rows::ANY_VALUE;
use holdover_history::rows::{RowWrite, TableDifference};
use holdover_history::rules::rows::{RowBreach, RowViolation};

use super::row_table::{self, VALUE_CHARS_MAX};
use super::stops::StopWording;
use super::{Words, credential};
use crate::evidence::Secrets;
use crate::interface::Interface;
use crate::rule::Explanation;
use crate::setting_text::{FailedState, ignore_line, ignore_warning, toml_key};

pub(super) const ORDER_REMEDY: &str = "A provider promises no order, and its event may overtake the response to \
    your own call. Write only if the stored state is older, or lock the row and fetch the current state from the provider.";

/// The sentence on the reference, after a line break.
pub(super) fn reference_line(compared: Compared) -> String {
    let reference = match compared {
        Compared::SameRequests => "has the same requests",
        Compared::WithFailedRequests => "also carries out the requests that the client saw fail",
        Compared::WithoutFailedRequests => "lacks the requests that the client saw fail",
        Compared::WithCopyInSequence => "has the request and its copy in sequence",
        Compared::WithLateRequests => "gets the requests that the client saw fail only at its end",
        Compared::WithRetries => "carries out the requests that the client saw fail twice",
    };
    format!("\n  The reference is a fault-free run that {reference}.")
}

pub(super) struct RowWording<'a> {
    pub(super) violation: &'a RowViolation,
    pub(super) compared: Compared,
    /// The host's name in the system's definition.
    pub(super) host: &'a str,
    pub(super) interface: Interface,
    pub(super) secrets: &'a Secrets,
}

impl RowWording<'_> {
    pub(super) fn words(&self, stop: Option<&StopWording<'_>>) -> Words {
        let RowViolation { breach, table, .. } = self.violation;
        // One table has one doubt about its states.
        let is_about_state = matches!(breach, RowBreach::GivenUp);
        Words {
            host: self.host.into(),
            subject: if is_about_state { table.name.clone() } else { ignore_entry(table) },
            problem: self.evidence(stop.map(StopWording::step_texts)),
            remedies: vec![self.advice(stop.map(StopWording::remedy))],
        }
    }

    /// The problem and the rows. `steps` are those of work that has stopped, if they are known.
    fn evidence(&self, steps: Option<Vec<String>>) -> Explanation {
        let RowViolation { breach, table, write, .. } = self.violation;
        let place = format!("`{}` on {}", one_line(&table.name), self.host);
        let problem = match breach {
            RowBreach::Repeated => {
                format!("{place} ends wrong, because a write to it was repeated")
            }
            RowBreach::Interleaved => {
                format!("{place} ends wrong, because a request and its copy interleaved")
            }
            RowBreach::LostUpdate => {
                format!(
                    "{place} ends wrong, because one request or job erased the change of another"
                )
            }
            RowBreach::Reordered => {
                format!("{place} ends wrong, because a webhook was handled out of order")
            }
            RowBreach::Stale => {
                format!("{place} ends wrong, because an older write replaced a newer one")
            }
            RowBreach::Revoked => {
                format!(
                    "{place} ends wrong, because a failure replaced the result of finished work"
                )
            }
            RowBreach::Unexplained => format!("{place} ends as in no fault-free run"),
            RowBreach::Unfinished(_) => {
                format!("the work on {place} stopped, and nothing reported a failure")
            }
            RowBreach::LostCommit => {
                format!("{place} has lost a write in a crash, although its commit was confirmed")
            }
            RowBreach::HalfMade => format!("a request stays half done, and {place} lacks its part"),
            RowBreach::GivenUp => {
                format!(
                    "the work on {place} is not done, and its row has a value that no fault-free run writes"
                )
            }
            RowBreach::Uncompensated(effect) => {
                format!(
                    "`{}` took effect on {} and was never taken back, although {place} has given up its work",
                    effect.write.operation, effect.host
                )
            }
            RowBreach::Unrecorded(effect) => {
                format!(
                    "`{}` took effect on {}, but {place} does not say so{}",
                    effect.write.operation,
                    effect.host,
                    differing_columns(table)
                )
            }
            RowBreach::Unfounded(effect) => {
                format!(
                    "{place} shows the work as done, but its `{}` never took effect on {}",
                    effect.write.operation, effect.host
                )
            }
        };
        let steps = steps.unwrap_or_else(|| write.iter().map(writer).collect());
        let rows = row_table::rows(table, self.secrets);
        Explanation::from(format!("{problem}:{rows}"))
            .with_steps(steps)
            .with_evidence(&reference_line(self.compared))
    }

    /// The remedy, unless it depends on the step at which work has stopped, and the line that accepts the rows.
    fn advice(&self, stop_remedy: Option<&str>) -> String {
        let remedy = match self.violation.breach {
            RowBreach::Repeated => {
                "Make the write safe to repeat: store the id of its request or job under a unique key, in the \
                 same transaction. If another worker has taken over, refuse the old one's write."
            }
            RowBreach::Interleaved | RowBreach::LostUpdate => {
                "Lock a row that both requests must read and that neither replaces, or let one statement do \
                 the read and the write."
            }
            RowBreach::Reordered => ORDER_REMEDY,
            RowBreach::Stale => {
                "Send a version with each change, and write the row only if that is newer than the stored one. A \
                 request can still arrive after its sender has given up."
            }
            RowBreach::Revoked => {
                "Record a failure only while the work is open and the attempt still has its claim, as with `WHERE id = $1 \
                 AND state = 'running' AND attempt = $2`. A write without a response may have taken effect."
            }
            RowBreach::Unexplained => "Make the result independent of the order in which the writes land.",
            RowBreach::LostCommit => {
                "Let the server confirm a commit only once it is on the disk. In PostgreSQL, leave `fsync` and \
                 `synchronous_commit` on."
            }
            RowBreach::HalfMade => "",
            RowBreach::Unfinished(_) => stop_remedy.unwrap_or(
                "Make these writes in one transaction, or store that the rest is due and resume it after a restart.",
            ),
            RowBreach::GivenUp => "Let a worker take up the rows that are in this state.",
            RowBreach::Uncompensated(_) => {
                "Take back each earlier effect, as with a refund, before the row reaches this state. Store that this is \
                 due, so that it survives a crash."
            }
            RowBreach::Unrecorded(_) => {
                "Store the intent before the call, and settle it afterwards by a retry with the same key, or \
                 by asking the API. An error or a timeout does not mean that the call has failed."
            }
            RowBreach::Unfounded(_) => "Record an effect only once the API has confirmed it.",
        };
        let entry = ignore_entry(&self.violation.table);
        let ignore = ignore_line(&entry, self.interface);
        let lines = match self.waiting_line() {
            Some(waiting) => format!("`{waiting}` or `{ignore}`"),
            None => format!("`{ignore}`"),
        };
        let place = settings_place(self.host, self.interface);
        let advice = format!(
            "{remedy}\nIf these rows are intended, add {lines} to {place}. {}",
            ignore_warning(&entry)
        );
        advice.trim_start().into()
    }

    /// The line that declares a state of these rows to wait for a person, if they have one.
    fn waiting_line(&self) -> Option<String> {
        let is_open = matches!(
            self.violation.breach,
            RowBreach::Unfinished(_)
                | RowBreach::Unrecorded(_)
                | RowBreach::Uncompensated(_)
                | RowBreach::GivenUp
        );
        let state = self.state().filter(|state| is_open && state.value != ANY_VALUE)?;
        let is_word = state.value.parse::<i64>().is_err();
        is_word.then(|| state.line(["needs-operator", "needs_operator"], self.interface))
    }

    /// The value in which these rows differ that is most like a state: a word, or else a small number, or else any.
    fn state(&self) -> Option<FailedState> {
        let table = &self.violation.table;
        let mut cells = Vec::new();
        for row in &table.rows {
            for (column, value) in row.differing_fields().filter(|(column, _)| !column.is_key) {
                let is_shown = !credential::is_in_cell(&table.name, row, &column.name)
                    && self.secrets.mask(value) == value;
                let is_word = value
                    .chars()
                    .all(|letter| letter.is_ascii_alphabetic() || "_-".contains(letter))
                    && (2..=VALUE_CHARS_MAX).contains(&value.len());
                let is_code = value.parse::<i8>().is_ok();
                let was_null = row.values_of(&column.name)[1].is_none();
                // A state replaces another, whereas a message or a time fills an empty column.
                let (rank, value) = match (is_shown, is_word, is_code) {
                    (true, true, _) => (usize::from(was_null), value),
                    (true, false, true) => (3, value),
                    _ if was_null => (2, ANY_VALUE),
                    _ => (4, ANY_VALUE),
                };
                cells.push((rank, &column.name, value));
            }
        }
        let (_, column, value) = cells.into_iter().min_by_key(|(rank, ..)| *rank)?;
        Some(FailedState { column: format!("{}.{column}", table.name), value: value.into() })
    }
}

/// Such as ``" in `charge_id`"``, if the row exists. Its other columns may well say that it is paid.
fn differing_columns(table: &TableDifference) -> String {
    let Some(row) = table.rows.iter().find(|row| row.usual.is_some()) else { return String::new() };
    if row.own.is_none() || row.columns.is_empty() {
        return String::new();
    }
    one_line(&format!(" in `{}`", row.columns.join("`, `")))
}

/// The narrowest entry of `ignore` that accepts the rows.
pub(super) fn ignore_entry(TableDifference { name, rows, .. }: &TableDifference) -> String {
    match &rows[0].columns[..] {
        [column] if rows.iter().all(|row| row.columns == rows[0].columns) => {
            format!("{name}.{column}")
        }
        _ => name.clone(),
    }
}

/// The place of a database's settings.
pub(super) fn settings_place(host: &str, interface: Interface) -> String {
    if interface.is_file() {
        format!("[hosts.{}]", toml_key(host))
    } else {
        format!(
            "its `Database`, which a preset gets from a line such as `.database(Database::postgres({host:?}))`"
        )
    }
}

fn writer(write: &RowWrite) -> String {
    let RowWrite { writer, label, store, .. } = write;
    let label = one_line(label);
    let write = match write.call {
        Some(_) => format!("{}'s `{label}` to {store}", writer.role),
        None => format!("{}'s `{label}` in its own file", writer.role),
    };
    format!("the write behind these rows is {write}")
}
