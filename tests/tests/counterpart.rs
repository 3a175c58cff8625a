//! Every simulated fault has a counterpart in the checker.

use holdover_model::check::{Budget, portfolio};
use holdover_model::design::Design;
use holdover_reference::differential::counterpart;
use holdover_tests::assert_rendered;

/// A budget that no bound of the portfolio has is one that nobody spends.
#[test]
fn what_stands_for_something_is_in_the_portfolio() {
    let portfolio = portfolio(&Design::default());
    let is_spent = |budget: Budget| portfolio.iter().any(|bounds| bounds.budgets[budget] > 0);
    for (what, counterpart) in counterpart::all() {
        assert!(!counterpart.how.is_empty(), "{what}");
        for budget in counterpart.budgets {
            assert!(is_spent(*budget), "{what}: no bound of the portfolio has {budget}");
        }
    }
}

/// `HOLDOVER_RENDER=1` regenerates the table.
#[test]
fn the_counterpart_table_is_up_to_date() {
    const BEGIN: &str = "<!-- counterparts -->\n";
    assert_rendered("docs/internals/checker.md", |page| {
        let (before, rest) = page.split_once(BEGIN).expect("the table has its place");
        let (_, after) = rest.split_once("<!-- end -->").expect("the table has its end");
        format!("{before}{BEGIN}{}<!-- end -->{after}", counterpart::to_markdown())
    });
}
