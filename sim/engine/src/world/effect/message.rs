//! Dropping and redelivering application-level messages.

use std::time::Duration;

use super::{Core, see};
use crate::fault::Fault;
use crate::world::active::{Delivery, MessageFault};

impl Core {
    pub(super) fn await_message(&mut self, fault: &Fault) {
        let (from, to, kind, left, delivery) = match fault {
            Fault::LoseMessage { from, to, kind, times } => {
                (from, to, kind, *times, Delivery::Never)
            }
            Fault::Redeliver { from, to, kind, after_us } => {
                let again = Delivery::AgainAfter(Duration::from_micros(*after_us));
                (from, to, kind, 1, again)
            }
            _ => return,
        };
        let (from, to) = (self.host_of(from), self.host_of(to));
        if left > 0 {
            let kind = kind.clone();
            let unused = Some(fault.clone());
            self.faults.arm_message(MessageFault { from, to, kind, left, unused, delivery });
        }
    }

    /// Decides how to deliver a message that a host is about to send.
    pub(crate) fn delivery(&mut self, from: usize, to: &str, kind: &str) -> Delivery {
        if !self.hosts[from].is_down() {
            see!(self, from, Sends, to: to, kind: kind);
        }
        self.faults.take_delivery(|fault| {
            fault.from == from && *self.hosts[fault.to].name == *to && fault.kind == kind
        })
    }
}
