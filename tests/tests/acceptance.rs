//! The acceptance table: safe designs pass every row, and broken ones fail the rows for their defect.

use std::collections::BTreeSet;

use holdover::accept::{Acceptance, Judged, Status, Table};
use holdover::plan::SavedPlan;
use holdover::report::accept::{Saved, markdown};
use holdover::row;
use holdover::sweep::replay;
use holdover::system::AnySystem;
use holdover_model::design::Design;
use holdover_reference::checklist::{CHECKLIST, FIXTURE, RACES};
use holdover_reference::{Reference, sweep as sweep_of};

fn table(design: &str, seeds: u64) -> Table {
    Acceptance::new(sweep_of(Design::named(design).unwrap())).seeds(seeds).run().unwrap()
}

fn failed(table: &Table) -> BTreeSet<&str> {
    let has_failed = |judged: &&Judged| judged.status == Status::Fail;
    table.rows.iter().filter(has_failed).map(|judged| &*judged.row.name).collect()
}

#[track_caller]
fn assert_accepted(design: &str) {
    let table = table(design, 150);
    let open: Vec<_> = table
        .rows
        .iter()
        .filter(|judged| judged.status != Status::Pass)
        .map(|judged| (&judged.row.name, judged.status, &judged.wrong))
        .collect();
    assert!(open.is_empty(), "{design}: {open:?}");
    assert!(table.findings.is_empty(), "{design}: {:?}", table.findings);
    assert!(table.is_accepted());
}

#[test]
fn push_before_ready_passes_every_row() {
    assert_accepted("push-before-ready");
}

#[test]
fn the_co_located_gate_passes_every_row() {
    assert_accepted("co-located-gate");
}

#[test]
fn the_table_has_three_sections_of_unique_rows() {
    let rows = row::handover();
    let of = |section| rows.iter().filter(|row| row.section == section).count();
    assert_eq!([CHECKLIST, RACES, FIXTURE].map(of), [6, 4, 10]);
    let names: BTreeSet<_> = rows.iter().map(|row| &row.name).collect();
    assert_eq!(names.len(), rows.len());
}

/// The planned runs suffice, without random seeds.
#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn a_broken_design_fails_in_the_right_row() {
    for (design, row) in [
        ("highest-seen", "resume-before-the-first-write"),
        ("highest-seen", "takeover-before-the-first-write"),
        ("highest-seen", "a-made-up-higher-epoch"),
        ("fence-without-drain", "resume-before-the-first-write"),
        ("proxy-fence", "takeover-before-the-first-write"),
        ("adapter-check", "resume-before-the-first-write"),
        ("adapter-check", "write-then-retry-the-old-worker"),
        ("adapter-check", "the-successor-then-the-old-worker"),
        ("run-and-millisecond", "different-intents-concurrently"),
        ("newest-wins", "existing-id-with-a-changed-payload"),
        ("look-up-then-insert", "identical-retries-concurrently"),
        ("timeout-means-failed", "lose-the-write-response"),
        ("timeout-means-done", "lose-the-write-response"),
        ("epoch-in-memory", "restart-the-ownership-service"),
        ("epoch-per-owner-change", "an-earlier-epoch-of-the-same-worker"),
        ("caller-dated-lease", "a-timestamp-chosen-by-the-worker"),
    ] {
        let table = table(design, 0);
        assert!(failed(&table).contains(row), "{design} does not fail in {row}");
        assert!(!table.is_accepted());
    }
}

#[test]
fn a_broken_design_passes_in_the_other_rows() {
    for (design, fails_in) in [
        ("look-up-then-insert", &["identical-retries-concurrently"][..]),
        ("epoch-in-memory", &["restart-the-ownership-service"]),
    ] {
        let table = table(design, 100);
        assert_eq!(failed(&table), fails_in.iter().copied().collect(), "{design}");
    }
}

#[test]
fn an_unexercised_row_does_not_pass() {
    // A renewal thread keeps the lease alive while its job is stuck.
    let table = table("renewal-thread", 0);
    assert!(failed(&table).is_empty());
    let unexercised = table.rows.iter().filter(|row| row.status == Status::NotExercised);
    let unexercised: Vec<_> = unexercised.collect();
    assert!(!unexercised.is_empty());
    assert!(unexercised.iter().all(|row| row.runs == 0 && row.example.is_none()));
    assert!(!table.is_accepted());
}

#[test]
fn every_example_replays_from_its_file() {
    let system = AnySystem::from(Reference::new(Design::named("push-before-ready").unwrap()));
    let table = table("push-before-ready", 20);
    for judged in &table.rows {
        let example = judged.example.as_ref().unwrap();
        let text = example.saved.to_toml();
        let shown = replay(&system, SavedPlan::from_toml("example.toml", &text).unwrap()).unwrap();
        assert!(shown.has_same_digest(), "{}", judged.row.name);
        assert_eq!(shown.run.finding, None, "{}", judged.row.name);
    }
}

#[test]
fn the_review_packet_has_every_section_and_no_payload() {
    let table = table("push-before-ready", 40);
    let packet = markdown(&table, &Saved::new());
    for part in [
        "# Acceptance of `push-before-ready`: accepted",
        "| Resume A before B's first write | The destination rejects A and leaves the resource unchanged | **pass** |",
        "## Race cases",
        "## Fixture cases",
        "## Findings",
        "## Rejected writes",
        "* stale epoch: ",
        "collision_receipt:",
        "dispatch_blocked: true",
        "## Unresolved outcomes",
        "| worker-paused-before-mutation | ",
        "check = \"current-epoch\"",
    ] {
        assert!(packet.contains(part), "no {part:?} in\n{packet}");
    }
    assert!(!packet.contains("payload of task"));
}

#[test]
fn the_table_does_not_depend_on_the_number_of_jobs() {
    let table = |jobs| {
        let design = Design::named("push-before-ready").unwrap();
        Acceptance::new(sweep_of(design)).seeds(30).jobs(jobs).run().unwrap()
    };
    let (one, three) = (table(1), table(3));
    assert_eq!(one.digest, three.digest);
    let runs = |table: &Table| table.rows.iter().map(|row| row.runs).collect::<Vec<_>>();
    assert_eq!(runs(&one), runs(&three));
}
