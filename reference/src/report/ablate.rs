//! The text report of an ablation.

use std::fmt::Write;

use holdover_harness::report::count::counted;
use holdover_model::ablate::{Ablated, Ablation, Cover, Finding, Pair};
use holdover_model::check::Judgement;
use holdover_model::design::change::Change;
use holdover_model::design::setting::SettingId;
use holdover_model::trial::Objection;

use super::phrase::{bounds, change, paragraph, value};
use holdover_harness::report::table::table;

/// The width of the findings column.
const FINDING_WIDTH: usize = 14;

/// The start of the next column.
const INDENT: usize = 2 + FINDING_WIDTH + 1;

/// The maximum number of covering safeguards to name. The table of pairs lists them all.
const COVERS_MAX: usize = 3;

/// The classification of a setting. If its values differ, the earliest variant applies.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Rank {
    LoadBearing,
    Covered,
    NotKnown,
    NotNeeded,
    NotExercised,
}

impl Rank {
    const ALL: [(Self, &str); 5] = [
        (Self::LoadBearing, "load-bearing"),
        (Self::Covered, "covered"),
        (Self::NotKnown, "not known"),
        (Self::NotNeeded, "not needed"),
        (Self::NotExercised, "not exercised"),
    ];

    fn of(ablated: &Ablated) -> Self {
        match ablated.finding {
            Finding::LoadBearing { .. } | Finding::LoadBearingInTheWorld(_) => Self::LoadBearing,
            Finding::Covered { .. } => Self::Covered,
            Finding::Unexplained | Finding::NotExhausted | Finding::NotLookedAt => Self::NotKnown,
            Finding::NotNeeded => Self::NotNeeded,
            Finding::NotExercised => Self::NotExercised,
        }
    }
}

/// Formats the finding for each safeguard. `wants_pairs` adds the pairs of changes that are unsafe
/// only in combination.
pub fn ablation(ablation: &Ablation, wants_pairs: bool) -> String {
    let mut text = original_verdict(ablation);
    if ablation.ablated.is_empty() {
        return text;
    }
    if ablation.verdict != Judgement::Safe {
        text.push_str("\n\n");
    }
    for (setting, values) in settings(ablation) {
        let _ = writeln!(text, "{setting} = {}", value(values[0].from));
        for ablated in values {
            let line = format!(
                "  {:FINDING_WIDTH$} {}: {}",
                ablated.finding.as_str(),
                value(ablated.change.to),
                evidence(&ablated.finding),
            );
            let _ = writeln!(text, "{}", paragraph(&line, INDENT));
        }
    }
    if wants_pairs {
        text.push_str(&pairs(&ablation.pairs));
    }
    text.push('\n');
    text + &summary(ablation)
}

/// Formats the finding for one change on one line.
pub fn finding(changed: Change, finding: &Finding) -> String {
    format!("{:FINDING_WIDTH$} {}: {}", finding.as_str(), change(changed), evidence(finding))
}

/// Formats the verdict on the original design.
fn original_verdict(ablation: &Ablation) -> String {
    let Ablation { design, bounds: explored, .. } = ablation;
    let within = bounds(explored);
    let replay = ablation.replay.as_ref();
    match (ablation.verdict, &ablation.violation) {
        (_, Some(violation)) => {
            format!("{design} is BROKEN; ablation needs a safe design\n")
                + &paragraph(&format!("  {violation}"), 4)
                + &replay.map_or_else(String::new, |replay| {
                    format!("\n  found only in simulation; replay with: {replay}")
                })
        }
        (Judgement::Safe, None) => {
            paragraph(&format!("{design}: safe within {within}"), 2) + "\n\n"
        }
        (_, None) => paragraph(
            &format!(
                "{design}: NOT EXHAUSTED: ablation needs a safe design, but the check did not \
                 finish. It was interrupted or needs a higher --memory-mib to cover {within}"
            ),
            2,
        ),
    }
}

/// The findings for each setting, in the order of a design file.
fn settings(ablation: &Ablation) -> impl Iterator<Item = (SettingId, &[Ablated])> {
    let is_same = |a: &Ablated, b: &Ablated| a.change.setting == b.change.setting;
    ablation.ablated.chunk_by(is_same).map(|values| (values[0].change.setting, values))
}

