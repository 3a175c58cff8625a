//! Runs conformance cases in simulation.

/// Runs a case on a simulated host.
pub(crate) fn in_the_world<F: Future<Output = ()> + 'static>(case: impl Fn() -> F + 'static) {
    use std::cell::Cell;
    use std::rc::Rc;
    use std::time::Duration;

    use holdover::random::Seed;
    use holdover::world::{RunEnd, World, WorldConfig};

    let done = Rc::new(Cell::new(false));
    let is_done = Rc::clone(&done);
    let case = Rc::new(case);
    let mut world = World::new(Seed(1), WorldConfig::default());
    world.host("here", move || {
        let (done, case) = (Rc::clone(&done), Rc::clone(&case));
        async move {
            case().await;
            done.set(true);
        }
    });
    let end = world.run_for(Duration::from_secs(60));
    assert!(matches!(end, RunEnd::Deadline | RunEnd::Idle), "{end:?}");
    assert!(is_done.get(), "the case did not finish within a simulated minute");
}

/// A byte pattern that reveals missing or reordered bytes.
pub(crate) fn pattern(size: usize) -> Vec<u8> {
    // `repeat` is fast enough for the tests that send many megabytes.
    let mut bytes = (0..=250).collect::<Vec<_>>().repeat(size.div_ceil(251));
    bytes.truncate(size);
    bytes
}
