//! Reasons for which the supervisor ends a run.

use holdover_engine::interface::Interface;

pub(crate) const SEE_DOCTOR: &str = "; run `holdover doctor` to check this machine";

/// A finding about a program, reported with the host's last output lines.
#[derive(Debug)]
pub(crate) struct Failure {
    pub(crate) rule: &'static str,
    explanation: String,
    /// The field of `Limits` that the program exceeded.
    limit: Option<&'static str>,
}

impl Failure {
    pub(crate) const STARTS: &str = "host-starts";

    pub(crate) fn new(rule: &'static str, explanation: String) -> Self {
        Self { rule, explanation, limit: None }
    }

    pub(crate) fn cannot_start(explanation: String) -> Self {
        Self::new(Self::STARTS, explanation)
    }

    pub(crate) fn unsupported(feature: &str) -> Self {
        Self::new("all-is-simulated", format!("the program uses {feature}, which is not simulated"))
    }

    pub(crate) fn over_limit(behavior: &str, limit: &'static str) -> Self {
        Self { limit: Some(limit), ..Self::new("within-limits", format!("the program {behavior}")) }
    }

    pub(crate) fn spins(explanation: String) -> Self {
        Self::new("program-yields", explanation)
    }

    /// Starts the explanation with its cause, if that is known.
    pub(crate) fn caused_by(mut self, cause: Option<String>) -> Self {
        if let Some(cause) = cause {
            self.explanation = format!("{cause}; {}", self.explanation);
        }
        self
    }

    /// The explanation, for the author of a system file or of Rust code.
    pub(crate) fn explain(self, interface: Interface) -> String {
        let Some(limit) = self.limit else { return self.explanation };
        let limit = match interface {
            Interface::SystemFile => format!("limits.{}", limit.replace('_', "-")),
            Interface::Rust => limit.into(),
        };
        format!("{}; if that is intended, raise the limit `{limit}`", self.explanation)
    }
}
