//! The outcome of a call in words: its response, and anything that a fault did to it.

use std::collections::BTreeSet;

use holdover_wire::http1;

use super::{Conversation, effect_ns};
use crate::wire::{Call, ResponseClass};
use crate::world::StreamEnd;

/// A shorter wait for a server is not worth mentioning.
const WAIT_NS_MIN: u64 = 100_000_000;

/// Large messages need several round trips, and are not late because of that.
const DELAY_NS_MIN: u64 = 20_000_000;

impl Conversation {
    /// The kind of response, or the reason why there was none. Empty if none was expected.
    pub(crate) fn outcome(&self, index: usize) -> String {
        let call = &self.calls[index];
        let Call { client, response, received, .. } = call;
        let end = match call.end {
            Some((_, StreamEnd::Reset)) => ", and the connection was reset",
            Some(_) => ", and the connection was closed",
            None => "",
        };
        let kind = match (response, received) {
            _ if !call.expects_response => return String::new(),
            // The two ends of undecoded traffic, such as TLS, can split it into turns differently.
            (_, Some(received)) if call.protocol.is_none() => &received.kind,
            (Some(sent), Some(received)) if sent.kind != received.kind => {
                return format!("{}, but a proxy returned {}", sent.kind, received.kind);
            }
            (None, Some(received)) => return format!("{} from a proxy", received.kind),
            (None, None) if call.arrived_ns.is_some() && end.is_empty() => {
                return "no response yet".into();
            }
            (None, None) if call.arrived_ns.is_some() => return format!("no response{end}"),
            (None, None) if end.is_empty() => return "not delivered".into(),
            (None, None) => return format!("not delivered{end}"),
            (Some(sent), _) => &sent.kind,
        };
        if call.is_retry() {
            // Holdover receives this response in the client's place.
            return kind.clone();
        }
        if self.has_outlived_client(call) {
            format!("{kind}, but {client} had stopped")
        } else if received.is_none()
            && (call.packets.is_some() || self.has_original(index))
            && self.has_copy(index)
        {
            format!("{kind}, which a proxy discarded")
        } else if self.has_lost_response(call) {
            format!("{kind}, but the response was lost{end}")
        } else if self.has_changed_value(index) {
            format!("{kind}, changed")
        } else {
            kind.clone()
        }
    }

    /// Whether the client has sent a proxy's request too. In a race, the proxy takes the client's place.
    pub(crate) fn has_original(&self, index: usize) -> bool {
        let copy = &self.calls[index];
        let mut own =
            self.calls.iter().filter(|call| call.packets.is_some() && call.client == copy.client);
        // The bytes of a copy differ if its protocol compresses headers.
        own.any(|call| {
            call.request == copy.request
                && (call.data == copy.data || call.protocol != Some(&http1::PROTOCOL))
        })
    }

    /// The delays of a call, and whether it is a proxy's copy.
    pub(crate) fn remarks(&self, index: usize) -> Vec<String> {
        let call = &self.calls[index];
        let waited_ns = call.arrived_ns.zip(call.response.as_ref());
        let waited_ns =
            waited_ns.map(|(arrived_ns, response)| response.at_ns.saturating_sub(arrived_ns));
        let (request_ns, response_ns) = self.delays_ns(call);
        let verb =
            if call.packets.is_none() && self.has_original(index) { "repeated" } else { "sent" };
        let remarks = [
            call.packets.is_none().then(|| {
                if call.is_retry() {
                    "the user tries again".into()
                } else {
                    format!("{verb} by a proxy")
                }
            }),
            request_ns.map(|delay_ns| format!("sent {} earlier", duration(delay_ns))),
            waited_ns.filter(|ns| *ns >= WAIT_NS_MIN).map(|ns| format!("waited {}", duration(ns))),
            response_ns.map(|delay_ns| format!("received {} later", duration(delay_ns))),
        ];
        remarks.into_iter().flatten().collect()
    }

    /// The reason that a stand-in gave for an error, in quotes.
    pub(crate) fn refusal(&self, index: usize) -> Option<String> {
        let call = &self.calls[index];
        let response =
            call.response.as_ref().filter(|sent| matches!(sent.class, ResponseClass::Error(_)))?;
        let handling_ns = call.arrived_ns?..=response.at_ns;
        let mut own = self.refusals.iter().filter(|refusal| {
            *refusal.host == *call.server && handling_ns.contains(&refusal.at_ns)
        });
        own.next_back().map(|refusal| format!("\"{}\"", refusal.reason))
    }

    /// The number of calls in a series and the time of the last one, if this call starts a series.
    pub(crate) fn count(&self, index: usize) -> Option<(usize, u64)> {
        let repeats = self.repeats(index);
        Some((repeats.len() + 1, effect_ns(&self.calls[*repeats.last()?])))
    }

    /// Describes the series that a call starts, unless all of it is `shown`.
    pub(crate) fn hidden_repeats(&self, index: usize, shown: &BTreeSet<usize>) -> Option<String> {
        let is_hidden = self.repeats(index).iter().any(|repeat| !shown.contains(repeat))
            && !self.calls[index].request.is_boundary();
        Some(repetition(effect_ns(&self.calls[index]), self.count(index).filter(|_| is_hidden)?))
    }

