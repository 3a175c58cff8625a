//! The argument types of [`Sweep::new`].

use super::Sweep;
use crate::plan::Plan;
use crate::random::Seed;
use crate::search::Profile;
use crate::system::AnySystem;

/// A value that [`Sweep::new`] accepts: any system, or a `Design`, which sweeps the reference system.
///
/// `Marker` is always inferred. It lets a crate implement this trait for a foreign type, by naming
/// one of its own types as the marker.
#[diagnostic::on_unimplemented(
    message = "`{Self}` cannot be swept",
    note = "pass `holdover::system(..)`, a type that implements `System`, or a `Design`"
)]
pub trait IntoSweep<Marker> {
    /// Creates the sweep.
    ///
    /// # Panics
    ///
    /// Panics if the system cannot run; see [`Sweep::try_new`].
    fn into_sweep(self) -> Sweep;
}

impl<S: Into<AnySystem>> IntoSweep<AnySystem> for S {
    fn into_sweep(self) -> Sweep {
        Sweep::try_new(self).unwrap_or_else(|error| panic!("{error}"))
    }
}

impl IntoSweep<Sweep> for Sweep {
    fn into_sweep(self) -> Sweep {
        self
    }
}

impl Plan {
    /// Generates the plan of `seed` for a system or design. For many seeds, use [`Sweep::plan`].
    pub fn generate<Marker>(
        seed: Seed,
        system: &(impl IntoSweep<Marker> + Clone),
        profile: &Profile,
    ) -> Self {
        system.clone().into_sweep().profile(*profile).plan(seed)
    }
}
