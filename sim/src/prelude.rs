//! The items that most tests need.
//!
//! ```
//! use holdover::prelude::*;
//!
//! #[derive(Debug, serde::Serialize)]
//! struct Paid { cents: u64 }
//!
//! let shop = system("shop", |world| {
//!     world.client("buyer", || async { emit(Paid { cents: 300 }) });
//! });
//! let cheap = || {
//!     Rule::new("cheap", "Nothing costs more than 5.00.", ())
//!         .on(|(), paid: &Paid| holds(paid.cents <= 500, || format!("{} cents", paid.cents)))
//! };
//! shop.rule(cheap).sweep().runs(10).assert_holds();
//! ```

// A name that another glob import also has is ambiguous, so common ones that the guides do not need,
// such as `Event`, `Program` and `Route`, stay out.
pub use crate::accept::Checklist;
pub use crate::database::Database;
pub use crate::emit;
pub use crate::events::design::guarantee::{FencedFrom, Guarantee};
pub use crate::fault::FaultKind;
#[cfg(feature = "reference")]
pub use crate::model::design::Design;
#[cfg(all(
    target_os = "linux",
    target_env = "gnu",
    any(target_arch = "x86_64", target_arch = "aarch64")
))]
pub use crate::process::{Postgres, Redis};
pub use crate::random::Seed;
pub use crate::rule::{Invariants, KnownFailure, Rule, Rules, holds};
pub use crate::situation::Situation;
pub use crate::stand_in::StandIn;
pub use crate::sweep::Sweep;
#[doc(no_inline)]
pub use crate::system::Closure;
pub use crate::system::{Depth, Environment, System, SystemBuilder, system};
pub use crate::world::{HostOptions, RestartPolicy, Sight, World};
pub use crate::{ensure, point, situation};
pub use proptest::strategy::{Just, Strategy};
