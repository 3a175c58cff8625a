//! Shared helpers for the tests in `tests/`.

mod diary;

use std::cell::RefCell;
use std::fs;
use std::path::{Path, PathBuf};
use std::rc::Rc;
use std::time::Duration;

// Only their features are needed; see Cargo.toml.
use {crossbeam_utils as _, once_cell as _};

pub use diary::{Diary, Entry};
use holdover::plan::{NOTHING, SavedPlan};
use holdover::random::Seed;
use holdover::sweep::{Corpus, Sweep};
use holdover::system::AnySystem;
use holdover::world::{RunEnd, World};
use holdover_reference::{Plan, Reference};

/// Returns the plan that a sweep of the reference system generates for a seed.
///
/// # Panics
///
/// Panics if the sweep is of another system.
pub fn plan_of(sweep: &Sweep, seed: u64) -> Plan {
    sweep.plan(Seed(seed)).of().expect("the sweep is of the reference system")
}

/// Describes a plan of the reference system.
pub fn describe(plan: &Plan) -> String {
    AnySystem::from(Reference::new(plan.work.design.clone())).tell(&plan.any())
}

/// Returns the failing plans in `seeds/`, with their paths.
///
/// # Panics
///
/// Panics if a plan cannot be read.
pub fn broken_plans() -> Vec<(PathBuf, SavedPlan)> {
    let directory = Path::new(env!("CARGO_MANIFEST_DIR")).join("../seeds");
    let mut plans = Corpus::load(&directory).unwrap().plans().to_vec();
    plans.retain(|(_, saved)| saved.expected.finding != NOTHING);
    plans
}

/// Runs `code` on a new host for ten simulated seconds, and returns its result.
///
/// # Panics
///
/// Panics if the run ends early or `code` does not finish.
pub fn result_on<T: 'static, F: Future<Output = T> + 'static>(
    world: &mut World,
    host: &str,
    code: impl Fn() -> F + 'static,
) -> T {
    let result = Rc::new(RefCell::new(None));
    let (slot, code) = (Rc::clone(&result), Rc::new(code));
    world.host(host, move || {
        let (code, slot) = (Rc::clone(&code), Rc::clone(&slot));
        async move {
            let output = code().await;
            *slot.borrow_mut() = Some(output);
        }
    });
    assert_eq!(world.run_for(Duration::from_secs(10)), RunEnd::Deadline);
    result.take().expect("the code has finished")
}

/// Asserts that a generated page is up to date. `render` receives the current text. With `HOLDOVER_RENDER=1`, the page
/// is rewritten instead.
///
/// # Panics
///
/// Panics if the page is out of date or cannot be written.
pub fn assert_rendered(name: &str, render: impl FnOnce(&str) -> String) {
    let file = Path::new(env!("CARGO_MANIFEST_DIR")).join("..").join(name);
    let page = fs::read_to_string(&file).unwrap_or_default();
    let rendered = render(&page);
    if std::env::var_os("HOLDOVER_RENDER").is_some() {
        fs::write(&file, rendered).expect("the page can be written");
    } else {
        assert!(page == rendered, "{name} is out of date; rerun with HOLDOVER_RENDER=1");
    }
}
