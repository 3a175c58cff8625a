//! The faults around one tool call that core faults lack.
//!
//! Core faults stop only the sender of a request, and lose the first packet that follows it. That
//! packet may precede the effect: it can be a progress notification, a request to the agent, or the
//! head of an event stream. A fault-free run shows which packet has the result.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, PoisonError};

use holdover::fault::{Fault, PlannedFault, Trigger};
use holdover::plan::Plan;
use holdover::system::AnySystem;
use holdover::world::Sight;
use holdover_harness::run::watchdog;
use holdover_mcp_agents::Attempt;

const RESTART_US: u64 = 1_000_000;

/// A call records its effect at its end, perhaps before it releases a lock.
const LAST_REQUESTS: usize = 2;

const RESULT_KEY: &[u8] = b"\"result\"";

/// A successful call in a fault-free run. Packets are numbered on their link.
#[derive(Default)]
pub(super) struct ObservedCall {
    pub(super) tool: String,
    agent: String,
    server: String,
    /// Its place among the successful calls, from 1.
    number: u64,
    first_packet: u64,
    result_packet: u64,
    /// The server's packets to other hosts meanwhile.
    requests: Vec<(String, u64)>,
}

#[derive(Default)]
struct Observer {
    packets: BTreeMap<(String, String), u64>,
    open: ObservedCall,
    done: Vec<ObservedCall>,
}

impl Observer {
    fn add(&mut self, sight: &Sight<'_>) {
        match *sight {
            Sight::Event(record) => match record.event.get() {
                Some(Attempt::Sent { tool, to, .. }) => {
                    let (agent, server) = (record.host.to_string(), to.clone());
                    let next = self.packets.get(&(server.clone(), agent.clone())).unwrap_or(&0) + 1;
                    self.open = ObservedCall {
                        tool: tool.clone(),
                        agent,
                        server,
                        number: self.done.len() as u64 + 1,
                        first_packet: next,
                        result_packet: next,
                        requests: Vec::new(),
                    };
                }
                Some(Attempt::Done { .. }) => self.done.push(std::mem::take(&mut self.open)),
                _ => {}
            },
            Sight::Leaves { host, to, data, is_datagram, .. } => {
                let count = self.packets.entry((host.into(), to.into())).or_default();
                *count += 1;
                if host != self.open.server || host == to || is_datagram {
                    return;
                }
                if to != self.open.agent {
                    self.open.requests.push((to.into(), *count));
                } else if data.windows(RESULT_KEY.len()).any(|bytes| bytes == RESULT_KEY) {
                    self.open.result_packet = *count;
                }
            }
            _ => {}
        }
    }
}

/// Runs a fault-free plan with one agent, and returns its successful calls.
pub(super) fn observe(system: &AnySystem, plan: &Plan) -> Vec<ObservedCall> {
    let observer = Arc::new(Mutex::new(Observer::default()));
    let watcher = Arc::clone(&observer);
    // If this run fails, so do the plans that repeat it, and the sweep reports those.
    let _ = watchdog::run(system, plan, watchdog::HANG_AFTER, |world| {
        world.watch(move |sight| watcher.lock().unwrap_or_else(PoisonError::into_inner).add(sight));
    });
    std::mem::take(&mut observer.lock().unwrap_or_else(PoisonError::into_inner).done)
}

impl ObservedCall {
    /// Whether the server sends the agent anything before the result.
    pub(super) fn has_interim_packet(&self) -> bool {
        self.first_packet < self.result_packet
    }

    fn before_packet(&self, to: &str, nth: u64, fault: Fault) -> PlannedFault {
        let trigger = Trigger::BeforePacket { from: self.server.clone(), to: to.into(), nth };
        PlannedFault { trigger, fault }
    }

    pub(super) fn lost_result(&self) -> PlannedFault {
        let fault = Fault::LoseResponse { from: self.agent.clone(), to: self.server.clone() };
        self.before_packet(&self.agent, self.result_packet, fault)
    }

    pub(super) fn kill_before_result(&self) -> PlannedFault {
        let fault = Fault::Kill { host: self.server.clone(), restart_after_us: RESTART_US };
        self.before_packet(&self.agent, self.result_packet, fault)
    }

    pub(super) fn power_loss_after_result(&self) -> PlannedFault {
        let host = Some(self.agent.clone());
        PlannedFault {
            trigger: Trigger::Event { kind: "done".into(), nth: self.number, host },
            fault: Fault::Crash { host: self.server.clone(), restart_after_us: RESTART_US },
        }
    }

    /// The loss of each of the server's last requests. No effect precedes its first.
    pub(super) fn lost_requests(&self) -> impl Iterator<Item = PlannedFault> {
        self.requests.iter().skip(1).rev().take(LAST_REQUESTS).map(|(to, nth)| {
            self.before_packet(
                to,
                *nth,
                Fault::LoseRequest { from: self.server.clone(), to: to.clone() },
            )
        })
    }
}
