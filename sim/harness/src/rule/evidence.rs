//! Minimal evidence for a violation.
//!
//! A rule is a fold over events, so it can be rerun on subsets of them. This finds the events
//! behind a violation of any rule, without help from its author.

use std::cell::Cell;
use std::panic::{self, AssertUnwindSafe};
use std::sync::Once;

use super::{Broken, Rules};
use crate::evidence::Secrets;
use crate::world::Record;

/// The most events fed to rules while minimising. At the limit, the result still breaks the rule
/// but may not be minimal.
const ASKED_MAX: usize = 4_000_000;

/// The most violations that are skipped in search of a later one.
const EARLIER_MAX: usize = 32;

impl Rules {
    /// Returns the indices of a minimal set of `records` that produces the same violation. Empty if
    /// the violation does not follow from events, as with [`afterwards`](super::Rule::afterwards).
    ///
    /// `rules` must create the run's rules with fresh state.
    pub fn grounds(rules: &dyn Fn() -> Self, records: &[Record], broken: &Broken) -> Vec<usize> {
        let secrets = &secrets_of(records);
        let records: &Vec<_> = &records.iter().map(revealed).collect();
        let all: Vec<_> = (0..records.len()).collect();
        // An accepted violation may precede this one.
        let later = || {
            let mut all = Self::violations(rules, records, &broken.rule).take(EARLIER_MAX);
            all.find(|(found, _)| is_same(found, broken, secrets)).map(|(_, evidence)| evidence)
        };
        Self::evidence_among(rules, records, &all, broken, secrets)
            .or_else(later)
            .unwrap_or_default()
    }

    fn evidence_among(
        rules: &dyn Fn() -> Self,
        records: &[Record],
        among: &[usize],
        broken: &Broken,
        secrets: &Secrets,
    ) -> Option<Vec<usize>> {
        let (mut asked, select) = (0, |places: &[usize]| -> Vec<_> {
            places.iter().map(|place| among[*place]).collect()
        });
        let suffices = |places: &[usize]| {
            asked += places.len() + 1;
            asked <= ASKED_MAX
                && quietly(|| rules().only(&broken.rule).check_subset(records, &select(places)))
                    .flatten()
                    .is_some_and(|found| is_same(&found, broken, secrets))
        };
        minimize(among.len(), suffices).map(|places| select(&places))
    }

    /// The violations that the judge of `rule` finds, with their evidence. A judge reports only its
    /// first, so each next one is found without the last event of the previous one.
    pub(crate) fn violations(
        rules: &dyn Fn() -> Self,
        records: &[Record],
        rule: &str,
    ) -> impl Iterator<Item = (Broken, Vec<usize>)> {
        let secrets = secrets_of(records);
        let mut remaining = Some((0..records.len()).collect::<Vec<_>>());
        std::iter::from_fn(move || {
            let mut kept = remaining.take()?;
            let broken = quietly(|| rules().only(rule).check_subset(records, &kept))??;
            let evidence =
                Self::evidence_among(rules, records, &kept, &broken, &secrets).unwrap_or_default();
            remaining = evidence.last().map(|last| {
                kept.retain(|index| index != last);
                kept
            });
            Some((broken, evidence))
        })
    }

    /// The goals that are open after a finished run's events, in the form for reports. `None` if a rule rejects them.
    pub(crate) fn open_goals_after(mut self, records: &[Record]) -> Option<Vec<Broken>> {
        records.iter().try_for_each(|record| self.sees(&revealed(record))).ok()?;
        let (mut open, secrets) = (self.open_goals(), secrets_of(records));
        for goal in &mut open {
            *goal.explanation = goal.explanation.rewritten(|text| secrets.mask_displayed(text));
        }
        Some(open)
    }

    /// Whether an event opens a liveness goal of `rule`.
    pub(crate) fn opens_goal(rules: &dyn Fn() -> Self, rule: &str, event: &Record) -> bool {
        rules().only(rule).are_settled() && rules().only(rule).settles_with(&[event]) == Some(false)
    }

    /// The index of the event that meets the goal which another has opened. It may have come first.
    pub(crate) fn closing_event(
        rules: &dyn Fn() -> Self,
        rule: &str,
        records: &[Record],
        opening: usize,
    ) -> Option<usize> {
        (opening + 1..records.len()).chain((0..opening).rev()).find(|other| {
            let pair = [opening.min(*other), opening.max(*other)].map(|index| &records[index]);
            rules().only(rule).settles_with(&pair) == Some(true)
        })
    }

    /// Whether every goal is met after these events. `None` if a rule rejects them.
    fn settles_with(mut self, events: &[&Record]) -> Option<bool> {
        quietly(|| {
            events.iter().try_for_each(|event| self.sees(&revealed(event))).ok()?;
            Some(self.are_settled())
        })?
    }

    /// Keeps only the named rule.
    fn only(mut self, rule: &str) -> Self {
        self.0.retain_mut(|judge| judge.can_break(rule));
        self
    }

    /// Checks the selected events and returns the violation, if any.
    fn check_subset(mut self, records: &[Record], places: &[usize]) -> Option<Broken> {
        let mut events = places.iter().map(|place| &records[*place]);
        events.try_for_each(|record| self.sees(record)).and_then(|()| self.end()).err()
    }
}

/// A finished run's event as its rules saw it. Concealed, different credentials would be one key.
fn revealed(record: &Record) -> Record {
    let mut record = record.clone();
    record.event.reveal_fields();
    record
}

