//! The lines of one operation or resource, and the certainty of each violation in them.
//!
//! A line may be missing because it comes later, because the system does not log it, because its
//! commit timed out, or because the log starts in the middle. Its absence only breaks a rule if none
//! of these can be the cause.

use holdover_model::check::is_claimed;
use holdover_model::event::EventKind;
use holdover_model::invariant::InvariantId;

use crate::findings::Findings;
use crate::judge::judge;
use crate::line::Line;

/// Knowledge about the lines that have not been read yet.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Rest {
    /// They may include earlier events of other hosts.
    Open,
    /// They all happened later.
    Later,
}

#[derive(Debug, Default)]
pub(crate) struct Case {
    pub(crate) lines: Vec<Line>,
    /// The violations that were already handled, each with the id of its line.
    reported: Vec<(InvariantId, (usize, u64))>,
    /// Whether earlier lines were evicted, so that an absence means nothing.
    is_partial: bool,
}

/// The invariants whose violation no further line can undo.
const LASTING: &[InvariantId] = &[
    InvariantId::AtMostOneEffect,
    InvariantId::CollisionBlocks,
    InvariantId::EpochMonotonic,
    InvariantId::NoLostUpdate,
    InvariantId::NoPayloadInEvidence,
    InvariantId::NoStaleEffect,
    InvariantId::OneIntentPerOperation,
    InvariantId::OneOperationPerIntent,
    InvariantId::SingleHolder,
];

/// The capacity that suffices for a case without violations.
const LINES_USUAL: usize = 16;

impl Case {
    /// Reports the violations that are already certain. Returns whether any others are pending.
    pub(crate) fn judge(
        &mut self,
        asked: &[InvariantId],
        rest: Rest,
        findings: &mut Findings,
    ) -> bool {
        self.decide(asked, rest, false, findings)
    }

    /// Reports all violations, without waiting for further lines.
    pub(crate) fn close(&mut self, asked: &[InvariantId], rest: Rest, findings: &mut Findings) {
        self.decide(asked, rest, true, findings);
    }

    fn decide(
        &mut self,
        asked: &[InvariantId],
        rest: Rest,
        is_final: bool,
        findings: &mut Findings,
    ) -> bool {
        let mut is_pending = false;
        for judged in judge(&self.lines, asked, findings.claims) {
            let (invariant, line) = (judged.invariant(), &self.lines[judged.at]);
            if self.reported.contains(&(invariant, line.id())) {
                continue;
            }
            let support = judged.support(&self.lines);
            let is_absence = support.missing_line().is_some();
            let excuse = support
                .excuses()
                .into_iter()
                .find(|excuse| !findings.inventory.is_reliable(excuse.need));
            let is_lasting = judged.is_certain && !is_absence && LASTING.contains(&invariant);
            if !is_final && (excuse.is_some() || rest == Rest::Open && !is_lasting) {
                is_pending = true;
                continue;
            }
            self.reported.push((invariant, line.id()));
            if !is_claimed(invariant, findings.claims.guarantee) {
                // Other resources have lease events, but this write could not be compared with any.
                if is_absence && excuse.is_none() {
                    findings.weaken(
                        InvariantId::NoStaleEffect,
                        (EventKind::LeaseGranted, None),
                        Some(line.place),
                    );
                }
                continue;
            }
            if let Some(kind) = support.missing_line().filter(|_| self.is_partial) {
                findings.weaken(invariant, (kind, None), Some(line.place));
                continue;
            }
            if let Some(excuse) = excuse {
                findings.weaken(invariant, excuse.need, Some(line.place));
                if !excuse.is_suspicious {
                    continue;
                }
            }
            let is_proven = !is_absence || rest == Rest::Later && support.covers_missing_line();
            let is_broken = judged.is_certain
                && is_proven
                && excuse.is_none()
                && !judged.may_lack_receipt(&self.lines, findings.claims);
            findings.violation(&judged, &self.lines, is_broken);
        }
        is_pending
    }

    /// Adds a line of an evicted operation. Its own violations were reported before the eviction.
    pub(crate) fn recall(&mut self, line: &Line, asked: &[InvariantId]) {
        if self.lines.iter().all(|own| own.id() != line.id()) {
            let incomplete = asked.iter().filter(|invariant| !LASTING.contains(invariant));
            self.reported.extend(incomplete.map(|invariant| (*invariant, line.id())));
            self.lines.push(line.clone());
            self.is_partial = true;
        }
    }

    /// Moves another case into this one.
    pub(crate) fn absorb(&mut self, other: Self) {
        self.lines.extend(other.lines);
        self.reported.extend(other.reported);
        self.is_partial |= other.is_partial;
    }

    /// Empties the case and keeps its memory.
    pub(crate) fn emptied(mut self) -> Self {
        self.lines.clear();
        self.lines.shrink_to(LINES_USUAL);
        Self { lines: self.lines, ..Self::default() }
    }

    /// Keeps the lines that `is_kept` selects by index and content.
    pub(crate) fn retain(&mut self, mut is_kept: impl FnMut(usize, &Line) -> bool) {
        let mut place = 0;
        self.lines.retain(|line| {
            place += 1;
            is_kept(place - 1, line)
        });
        let lines = &self.lines;
        self.reported.retain(|(_, id)| lines.iter().any(|line| line.id() == *id));
    }
}
