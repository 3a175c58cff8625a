//! What the checker and the zoo say, one by one: for machines that keep count of tests.

use holdover_harness::report::case::{Came, Case};
use holdover_model::check::{Judgement, Verdict};
use holdover_model::invariant::InvariantId;

use crate::zoo::Specimen;

/// A case for each invariant, and one for whether everything within the bounds was looked at.
pub fn of_verdict(verdict: &Verdict) -> Vec<Case> {
    let group = format!("{}.check", verdict.design);
    let exhausted = match verdict.verdict {
        Judgement::NotExhausted => Came::failed("not everything within the bounds was looked at"),
        _ => Came::Passed,
    };
    let meaning = "Everything within the bounds was looked at, or something is broken.";
    let exhausted = Case::new(&group, "exhausted", meaning, exhausted);
    let of_invariant = InvariantId::ALL.iter().map(|invariant| {
        let came = match (&verdict.counterexample, verdict.verdict) {
            (Some(found), _) if found.violation.invariant == *invariant => Came::Failed {
                why: found.violation.explanation.clone(),
                text: found.to_string(),
                file: None,
            },
            (None, Judgement::Safe) => Came::Passed,
            (Some(_), _) => Came::Skipped { why: "the search ended when another one broke".into() },
            (None, _) => Came::Skipped { why: "not everything was looked at".into() },
        };
        Case::new(&group, invariant.as_str(), invariant.holds_when(), came)
    });
    of_invariant.chain([exhausted]).collect()
}

/// A case for each design: whether it is as safe, or as broken, as it is known to be.
pub fn of_zoo(specimens: &[Specimen]) -> Vec<Case> {
    let case = |specimen: &Specimen| {
        let expected = specimen.expected.first().map_or("safe", |invariant| invariant.as_str());
        let came = if specimen.agrees {
            Came::Passed
        } else {
            Came::failed(format!("expected {expected}, found {}", specimen.found))
        };
        Case::new("zoo", &specimen.design, &format!("It is known to be {expected}."), came)
    };
    specimens.iter().map(case).collect()
}
