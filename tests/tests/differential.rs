//! The checker and the simulator agree on random and example designs, in both directions.
//!
//! `HOLDOVER_DIFFERENTIAL` (`N` or `A..B`) compares that many random designs thoroughly, and prints a table:
//! `HOLDOVER_DIFFERENTIAL=2000 cargo test --release -p holdover-tests --test world differential -- --nocapture`

mod comparison;
mod explore;
mod report;

use std::fs;
use std::ops::Range;
use std::path::Path;
use std::time::Instant;

use holdover::fault::{Fault, PlannedFault, Trigger};
use holdover::random::Seed;
use holdover::run::Run;
use holdover_harness::sweep::parse_seeds;
use holdover_model::check::{self, Bounds, Budget, Judge, Reductions, Scope, check};
use holdover_model::design::Design;
use holdover_model::invariant::InvariantId;
use holdover_model::parallel;
use holdover_model::validate::Validation;
use holdover_reference::directed::NotShown;
use holdover_reference::stack::AGENTS;
use holdover_reference::work::{Effect, PlannedTask, Work};
use holdover_reference::zoo::random_design;
use proptest::strategy::ValueTree;

use comparison::{Agreement, Options, compare, smallest};
use report::{agreements, disagreement};

/// Random designs that pass the checker but fail in simulation, with reasons. This list should stay empty.
const KNOWN: &[(u64, &str)] = &[];

/// Violations that only the checker finds: the responsible change, and why sweeps miss them.
const CHECKER_ONLY: &[(&str, InvariantId, &str)] = &[
    (
        "lease.on-late-grant = \"forget\"",
        InvariantId::EveryOperationSettles,
        "one job must hang while its worker receives the grant, but a simulated stall stops both",
    ),
    (
        "recovery.on-timeout = \"retry-blindly\"",
        InvariantId::UnknownStaysUnknown,
        "two attempts must be inside the destination, and the fence must advance between their \
         commits, but simulated mutations are shorter than the attempt timeout",
    ),
    (
        "recovery.on-refused = \"go-on\"",
        InvariantId::UnknownStaysUnknown,
        "a duplicate of the ledger's reply must arrive just as the next attempt is being recorded",
    ),
    ("request.replies = \"in-order-reused\"", InvariantId::ReceiptBindsIntent, LATE_REPLY),
    ("request.replies = \"in-order-reused\"", InvariantId::UnknownStaysUnknown, LATE_REPLY),
];

const LATE_REPLY: &str = "a second job must dispatch between the first one's timeout and its late \
                          reply, but in simulation its read waits behind that reply";

/// The number of designs per batch. Larger batches share more searches, but print their table less often.
const BATCH: usize = 500;

const MEMORY_MIB_MAX: usize = 1024;

/// The design numbers in `HOLDOVER_DIFFERENTIAL`, if it is set.
fn requested() -> Option<Range<u64>> {
    let text = std::env::var("HOLDOVER_DIFFERENTIAL").ok()?;
    Some(parse_seeds("HOLDOVER_DIFFERENTIAL", &text).unwrap_or_else(|error| panic!("{error}")))
}

fn designs(numbers: Range<u64>) -> Vec<(u64, Design)> {
    numbers.map(|number| (number, random_design(number).current())).collect()
}

#[test]
fn the_checker_and_the_world_agree_on_a_safe_and_a_broken_design() {
    let designs = ["push-before-ready", "highest-seen"].map(|name| Design::named(name).unwrap());
    let options = Options { runs: 50, scope: Scope::Own(Vec::new()), ..Options::default() };
    let found = compare(&designs, &Judge::new(1024, None), &options);
    assert!(matches!(found[..], [Agreement::Safe, Agreement::Broken]), "{found:?}");
}

