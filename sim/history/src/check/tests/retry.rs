//! A write that its client saw fail, and what its retry makes of it.

use std::sync::Arc;

use super::{Literal, verdict};
use crate::check::{Driver, Reference, Remark, Setup, Stage};
use crate::testing::Link::{LosesRequest, LosesResponse, Works};
use crate::testing::{Script, run};
use crate::{Bound, History};

const KEYLESS: &str = r#"POST /transfers {"item":"mug"}"#;
const KEYED: &str = r#"POST /transfers {"item":"mug","idempotency_key":"first"}"#;

const DEBIT: &str = "UPDATE accounts SET cents | minus";
const CREDIT: &str = "UPDATE accounts SET cents WHERE payee | plus";
const CHARGE: &str = "charge";
const PAY: &str = "UPDATE orders SET state | paid";

fn steps(script: &mut Script, steps: &[&str]) {
    for step in steps {
        if *step == CHARGE {
            script.call("web", r#"POST /charges {"item":"mug"}"#, Works);
        } else {
            script.sql("web", step, 1);
        }
    }
}

/// An application, by what it does without faults.
#[derive(Clone, Copy)]
pub(super) struct Application<'a> {
    pub(super) request: &'a str,
    /// Its tables without the request, with it, and with its duplicate too.
    pub(super) tables: [&'a [&'a str]; 3],
    pub(super) steps: &'a [&'a str],
    /// What it does with the duplicate, and its response.
    pub(super) duplicate: (&'a [&'a str], &'static str),
}

/// The steps of an attempt, and the tables after it.
type Attempt<'a> = (&'a [&'a str], &'a [&'a str]);

impl Application<'_> {
    fn history(
        &self,
        tables: &[&str],
        (link, first): (crate::testing::Link, &[&str]),
        retry: Option<(&[&str], &'static str)>,
    ) -> Arc<History> {
        Arc::new(run(tables, |script| {
            script.request(self.request, link, |script| {
                steps(script, first);
                ""
            });
            if let Some((own, response)) = retry {
                script.wait(60);
                script.retry(self.request, |script| {
                    steps(script, own);
                    response
                });
            }
        }))
    }

    pub(super) fn run(
        &self,
        first: Attempt<'_>,
        retry: Attempt<'_>,
        response: &'static str,
    ) -> Literal {
        let [without, once, twice] = self.tables;
        let least = self.history(without, (LosesRequest, &[]), None);
        let late = self.history(once, (LosesRequest, &[]), Some((self.steps, "200")));
        let twice = self.history(twice, (Works, self.steps), Some(self.duplicate));
        let once = self.history(once, (Works, self.steps), None);
        let before = self.history(first.1, (LosesResponse, first.0), None);
        let after = self.history(retry.1, (LosesResponse, first.0), Some((retry.0, response)));
        let literal = Literal::new(&once, &[&before, &after]);
        let other = move |reference: Reference<'_>| match reference {
            Reference::SameRequests { bound: Bound::Least, .. } => Some(Some(Arc::clone(&least))),
            Reference::Retried { plain, .. } if Arc::ptr_eq(plain, &least) => {
                Some(Some(Arc::clone(&late)))
            }
            Reference::Retried { .. } => Some(Some(Arc::clone(&twice))),
            _ => None,
        };
        Literal { other: Some(Box::new(other)), ..literal }
    }

    fn verdict(&self, first: Attempt<'_>, retry: Attempt<'_>, response: &'static str) -> String {
        verdict(&mut driver(), Stage::Retry, &self.run(first, retry, response))
    }
}

pub(super) fn driver() -> Driver {
    let stand_in_rules = crate::check::DefaultRule::ALL.into();
    Driver::new(Setup { stand_in_rules, has_stores: true, has_retries: true, ..Setup::default() })
}

const TRANSFER: Application<'static> = Application {
    request: KEYLESS,
    tables: [
        &["accounts: name cents, ann 1000, bob 1000"],
        &["accounts: name cents, ann 700, bob 1300"],
        &["accounts: name cents, ann 400, bob 1600"],
    ],
    steps: &[DEBIT, CREDIT],
    duplicate: (&[DEBIT, CREDIT], "200"),
};

