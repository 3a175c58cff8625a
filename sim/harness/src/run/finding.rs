//! The ways in which a run can fail.

use holdover_events::invariant::Subject;
use serde_json::Value;

use crate::evidence::{EVIDENCE_IS_WHOLE, Secrets};
use crate::rule::{Broken, Demand, Explanation};
use crate::system::AnySystem;
use crate::world::CLIENT_SUCCEEDS;

/// The built-in liveness rule.
pub(crate) const EVERYTHING_SETTLES: &str = "everything-settles";

/// The reason why a run failed.
#[derive(Clone, PartialEq, Eq, Debug, serde::Serialize, serde::Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Finding {
    /// A rule was broken.
    Broken(Broken),
    /// A task on a host panicked.
    Panic {
        /// The host of the task.
        host: String,
        /// The panic message.
        message: String,
    },
    /// The run exceeded its step limit.
    OutOfSteps {
        /// The host whose tasks were run most often.
        host: String,
    },
    /// The run exceeded its memory limit.
    OutOfMemory {
        /// The host whose events and packets used the most memory.
        host: String,
    },
    /// A host's tasks livelocked without simulated time advancing.
    Stuck {
        /// The livelocked host.
        host: String,
    },
    /// Code on a host neither returned nor yielded. The run cannot be stopped, so nothing else is
    /// known about it.
    Hang {
        /// The host that hung.
        host: String,
        /// The watchdog timeout, in seconds of real time.
        after_s: u64,
    },
    /// The run has only halted for a [visit](super::visit). Like a failure, that ends each of its phases.
    #[doc(hidden)]
    Halted,
}

impl Finding {
    /// The broken rule, with the start of its explanation.
    pub(crate) fn headline(&self) -> String {
        let explanation = self.explanation();
        let problem = explanation.lines().next().unwrap_or_default().trim_end_matches([':', '.']);
        format!("{}: {problem}", self.class())
    }

    /// The built-in checks that apply to every system.
    pub fn always_demanded() -> Vec<Demand> {
        [
            ("panic", "No task panics."),
            (CLIENT_SUCCEEDS, "No client returns an error."),
            (EVIDENCE_IS_WHOLE, "Every built-in event has its required fields."),
            (
                EVERYTHING_SETTLES,
                "Every client finishes, and no server keeps failing, after all faults have healed.",
            ),
            ("stuck", "Tasks do not loop indefinitely without simulated time advancing."),
            ("hang", "All code returns or yields."),
            ("out-of-steps", "A run finishes within the step limit."),
            ("out-of-memory", "Events and packets stay within the memory limit."),
        ]
        .map(|(name, meaning)| Demand { name: name.into(), meaning: meaning.into() })
        .into()
    }

    /// All checks for this workload. An invalid workload has only the built-in ones.
    pub(crate) fn demanded(system: &AnySystem, work: &Value) -> Vec<Demand> {
        let mut demands = system.rules(work).unwrap_or_default().demands();
        demands.extend(Self::always_demanded());
        demands
    }

    pub(super) fn masked(mut self, secrets: &Secrets) -> Self {
        match &mut self {
            Self::Broken(Broken { explanation, subject, .. }) => {
                **explanation = explanation.rewritten(|text| secrets.mask_displayed(text));
                if !secrets.is_empty() {
                    *subject = secrets.mask_data(subject).unwrap_or_default();
                }
            }
            Self::Panic { message, .. } => *message = secrets.mask_displayed(message),
            _ => {}
        }
        self
    }

    /// The name of the broken rule or built-in check, such as `panic`.
    pub fn class(&self) -> &str {
        match self {
            Self::Broken(broken) => &broken.rule,
            Self::Panic { .. } => "panic",
            Self::OutOfSteps { .. } => "out-of-steps",
            Self::OutOfMemory { .. } => "out-of-memory",
            Self::Stuck { .. } => "stuck",
            Self::Hang { .. } => "hang",
            Self::Halted => "halted",
        }
    }