/// The secrets with which a finished run's events were masked.
fn secrets_of(records: &[Record]) -> Secrets {
    records.iter().find_map(|record| record.event.secrets()).cloned().unwrap_or_default()
}

/// A run's finding is masked.
fn is_same(one: &Broken, other: &Broken, secrets: &Secrets) -> bool {
    let shown =
        |broken: &Broken| broken.own_explanation().rewritten(|text| secrets.mask_displayed(text));
    one.rule == other.rule && shown(one) == shown(other)
}

/// A minimal subset of `0..count` that is enough, or `None` if the whole range is not. Prefers
/// later events, which are closer to the failure.
pub(crate) fn minimize(
    count: usize,
    mut is_enough: impl FnMut(&[usize]) -> bool,
) -> Option<Vec<usize>> {
    let mut kept: Vec<usize> = (0..count).collect();
    if !is_enough(&kept) {
        return None;
    }
    let mut piece = count.div_ceil(2).max(1);
    loop {
        let before = kept.len();
        let mut start = 0;
        while start < kept.len() {
            let end = (start + piece).min(kept.len());
            let fewer = [&kept[..start], &kept[end..]].concat();
            if is_enough(&fewer) {
                kept = fewer;
            } else {
                start = end;
            }
        }
        if piece > 1 {
            piece = piece.div_ceil(2);
        } else if kept.len() == before {
            return Some(kept);
        }
    }
}

thread_local! {
    static IS_ASKED: Cell<bool> = const { Cell::new(false) };
}

/// Runs a check and suppresses its panic: a rule may depend on an event that was left out.
pub(super) fn quietly<T>(ask: impl FnOnce() -> T) -> Option<T> {
    static INSTALLED: Once = Once::new();
    INSTALLED.call_once(|| {
        let previous = panic::take_hook();
        panic::set_hook(Box::new(move |info| {
            if !IS_ASKED.get() {
                previous(info);
            }
        }));
    });
    IS_ASKED.set(true);
    let found = panic::catch_unwind(AssertUnwindSafe(ask));
    IS_ASKED.set(false);
    found.ok()
}

#[cfg(test)]
mod tests {
    use std::collections::{BTreeMap, BTreeSet};

    use super::*;
    use crate::random::Seed;
    use crate::rule::{Rule, holds};
    use crate::run::Finding;

    #[derive(Debug, serde::Serialize)]
    struct Opened(u32);

    #[derive(Debug, serde::Serialize)]
    struct Paid(u32, u64);

    fn rules() -> Rules {
        let covered = Rule::new("covered", "No account pays more than it has.", BTreeMap::new());
        let covered = covered
            .on(|accounts, Opened(account): &Opened| {
                accounts.insert(*account, 10_u64);
                Ok(())
            })
            .on(|accounts, Paid(account, cents): &Paid| {
                let left = accounts.get_mut(account).expect("the account is open");
                let is_covered = *cents <= *left;
                *left = left.saturating_sub(*cents);
                holds(is_covered, || format!("account {account} has paid too much"))
            });
        let silent = Rule::new("silent", "Nobody says anything.", ());
        Rules::none().with(covered).with(silent.at_end(|()| Err("somebody has".into())))
    }

    #[test]
    fn a_rule_may_panic_on_a_subset_of_events() {
        let bank = crate::system("bank", |world| {
            world.client("bank", || async {
                for account in 0..20 {
                    holdover_engine::emit(Opened(account));
                }
                for (account, cents) in [(3, 4), (7, 4), (3, 5), (7, 5), (8, 10), (7, 3)] {
                    holdover_engine::emit(Paid(account, cents));
                }
            });
        });
        let run = bank.rule(rules).sweep().run_seed(Seed(0));
        let Some(Finding::Broken(broken)) = &run.finding else { panic!("{:?}", run.finding) };
        // Only the opening and the payments of account 7 are relevant.
        assert_eq!(Rules::grounds(&rules, &run.records, broken), [7, 21, 23, 25]);
    }

    #[test]
    fn minimization_keeps_exactly_the_needed_events() {
        let needs = |needed: &'static [usize]| {
            move |places: &[usize]| needed.iter().all(|place| places.contains(place))
        };
        assert_eq!(minimize(1_000, needs(&[3, 512, 999])).unwrap(), [3, 512, 999]);
        assert_eq!(minimize(5, needs(&[])), Some(Vec::new()));
        assert_eq!(minimize(5, needs(&[7])), None);
    }

    #[test]
    fn the_later_of_two_equivalent_events_is_kept() {
        let is_enough = |places: &[usize]| places.iter().any(|place| [10, 90].contains(place));
        assert_eq!(minimize(100, is_enough).unwrap(), [90]);
    }

    #[test]
    fn both_sales_of_a_seat_are_evidence() {
        #[derive(Debug, serde::Serialize)]
        struct Sold {
            seat: u32,
        }
        let rules = || -> Rules {
            let once = Rule::new("once", "No seat is sold twice.", BTreeSet::new());
            once.on(|sold, it: &Sold| holds(sold.insert(it.seat), || format!("seat {}", it.seat)))
                .into()
        };
        let theatre = crate::system("theatre", |world| {
            world.client("office", || async {
                for seat in [3, 5, 8, 5] {
                    holdover_engine::emit(Sold { seat });
                }
            });
        });
        let run = theatre.rule(rules).sweep().run_seed(Seed(0));
        let Some(Finding::Broken(broken)) = &run.finding else { panic!("it holds") };
        assert_eq!(Rules::grounds(&rules, &run.records, broken), [1, 3]);
    }
}