#[test]
fn the_checker_and_the_world_agree_on_random_designs() {
    let began = Instant::now();
    let judge = Judge::new(MEMORY_MIB_MAX, None);
    let log = |message: &str| println!("{:5} s  {message}", began.elapsed().as_secs());
    let (numbers, options) = if let Some(numbers) = requested() {
        (numbers, Options { progress: &log, ..Options::default() })
    } else {
        // A design that fails in simulation is still checked within all bounds.
        let scope = Scope::Own((0..4).map(few_states).collect());
        (0..12, Options { runs: 60, scope, ..Options::default() })
    };
    let mut all = Vec::new();
    for batch in designs(numbers.clone()).chunks(BATCH) {
        let each: Vec<_> = batch.iter().map(|(_, design)| design.clone()).collect();
        let found = compare(&each, &judge, &options);
        let found: Vec<_> = batch.iter().zip(found).collect();
        all.extend(parallel::map(options.threads, &found, |((number, design), found)| {
            if !lacks_reason(design, found) {
                return (*number, found.clone());
            }
            // A design that the checker has broken gets only a short sweep at first.
            let sweep = holdover_reference::sweep(design.clone()).runs(Options::default().runs);
            if sweep.jobs(1).first_failure().is_some() {
                return (*number, Agreement::Broken);
            }
            log(&format!(
                "replaying the counterexample of {number}: {}",
                changes(design).join(", ")
            ));
            (*number, found.clone().explained(design))
        }));
        println!("{}", agreements(all.iter().map(|(_, found)| found)));
        for (number, _) in all.iter().filter(|(_, found)| matches!(found, Agreement::WorldOnly(_)))
        {
            // Print this now, because shrinking can take a long time.
            log(&format!("only the world breaks random design {number}"));
        }
        log(&format!("{} of {} designs", all.len(), numbers.end - numbers.start));
    }
    let is_new = |number: &u64| KNOWN.iter().all(|(known, _)| known != number);
    let simulation_only = all.iter().filter_map(|(number, found)| match found {
        Agreement::WorldOnly(_) if is_new(number) => Some(*number),
        _ => None,
    });
    let mut problems: Vec<_> = simulation_only
        .map(|number| {
            let found = smallest(random_design(number), &judge, options.runs);
            let (design, failure) = found.expect("the design failed before shrinking");
            format!("random design {number}: {}", disagreement(&design, &failure))
        })
        .collect();
    for (number, found) in &all {
        let design = random_design(*number).current();
        if lacks_reason(&design, found) {
            problems.push(format!(
                "only the checker breaks random design {number}; fix it or add the reason to \
                 CHECKER_ONLY: {}: {found:?}",
                changes(&design).join(", ")
            ));
        }
    }
    assert!(problems.is_empty(), "{}", problems.join("\n"));
}

fn changes(design: &Design) -> Vec<String> {
    Design::default().differences(design).iter().map(ToString::to_string).collect()
}

/// Whether only the checker breaks a design, and no reason for that is stated.
fn lacks_reason(design: &Design, found: &Agreement) -> bool {
    let Agreement::CheckerOnly { invariant, why_not, .. } = found else { return false };
    let changes = changes(design);
    let is_listed = CHECKER_ONLY
        .iter()
        .any(|(cause, rule, _)| rule == invariant && changes.iter().any(|change| change == cause));
    !is_listed && !matches!(why_not, Some(NotShown::NotInTheWorld(_)))
}

/// The model's tests require the same expectations of the checker.
#[test]
fn examples_and_templates_get_their_verdicts_in_the_world() {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("../model/designs");
    for file in ["examples", "templates"]
        .iter()
        .flat_map(|directory| root.join(directory).read_dir().unwrap())
    {
        let text = fs::read_to_string(file.unwrap().path()).unwrap();
        let design = Design::from_toml("example", &text).unwrap();
        let Design { name, expect, .. } = &design;
        let sweep = holdover_reference::sweep(design.clone());
        let runs = if expect.is_empty() && requested().is_none() { 40 } else { 1_500 };
        let failure = sweep.clone().runs(runs).first_failure();
        let run = if let Some(failure) = failure {
            let found = failure.finding.class();
            println!("{name}: {found} in run {}", failure.run);
            assert!(expect.iter().any(|rule| rule.as_str() == found), "{name} breaks {found}");
            holdover_reference::run(&failure.plan.of().unwrap()).unwrap()
        } else {
            assert!(expect.is_empty(), "only the checker breaks {name}");
            sweep.run_seed(Seed(3))
        };
        assert_allows(&design, &run);
    }
}