    /// Whether a client's failure has ended the run, which is then no evidence for any rule.
    pub(crate) fn aborts_run(&self) -> bool {
        self.class() == CLIENT_SUCCEEDS
    }

    /// Whether a client or a server never settles, even if the finding names the rule that it waits for.
    pub(crate) fn is_stuck(&self) -> bool {
        matches!(self, Self::Broken(broken) if broken.rule == EVERYTHING_SETTLES || broken.has_stuck_clients())
    }

    /// Whether this is the finding that a saved plan names. A stuck client is still the same failure once a
    /// rule states the goal that it waits for.
    pub(crate) fn is_saved_as(&self, class: &str) -> bool {
        self.class() == class || (class == EVERYTHING_SETTLES && self.is_stuck())
    }

    /// A description, whose first line says what is wrong.
    pub fn explanation(&self) -> String {
        self.parts().to_string()
    }

    /// The parts of the [explanation](Self::explanation).
    pub fn parts(&self) -> Explanation {
        let text = match self {
            Self::Broken(Broken { host, explanation, .. }) => {
                let mut parts = (**explanation).clone();
                if let Some(host) = host {
                    parts.consequence.insert_str(0, &format!("on {host}: "));
                }
                return parts;
            }
            Self::Panic { host, message } => format!("a task on {host} panicked: {message}"),
            Self::OutOfSteps { host } => {
                format!("the run exceeded {} steps; {host} was the busiest host", super::STEPS_MAX)
            }
            Self::OutOfMemory { host } => {
                format!("events and packets exceeded the memory limit; most are from {host}")
            }
            Self::Stuck { host } => {
                format!("tasks on {host} keep waking without simulated time advancing")
            }
            Self::Hang { host, after_s } => {
                format!("code on {host} did not return or yield for {after_s} s of real time")
            }
            Self::Halted => "the run has halted for a visit".into(),
        };
        text.into()
    }

    /// The responsible host, if known.
    pub fn host(&self) -> Option<&str> {
        match self {
            Self::Broken(broken) => broken.host.as_deref(),
            Self::Panic { host, .. }
            | Self::OutOfSteps { host }
            | Self::OutOfMemory { host }
            | Self::Stuck { host }
            | Self::Hang { host, .. } => Some(host),
            Self::Halted => None,
        }
    }

    /// The resource and operations involved, if built-in events identify them.
    pub fn subject(&self) -> Option<&Subject> {
        match self {
            Self::Broken(broken) => {
                Some(&*broken.subject).filter(|subject| **subject != Subject::default())
            }
            _ => None,
        }
    }
}

#[cfg(test)]
mod tests {
    use holdover_events::design::guarantee::Guarantee;
    use holdover_events::event::Event;

    use crate::rule::Invariants;

    #[test]
    fn a_panic_is_reported_with_its_host_and_message() {
        let shop = crate::system("shop", |world| {
            world.client("buyer", || async {
                "".parse::<u32>().expect("no money");
            });
        });
        let failure = shop.sweep().first_failure().unwrap();
        assert!(failure.finding.explanation().starts_with("a task on buyer panicked: no money"));
    }

    #[test]
    fn a_built_in_invariant_names_its_subject() {
        let shop = crate::system("shop", |world| {
            world.client("buyer", || async {
                let intent_hash =
                    serde_json::from_value(format!("sha256:{}", "1".repeat(64)).into()).unwrap();
                let (approval_id, operation_id) = ("consent-1".into(), "payment-1".into());
                holdover_engine::emit(Event::ApprovalUsed {
                    approval_id,
                    operation_id,
                    intent_hash,
                });
            });
        });
        // The buyer pays with an approval that was never granted.
        let shop =
            shop.rule(|| Invariants::claiming(Guarantee::default()).with_complete_receipts());
        let finding = shop.sweep().first_failure().unwrap().finding;
        assert_eq!(finding.class(), "approval-bound");
        assert_eq!(finding.subject().unwrap().operations[0].as_str(), "payment-1");
    }
}