const DEBITED: Attempt<'static> = (&[DEBIT], &["accounts: name cents, ann 700, bob 1000"]);

#[test]
fn a_request_may_be_done_once_or_twice_but_not_one_and_a_half_times() {
    let [without, once, twice] = TRANSFER.tables;
    let both = TRANSFER.steps;
    assert_eq!(TRANSFER.verdict((&[], without), (both, once), "200"), "");
    assert_eq!(TRANSFER.verdict((both, once), (both, twice), "200"), "");
    assert_eq!(TRANSFER.verdict(DEBITED, (&[CREDIT], once), "200"), "");
    let lost = &["accounts: name cents, ann 400, bob 1300"][..];
    assert_eq!(TRANSFER.verdict(DEBITED, (both, lost), "200"), "fails: same-data");
}

#[test]
fn a_request_with_a_key_is_done_only_once() {
    let [_, once, twice] = TRANSFER.tables;
    let both = TRANSFER.steps;
    let keyed = Application { request: KEYED, ..TRANSFER };
    assert_eq!(keyed.verdict((both, once), (both, twice), "200"), "fails: same-data");
}

#[test]
fn a_refusal_may_leave_nothing_done_unless_it_has_used_up_a_key() {
    let [without, once, _] = TRANSFER.tables;
    let refusing =
        Application { tables: [without, once, once], duplicate: (&[], "409"), ..TRANSFER };
    let keyed = Application { request: KEYED, ..refusing };
    let nothing: Attempt<'_> = (&[], without);
    assert_eq!(refusing.verdict(nothing, nothing, "409"), "");
    assert_eq!(keyed.verdict(nothing, nothing, "422"), "");
    assert_eq!(keyed.verdict(nothing, nothing, "409"), "fails: work-finishes");
    assert_eq!(refusing.verdict(nothing, nothing, "200"), "fails: work-finishes");
    assert_eq!(refusing.verdict(DEBITED, (&[], DEBITED.1), "409"), "fails: same-data");
}

#[test]
fn a_retry_without_valid_credentials_is_not_judged_and_says_so() {
    let mut driver = driver();
    let run = TRANSFER.run(DEBITED, (&[], DEBITED.1), "401");
    assert_eq!(verdict(&mut driver, Stage::Retry, &run), "");
    assert!(driver.remarks().any(|remark| matches!(remark, Remark::UnjudgedRetry { .. })));
}

#[test]
fn a_row_that_makes_the_retry_fail_is_no_harmless_rest() {
    let add = "INSERT members | mug pending";
    let active = &["members: name state, mug active"][..];
    let join = Application {
        request: KEYLESS,
        tables: [&["members: name state"], active, active],
        steps: &[add, "UPDATE members SET state | active"],
        duplicate: (&[], "409"),
    };
    let pending = &["members: name state, mug pending"][..];
    let refused =
        |join: Application<'_>, status| join.verdict((&[add], pending), (&[], pending), status);
    assert_eq!(refused(join, "409"), "fails: work-finishes");
    assert_eq!(
        refused(Application { duplicate: (&[], "200"), ..join }, "409"),
        "asks: work-finishes"
    );
    assert_eq!(refused(join, "402"), "");
}

#[test]
fn a_redirect_to_another_page_is_a_refusal() {
    let nothing: Attempt<'_> = (&[], TRANSFER.tables[0]);
    assert_eq!(TRANSFER.verdict(nothing, nothing, "302"), "");
}

#[test]
fn a_token_that_its_request_uses_up_has_not_expired() {
    let [without, once, _] = TRANSFER.tables;
    let link = Application { tables: [without, once, once], duplicate: (&[], "403"), ..TRANSFER };
    assert_eq!(link.verdict(DEBITED, (&[], DEBITED.1), "403"), "fails: same-data");
}

const ORDERS: [&[&str]; 2] = [&["orders: id state, 7 open"], &["orders: id state, 7 paid"]];

fn checkout(steps: &'static [&'static str]) -> Application<'static> {
    let [open, paid] = ORDERS;
    Application { request: KEYLESS, tables: [open, paid, paid], steps, duplicate: (&[], "200") }
}

