//! The overall verdict of an audit.

use std::path::PathBuf;

use holdover_audit::decode::Survey;
use holdover_audit::read::{FileLine, Notes};
use holdover_audit::{Citations, Report, RuleResult};
use holdover_model::design::Design;
use holdover_model::event::EventKind;
use holdover_model::event::line::LineError;

use super::cited::Cited;
use super::model::Model;

/// The input of every report format.
pub(super) struct Outcome {
    pub(super) design: Design,
    /// Whether `--design` was omitted.
    pub(super) is_default: bool,
    /// Whether `--as-designed` was given.
    pub(super) waits_as_designed: bool,
    pub(super) report: Report,
    pub(super) rules: Vec<RuleResult>,
    pub(super) citations: Citations,
    /// The result of `--against-model`.
    pub(super) model: Option<Model>,
    pub(super) notes: Notes,
    /// Files that were not read, with those of which they are copies.
    pub(super) copies: Vec<(PathBuf, PathBuf)>,
    pub(super) was_stopped: bool,
}

/// The overall verdict.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Standing {
    /// At least one rule was checked, none is broken, and every receipt was read.
    Holds,
    /// An invariant is broken.
    Broken,
    /// No invariant is broken, but the system is not what the design describes.
    OtherSystem,
    /// No violation is proven, but the logs do not earn a pass.
    Incomplete,
    /// The logs have no events.
    NoEvidence,
}

impl Standing {
    /// Returns the value of `verdict` in JSON.
    pub(super) fn as_str(self) -> &'static str {
        match self {
            Self::Holds => "holds",
            Self::Broken => "broken",
            Self::OtherSystem => "other-system",
            Self::Incomplete => "incomplete",
            Self::NoEvidence => "no-evidence",
        }
    }
}

impl Outcome {
    pub(super) fn standing(&self) -> Standing {
        let is_whole = self.left_out() == 0 && !self.was_stopped;
        if !self.report.broken.is_empty() {
            Standing::Broken
        } else if self.model.as_ref().is_some_and(|model| model.wrong.is_some()) {
            Standing::OtherSystem
        } else if self.report.counts.events.is_empty() && !self.was_stopped {
            Standing::NoEvidence
        } else if !self.report.undetermined.is_empty() || !is_whole || !self.has_checked_any_rule()
        {
            Standing::Incomplete
        } else {
            Standing::Holds
        }
    }

    /// Returns the number of lines that could not be read.
    pub(super) fn left_out(&self) -> u64 {
        self.report.counts.refused + self.notes.trouble_count()
    }

    /// Returns the location and reason of the first lines that could not be read.
    pub(super) fn unread(&self) -> Vec<(FileLine, String)> {
        let refused = self.report.refused.iter().map(|(place, error)| {
            let advice = "looks like a receipt; name its event with --map";
            let why = match error {
                LineError::NoEvent => format!("{advice} event=FIELD or --map default-event=EVENT"),
                LineError::UnknownEvent { name } => {
                    format!("unknown event `{name:.80}` {advice} EVENT=NAME, or skip it with --map ignore=NAME")
                }
                error => error.to_string(),
            };
            (self.notes.file_line(*place), why)
        });
        let troubles = self
            .notes
            .troubles(0)
            .into_iter()
            .map(|trouble| (trouble.at, trouble.problem.to_string()));
        let mut unread: Vec<_> = refused.chain(troubles).collect();
        unread.sort();
        unread
    }

    pub(super) fn has_checked_any_rule(&self) -> bool {
        self.rules.iter().any(|rule| rule.could_fail)
    }

    /// Returns the names in unrecognised records, if a mapping might help.
    pub(super) fn survey(&self) -> Option<Survey> {
        let counts = &self.report.counts;
        let has_effects = counts.events.contains_key(&EventKind::EffectCommitted);
        (counts.refused > 0 || !has_effects).then(|| self.notes.survey())
    }

    pub(super) fn cited(&self) -> Cited<'_> {
        Cited { notes: &self.notes, citations: &self.citations }
    }
}