    /// Whether the client has received an error.
    pub(crate) fn has_failed(&self, index: usize) -> bool {
        let call = &self.calls[index];
        call.received.as_ref().is_some_and(|response| {
            matches!(response.class, ResponseClass::Error(_))
                || (response.kind == "ROLLBACK" && call.request.text.ends_with("COMMIT"))
        })
    }

    /// Whether the run ended during a call that is not overdue: it is recent, or the same request has taken as
    /// long before.
    pub(crate) fn is_routine_wait(&self, index: usize) -> bool {
        let call = &self.calls[index];
        let usual_ns = self.series.previous(index).and_then(|previous| {
            let previous =
                Some(&self.calls[previous]).filter(|previous| !self.is_disturbed(previous))?;
            let received = previous
                .received
                .as_ref()
                .filter(|received| received.class == ResponseClass::Empty)?;
            Some(received.at_ns - previous.sent_ns)
        });
        let limit_ns = usual_ns.unwrap_or(0) + 2 * self.latency_ns_max + WAIT_NS_MIN;
        call.received.is_none()
            && call.end.is_none()
            && self.end_ns.saturating_sub(call.sent_ns) <= limit_ns
            && !self.is_disturbed(call)
    }

    /// Whether a call was lost, replaced, repeated or delayed on its way.
    pub(super) fn is_disturbed(&self, call: &Call) -> bool {
        let kinds = [&call.response, &call.received].map(|one| one.as_ref().map(|one| &one.kind));
        let is_replaced = kinds[1].is_some() && kinds[0] != kinds[1];
        let is_lost = call.arrived_ns.is_none() && !self.is_in_flight(call.sent_ns);
        call.expects_response
            && (is_replaced
                || is_lost
                || call.packets.is_none()
                || call.end.is_some()
                || self.has_lost_response(call)
                || self.delays_ns(call) != (None, None))
    }

    /// The unusual delays of the request and of the response.
    fn delays_ns(&self, call: &Call) -> (Option<u64>, Option<u64>) {
        let delay_ns = |from_ns: Option<u64>, to_ns: Option<u64>| {
            let delay_ns = to_ns?.saturating_sub(from_ns?);
            (delay_ns > self.latency_ns_max.saturating_add(DELAY_NS_MIN)).then_some(delay_ns)
        };
        let [sent_ns, received_ns] =
            [&call.response, &call.received].map(|one| one.as_ref().map(|one| one.at_ns));
        (delay_ns(Some(call.sent_ns), call.arrived_ns), delay_ns(sent_ns, received_ns))
    }

    /// Whether the run ended before a packet that left at this time could arrive.
    fn is_in_flight(&self, sent_ns: u64) -> bool {
        self.end_ns.saturating_sub(sent_ns) <= self.latency_ns_max
    }

    fn has_lost_response(&self, call: &Call) -> bool {
        let is_due = call.response.as_ref().is_some_and(|sent| !self.is_in_flight(sent.at_ns));
        is_due && call.received.is_none() && call.packets.is_some()
    }

    /// Whether a proxy, and not the client, was the next to send this request.
    fn has_copy(&self, index: usize) -> bool {
        let call = &self.calls[index];
        let next = self.calls[index + 1..].iter().find(|other| {
            (&other.client, &other.server, &other.request)
                == (&call.client, &call.server, &call.request)
        });
        next.is_some_and(|next| next.packets.is_none())
    }

    /// Whether the client's process ended while it was waiting for the response.
    pub(crate) fn has_outlived_client(&self, call: &Call) -> bool {
        let Some(last) = call.received.as_ref().or(call.response.as_ref()) else { return false };
        let in_flight_ns = if call.received.is_some() { 0 } else { self.latency_ns_max };
        let waiting_ns = call.sent_ns..last.at_ns.saturating_add(in_flight_ns);
        let mut downtimes = self.downtimes.iter().filter(|downtime| *downtime.host == *call.client);
        call.packets.is_some() && downtimes.any(|downtime| waiting_ns.contains(&downtime.down_ns))
    }

    /// Whether the same request had a response of the same kind before, with other values.
    fn has_changed_value(&self, index: usize) -> bool {
        let call = &self.calls[index];
        self.series.previous(index).map(|previous| &self.calls[previous]).is_some_and(|previous| {
            let responses = previous.response.as_ref().zip(call.response.as_ref());
            previous.data == call.data
                && responses.is_some_and(|(one, other)| {
                    one.kind == other.kind && one.content != other.content
                })
        })
    }
}

/// Describes a series by its count and the times of its first and last entry.
pub(crate) fn repetition(first_ns: u64, (count, last_ns): (usize, u64)) -> String {
    format!("{count} times in {}", duration(last_ns.saturating_sub(first_ns)))
}

/// Formats a duration with two or three significant digits.
pub(crate) fn duration(ns: u64) -> String {
    let tenths = (ns + 50_000_000) / 100_000_000;
    match ns {
        ..999_500_000 => format!("{} ms", (ns + 500_000) / 1_000_000),
        _ if tenths >= 100 || tenths.is_multiple_of(10) => format!("{} s", (tenths + 5) / 10),
        _ => format!("{}.{} s", tenths / 10, tenths % 10),
    }
}
