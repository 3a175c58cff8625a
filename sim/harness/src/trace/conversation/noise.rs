//! Recognition of the output that explains nothing: start-up messages and the housekeeping of servers.

use super::Conversation;
use crate::run::Run;
use crate::trace::output::PrintedLine;

/// A line with one of these words reports trouble.
const TROUBLE: [&str; 7] = ["ERROR", "Error", "error", "Exception", "FATAL", "PANIC", "panic"];

/// The purpose of a line of output.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Purpose {
    Trouble,
    Progress,
    /// A client or worker printed it before its first request or event.
    Startup,
    /// A server printed it while it started, or on its own schedule.
    Housekeeping,
}

/// The facts about one host that classify its output.
pub(super) struct Speaker {
    /// Whether it accepts connections, and is not responsible for the finding.
    is_server: bool,
    /// Whether it neither emits events nor is known to run the user's code.
    is_infrastructure: bool,
    /// The periods from each start to its first call or event.
    startups_ns: Vec<(u64, u64)>,
}

impl Speaker {
    pub(super) fn of(
        host: &str,
        conversation: &Conversation,
        run: &Run,
        servers: &[String],
    ) -> Self {
        let calls = conversation.calls.iter().filter(|call| !call.request.is_setup);
        let events = run.records.iter().filter(|record| *record.host == *host);
        let served = calls.clone().filter(|call| *call.server == *host);
        let sent = calls.filter(|call| *call.client == *host).map(|call| call.sent_ns);
        let mut activity_ns: Vec<_> = served.clone().filter_map(|call| call.arrived_ns).collect();
        activity_ns.extend(sent.chain(events.clone().map(|record| record.at_ns)));
        let restarts = conversation.downtimes.iter().filter(|downtime| downtime.host == host);
        let starts_ns = std::iter::once(0).chain(restarts.filter_map(|downtime| downtime.up_ns));
        let startup = |start_ns: u64| {
            let later_ns = activity_ns.iter().filter(|at_ns| **at_ns >= start_ns);
            (start_ns, later_ns.min().copied().unwrap_or(u64::MAX))
        };
        let is_blamed = run.finding.as_ref().is_some_and(|finding| finding.host() == Some(host));
        let is_server = servers.iter().any(|server| server == host) && !is_blamed;
        let serves_application =
            served.clone().any(|call| call.protocol.is_some() && !call.is_to_database());
        Self {
            is_server,
            is_infrastructure: is_server && events.count() == 0 && !serves_application,
            startups_ns: starts_ns.map(startup).collect(),
        }
    }

    pub(super) fn purpose(&self, line: &PrintedLine) -> Purpose {
        let startup = self.startups_ns.iter().rfind(|(start_ns, _)| *start_ns <= line.at_ns);
        let is_startup = startup.is_some_and(|(_, end_ns)| line.at_ns < *end_ns);
        // Servers print warnings about their configuration at every start.
        let words =
            if is_startup && self.is_infrastructure { &TROUBLE[4..6] } else { &TROUBLE[..] };
        if words.iter().any(|word| line.text.contains(word)) {
            Purpose::Trouble
        } else if self.is_infrastructure || (self.is_server && is_startup) {
            Purpose::Housekeeping
        } else if is_startup {
            Purpose::Startup
        } else {
            Purpose::Progress
        }
    }
}
