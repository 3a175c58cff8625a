//! Integration tests of the audit.

mod evidence;
mod formats;
mod literals;
mod read;

use holdover_audit::decode::Mapping;
use holdover_audit::read::{Logs, Notes};
use holdover_audit::{Audit, Conclusion, Step};
use holdover_model::design::Design;

/// Audits one file against the default design.
fn audit(log: impl AsRef<[u8]>, mapping: Mapping) -> (Conclusion, Notes) {
    let file = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(&file, log).unwrap();
    let Logs { logs, notes, .. } =
        Logs::open_mapped(&[file.path().into()], false, mapping).unwrap();
    let mut audit = Audit::new(&Design::default(), logs);
    while !matches!(audit.step(), Step::Done) {}
    (audit.conclude(), notes)
}

/// Summarises the audit of one file: its broken rules, or else why it does not pass, or `clean`.
fn verdict_with(log: impl AsRef<[u8]>, mapping: Mapping) -> String {
    let (Conclusion { report, .. }, notes) = audit(log, mapping);
    let mut words: Vec<_> = report.broken.keys().map(|rule| rule.as_str()).collect();
    words.extend((!report.undetermined.is_empty()).then_some("undetermined"));
    words.extend((report.counts.refused + notes.trouble_count() > 0).then_some("unread"));
    words.extend(report.counts.events.is_empty().then_some("empty"));
    if words.is_empty() { "clean".into() } else { words.join(" ") }
}

fn verdict(log: impl AsRef<[u8]>) -> String {
    verdict_with(log, Mapping::default())
}

/// Returns a logfmt line for a committed effect, with `more` pairs.
fn effect(operation: u64, epoch: u64, more: &str) -> String {
    format!(
        "event=effect-committed operation_id=op-{operation} resource=r worker=w{epoch} epoch={epoch} {more}\n"
    )
}
