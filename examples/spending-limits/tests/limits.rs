//! Sweeps of the adapter: both check-then-act versions fail and the fenced version passes.
//!
//! Set `HOLDOVER_LONG=1` for longer sweeps.

#![cfg(all(target_os = "linux", target_env = "gnu"))]

use std::collections::{BTreeMap, BTreeSet};
use std::mem::take;
use std::path::Path;

use example_spending_limits::adapter::{Adapter, Form};
use example_spending_limits::billing::{Change, serve};
use holdover::accept::{Acceptance, Status};
use holdover::plan::SavedPlan;
use holdover::prelude::*;
use holdover::shrink::Effort;
use holdover::sweep::{Corpus, Example, Replayed};
use holdover_mcp::trial::{Attempt, DONE_ONCE, OWN_ANSWER, Trial};
use holdover_unchanged as _; // Simulates sockets, files, clocks and threads.

/// The trial for one version of the adapter.
fn limits(form: Form) -> Trial {
    holdover_mcp::trial("limits", move |worker| Adapter::new(worker, "http://billing", form))
        .host("billing", || serve("0.0.0.0:80"))
        .effects(changes)
        .rule(raises_add_up)
        .safeguard("the ticket for identity", move |worker| {
            Adapter::new(worker, "http://billing", Form::KnowsTickets)
        })
        .safeguard("that and a fence at billing", move |worker| {
            Adapter::new(worker, "http://billing", Form::Fenced)
        })
        .environment(Environment::default().never_crashes("billing"))
}

async fn changes() -> Vec<Change> {
    reqwest::get("http://billing/changes").await.unwrap().json().await.unwrap()
}

const ADDS_UP: &str = "raises-add-up";

/// An application-specific rule: each change adds to the previous limit. Agents use the name of a
/// call as its ticket, which links each change to its call.
fn raises_add_up() -> Rule<BTreeMap<String, u64>> {
    Rule::new(ADDS_UP, "Each raise adds to the limit that a card has.", BTreeMap::new())
        .on(|raises, attempt: &Attempt| {
            if let Attempt::Sent { call, arguments, .. } = attempt {
                raises.insert(call.clone(), arguments.0["by"].as_u64().unwrap());
            }
            Ok(())
        })
        .afterwards(|raises| {
            let raises = take(raises);
            async move {
                let mut limits = BTreeMap::new();
                for Change { card, limit, ticket } in changes().await {
                    let before = limits.insert(card.clone(), limit).unwrap_or(0);
                    let by = raises[&ticket];
                    holds(limit == before + by, || {
                        format!("{ticket} raised {card} by {by}, from {before} to {limit}")
                    })?;
                }
                Ok(())
            }
        })
}

fn is_long() -> bool {
    std::env::var_os("HOLDOVER_LONG").is_some()
}

/// From each starting seed, the bugs are found within 200 runs and shrink to at most two faults.
#[test]
fn each_bug_is_found_and_shrunk() {
    if !is_long() {
        let failure = limits(Form::ChecksFirst).sweep().runs(200).first_failure().unwrap();
        return assert_eq!(failure.finding.class(), OWN_ANSWER);
    }
    for base in (0..10).map(|base| base * 1_000) {
        let outcome = limits(Form::ChecksFirst).sweep().runs(200).from_seed(base).run();
        let mut found = BTreeSet::new();
        for Example { shown, .. } in outcome.examples(Some(Effort::runs(200)), &mut |_| ()) {
            assert!(shown.saved.plan.faults.len() <= 2, "{}", shown.saved.to_toml());
            found.extend(shown.run.finding.map(|finding| finding.class().to_owned()));
        }
        assert!(found.contains(OWN_ANSWER) && found.contains(DONE_ONCE), "{base}: {found:?}");
    }
}

#[test]
fn the_fenced_adapter_holds() {
    let runs = if is_long() { 5_000 } else { 40 };
    limits(Form::Fenced).sweep().runs(runs).assert_holds();
}

#[test]
fn only_the_fenced_adapter_passes_the_checklist() {
    let table = |form| Acceptance::new(limits(form).sweep()).seeds(0).run().unwrap();
    let fenced = table(Form::Fenced);
    let open: Vec<_> = fenced.rows.iter().filter(|judged| judged.status != Status::Pass).collect();
    let open: Vec<_> = open.iter().map(|judged| (&judged.row.name, &judged.wrong)).collect();
    assert!(open.is_empty(), "{open:?}");
    let checks_first = table(Form::ChecksFirst);
    for row in ["pause-in-a-call", "two-calls-at-once"] {
        assert_eq!(checks_first.row(row).unwrap().status, Status::Fail, "{row}");
    }
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn saved_plans_break_only_the_buggy_versions() {
    let saved = || Corpus::load(Path::new("seeds")).unwrap();
    let broken = |saved: &SavedPlan| {
        let is_stale = saved.expected.finding == ADDS_UP;
        Ok(limits(if is_stale { Form::KnowsTickets } else { Form::ChecksFirst }).into())
    };
    let refound = saved().replay(&broken).unwrap();
    assert_eq!(refound.len(), 3);
    assert!(refound.iter().all(|one| one.standing().is_refound()));
    let repaired = saved().replay(&|_| Ok(limits(Form::Fenced).into())).unwrap();
    assert!(!repaired.iter().any(Replayed::has_failed));
}
