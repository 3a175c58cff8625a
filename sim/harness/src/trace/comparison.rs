//! Why did it fail? The nearest run that holds, and where the two part.

use super::{Place, Trace};
use crate::plan::{Plan, PlanError};
use crate::system::AnySystem;

impl Trace {
    /// A run of the same plan without one of its faults, in which all holds; else without any. `None` if there
    /// is none: then it takes no fault for it to fail. With it comes what was left out, in words.
    ///
    /// ```
    /// use std::time::Duration;
    ///
    /// use holdover::fault::{Fault, PlannedFault, Trigger};
    /// use holdover::trace::Trace;
    /// # use holdover::{time::sleep, world::since_start};
    ///
    /// # let shop = holdover::system("shop", |world| {
    /// #     world.client("buyer", || async {
    /// #         sleep(Duration::from_millis(10)).await;
    /// #         holdover::ensure!("quick", since_start() < Some(Duration::from_millis(50)), "it was not");
    /// #     });
    /// # });
    /// # let mut plan = holdover::search::quiet(().into());
    /// // The buyer is quick, unless he is frozen.
    /// let fault = Fault::Freeze { host: "buyer".into(), for_us: 90_000 };
    /// plan.faults.push(PlannedFault { trigger: Trigger::At { at_us: 5_000 }, fault });
    /// let (nearest, without) = Trace::nearest_that_holds(&shop.into(), &plan)?.unwrap();
    /// assert_eq!((nearest.found, without.as_str()), (None, "freeze buyer for 90 ms"));
    /// # Ok::<(), holdover::plan::PlanError>(())
    /// ```
    ///
    /// # Errors
    ///
    /// When the system does not admit the plan, or it names a host that is not there.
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

    /// Where two runs part: the first event or message in each that the other has not at that time. `None` for
    /// one that is over by then.
    ///
    /// ```
    /// # use holdover::trace::Trace;
    /// # let run = |sounds: &'static [&'static str]| {
    /// #     let house = holdover::system("house", move |world| {
    /// #         world.client("bell", move || async move { sounds.iter().for_each(|one| holdover::emit(*one)) });
    /// #     });
    /// #     Trace::of(&house.into(), &holdover::search::quiet(().into())).unwrap()
    /// # };
    /// let (one, other) = (run(&["ding", "dong"]), run(&["ding"]));
    /// let (differs, ends) = one.first_difference(&other);
    /// assert_eq!((differs, ends), (Some(one.events[1].place), None));
    /// ```
    pub fn first_difference(&self, other: &Self) -> (Option<Place>, Option<Place>) {
        let (one, other) = (self.lines(), other.lines());
        let same = one.iter().zip(&other).take_while(|(one, other)| {
            (one.0.at, &one.1, &one.2) == (other.0.at, &other.1, &other.2)
        });
        let same = same.count();
        (one.get(same).map(|line| line.0), other.get(same).map(|line| line.0))
    }

    /// What was said and sent, in order.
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
