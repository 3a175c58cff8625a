//! Checks production logs against the invariants that a sweep uses.
//!
//! An [`Audit`] merges the events of several [`Source`]s and reports each violation as soon as it
//! is certain. It stores open operations, not the log. [`read`] provides sources for log files, and
//! [`decode`] parses log formats line by line.
//!
//! ```
//! use holdover_audit::{Audit, Next, Source, Step, Verdict};
//! use holdover_model::design::Design;
//! use holdover_model::invariant::InvariantId;
//!
//! struct Lines(Vec<&'static str>, usize);
//!
//! impl Source for Lines {
//!     fn next(&mut self) -> Next<'_> {
//!         let Some(line) = self.0.get(self.1) else { return Next::End };
//!         self.1 += 1;
//!         Next::Line(self.1 as u64, serde_json::from_str(line).expect("each line is an object"))
//!     }
//! }
//!
//! let authority = Lines(vec![
//!     r#"{"event":"lease-granted","resource":"routes","worker":"A","epoch":2,"granted_at_ns":1,"expires_at_ns":5}"#,
//!     r#"{"event":"lease-granted","resource":"routes","worker":"B","epoch":2,"granted_at_ns":9,"expires_at_ns":15}"#,
//! ], 0);
//! let mut audit = Audit::new(&Design::default(), vec![authority]);
//! let Step::Found(finding) = audit.step() else { panic!("nothing was found") };
//! assert_eq!(finding.invariant, InvariantId::EpochMonotonic);
//! assert_eq!((finding.verdict, finding.rests_on[1].place.line), (Verdict::Broken, 2));
//! assert!(matches!(audit.step(), Step::Done));
//! assert_eq!(audit.finish().counts.lines, 2);
//! ```
//!
//! This crate has no stable API apart from what holdover's manual names.

mod ahead;
mod audit;
mod case;
mod citations;
mod findings;
mod judge;
mod line;
mod merge;
mod needs;
mod operation;
mod order;
pub mod read;
mod repeats;
mod report;
mod resource;
mod rules;
mod source;
mod support;
#[cfg(test)]
mod tests;

pub use audit::Audit;
pub use citations::Citations;
#[doc(inline)]
pub use holdover_logs::{self as decode, read_event};
pub use merge::Conclusion;
pub use report::{Counts, Finding, Report, Step, Unfinished, Unjudged, Unknown, Verdict, Witness};
pub use rules::{Gap, RuleResult, RuleStatus};
pub use source::{Next, Place, Source};