/// In this run, a slow link to the authority makes each lease request fence the worker's own write.
#[test]
fn a_worker_that_supersedes_its_own_lease_finishes() {
    let run = holdover_reference::sweep(Design::default()).run_seed(Seed(68_444));
    assert!(run.finding.is_none(), "{:?}", run.finding);
    assert_allows(&Design::default(), &run);
}

fn assert_allows(design: &Design, run: &Run) {
    let mut validation = Validation::of_run(design);
    for record in &run.records {
        if let Some(event) = record.event.known()
            && let Err(wrong) = validation.takes(&record.host, event)
        {
            panic!("{} does not allow its own run: {wrong}", design.name);
        }
    }
}

/// Both workers get the receipt, but each one's report is overtaken by the other's retry.
#[test]
fn two_workers_that_retry_with_the_same_key_finish() {
    let design = Design::from_toml(
        "example",
        include_str!("../../model/designs/examples/same-key-retry.toml"),
    )
    .unwrap();
    let invoice = |agent: &str| PlannedTask {
        agent: agent.into(),
        begin_at_us: 0,
        effect: Effect::Invoice,
        misuse: None,
    };
    let work = Work::new(&design, AGENTS.map(invoice).into());
    let mut plan = holdover::search::quiet(().into()).with_work(work);
    let at = |host: &str, name: &str, fault| PlannedFault {
        trigger: Trigger::Point { host: host.into(), name: name.into(), nth: 1 },
        fault,
    };
    plan.faults = vec![
        at(
            "destination",
            "before-applied",
            Fault::Crash { host: "destination".into(), restart_after_us: 1_000 },
        ),
        at(
            "authority",
            "before-admit",
            Fault::Freeze { host: "authority".into(), for_us: 600_000 },
        ),
    ];
    let run = holdover_reference::run(&plan).unwrap();
    assert!(run.finding.is_none(), "{:?}", run.finding);
    assert_allows(&design, &run);
}

/// Small bounds that can still contain a violation.
fn few_states(number: u64) -> Bounds {
    let one = Bounds { operations: 1, attempts_max: 1, ..Bounds::default() };
    match number % 6 {
        0 => one.with(Budget::Takeovers, 1),
        1 => one.with(Budget::Expiries, 1),
        2 => Bounds { attempts_max: 2, ..one }.with(Budget::Retries, 1),
        3 => Bounds { operations: 2, ..one },
        4 => one.with(Budget::AuthorityCrashes, 1),
        _ => one.with(Budget::Retries, 1).with(Budget::Duplications, 1),
    }
}

/// Only verdicts are compared, because a reduction may find another counterexample.
#[test]
fn neither_reductions_nor_threads_change_a_verdict() {
    let numbers = requested().unwrap_or(0..12);
    let judged = |design: &Design, bounds: &Bounds, threads, reductions| {
        let options = check::Options { threads, reductions, ..check::Options::default() };
        check(design, std::slice::from_ref(bounds), options)
    };
    let broken = parallel::map(parallel::cores(), &designs(numbers.clone()), |(number, design)| {
        let bounds = few_states(*number);
        let reduced = judged(design, &bounds, 1, Reductions::all());
        let context = || format!("random design {number} within {bounds}:\n{}", design.to_toml());
        let whole = judged(design, &bounds, 1, Reductions::none());
        assert_eq!(reduced.verdict, whole.verdict, "without reductions, {}", context());
        let threaded = judged(design, &bounds, 2, Reductions::all());
        assert_eq!(reduced.verdict, threaded.verdict, "with two threads, {}", context());
        assert_eq!(reduced.invariant(), threaded.invariant(), "with two threads, {}", context());
        reduced.invariant().is_some()
    });
    let broken = broken.into_iter().filter(|is_broken| *is_broken).count() as u64;
    println!("{broken} of {} designs are broken", numbers.end - numbers.start);
    assert!(
        broken > 0 || numbers.end - numbers.start < 12,
        "no design is broken, so the comparison is vacuous"
    );
}
