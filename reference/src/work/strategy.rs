//! Workloads as `proptest` strategies.
//!
//! ```
//! use holdover::search::{Profile, quiet};
//! use holdover_model::design::Design;
//! use holdover_reference::{run, work};
//! use proptest::prelude::*;
//!
//! proptest! {
//!     #![proptest_config(ProptestConfig { cases: 8, ..ProptestConfig::default() })]
//!
//!     // Every workload completes in a run without faults.
//!     fn workloads_complete(work in work::any()) {
//!         prop_assert_eq!(run(&quiet(().into()).with_work(work)).unwrap().finding, None);
//!     }
//! }
//! workloads_complete();
//! ```

use std::ops::RangeInclusive;

use holdover_model::design::Design;
use proptest::collection::vec;
use proptest::prelude::Strategy;
use proptest::sample::select;

use super::{Effect, PlannedTask, Profile, Work};
use crate::hosts::AGENTS;

/// Generates workloads for the `push-before-ready` design.
pub fn any() -> impl Strategy<Value = Work> {
    any_for(Design::default())
}

/// Generates workloads for `design`.
pub(crate) fn any_for(design: Design) -> impl Strategy<Value = Work> {
    tasks(1..=6).prop_map(move |tasks| Work::new(&design, tasks))
}

/// Generates a list of `count` tasks.
pub fn tasks(count: RangeInclusive<usize>) -> impl Strategy<Value = Vec<PlannedTask>> {
    let begin_within_us = Profile::default().begin_within_us;
    let task = (select(&AGENTS[..]), 0..=begin_within_us, select(Effect::ALL));
    vec(
        task.prop_map(|(agent, begin_at_us, effect)| PlannedTask {
            agent: agent.into(),
            begin_at_us,
            effect,
            misuse: None,
        }),
        count,
    )
}
