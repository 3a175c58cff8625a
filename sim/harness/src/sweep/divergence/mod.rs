//! Detection of nondeterminism by comparing two runs of one plan.
//!
//! The engine depends only on the seed, so a difference comes from the code under test: hash map
//! order, a real clock, real randomness or another thread. These vary even within one process, so a
//! second run exposes any that affect behaviour.

mod cause;
pub(super) mod origin;

use std::fmt;
use std::time::Duration;

use crate::plan::Plan;
use crate::random::Seed;
use crate::run::{Run, run_with};
use crate::system::AnySystem;
use crate::wire::ROW_READER;
use crate::world::{Moment, What, World, machine};
pub(crate) use cause::Clues;
use origin::{DifferingLine, Recorder, Recording};

/// The most reruns used to reproduce an intermittent difference.
const TRIES: usize = 8;

/// A seed whose runs differ.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Divergence {
    /// The seed.
    pub seed: Seed,
    /// The first difference; `None` if it could not be reproduced.
    pub first: Option<Difference>,
}

/// The first moment at which two runs differ.
///
/// If only the runs' output differs, it has no moments, and `Display` shows the first such line.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Difference {
    /// The number of identical moments before it.
    pub same_before: usize,
    /// The moment in the first run; `None` if that run had ended.
    pub one: Option<Moment>,
    /// The moment in the second run; `None` if that run had ended.
    pub other: Option<Moment>,
    /// The first line of output that differs.
    line: Option<DifferingLine>,
}

impl Difference {
    /// Compares two runs moment by moment.
    pub fn between(one: &[Moment], other: &[Moment]) -> Option<Self> {
        let same_before = one.iter().zip(other).take_while(|(one, other)| one == other).count();
        let (one, other) = (one.get(same_before), other.get(same_before));
        (one.is_some() || other.is_some()).then(|| Self {
            same_before,
            one: one.cloned(),
            other: other.cloned(),
            line: None,
        })
    }

    /// Compares two runs that have different digests or findings, including their output.
    pub(super) fn of_runs(one: &Recording, other: &Recording) -> Option<Self> {
        let moments = Self::between(&one.run.trace, &other.run.trace);
        let Some(line) = DifferingLine::between(one, other) else { return moments };
        let (same_before, line) = (one.run.trace.len(), Some(line));
        Some(match moments {
            Some(moments) => Self { line, ..moments },
            None => Self { same_before, one: None, other: None, line },
        })
    }

    fn earliest(&self) -> Option<&Moment> {
        self.one.iter().chain(&self.other).min_by_key(|moment| moment.at)
    }

    /// The differing line, unless a difference in events and packets precedes it.
    fn leading_line(&self) -> Option<&DifferingLine> {
        self.line.as_ref().filter(|line| self.earliest().is_none_or(|moment| line.at <= moment.at))
    }

    /// The time and the host at which the runs first differ.
    pub(super) fn place(&self) -> Option<(Duration, Option<&str>)> {
        if let Some(line) = self.leading_line() {
            return Some((line.at, Some(&line.host)));
        }
        let moment = if self.line.is_some() {
            self.earliest()
        } else {
            self.one.as_ref().or(self.other.as_ref())
        };
        moment.map(|moment| (moment.at, moment.host.as_deref()))
    }

    fn clues(&self) -> Clues {
        match self.leading_line() {
            Some(line) => Clues::of_line(line),
            None => Clues::of_moments(self.one.as_ref(), self.other.as_ref()),
        }
    }
}

impl Divergence {
    /// Reruns a plan until two runs differ. The first one uses no boot images.
    pub(super) fn locate(
        system: &AnySystem,
        plan: &Plan,
        prepare: impl Fn(&mut World) + Sync,
    ) -> Self {
        let record = |system: &AnySystem| {
            let recorder = Recorder::default();
            let run = || {
                run_with(system, plan, |world| {
                    recorder.attach(world);
                    prepare(world);
                })
            };
            machine::on_its_own(run).ok().map(|run| recorder.finish(run))
        };
        let first = record(&system.uncached()).and_then(|one| {
            let others = (0..TRIES).filter_map(|_| record(system));
            others
                .filter(|other| !are_same(&one.run, &other.run))
                .find_map(|other| Difference::of_runs(&one, &other))
        });
        Self { seed: plan.seed, first }
    }

    /// The evidence for its likely causes.
    pub(crate) fn clues(&self) -> Clues {
        self.first.as_ref().map_or_default(Difference::clues)
    }
}

/// A sentence for the report of a divergence that boot images may have caused.
pub(crate) fn advice(system: &AnySystem) -> Option<String> {
    system.has_restored().then(|| {
        let switch = system.boot_images_switch();
        format!("Only one of the runs could use boot images; to rule them out, use {switch}")
    })
}

/// Whether two runs have the same digest and finding.
pub(super) fn are_same(one: &Run, other: &Run) -> bool {
    one.digest == other.digest && one.finding == other.finding
}

impl fmt::Display for Divergence {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "seed {} is nondeterministic", self.seed)?;
        match &self.first {
            None => write!(f, "; the difference did not recur in {TRIES} more runs"),
            Some(first) => write!(f, "; {first}"),
        }
    }
}

fn has_rows(moment: &Moment) -> bool {
    matches!(&moment.what, What::Packet { to, .. } if to.starts_with(ROW_READER))
}

impl fmt::Display for Difference {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if let Some(line) = &self.line {
            let moments = Self { line: None, ..self.clone() };
            return if self.earliest().is_none() {
                write!(f, "{line}\nThe runs then end with different findings")
            } else if self.leading_line().is_some() {
                write!(f, "{line}\nIn events and packets, {moments}")
            } else {
                write!(f, "{moments}\nAfter that, {line}")
            };
        }
        write!(f, "the first difference, after {} equal moments, is at ", self.same_before)?;
        match (&self.one, &self.other) {
            (Some(one), Some(other)) if has_rows(one) || has_rows(other) => {
                write!(f, "{one}; in the other run: {other}; a database's rows are not shown")
            }
            (Some(one), Some(other)) => f.write_str(&one.difference(other)),
            (Some(only), None) | (None, Some(only)) => {
                write!(f, "{only}; the other run had ended")
            }
            (None, None) => f.write_str("the end"),
        }
    }
}

#[cfg(test)]
mod tests {
    #[test]
    fn the_first_difference_is_located() {
        let shop = crate::system("shop", |world| {
            world.client("buyer", || async {
                holdover_engine::emit("comes");
                holdover_engine::emit(format!("pays at {:?}", std::time::Instant::now()));
            });
        });
        // The buyer's second event depends on the real clock.
        let outcome = shop.sweep().seeds(7..8).check_determinism().run();
        let first = outcome.divergences[0].first.as_ref().unwrap();
        assert_eq!(first.same_before, 1);
        assert!(first.one.as_ref().unwrap().to_string().contains("pays at"));
    }
}
