//! Comparison of a failing run with the nearest passing run.

use super::{Place, Trace};
use crate::plan::{Plan, PlanError};
use crate::system::AnySystem;

impl Trace {
    /// Finds a passing run by removing one of the plan's faults, or else all of them. Returns its
    /// trace and a description of the removed faults, or `None` if the plan also fails without
    /// faults.
    ///
    /// # Errors
    ///
    /// Fails if the plan is invalid for the system or names an unknown host.
    pub fn nearest_that_holds(
        system: &AnySystem,
        plan: &Plan,
    ) -> Result<Option<(Self, String)>, PlanError> {
        for index in (0..plan.faults.len()).rev() {
            let mut without = plan.clone();
            let fault = without.faults.remove(index).fault;
            let trace = Self::of(system, &without)?;
            if trace.found.is_none() {
                return Ok(Some((trace, fault.to_string())));
            }
        }
        if plan.faults.len() < 2 {
            return Ok(None);
        }
        let trace = Self::of(system, &Plan { faults: Vec::new(), ..plan.clone() })?;
        Ok(trace.found.is_none().then(|| (trace, "every fault".to_owned())))
    }

    /// The position in each trace of the first event or message that differs; `None` for a trace
    /// that has ended by then.
    pub fn first_difference(&self, other: &Self) -> (Option<Place>, Option<Place>) {
        let (one, other) = (self.lines(), other.lines());
        let same = one.iter().zip(&other).take_while(|(one, other)| {
            (one.0.at, &one.1, &one.2) == (other.0.at, &other.1, &other.2)
        });
        let same = same.count();
        (one.get(same).map(|line| line.0), other.get(same).map(|line| line.0))
    }

    /// The events and messages, in order.
    fn lines(&self) -> Vec<(Place, &str, String)> {
        let events =
            self.events.iter().map(|event| (event.place, &*event.host, event.text.clone()));
        let messages = self.messages.iter().map(|message| {
            (message.sent, &*message.from, format!("{} {}", message.to, message.label))
        });
        let mut lines: Vec<_> = events.chain(messages).collect();
        lines.sort_by_key(|line| line.0);
        lines
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;
    use crate::fault::{Fault, PlannedFault, Trigger};
    use crate::time::sleep;
    use crate::world::since_start;

    #[test]
    fn removing_the_fault_gives_a_passing_run() -> Result<(), crate::plan::PlanError> {
        let shop = crate::system("shop", |world| {
            world.client("buyer", || async {
                sleep(Duration::from_millis(10)).await;
                holdover_engine::ensure!(
                    "quick",
                    since_start() < Some(Duration::from_millis(50)),
                    "it was not"
                );
            });
        });
        let mut plan = crate::search::quiet(().into());
        // The buyer is late only if it is frozen.
        let fault = Fault::Freeze { host: "buyer".into(), for_us: 90_000 };
        plan.faults.push(PlannedFault { trigger: Trigger::At { at_us: 5_000 }, fault });
        let (nearest, without) = Trace::nearest_that_holds(&shop.into(), &plan)?.unwrap();
        assert_eq!((nearest.found, without.as_str()), (None, "freeze buyer for 90 ms"));
        Ok(())
    }

    #[test]
    fn the_shorter_run_has_no_differing_entry() {
        let run = |sounds: &'static [&'static str]| {
            let house = crate::system("house", move |world| {
                world.client("bell", move || async move {
                    sounds.iter().copied().for_each(holdover_engine::emit);
                });
            });
            Trace::of(&house.into(), &crate::search::quiet(().into())).unwrap()
        };
        let (one, other) = (run(&["ding", "dong"]), run(&["ding"]));
        let (differs, ends) = one.first_difference(&other);
        assert_eq!((differs, ends), (Some(one.events[1].place), None));
    }
}
