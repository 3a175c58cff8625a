//! Unit tests of the audit on small synthetic logs.

use holdover_model::design::Design;
use holdover_model::event::EventKind;
use holdover_model::event::line::Field;
use holdover_model::invariant::InvariantId;

use crate::{Audit, Gap, Next, Place, Report, Source, Step, Verdict};

/// An intent hash that repeats one digit.
fn hash(digit: char) -> String {
    format!("sha256:{}", String::from(digit).repeat(64))
}

/// An in-memory log with one JSON object per line.
struct File {
    lines: Vec<String>,
    read: usize,
    is_growing: bool,
}

impl Source for File {
    fn next(&mut self) -> Next<'_> {
        let Some(line) = self.lines.get(self.read) else {
            return if self.is_growing { Next::Later } else { Next::End };
        };
        self.read += 1;
        Next::Line(self.read as u64, serde_json::from_str(line).expect("the line is a JSON object"))
    }
}

fn file<T: AsRef<str>>(lines: &[T]) -> File {
    let lines = lines.iter().map(|line| format!("{{{}}}", line.as_ref())).collect();
    File { lines, read: 0, is_growing: false }
}

fn audit(files: Vec<File>) -> Report {
    let mut audit = Audit::new(&Design::default(), files);
    while !matches!(audit.step(), Step::Done) {}
    audit.finish()
}

