//! Every built-in design gets its expected verdict from the model checker.
//!
//! By default, this checks every fifth design and skips the ten in `LARGE`. Reductions help those
//! little, so they take twice as long as all the others together. `HOLDOVER_TABLES=1` checks every
//! design, as `holdover zoo` does.

use holdover_model::design::NAMED;
use holdover_model::parallel;
use holdover_reference::zoo::check_each;

const LARGE: [&str; 10] = [
    "chubby-sequencer",
    "expired-token-refused",
    "invented-epoch",
    "kafka-producer-epoch",
    "look-up-then-insert",
    "no-renewal-with-fence",
    "quorum-promised-epochs",
    "renewal-thread",
    "transport-resends",
    "zookeeper-czxid",
];

#[test]
fn every_named_design_gets_the_answer_that_it_expects() {
    let is_whole = std::env::var_os("HOLDOVER_TABLES").is_some();
    let names = NAMED.iter().map(|(name, _)| *name);
    let names = names.filter(|name| is_whole || !LARGE.contains(name));
    let names: Vec<_> = names.step_by(if is_whole { 1 } else { 5 }).collect();
    let specimens = check_each(&names, parallel::cores(), None, &|_| ());
    assert!(specimens.len() >= (NAMED.len() - LARGE.len()) / 5);
    let differing: Vec<_> = specimens.iter().filter(|specimen| !specimen.agrees).collect();
    assert!(differing.is_empty(), "{differing:#?}");
}
