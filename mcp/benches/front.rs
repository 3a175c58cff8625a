//! The overhead of MCP: runs per second of the reference system on one core, with its native
//! framing, with MCP, and with MCP through a gateway. `cargo bench -p holdover-mcp`.

#[path = "../tests/reference/mod.rs"]
mod reference;

use std::time::{Duration, Instant};

use holdover_mcp::gateway::Habits;
use holdover_model::design::Design;
use holdover_reference::Reference;

use reference::Mcp;

/// The length of one measurement. The transports alternate between slices.
const SLICE: Duration = Duration::from_secs(1);
const ROUNDS: u32 = 8;

fn main() {
    let system =
        || Reference::new(Design::named("push-before-ready").expect("the design is built in"));
    let contestants = [
        ("frames", system().sweep()),
        ("MCP", system().carried_by(Mcp::default()).sweep()),
        ("MCP, gateway", system().carried_by(Mcp::behind(Habits::default())).sweep()),
    ];
    let mut runs = [0_u32; 3];
    let mut spent = [Duration::ZERO; 3];
    for _ in 0..ROUNDS {
        for (place, (name, sweep)) in contestants.iter().enumerate() {
            let began = Instant::now();
            while began.elapsed() < SLICE {
                let plan = sweep.plan(holdover::random::Seed(runs[place].into()));
                let run =
                    holdover::run::run(&sweep.system, &plan).expect("plans name hosts that exist");
                assert_eq!(run.finding, None, "{name}, seed {}", plan.seed);
                runs[place] += 1;
            }
            spent[place] += began.elapsed();
        }
    }
    println!("{:<14} {:>16} {:>16}", "", "runs/s on a core", "times as long");
    let rate = |place: usize| f64::from(runs[place]) / spent[place].as_secs_f64();
    for (place, (name, _)) in contestants.iter().enumerate() {
        println!("{name:<14} {:>16.1} {:>16.2}", rate(place), rate(0) / rate(place));
    }
}
