//! Random sequences of socket calls must give the same results in simulation as on the real kernel,
//! and must not make the simulated kernel panic under faults.
//!
//! `HOLDOVER_LONG=1` runs twenty times as many sequences.

mod differences;
#[cfg(target_arch = "x86_64")]
mod program;
mod run;
mod script;

use std::sync::{Arc, Mutex};
use std::thread;
use std::time::Duration;

use holdover::fault::{Cut, Fault, PlannedFault, Trigger};
use holdover::random::Seed;
use holdover::world::{RunEnd, World, WorldConfig};
use proptest::prelude::*;
use proptest::test_runner::{Config, RngSeed, TestCaseResult, TestError, TestRunner};

use self::run::{Run, Setting};
use self::script::{Call, Script, choices};

const HOSTS: [&str; 2] = ["left", "right"];

/// The simulated time in which all packets of a call arrive, without faults.
const SETTLE: Duration = Duration::from_millis(100);

/// Checks a property, and reports the smallest failing input.
fn check<S: Strategy>(cases: u32, inputs: &S, property: impl Fn(S::Value) -> TestCaseResult) {
    let cases = if std::env::var_os("HOLDOVER_LONG").is_some() { cases * 20 } else { cases };
    let config = Config {
        cases,
        rng_seed: RngSeed::Fixed(0),
        failure_persistence: None,
        max_shrink_iters: 2_000,
        ..Config::default()
    };
    match TestRunner::new(config).run(inputs, property) {
        Ok(()) => {}
        Err(TestError::Fail(reason, input)) => panic!("{reason}\nminimal input: {input:?}"),
        Err(error) => panic!("{error}"),
    }
}

/// Runs a script on the calling thread's kernel, with a pause after each call.
fn run_here(script: &Script, setting: Setting, pause: Duration) -> Vec<String> {
    let mut run = Run::new(script, setting, false);
    let sides = [0, 1];
    for side in sides {
        run.start(side);
    }
    for (index, step) in script.steps.iter().enumerate() {
        for side in sides {
            run.perform(index, *step, side);
        }
        thread::sleep(pause);
        for side in sides {
            run.observe(index, side);
        }
    }
    for side in sides {
        run.finish(side);
    }
    run.transcript()
}

/// Compares a simulated transcript with the real kernel's.
///
/// Linux usually delivers loopback packets before a call returns, but may defer them under load, and
/// another process may take a port. So a difference counts only if it persists with longer pauses.
fn compare(script: &Script, setting: Setting, simulated: &[String]) -> TestCaseResult {
    let mut real = Vec::new();
    for pause_ms in [0, 0, 1, 5, 20] {
        real = run_here(script, setting, Duration::from_millis(pause_ms));
        if real == simulated {
            return Ok(());
        }
    }
    let equal =
        real.iter().zip(simulated).take_while(|(real, simulated)| real == simulated).count();
    let line = |lines: &[String]| lines.get(equal).cloned().unwrap_or_default();
    Err(TestCaseError::fail(format!(
        "{:?} differs after\n           {}\n    Linux: {}\nsimulated: {}",
        script.protocol,
        real[..equal].join("\n           "),
        line(&real),
        line(simulated),
    )))
}

