//! The choice of bounds for ablation and repair.

use crate::check::bounds::{Bounds, portfolio, small_portfolio};
use crate::design::Design;

/// The bounds within which each design is checked.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub enum Scope {
    /// The default bounds of `holdover check`; see [`portfolio`].
    #[default]
    Portfolio,
    /// Smaller bounds, for checking many designs; see [`small_portfolio`].
    Small,
    /// Custom bounds.
    Own(Vec<Bounds>),
}

impl Scope {
    /// Returns the bounds for one design, in search order.
    pub fn bounds(&self, design: &Design) -> Vec<Bounds> {
        match self {
            Self::Portfolio => portfolio(design),
            Self::Small => small_portfolio(design),
            Self::Own(bounds) => bounds.clone(),
        }
    }
}
