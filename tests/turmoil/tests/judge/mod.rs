//! Compares a test's outcome with the expected one.

#[path = "../expected/mod.rs"]
mod expected;

use std::panic::{catch_unwind, AssertUnwindSafe};

/// The return type of a test.
pub trait Outcome {
    /// The error message, if the test failed.
    fn problem(self) -> Option<String>;
}

impl Outcome for () {
    fn problem(self) -> Option<String> {
        None
    }
}

impl Outcome for turmoil::Result {
    fn problem(self) -> Option<String> {
        self.err().map(|error| error.to_string())
    }
}

/// Runs a test. `panics` is the expected message of a `#[should_panic]` test.
pub fn judge<T: Outcome>(name: &str, panics: Option<&str>, test: impl FnOnce() -> T) {
    let outcome = catch_unwind(AssertUnwindSafe(test));
    let problem = match (outcome, panics) {
        (Ok(outcome), None) => outcome.problem(),
        (Ok(_), Some(words)) => Some(format!("it does not panic: {words}")),
        (Err(panic), words) => {
            let message = panic.downcast_ref::<String>().cloned();
            let message = message
                .or_else(|| panic.downcast_ref::<&str>().map(|message| (*message).to_owned()));
            let message = message.unwrap_or_default();
            (!words.is_some_and(|words| message.contains(words))).then_some(message)
        }
    };
    let reason = expected::FAILING.iter().find(|(failing, _)| *failing == name);
    match (problem, reason) {
        (None, Some((_, reason))) => {
            panic!("{name} passes, so it is no exception any more: {reason}")
        }
        (Some(problem), None) => panic!("{name}: {problem}"),
        (None, None) | (Some(_), Some(_)) => {}
    }
}

#[cfg(not(has_checkout))]
#[test]
#[ignore = "TURMOIL_CHECKOUT has to name a checkout of turmoil's repository"]
fn turmoil_checkout_is_set() {
    panic!("none of turmoil's tests is here");
}
