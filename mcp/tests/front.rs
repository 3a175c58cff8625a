//! The reference system gets the same verdicts with and without MCP. `HOLDOVER_LONG=1` checks every
//! design.

use holdover::accept::Acceptance;
use holdover_mcp::gateway::Habits;
use holdover_model::design::{Design, NAMED};
use holdover_reference::Reference;

use crate::reference::Mcp;

fn is_long() -> bool {
    std::env::var_os("HOLDOVER_LONG").is_some()
}

fn system(design: &str, mcp: Mcp) -> Reference {
    Reference::new(Design::named(design).unwrap()).carried_by(mcp)
}

/// The class of the first failure within `runs` runs.
fn broken(system: Reference, runs: u64) -> Option<String> {
    let failure = system.sweep().runs(runs).first_failure()?;
    Some(failure.finding.class().to_owned())
}

#[test]
fn the_safe_design_holds_deterministically_over_mcp() {
    let runs = if is_long() { 5_000 } else { 50 };
    system("push-before-ready", Mcp::default())
        .sweep()
        .runs(runs)
        .check_determinism()
        .assert_holds();
}

#[test]
fn the_safe_design_holds_behind_a_resending_gateway() {
    let runs = if is_long() { 5_000 } else { 50 };
    let gateway = Habits { resends_max: 2, ..Habits::default() };
    system("push-before-ready", Mcp::behind(gateway)).sweep().runs(runs).assert_holds();
}

/// The finding must be one that the design expects, or the first one found without MCP.
#[test]
fn a_broken_design_breaks_the_same_invariant_behind_mcp() {
    let is_tried =
        |name: &str| is_long() || ["highest-seen", "json-rpc-id", "blind-retry"].contains(&name);
    for (name, _) in NAMED.iter().filter(|(name, _)| is_tried(name)) {
        let design = Design::named(name).unwrap();
        if design.expect.is_empty() {
            continue;
        }
        let found = broken(system(name, Mcp::default()), 1_000);
        let is_known = |class: &str| design.expect.iter().any(|known| known.as_str() == class);
        if !found.as_deref().is_some_and(is_known) {
            assert_eq!(found, broken(Reference::new(design), 1_000), "{name}");
        }
    }
}

#[test]
fn the_release_checklist_is_accepted_behind_mcp() {
    let runs = if is_long() { 400 } else { 0 };
    let sweep = system("push-before-ready", Mcp::default()).sweep();
    let table = Acceptance::new(sweep).seeds(runs).run().unwrap();
    assert!(
        table.is_accepted(),
        "{:?}",
        table.rows.iter().map(|row| row.status).collect::<Vec<_>>()
    );
}

/// The design claims that operation ids reach the destination, but the deployed gateway drops them.
#[test]
fn an_undeclared_envelope_drop_is_found_within_five_runs() {
    let gateway = Habits { carries_envelope: false, ..Habits::default() };
    let found = broken(system("push-before-ready", Mcp::behind(gateway)), 5);
    assert_eq!(found.as_deref(), Some("envelope-arrives"));
}

#[test]
fn a_design_can_make_the_gateway_drop_the_envelope() {
    let found = broken(system("id-dropped-at-gateway", Mcp::behind(Habits::default())), 1_000);
    let expected = Design::named("id-dropped-at-gateway").unwrap().expect;
    let found = found.expect("the design fails");
    assert!(expected.iter().any(|known| known.as_str() == found), "{found}");
}
