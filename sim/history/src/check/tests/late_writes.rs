//! Data that is right after recovery, and that a write in skipped time changes.

use std::sync::Arc;

use super::Literal;
use crate::History;
use crate::check::{Ending, Reference};
use crate::testing::{Link, run};

const PROMOTE: &str = "UPDATE users SET tier | silver";

/// A request promotes a user. Any `late` write follows an hour later.
fn promoted(tier: &str, late: Option<&str>) -> Arc<History> {
    let history = run(&[&format!("users: id tier, 1 {tier}")], |script| {
        script.request("POST /orders", Link::Works, |script| {
            script.sql("web", PROMOTE, 1);
            ""
        });
        // The job is slow, so that the table is written until the run settles.
        script.wait(50);
        script.sql("web", PROMOTE, 1);
        script.wait(10);
        if let Some(write) = late {
            script.wait(3_600);
            script.sql("web", write, 1);
        }
    });
    history.into()
}

#[test]
fn a_late_write_is_an_outcome_unless_it_changes_nothing_or_time_alone_makes_it() {
    let usual = promoted("silver", None);
    let doubled = promoted("gold", Some("UPDATE users SET tier | gold"));
    let outcome_count = |late: &Arc<History>, lasting: &Arc<History>| {
        let is_lasting = |reference: Reference<'_>| matches!(reference, Reference::Lasting);
        let run = &Literal::new(&usual, &[late]).with_reference(is_lasting, Some(lasting));
        let settled = Some(Arc::clone(&usual));
        Ending { run, settled, has_looked_ahead: true, race: None }.outcomes().len()
    };
    assert_eq!(outcome_count(&doubled, &usual), 1);
    assert_eq!(outcome_count(&promoted("silver", Some(PROMOTE)), &usual), 0);
    assert_eq!(outcome_count(&doubled, &doubled), 0);
}

#[test]
fn a_timer_hides_no_other_late_request_to_its_route() {
    const REPORT: &str = r#"POST /messages {"to":"boss"}"#;
    let with = |late: &[&str]| {
        Arc::new(run(&[], |script| {
            script.request("POST /orders", Link::Works, |_| "");
            for request in late {
                script.wait(3_600);
                script.call("web", request, Link::Works);
            }
        }))
    };
    let (usual, lasting) = (with(&[]), with(&[REPORT]));
    let outcome_count = |late: &[&str]| {
        let is_long = |reference: Reference<'_>| {
            matches!(reference, Reference::Lasting | Reference::Prolonged)
        };
        let run = &Literal::new(&usual, &[&with(late)]).with_reference(is_long, Some(&lasting));
        let settled = Some(Arc::clone(&usual));
        Ending { run, settled, has_looked_ahead: true, race: None }.outcomes().len()
    };
    assert_eq!(outcome_count(&[REPORT]), 0);
    assert_eq!(outcome_count(&[REPORT, r#"POST /messages {"to":"ann"}"#]), 1);
}
