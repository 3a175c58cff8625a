//! Plans: the workload, network and faults of one run, as data.
//!
//! A sweep generates plans and saves the failing ones. You can also write one yourself:
//!
//! ```
//! use std::time::Duration;
//!
//! use holdover::fault::{Fault, PlannedFault, Trigger};
//! use holdover::{run::run, search::quiet, system::AnySystem, world::since_start};
//!
//! let shop = AnySystem::from(holdover::system("shop", |world| {
//!     world.client("buyer", || async {
//!         holdover::time::sleep(Duration::from_millis(10)).await;
//!         holdover::ensure!("quick", since_start() < Some(Duration::from_millis(50)), "too slow");
//!     });
//! }));
//! let mut plan = quiet(shop.simplest());
//! assert_eq!(run(&shop, &plan)?.finding, None);
//!
//! let fault = Fault::Freeze { host: "buyer".into(), for_us: 90_000 };
//! plan.faults.push(PlannedFault { trigger: Trigger::At { at_us: 5_000 }, fault });
//! assert_eq!(run(&shop, &plan)?.finding.unwrap().class(), "quick");
//! # Ok::<(), holdover::plan::PlanError>(())
//! ```

#[doc(inline)]
pub use holdover_harness::plan::{
    Class, Expected, FastForward, Misfit, NOTHING, Plan, PlanError, SavedPlan, StartUps,
};