fn granted(worker: &str, epoch: u64) -> String {
    let at_ns = epoch * 100;
    let holder = format!(r#""resource":"routes","worker":"{worker}","epoch":{epoch}"#);
    format!(r#""event":"lease-granted",{holder},"granted_at_ns":{at_ns},"expires_at_ns":{at_ns}"#)
}

fn ready(worker: &str, epoch: u64) -> String {
    format!(
        r#""event":"takeover-complete","resource":"routes","worker":"{worker}","epoch":{epoch}"#
    )
}

/// A committed effect. The digit `operation` determines its operation id and intent hash.
fn effect(operation: char, worker: &str, epoch: u64, version: u64) -> String {
    let (intent, after) = (hash(operation), version + 1);
    format!(
        r#""event":"effect-committed","operation_id":"op-{operation}","intent_hash":"{intent}","attempt_id":1,"resource":"routes","worker":"{worker}","epoch":{epoch},"version_before":{version},"version_after":{after}"#
    )
}

fn authority() -> File {
    file(&[granted("A", 1), ready("A", 1), granted("B", 2), ready("B", 2)])
}

#[test]
fn a_write_after_the_successors_write_is_stale() {
    let writes = [effect('1', "A", 1, 0), effect('2', "B", 2, 1), effect('3', "A", 1, 2)];
    let report = audit(vec![file(&writes), authority()]);
    assert_eq!(report.broken.get(&InvariantId::NoStaleEffect), Some(&1), "{report:?}");
    let finding = &report.findings[0];
    assert_eq!(finding.verdict, Verdict::Broken);
    let places: Vec<_> = finding.rests_on.iter().map(|witness| witness.place).collect();
    assert!(places.contains(&Place { source: 0, line: 3 }), "{places:?}");
    assert!(places.contains(&Place { source: 0, line: 2 }), "it gives the order: {places:?}");
    assert!(places.contains(&Place { source: 1, line: 4 }), "the successor was ready: {places:?}");
}

#[test]
fn a_write_unordered_with_the_takeover_is_undetermined() {
    let report = audit(vec![file(&[effect('1', "A", 1, 0)]), authority()]);
    assert_eq!(report.undetermined.get(&InvariantId::NoStaleEffect), Some(&1), "{report:?}");
    assert!(report.broken.is_empty(), "{report:?}");
    let unordered = Some((Place { source: 1, line: 4 }, Place { source: 0, line: 1 }));
    assert_eq!(report.findings[0].verdict, Verdict::Undetermined { unordered });
}

#[test]
fn a_total_order_decides_whether_a_write_is_stale() {
    for (order, broken) in [(25, 0), (45, 1)] {
        let authority = [granted("A", 1), ready("A", 1), granted("B", 2), ready("B", 2)];
        let authority =
            authority.iter().zip(1..).map(|(line, place)| format!("{line},\"order\":{place}0"));
        let write = format!("{},\"order\":{order}", effect('1', "A", 1, 0));
        let report = audit(vec![file(&authority.collect::<Vec<_>>()), file(&[write])]);
        assert_eq!(report.broken.len(), broken, "at {order}: {report:?}");
        assert!(report.undetermined.is_empty(), "at {order}: {report:?}");
    }
}

#[test]
fn a_duplicated_file_counts_once() {
    let lines = [r#""number":1,"host":"d","#.to_owned() + &effect('1', "A", 1, 0)];
    let report = audit(vec![file(&lines), file(&lines)]);
    assert_eq!((report.counts.lines, report.counts.repeated), (2, 1));
    assert!(report.broken.is_empty(), "{report:?}");
    let again = [lines[0].replace(r#""number":1"#, r#""number":2"#)];
    let report = audit(vec![file(&lines), file(&again)]);
    assert_eq!(report.broken.get(&InvariantId::AtMostOneEffect), Some(&1), "{report:?}");
}

#[test]
fn an_unjudged_invariant_names_its_missing_evidence() {
    let write = effect('1', "A", 1, 0).replace(r#","version_before":0"#, "");
    let report = audit(vec![file(&[write])]);
    let lacks = |invariant, event, field| {
        let mut unjudged = report.unjudged.iter();
        unjudged.any(|one| (one.invariant, one.event, one.field) == (invariant, event, field))
    };
    let effect = EventKind::EffectCommitted;
    assert!(lacks(InvariantId::NoLostUpdate, effect, Some(Field::VersionBefore)), "{report:?}");
    assert!(lacks(InvariantId::NoForgedEpoch, EventKind::LeaseGranted, None), "{report:?}");
    assert!(report.is_clean(), "that is no violation: {report:?}");
}

#[test]
fn a_duplicate_effect_is_found_after_its_operation_is_evicted() {
    let settled = |number: u64| {
        let intent = format!("sha256:{number:064x}");
        format!(
            r#""event":"effect-committed","operation_id":"op-{number}","intent_hash":"{intent}","resource":"r-{}","worker":"A","epoch":1,"version_before":1,"version_after":2"#,
            number % 7
        )
    };
    let mut lines: Vec<_> = (0..25_000).map(settled).collect();
    lines.push(settled(1));
    lines.push(settled(0).replace(r#""version_after":2"#, r#""version_after":3"#));
    let report = audit(vec![file(&lines)]);
    assert_eq!(report.broken.get(&InvariantId::AtMostOneEffect), Some(&1), "{:?}", report.broken);
    let cited: Vec<_> = report.findings[0].rests_on.iter().map(|one| one.place.line).collect();
    assert_eq!((cited, report.counts.repeated), (vec![1, 25_002], 1));
}

#[test]
fn a_violation_in_a_growing_log_is_found_before_it_ends() {
    let claimed = |order: u64, digit| {
        format!(
            r#""order":{order},"event":"operation-claimed","operation_id":"op-1","intent_hash":"{}","resource":"routes""#,
            hash(digit)
        )
    };
    let mut file = file(&[claimed(1, '1'), claimed(2, '2')]);
    file.is_growing = true;
    let mut audit = Audit::new(&Design::default(), vec![file]);
    let Step::Found(finding) = audit.step() else { panic!("nothing was found") };
    assert_eq!(finding.invariant, InvariantId::OneIntentPerOperation);
    assert!(matches!(audit.step(), Step::Waiting));
}

#[test]
fn an_unfinished_operation_is_reported_without_a_violation() {
    let intent = hash('1');
    let lines = [
        format!(r#""event":"operation-claimed","operation_id":"op-1","intent_hash":"{intent}","resource":"routes""#),
        r#""event":"status-changed","operation_id":"op-1","from":"prepared","to":"dispatched""#.into(),
        r#""at_ns":5,"event":"outcome-unknown","operation_id":"op-1","attempt_id":1"#.into(),
        r#""at_ns":9,"event":"status-changed","operation_id":"op-1","from":"dispatched","to":"unknown""#.into(),
    ];
    let report = audit(vec![file(&lines)]);
    assert!(report.is_clean(), "{report:?}");
    assert_eq!(report.unfinished[0].explanation, "op-1 is still unknown");
    assert_eq!((report.unknown[0].lines_since, report.unknown[0].age_ns), (1, Some(4)));
}

#[test]
fn an_unfinished_operation_at_rest_is_a_violation() {
    let requested =
        format!(r#""event":"intent-requested","intent_hash":"{}","resource":"routes""#, hash('1'));
    let answered =
        format!(r#""event":"intent-answered","intent_hash":"{}","outcome":"committed""#, hash('2'));
    let lines = [requested, answered];
    let mut audit = Audit::new(&Design::default(), vec![file(&lines)]).ending_at_rest();
    while !matches!(audit.step(), Step::Done) {}
    let report = audit.finish();
    assert_eq!(report.broken.keys().collect::<Vec<_>>(), [&InvariantId::EveryOperationSettles]);
    assert_eq!(report.findings[0].rests_on[0].place, Place { source: 0, line: 1 });
    assert_eq!(report.unfinished_count, 0);
}

#[test]
fn a_takeover_of_another_resource_checks_no_write() {
    for (resource, is_checked) in [("routes", true), ("Routes", false)] {
        let lines = [ready("A", 1).replace("routes", resource), effect('a', "A", 1, 0)];
        let mut audit = Audit::new(&Design::default(), vec![file(&lines)]);
        while !matches!(audit.step(), Step::Done) {}
        let gaps = &audit.conclude().rules[InvariantId::NoStaleEffect as usize].gaps;
        assert_eq!(gaps.contains(&Gap::OtherResources(EventKind::TakeoverComplete)), !is_checked);
    }
}
