//! Clock steps.

use holdover_model::event::{Event, EventKind};

use crate::stack::{AGENTS, WORKERS};
use holdover_engine::fault::Fault;
use holdover_engine::world::{Sight, SightKind};
use holdover_harness::situation::{Detector, Situation};

pub(super) fn situations() -> [Situation; 6] {
    let roles: [(&str, &'static [&'static str]); 6] = [
        ("authority", &["authority"]),
        ("ledger", &["ledger"]),
        ("destination", &["destination"]),
        ("worker", &WORKERS),
        ("supervisor", &["supervisor"]),
        ("agent", &AGENTS),
    ];
    roles.map(|(role, hosts)| {
        Situation::new(
            &format!("clock-step-on-{role}"),
            &format!("The wall clock of the {role} steps while an agent waits for a response."),
            move || Stepped { hosts, waiting: 0 },
        )
        .from("ids and lease times that come from a wall clock can repeat or expire early")
        .watching(&[
            SightKind::Event(EventKind::IntentRequested),
            SightKind::Event(EventKind::IntentAnswered),
            SightKind::Struck,
        ])
    })
}

struct Stepped {
    hosts: &'static [&'static str],
    /// The number of requests that await a response.
    waiting: usize,
}

impl Detector for Stepped {
    fn sees(&mut self, sight: &Sight<'_>) -> bool {
        match sight {
            Sight::Event(record) => {
                match record.event.known() {
                    Some(Event::IntentRequested { .. }) => self.waiting += 1,
                    Some(Event::IntentAnswered { .. }) => {
                        self.waiting = self.waiting.saturating_sub(1);
                    }
                    _ => {}
                }
                false
            }
            Sight::Struck { fault: Fault::ClockStep { host, by_us }, .. } => {
                *by_us != 0 && self.waiting > 0 && self.hosts.contains(&host.as_str())
            }
            _ => false,
        }
    }
}
