//! Failures that a team knows of and accepts.

use std::fmt;

use serde::{Deserialize, Serialize};

/// A failure that reports list, but that does not fail a run.
///
/// The run continues after it, so it hides no other failure. The built-in checks, such as `panic` and
/// `client-succeeds`, cannot be accepted.
///
/// ```
/// use holdover::rule::KnownFailure;
///
/// let shop = holdover::system("shop", |world| {
///     world.client("buyer", || async { holdover::ensure!("cheap", false, "it costs 3") });
/// });
/// let shop = shop.known_failure(KnownFailure::new("cheap", "Prices rise in winter."));
/// assert!(shop.sweep().runs(5).run().found_nothing());
/// ```
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[non_exhaustive]
pub struct KnownFailure {
    pub(crate) rule: String,
    pub(crate) site: Option<String>,
    pub(crate) reason: String,
}

impl KnownFailure {
    /// Accepts every failure of a rule or assertion.
    pub fn new(rule: &str, reason: &str) -> Self {
        Self { rule: rule.into(), site: None, reason: reason.into() }
    }

    /// Accepts only the failures at this site. Copy the `site:` line of a report, such as `POST /mail to api`.
    /// A shorter form, such as `POST /mail`, may accept several sites, and the sweep then warns. Only the
    /// failures of systems with programs or stand-ins have sites.
    #[must_use]
    pub fn at(self, site: &str) -> Self {
        Self { site: Some(site.into()), ..self }
    }
}

impl fmt::Display for KnownFailure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.rule)?;
        self.site.iter().try_for_each(|site| write!(f, " at `{}`", site.replace('`', "")))
    }
}