/// Runs a script on in-process hosts, with `pause` before and after each call.
/// A host that restarts continues with the next step.
fn simulate(
    mut world: World,
    script: &Script,
    (setting, has_two_hosts): (Setting, bool),
    pause: Duration,
    faults: Vec<PlannedFault>,
) -> Result<Vec<String>, TestCaseError> {
    let run = Arc::new(Mutex::new(Run::new(script, setting, has_two_hosts)));
    let layout: &[&[usize]] = if has_two_hosts { &[&[0], &[1]] } else { &[&[0, 1]] };
    for (host, &sides) in HOSTS.into_iter().zip(layout) {
        let (run, steps) = (Arc::clone(&run), script.steps.clone());
        let next = Arc::new(Mutex::new(0..steps.len()));
        world.host(host, move || {
            let (run, steps, next) = (Arc::clone(&run), steps.clone(), Arc::clone(&next));
            async move {
                let on_sides = move |action: &dyn Fn(&mut Run, usize)| {
                    for side in sides {
                        action(&mut run.lock().unwrap(), *side);
                    }
                };
                on_sides(&Run::start);
                let mut clock = tokio::time::interval(pause);
                let next_index = || next.lock().unwrap().next();
                while let Some(index) = next_index() {
                    let (step, on_caller) = (steps[index], on_sides.clone());
                    let perform = move || on_caller(&|run, side| run.perform(index, step, side));
                    clock.tick().await;
                    if step.call == Call::ConnectBlocking && setting != Setting::Faults {
                        // The other host must not wait for the lock while this one waits for packets.
                        tokio::time::sleep(pause * u32::try_from(sides[0]).unwrap() / 3).await;
                        tokio::task::spawn_blocking(perform).await.unwrap();
                    } else {
                        perform();
                    }
                    clock.tick().await;
                    on_sides(&|run, side| run.observe(index, side));
                }
                clock.tick().await;
                on_sides(&Run::finish);
                std::future::pending::<()>().await;
            }
        });
    }
    for fault in faults {
        world.plan(fault).unwrap();
    }
    // Long enough for every TCP timeout.
    let end = world.run_for(Duration::from_secs(2_000));
    drop(world);
    let transcript = run.lock().unwrap_or_else(std::sync::PoisonError::into_inner).transcript();
    prop_assert!(
        matches!(end, RunEnd::Idle | RunEnd::Deadline),
        "{:?} ends with {end:?} after\n{}",
        script.protocol,
        transcript.join("\n")
    );
    Ok(transcript)
}

#[test]
fn in_process_hosts_behave_like_linux() {
    check(600, &(choices(), any::<bool>()), |(choices, is_remote)| {
        let script = Script::new(&choices);
        let layout = (Setting::InProcess, is_remote && !script.protocol.is_unix());
        let simulated = simulate(crate::world(), &script, layout, SETTLE, Vec::new())?;
        compare(&script, Setting::InProcess, &simulated)
    });
}

fn faults() -> impl Strategy<Value = PlannedFault> {
    let duration_us = prop_oneof![1..20_000_u64, Just(1_000_000_000)];
    (0..11, any::<bool>(), 1..100_000_u64, duration_us).prop_map(
        |(kind, is_left, at_us, for_us)| {
            let [from, to] = if is_left { HOSTS } else { [HOSTS[1], HOSTS[0]] }.map(String::from);
            let fault = match kind {
                0 => Fault::Reset { a: from, b: to },
                1 => Fault::Crash { host: from, restart_after_us: for_us },
                2 => Fault::Kill { host: from, restart_after_us: for_us },
                3 => Fault::Partition { a: vec![from], b: vec![to], for_us },
                4 => Fault::PartitionOneWay { from, to, for_us, cut: Cut::Held },
                5 => Fault::Freeze { host: from, for_us },
                6 => Fault::Suspend { host: from, for_us },
                7 => Fault::LoseRequest { from, to },
                8 => Fault::LoseResponse { from, to },
                9 => Fault::ShortReads { from, to, extra_us: 3_000, for_us },
                _ => Fault::Delay { from, to, extra_us: 5_000, for_us },
            };
            PlannedFault { trigger: Trigger::After { at_us: Some(at_us) }, fault }
        },
    )
}

#[test]
fn no_sequence_panics_under_faults() {
    let inputs = (choices(), 0..1_000_u64, prop::collection::vec(faults(), 0..5));
    check(400, &inputs, |(choices, seed, faults)| {
        // Calls overtake their packets, and buffers fill.
        let mut config = WorldConfig::default();
        config.link.latency_us_max = config.link.latency_us_min + seed * 10;
        (config.capacity.stream_bytes, config.capacity.datagrams) = (4, 2);
        let (world, pause) = (World::new(Seed(seed), config), Duration::from_millis(1));
        simulate(world, &Script::new(&choices), (Setting::Faults, true), pause, faults).map(drop)
    });
}