/// Formats the evidence for a finding.
fn evidence(finding: &Finding) -> String {
    match finding {
        Finding::LoadBearing { violation, steps, .. } => {
            format!(
                "{} in {}: {}",
                violation.invariant,
                counted(*steps, "step"),
                violation.explanation
            )
        }
        Finding::LoadBearingInTheWorld(Objection { violation, replay, .. }) => {
            format!("{violation}; found only in simulation; replay with: {replay}")
        }
        Finding::Covered { by } => {
            let named: Vec<_> = by.iter().take(COVERS_MAX).map(covered).collect();
            let rest = match by.len() - named.len() {
                0 => String::new(),
                more => format!("; and by {more} more"),
            };
            named.join("; ") + &rest
        }
        Finding::NotNeeded => "no violation, and no single safeguard covers it".to_owned(),
        Finding::NotExercised => "affected no step; not evidence of safety".to_owned(),
        Finding::Unexplained => "no violation so far; the analysis did not finish".to_owned(),
        Finding::NotExhausted => "the search ran out of memory".to_owned(),
        Finding::NotLookedAt => "interrupted before it was checked".to_owned(),
    }
}

fn covered(by: &Cover) -> String {
    let Cover { change, invariant } = by;
    format!("by {}: if that is {}, {invariant} breaks", change.setting, value(change.to))
}

/// Formats the unsafe pairs as a Markdown table.
fn pairs(pairs: &[Pair]) -> String {
    if pairs.is_empty() {
        return "\nno pair of changes is unsafe only in combination\n".to_owned();
    }
    let header = ["first change", "second change", "breaks", "steps"].map(str::to_owned);
    let rows = pairs.iter().map(|pair| {
        let [one, other] = pair.changes.map(change);
        [one, other, pair.violation.invariant.to_string(), pair.steps.to_string()]
    });
    let rows: Vec<_> = std::iter::once(header).chain(rows).map(Vec::from).collect();
    format!("\npairs that are unsafe only in combination\n\n{}", table(&rows))
}

fn summary(ablation: &Ablation) -> String {
    let mut text = String::new();
    if !ablation.is_complete {
        let _ = writeln!(text, "PARTIAL: interrupted; the results are incomplete");
    }
    let strongest: Vec<_> =
        settings(ablation).map(|(_, values)| values.iter().map(Rank::of).min()).collect();
    let counts = Rank::ALL.iter().filter_map(|(rank, name)| {
        let of = strongest.iter().filter(|strongest| **strongest == Some(*rank)).count();
        (of > 0 || *rank != Rank::NotKnown).then(|| format!("{of} {name}"))
    });
    let line = format!(
        "{}, {}: {}",
        ablation.design,
        counted(strongest.len(), "setting"),
        counts.collect::<Vec<_>>().join(", ")
    );
    let _ = writeln!(text, "{}", paragraph(&line, 2));
    let line =
        format!("each value was checked within {}{}", bounds(&ablation.bounds), fewer(ablation));
    let _ = writeln!(text, "{}", paragraph(&line, 2));
    let _ = match ablation.runs {
        0 => writeln!(text, "simulation: skipped"),
        runs => {
            let runs = counted(runs, "run");
            writeln!(text, "simulation: {runs} for each covered or unneeded value")
        }
    };
    let _ = write!(
        text,
        "searches: {} run, {} reused; {:.1} s",
        ablation.searches, ablation.searches_spared, ablation.seconds
    );
    text
}

/// Notes how many values were checked within fewer bounds than the original design.
fn fewer(ablation: &Ablation) -> String {
    let counts = || ablation.ablated.iter().map(|ablated| ablated.bounds);
    let fewer = counts().filter(|count| *count < ablation.bounds.len()).count();
    match (fewer, counts().min()) {
        (1.., Some(fewest)) => format!(
            "; {fewer} of {} values used fewer bounds (at least {fewest}), because the rest would \
             take hours",
            ablation.ablated.len()
        ),
        _ => String::new(),
    }
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::{AtomicBool, Ordering};

    use holdover_model::ablate::{Options, Progress, ablate};
    use holdover_model::check::{Bounds, Budget, Scope};
    use holdover_model::design::Design;

    use super::*;

    #[test]
    fn an_interrupted_ablation_is_reported_as_partial() {
        let design = Design::named("push-before-ready").unwrap();
        let bounds = Bounds { operations: 1, ..Bounds::default() }.with(Budget::Takeovers, 1);
        let stop = AtomicBool::new(false);
        let progress = |at: Progress| {
            if at.stage == "one at a time" && at.done == 3 {
                stop.store(true, Ordering::Relaxed);
            }
        };
        let found = ablate(
            &design,
            &Options {
                scope: Scope::Own(vec![bounds]),
                threads: 1,
                stop: Some(&stop),
                progress: &progress,
                ..Options::default()
            },
        );
        let text = ablation(&found, false);
        assert!(text.contains("PARTIAL: interrupted"), "{text}");
        assert!(text.contains("interrupted before it was checked"), "{text}");
        assert!(text.contains(" not known, 0 not needed, "), "{text}");
    }
}
