//! Any bytes as a log file, through decompression, decoding and the rules.

#![no_main]

use holdover_audit::read::Logs;
use holdover_audit::{Audit, RuleStatus, Step};
use holdover_model::design::Design;

libfuzzer_sys::fuzz_target!(|data: &[u8]| {
    let file = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(&file, data).unwrap();
    let Logs { logs, notes, .. } = Logs::open(&[file.path().into()], false).unwrap();
    let mut audit = Audit::new(&Design::default(), logs).ending_at_rest();
    while !matches!(audit.step(), Step::Done) {}
    let conclusion = audit.conclude();
    for witness in conclusion.report.findings.iter().flat_map(|finding| &finding.rests_on) {
        assert!(notes.file_line(witness.place).line.is_some());
        assert!(conclusion.citations.fields(witness).kind().is_ok());
    }
    if conclusion.report.counts.refused > 0 {
        assert!(conclusion.rules.iter().all(|rule| rule.status() != RuleStatus::Holds));
    }
    notes.survey().suggestions();
});