#[test]
fn a_row_that_is_written_first_still_needs_its_effect() {
    let paid = ORDERS[1];
    let shop = checkout(&[PAY, CHARGE]);
    assert_eq!(shop.verdict((&[PAY], paid), (&[], paid), "200"), "fails: effect-recorded");
    assert_eq!(shop.verdict((&[PAY], paid), (&[CHARGE], paid), "200"), "");
}

#[test]
fn the_retry_settles_the_doubt_about_a_row_that_lags() {
    let [open, paid] = ORDERS;
    let shop = checkout(&[CHARGE, PAY]);
    let both_stages = |shop: Application<'_>, retry| {
        let mut driver = driver();
        let mut run = shop.run((&[CHARGE], open), (retry, paid), "200");
        let after = run.histories.pop().unwrap();
        assert_eq!(verdict(&mut driver, Stage::Work, &run), "asks: effect-recorded");
        run.histories.push(after);
        run.waits.take();
        verdict(&mut driver, Stage::Retry, &run)
    };
    assert_eq!(both_stages(shop, &[PAY]), "");
    assert_eq!(both_stages(shop, &[CHARGE, PAY]), "fails: effect-once");
    let unguarded = Application { duplicate: (&[CHARGE, PAY], "200"), ..shop };
    assert_eq!(both_stages(unguarded, &[CHARGE, PAY]), "asks: effect-recorded");
}

#[test]
fn the_rest_of_a_failed_attempt_is_no_failure_unless_it_has_an_amount() {
    let insert = "INSERT intents | mug";
    let after_rest = |row: &str, rest: &str| {
        let table = |rows: &[&str]| [&["intents: item value"], rows].concat().join(", ");
        let [without, once, twice, left] = [&[][..], &[row], &[row, row], &[rest, row]].map(table);
        let steps = [insert, CHARGE, "UPDATE intents SET value | done"];
        let tables = [[&*without], [&*once], [&*twice]];
        let shop = Application {
            request: KEYLESS,
            tables: [&tables[0], &tables[1], &tables[2]],
            steps: &steps,
            duplicate: (&steps, "200"),
        };
        shop.verdict((&[insert], &[&table(&[rest])]), (&steps, &[&left]), "200")
    };
    assert_eq!(after_rest("mug done", "mug NULL"), "recorded");
    assert_eq!(after_rest("mug 500", "mug 500"), "fails: same-data");
}

#[test]
fn a_write_is_sent_again_until_an_attempt_has_a_chance() {
    let [without, once, _] = TRANSFER.tables;
    let sent_count = |retry, response| {
        let run = TRANSFER.run((&[], without), retry, response);
        verdict(&mut driver(), Stage::Retry, &run);
        run.resent.take().len()
    };
    assert_eq!(sent_count((TRANSFER.steps, once), "200"), 1);
    assert_eq!(sent_count((&[], without), "503"), 2);
}

#[test]
fn a_write_that_its_client_has_repeated_or_superseded_is_not_sent_again() {
    let failed = |requests: &[(&str, crate::testing::Link)]| {
        let history = |is_faulty: bool| {
            Arc::new(run(&[], |script| {
                for (index, (request, link)) in requests.iter().enumerate() {
                    let is_repetition = requests[..index].iter().any(|(other, _)| other == request);
                    if is_faulty || !is_repetition {
                        script.request(request, if is_faulty { *link } else { Works }, |_| "");
                    }
                }
            }))
        };
        let whole = history(false);
        let baseline = crate::Baseline::learn(vec![Arc::clone(&whole); 2]);
        crate::rules::retries::failed_writes(&history(true), &whole, &baseline)
    };
    let [red, blue] = ["PUT /colours/mug red", "PUT /colours/mug blue"];
    assert_eq!(failed(&[(red, LosesResponse), ("POST /orders cup", Works)]), [0]);
    assert_eq!(failed(&[(red, LosesResponse), (red, LosesResponse)]), [0; 0]);
    assert_eq!(failed(&[(red, LosesResponse), (blue, Works)]), [0; 0]);
}
