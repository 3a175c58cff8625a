//! Single-stepping, and running until a condition holds.

use std::time::Duration;

use super::{RunEnd, World, nanoseconds};

impl World {
    /// Runs through the next instant at which something happens. Returns [`RunEnd::Deadline`] if
    /// the run can continue.
    pub fn step(&mut self) -> RunEnd {
        self.run_until_ns(self.next_ns())
    }

    /// The time of the next event.
    fn next_ns(&self) -> u64 {
        let core = self.core.borrow();
        let next = if core.scheduler.has_started { core.queue.next() } else { None };
        next.map_or(core.now_ns, |batch| batch.at_ns)
    }

    /// Runs until a condition holds, checking it after every active instant, or until a time since
    /// the start. Returns [`RunEnd::Stopped`] if the condition was met.
    ///
    /// ```
    /// # use std::time::Duration;
    /// # use holdover::{prelude::*, time::sleep, world::{RunEnd, WorldConfig}};
    /// # async fn bell() { loop { sleep(Duration::from_secs(1)).await; emit("ding") } }
    /// # let mut world = World::new(Seed(1), WorldConfig::default());
    /// # world.host("bell", bell);
    /// let has_rung = |times| move |world: &World| world.records().len() == times;
    /// assert_eq!(world.run_until_true(Duration::from_secs(60), has_rung(3)), RunEnd::Stopped);
    /// world.by_hand().crash("bell"); // After it has rung for the third time.
    /// assert_eq!(world.run_until_true(Duration::from_secs(60), has_rung(4)), RunEnd::Deadline);
    /// ```
    pub fn run_until_true(
        &mut self,
        at: Duration,
        mut condition: impl FnMut(&Self) -> bool,
    ) -> RunEnd {
        let deadline_ns = nanoseconds(at);
        let mut end = RunEnd::Deadline;
        loop {
            if matches!(end, RunEnd::Deadline | RunEnd::Idle) && condition(self) {
                return RunEnd::Stopped;
            }
            let next_ns = self.next_ns();
            if end != RunEnd::Deadline || next_ns > deadline_ns {
                return if end == RunEnd::Deadline { self.run_until_ns(deadline_ns) } else { end };
            }
            end = self.run_until_ns(next_ns);
        }
    }
}
