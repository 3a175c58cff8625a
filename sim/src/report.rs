//! Reports of sweeps, runs and checklists. [`holdover_harness::report`] has further formats.

#[doc(inline)]
pub use holdover_harness::report::Page;

/// Reports of acceptance tables.
pub mod accept {
    #[doc(inline)]
    pub use holdover_harness::report::accept::{Saved, markdown, terminal};
}

/// Reports of the takeover and identity checklists.
pub mod checklist {
    #[doc(inline)]
    pub use holdover_harness::report::checklist::{json, markdown, terminal};
}

/// Reports of sweeps and runs, as text.
pub mod terminal {
    #[doc(inline)]
    pub use holdover_harness::report::terminal::{example, failure, replay, summary};
}
