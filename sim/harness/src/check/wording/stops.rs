//! The explanation of work that has stopped, with the remedy that fits.

use holdover_events::text::one_line;
use holdover_history::check::Stopped;
use holdover_history::rules::stoppage::{Remedy, Stop};
use holdover_history::{History, Kind, Operation, OutsideWrite};

use super::Words;
use crate::fault::Fault;
use crate::interface::Interface;
use crate::rule::explanation::{Explanation, StepPlace};
use crate::world::FiredFault;

pub(crate) struct StopWording<'a> {
    stop: &'a Stop,
    history: &'a History,
    reference: &'a History,
}

impl<'a> StopWording<'a> {
    pub(crate) fn of(Stopped { stop, run, reference }: &'a Stopped) -> Self {
        Self { stop, history: run, reference }
    }

    /// The steps that are listed, each with its index in the reference.
    pub(crate) fn steps(&self) -> Vec<(usize, StepPlace)> {
        let Stop { request, acknowledged, last_step, missing_step, .. } = *self.stop;
        let sent_ns = acknowledged.map(|index| self.history.operations[index].at_ns);
        let request = request.map(|index| (index, StepPlace::Request { sent_ns }));
        let last_step = last_step.map(|index| (index, StepPlace::Earlier));
        [request, last_step, Some((missing_step, StepPlace::Last))].into_iter().flatten().collect()
    }

    /// The problem of a missing write to a stand-in, and the steps.
    fn evidence(&self, missing: &OutsideWrite) -> Explanation {
        let OutsideWrite { write, host, .. } = missing;
        let consequence = format!(
            "`{}` never took effect on {host}, and nothing reported a failure:",
            write.operation
        );
        Explanation::from(consequence)
            .with_steps(self.step_texts())
            .with_evidence(&format!("\n  Without faults, {host} receives {}.", write.request()))
    }

    /// The words for each of the [steps](Self::steps).
    pub(crate) fn step_texts(&self) -> Vec<String> {
        let Stop { request, last_step, missing_step, .. } = *self.stop;
        let step = |index: usize| describe(&self.reference.operations[index]);
        let lines = [
            request.map(|request| self.request(request)),
            last_step.map(|index| format!("the work got as far as {}", step(index))),
            Some(format!("the next step, {}, {}", step(missing_step), self.attempt())),
        ];
        lines.into_iter().flatten().collect()
    }

    /// What became of the last attempt at the missing step.
    fn attempt(&self) -> String {
        let Some(attempt) = self.stop.attempt else { return "never happened".into() };
        match &self.history.operations[attempt].delivery.reply {
            Some(reply) => format!("never succeeded: its last attempt got `{}`", reply.kind),
            None => "never succeeded: its last attempt got no response".into(),
        }
    }

    fn request(&self, usual: usize) -> String {
        let own = self.stop.acknowledged.map(|index| &self.history.operations[index]);
        let request = own.unwrap_or(&self.reference.operations[usual]);
        let sent = format!("{} sent `{}` to {}", request.host.role, request.label(), peer(request));
        match own.and_then(|request| request.delivery.reply.as_ref()) {
            Some(reply) => {
                format!("{sent}, which acknowledged it with `{}`", reply.kind)
            }
            None => sent,
        }
    }

    pub(crate) fn remedy(&self) -> &'static str {
        match self.stop.remedy {
            Remedy::ReturnError => {
                "Return the error: a request may succeed only once this step is confirmed, or is stored to be \
                 retried."
            }
            Remedy::Outbox => {
                "Use an outbox: store that this step is due in the same transaction as the step before it, and \
                 let a worker carry out what is due. A retry must not skip it."
            }
            Remedy::OneTransaction => {
                "Make this write in the same transaction as the step before it."
            }
            Remedy::DurableJob => {
                "This step runs in the background, so its job must be stored, as in an outbox, until the step is \
                 confirmed. Mark the job as done only then, and resume the open ones after an error or a restart."
            }
            Remedy::RefusedWebhook => {
                "A provider never repeats a webhook that was acknowledged. If its handler cannot do the work yet, \
                 respond with an error, or store the event and handle it later."
            }
            Remedy::ExpiringClaim => {
                "Use a claim that expires: take a job again if it has been running for longer than its lease, or \
                 mark it as failed."
            }
            Remedy::RaisedError => {
                "Return the error to the queue, so that it retries the job or records its failure. A retry must \
                 not skip this step because of a marker that the failed attempt has set."
            }
            Remedy::LateAcknowledgement => {
                "Acknowledge after the work: a job may leave its queue, or an offset may pass it, only once it \
                 has finished or its failure is recorded. A second delivery must not skip this step."
            }
            Remedy::ResumedPolling => {
                "No worker takes the job. Give the worker's requests a timeout, and let it reconnect and look for \
                 waiting jobs after an error."
            }
        }
    }

    /// A further remedy, if the last attempt at the missing step has failed while its host was shutting down.
    pub(super) fn shutdown_remedy(&self, faults: &[FiredFault]) -> Option<String> {
        let attempt = &self.history.operations[self.stop.attempt?];
        let sender = &*attempt.host.name;
        let is_its_shutdown = |fired: &FiredFault| {
            matches!(&fired.fault, Fault::Terminate { host, .. } if host == sender)
                && fired.at_ns <= attempt.at_ns
                && !self.history.has_stopped(sender, [fired.at_ns, attempt.at_ns])
        };
        faults.iter().any(is_its_shutdown).then(|| {
            format!(
                "The last attempt failed while {sender} was shutting down. A shutdown must keep the work that it \
                 cannot finish, on disk or in its queue, for the next start."
            )
        })
    }

    pub(super) fn words(&self, missing: &OutsideWrite, interface: Interface) -> Words {
        let host = &missing.host;
        let exemption = if interface.is_file() {
            format!(
                "set `work-finishes = false` in [hosts.{host}], or list the failure under [[known]]"
            )
        } else {
            "use `StandIn::work_finishes(false)` or a `KnownFailure`".into()
        };
        let exemption = format!("If this write may be lost, {exemption}.");
        Words::of_write(missing, self.evidence(missing), vec![self.remedy().into(), exemption])
    }
}

fn peer(step: &Operation) -> &str {
    step.peer.as_ref().map_or("", |peer| &peer.role)
}

/// A step as a noun, such as ``web's `UPDATE jobs` to db``.
pub(crate) fn describe(step: &Operation) -> String {
    let [sender, recipient] = match step.kind {
        Kind::Push => [peer(step), &step.host.role],
        Kind::Call | Kind::Event | Kind::Other => [&step.host.role, peer(step)],
    };
    format!("{sender}'s `{}` to {recipient}", one_line(step.label()))
}
