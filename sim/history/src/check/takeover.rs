//! The check of a staged [takeover](crate::takeover), whose experiment has given its verdict.

use super::anomaly::{Anomaly, Evidence};
use super::look::{Check, Look};
use super::not_judged::NotJudged;
use super::outcome::{Halt, Outcome, Remark};
use super::references::References;
use super::rule::DefaultRule;
use crate::rules::Doubt;
use crate::takeover::Verdict;

pub struct Takeover {
    /// The role of the stalled worker.
    pub worker: std::sync::Arc<str>,
    pub verdict: Result<Verdict, NotJudged>,
}

impl Check for Takeover {
    fn judge(&mut self, _: &Look<'_>, _: &dyn References) -> Result<Outcome, Halt> {
        let mut remarks = Vec::new();
        let anomalies = match &self.verdict {
            Ok(Verdict::Unchanged) => Ok(Vec::new()),
            Ok(Verdict::Harmless(writes)) => {
                remarks.extend(writes.iter().filter_map(|write| {
                    let server = write.peer.as_ref()?.role.clone();
                    Some(Remark::LateWrite { server, request: write.label().into() })
                }));
                Ok(Vec::new())
            }
            Ok(Verdict::Broken(effect)) => {
                let doubt = effect.is_doubtful.then_some(Doubt::LateWrite);
                let evidence = Evidence::Takeover(effect.clone());
                let anomaly = Anomaly::new(DefaultRule::NoStaleEffect, evidence, doubt);
                Ok(vec![Anomaly { may_be_mended: false, ..anomaly }])
            }
            Err(reason) => {
                remarks.push(Remark::UnjudgedTakeover {
                    worker: self.worker.clone(),
                    reason: *reason,
                });
                Err(*reason)
            }
        };
        Ok(Outcome { remarks, ..Outcome::of([DefaultRule::NoStaleEffect], anomalies) })
    }
}
