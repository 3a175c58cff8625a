//! Every simulated fault has a counterpart in the checker.

mod table;

use holdover_model::check::{Budget, portfolio};
use holdover_model::design::Design;
use holdover_tests::assert_rendered;

/// Otherwise the checker would never spend the budget.
#[test]
fn every_counterpart_budget_is_in_the_portfolio() {
    let portfolio = portfolio(&Design::default());
    let is_spent = |budget: Budget| portfolio.iter().any(|bounds| bounds.budgets[budget] > 0);
    for (name, counterpart) in table::all() {
        assert!(!counterpart.how.is_empty(), "{name}");
        for budget in counterpart.budgets {
            assert!(is_spent(*budget), "{name}: no bound of the portfolio has {budget}");
        }
    }
}

/// `HOLDOVER_RENDER=1` regenerates the table.
#[test]
fn the_counterpart_table_is_up_to_date() {
    const BEGIN: &str = "<!-- counterparts -->\n";
    assert_rendered("docs/internals/checker.md", |page| {
        let (before, rest) = page.split_once(BEGIN).expect("the page has a start marker");
        let (_, after) = rest.split_once("<!-- end -->").expect("the page has an end marker");
        format!("{before}{BEGIN}{}<!-- end -->{after}", table::to_markdown())
    });
}
