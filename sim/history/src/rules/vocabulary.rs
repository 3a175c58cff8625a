//! What fault-free runs write, and how a write differs from that.

use std::collections::BTreeMap;

use crate::history::History;
use crate::operation::{Operation, SiteName};
use crate::text::{Words, is_name, words_of};

/// A longer number is an id or a time rather than a state.
const STATE_DIGITS_MAX: usize = 2;

/// The writes of fault-free runs at one site.
#[derive(Default)]
struct UsualWrites {
    words: Words,
    has_result: bool,
}

/// What fault-free runs write.
pub(super) struct Vocabulary(BTreeMap<SiteName, UsualWrites>);

/// The ways in which a write differs from those without faults.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Novelty {
    None,
    /// It has another small number, which may be a state or a gap in serial ids.
    Number,
    Clear,
}

impl Vocabulary {
    pub(super) fn learn(runs: &[&History]) -> Self {
        let mut sites = BTreeMap::<_, UsualWrites>::new();
        for write in runs.iter().flat_map(|run| &run.operations).filter(|call| call.is_write()) {
            let usual = sites.entry(write.site_name()).or_default();
            usual.words.extend(words_of(&write.sent));
            usual.has_result |= !write.is_idle;
        }
        Self(sites)
    }

    /// Whether any fault-free write has a word.
    pub(super) fn has(&self, word: &str) -> bool {
        self.0.values().any(|usual| usual.words.contains(word))
    }

    /// Whether fault-free runs make this write, and never find anything to do with it.
    pub(super) fn is_always_idle(&self, write: &Operation) -> bool {
        self.0.get(&write.site_name()).is_some_and(|usual| !usual.has_result)
    }

    /// `given` are the words of the clients' requests, which differ in every run.
    pub(super) fn novelty(&self, write: &Operation, given: &Words) -> Novelty {
        let site = write.site_name();
        let words = &words_of(&write.sent) - given;
        let Some(usual) = self.0.get(&site) else {
            // Timing decides which commands share a pipeline.
            let is_pipeline = write.request.as_ref().is_some_and(|request| request.is_compound());
            let to_peer = || {
                self.0
                    .iter()
                    .filter(|(other, _)| other.role == site.role && other.peer == site.peer)
            };
            let is_known = |word: &String| to_peer().any(|(_, usual)| usual.words.contains(word));
            let is_rearranged =
                is_pipeline && words.iter().filter(|word| is_name(word)).all(is_known);
            return if is_rearranged { Novelty::None } else { Novelty::Clear };
        };
        let new = &words - &usual.words;
        if !write.is_idle && !usual.has_result || new.iter().any(|word| is_name(word)) {
            Novelty::Clear
        } else if new
            .iter()
            .any(|word| word.len() <= STATE_DIGITS_MAX && word.parse::<u8>().is_ok())
        {
            Novelty::Number
        } else {
            Novelty::None
        }
    }
}
