//! Designs and the model checker.
//!
//! See [`holdover_model`] for an introduction.

/// The model checker.
pub mod check {
    #[doc(inline)]
    pub use holdover_model::check::{Judgement, Options, Verdict, check};

    /// The limits within which the checker explores a design.
    pub mod bounds {
        #[doc(inline)]
        pub use holdover_model::check::bounds::{Bounds, portfolio, small_portfolio};
    }
}

/// The safeguards of a lease and idempotency protocol, as settings.
pub mod design {
    #[doc(inline)]
    pub use holdover_model::design::{Design, DesignError};

    /// The names of settings.
    pub mod setting {
        #[doc(inline)]
        pub use holdover_model::design::setting::SettingId;
    }
}
