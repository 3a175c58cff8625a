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

pub use crate::emit;
pub use crate::fault::FaultKind;
pub use crate::random::Seed;
pub use crate::rule::{Invariants, Rule, Rules, holds};
pub use crate::situation::Situation;
pub use crate::sweep::Sweep;
pub use crate::system::{Environment, System, system};
pub use crate::world::{HostOptions, Sight, World};
pub use crate::{ensure, point, situation};
pub use proptest::strategy::{Just, Strategy};
