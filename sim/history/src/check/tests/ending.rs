//! The reference from which a run's outcome is described.

use std::sync::Arc;

use super::Literal;
use crate::check::{Ending, Reference};
use crate::outcome::{Change, Client};
use crate::testing::Link::{self, LosesRequest, LosesResponse, Works};
use crate::testing::run;
use crate::{Bound, History};

/// Two orders, after which the table has these rows.
fn orders(link: Link, rows: &str) -> Arc<History> {
    Arc::new(run(&[&format!("orders: item state{rows}")], |script| {
        for item in ["mug", "cup"] {
            script.request(&format!(r#"POST /orders {{"item":"{item}"}}"#), link, |script| {
                script.sql("web", &format!("INSERT orders | {item}"), 1);
                ""
            });
        }
    }))
}

fn outcomes(rows: &str, least: Option<&Arc<History>>) -> Vec<(Client, Vec<Change>)> {
    let own = orders(LosesResponse, rows);
    let is_least = |reference: Reference<'_>| {
        matches!(reference, Reference::SameRequests { bound: Bound::Least, .. })
    };
    let run = &Literal::new(&orders(Works, ", mug paid, cup paid"), &[&own])
        .with_reference(is_least, least);
    let all = Ending { run, settled: Some(own), has_looked_ahead: false, race: None }.outcomes();
    all.iter()
        .map(|one| (one.client, one.differences.iter().map(|line| line.change).collect()))
        .collect()
}

#[test]
fn each_ending_of_several_failed_writes_is_an_outcome_of_its_own() {
    let least = Some(&orders(LosesRequest, ""));
    assert_eq!(outcomes(", mug paid, cup paid", least), []);
    assert_eq!(outcomes("", least), []);
    assert_eq!(outcomes(", mug paid", least), [(Client::Uncertain, vec![Change::Missing])]);
    assert_eq!(
        outcomes(", mug paid, cup paid, cup paid", least),
        [(Client::Uncertain, vec![Change::Duplicate])]
    );
}

#[test]
fn a_reference_that_cannot_be_made_hides_no_difference() {
    assert_eq!(
        outcomes(", mug paid, cup paid, cup paid", None),
        [(Client::Unmatched, vec![Change::Duplicate])]
    );
}
