//! Adaptation of a portfolio to a design.

use crate::check::bounds::{Bounds, Budget};
use crate::design::Design;
use crate::design::guarantee::FencedFrom;
use crate::design::handover::{Cache, Token};
use crate::design::request::Key;

/// Adds the bounds that only some settings need, applies the workload and removes duplicates.
pub(super) fn adapt(mut portfolio: Vec<Bounds>, design: &Design) -> Vec<Bounds> {
    let two = Bounds { attempts_max: 1, ..Bounds::default() };
    if design.request.key != Key::None {
        // One key at two endpoints.
        portfolio.insert(0, Bounds { resources: 2, ..two.clone() });
    }
    let handover = design.handover;
    if handover.cache == Cache::AcrossLeases
        || handover.token == Token::ReadBack
            && design.guarantee.fenced_from == FencedFrom::FirstWrite
    {
        // The successor writes, and then the first worker does.
        let both_write = Bounds { is_conditional: false, ..two };
        portfolio.push(both_write.with(Budget::Takeovers, 1).with(Budget::Retries, 1));
    }
    let mut adapted = Vec::new();
    for bounds in portfolio.into_iter().map(|bounds| bounds.for_workload(design)) {
        if !adapted.contains(&bounds) {
            adapted.push(bounds);
        }
    }
    adapted
}
