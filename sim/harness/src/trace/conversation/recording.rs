//! The observations from which a conversation is built.

use std::sync::{Arc, Mutex};

use crate::fault::Fault;
use crate::run::Run;
use crate::stand_in::sender::Served;
use crate::trace::effect::Effect;
use crate::trace::excerpt::shortened;
use crate::trace::output::{Output, PrintedLine};
use crate::wire::{Call, Capture, Labels};
use crate::world::{FiredFault, ProcessExit, Sight, World, nanoseconds};

/// The most characters of a stand-in's reason for an error.
const REASON_CHARS_MAX: usize = 160;

/// An error with which a stand-in has answered.
pub(super) struct Refusal {
    pub(super) host: String,
    pub(super) at_ns: u64,
    pub(super) reason: String,
}

/// A period in which a host has no process.
#[derive(Clone)]
pub(crate) struct Downtime {
    pub(crate) host: String,
    pub(crate) down_ns: u64,
    /// The exit status, if the process has ended by itself.
    pub(crate) status: Option<i32>,
    pub(crate) up_ns: Option<u64>,
}

pub(crate) struct Recording {
    pub(crate) calls: Vec<Call>,
    pub(crate) output: Vec<PrintedLine>,
    pub(super) downtimes: Vec<Downtime>,
    /// The end of each injected fault. A fault without a duration ends as it begins.
    pub(crate) fault_ends_ns: Vec<u64>,
    /// The hosts that accept connections.
    pub(super) servers: Vec<String>,
    pub(super) refusals: Vec<Refusal>,
    has_programs: bool,
}

impl Recording {
    /// Whether it adds anything to the run's events.
    pub(crate) fn has_content(&self) -> bool {
        self.has_programs || !self.calls.is_empty() || !self.output.is_empty()
    }
}

/// Observes a run. It stays readable if the run hangs.
#[derive(Clone, Default)]
pub(crate) struct Recorder {
    pub(crate) capture: Capture,
    seen: Arc<Mutex<Seen>>,
}

#[derive(Default)]
struct Seen {
    output: Output,
    downtimes: Vec<Downtime>,
    injected: Vec<(u64, Fault)>,
    ended: Vec<(u64, Fault)>,
    /// The host and status of an exit whose downtime is about to begin.
    exit: Option<(String, i32)>,
    listeners: Vec<String>,
    /// Their secrets are masked when the run ends, so a run that hangs has none to show.
    unmasked_refusals: Vec<Refusal>,
    refusals: Vec<Refusal>,
    programs: Vec<String>,
}

impl Recorder {
    pub(crate) fn attach(&self, world: &mut World) {
        self.capture.attach_at_both_ends(world);
        let seen = Arc::clone(&self.seen);
        world.watch(move |sight| seen.lock().expect("the lock is never poisoned").observe(sight));
    }

    /// Notes the state in which the run has ended.
    pub(crate) fn finish(&self, world: &World) {
        let listeners = world.host_statuses().into_iter().filter(|host| host.listens);
        let mut seen = self.seen.lock().expect("the lock is never poisoned");
        (seen.listeners, seen.programs) =
            (listeners.map(|host| host.name).collect(), world.programs());
        let secrets = world.secrets();
        seen.refusals = std::mem::take(&mut seen.unmasked_refusals);
        for Refusal { reason, .. } in &mut seen.refusals {
            *reason = shortened(&secrets.mask_displayed(reason), REASON_CHARS_MAX);
        }
    }

    /// Takes the observations so far.
    pub(crate) fn take_recording(&self, run: &Run, labels: &Labels) -> Recording {
        let Seen {
            output,
            downtimes,
            injected,
            mut ended,
            listeners: mut servers,
            programs,
            refusals,
            ..
        } = std::mem::take(&mut *self.seen.lock().expect("the lock is never poisoned"));
        let mut calls = self.capture.calls(labels);
        // Rust code describes its own protocols better, with events and message kinds.
        let is_program = |host: &str| programs.iter().any(|program| program == host);
        calls.retain(|call| {
            call.protocol.is_some() || is_program(&call.client) || is_program(&call.server)
        });
        servers.extend(calls.iter().map(|call| call.server.to_string()));
        servers.sort();
        servers.dedup();
        let fault_ends_ns = run.faults_fired.iter().map(|fired| {
            let FiredFault { at_ns, fault, .. } = fired;
            let own = ended.iter().position(|(end_ns, other)| end_ns >= at_ns && other == fault);
            if let Some(index) = own {
                return ended.remove(index).0;
            }
            if Effect::of(fault) == Effect::Message || !injected.contains(&(*at_ns, fault.clone()))
            {
                return *at_ns;
            }
            // The engine reports no end for a termination, or for a fault that ends with its process.
            let downtime = downtimes
                .iter()
                .find(|downtime| downtime.down_ns >= *at_ns && fault.hosts() == [&*downtime.host]);
            downtime.and_then(|downtime| downtime.up_ns).unwrap_or(nanoseconds(run.simulated))
        });
        Recording {
            fault_ends_ns: fault_ends_ns.collect(),
            calls,
            output: output.into_lines(),
            downtimes,
            servers,
            refusals,
            has_programs: !programs.is_empty(),
        }
    }
}

impl Seen {
    fn observe(&mut self, sight: &Sight<'_>) {
        self.output.observe(sight);
        match *sight {
            Sight::Down { at_ns, host } => {
                let status =
                    self.exit.take().filter(|(exited, _)| exited == host).map(|(_, status)| status);
                self.downtimes.push(Downtime {
                    host: host.into(),
                    down_ns: at_ns,
                    status,
                    up_ns: None,
                });
            }
            Sight::Up { at_ns, host } => {
                if let Some(downtime) =
                    self.downtimes.iter_mut().rfind(|downtime| downtime.host == host)
                {
                    downtime.up_ns.get_or_insert(at_ns);
                }
            }
            Sight::Shown { at_ns, host, what } => {
                if let Some(ProcessExit(status)) = what.downcast_ref() {
                    self.exit = Some((host.into(), *status));
                } else if let Some(Served { refusal: Some(reason), .. }) = what.downcast_ref() {
                    self.unmasked_refusals.push(Refusal {
                        host: host.into(),
                        at_ns,
                        reason: reason.clone(),
                    });
                }
            }
            Sight::Struck { at_ns, fault } => self.injected.push((at_ns, fault.clone())),
            Sight::Ended { at_ns, fault } => self.ended.push((at_ns, fault.clone())),
            _ => {}
        }
    }
}
