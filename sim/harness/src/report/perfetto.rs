//! Export to the Chrome trace event format, which Perfetto reads.
//!
//! Each host is a track, and messages are arrows between tracks. Faults can overlap, so each has
//! its own track.

use holdover_events::text::printable_json;
use serde_json::{Value, json};

use crate::trace::{Clock, Place, Trace};

/// Hosts are exported as the threads of one process.
const PROCESS: u64 = 1;

/// The displayed duration of a send or receive. Arrows attach only to slices with a duration.
const LENGTH_US: f64 = 1.0;

/// Converts a trace to JSON. Each step of a counterexample is shown as one millisecond.
pub fn of(trace: &Trace) -> String {
    let thread_of =
        |host: &str| trace.hosts.iter().position(|name| name == host).map_or(0, |at| at + 1);
    let time_us = |place: Place| in_us(trace.clock, place.at);
    let named = |what: &str, thread: usize, name: &str| json!({ "ph": "M", "pid": PROCESS, "tid": thread, "name": what, "args": { "name": name } });
    let mut all = vec![named("process_name", 0, &format!("holdover: {}", trace.system))];
    all.extend(trace.hosts.iter().map(|host| named("thread_name", thread_of(host), host)));
    all.extend(trace.hosts.iter().map(|host| {
        let args = json!({ "sort_index": thread_of(host) });
        json!({ "ph": "M", "pid": PROCESS, "tid": thread_of(host), "name": "thread_sort_index", "args": args })
    }));
    for event in &trace.events {
        all.push(json!({
            "ph": "i", "s": "t", "cat": "event", "name": event.kind, "ts": time_us(event.place),
            "pid": PROCESS, "tid": thread_of(&event.host),
            "args": { "text": event.text, "fields": event.fields },
        }));
    }
    for (id, message) in trace.messages.iter().enumerate() {
        let name = if message.label.is_empty() { "message" } else { &message.label };
        let at = |place: Place, host: &str| -> Value {
            json!({
                "ph": "X", "cat": "message", "name": name, "ts": time_us(place), "dur": LENGTH_US,
                "pid": PROCESS, "tid": thread_of(host),
                "args": {
                    "from": message.from, "to": message.to, "fate": message.fate,
                    "cause": message.cause, "data": message.data,
                },
            })
        };
        let arrow = |phase: &str, place: Place, host: &str, nth: usize| {
            json!({
                "ph": phase, "bp": "e", "cat": "message", "name": name, "id": format!("{id}.{nth}"),
                "ts": time_us(place), "pid": PROCESS, "tid": thread_of(host),
            })
        };
        all.push(at(message.sent, &message.from));
        for (nth, arrives) in message.arrives.iter().enumerate() {
            all.push(at(*arrives, &message.to));
            all.push(arrow("s", message.sent, &message.from, nth));
            all.push(arrow("f", *arrives, &message.to, nth));
        }
    }
    for (id, fault) in trace.faults.iter().enumerate() {
        let end = fault.ends.unwrap_or(trace.end);
        for (phase, place) in [("b", fault.begins), ("e", end)] {
            all.push(json!({
                "ph": phase, "cat": "fault", "name": fault.text, "id": format!("fault {id}"),
                "ts": time_us(place), "pid": PROCESS, "tid": thread_of(&fault.hosts[0]),
            }));
        }
    }
    if let Some(found) = &trace.found {
        all.push(json!({
            "ph": "i", "s": "g", "cat": "found", "name": format!("BROKEN {}", found.rule),
            "ts": time_us(found.place), "pid": PROCESS, "tid": 0,
            "args": { "explanation": found.explanation },
        }));
    }
    printable_json(&json!({ "displayTimeUnit": "ms", "traceEvents": all }).to_string())
}

#[allow(clippy::cast_precision_loss, reason = "a run is far shorter than 2^53 ns")]
fn in_us(clock: Clock, at: u64) -> f64 {
    match clock {
        Clock::Nanoseconds => at as f64 / 1e3,
        Clock::Steps => at as f64 * 1e3,
    }
}

#[cfg(test)]
mod tests {

    use holdover_engine::net::UdpSocket;

    use super::*;
    use crate::report::perfetto;

    #[test]
    fn a_message_is_one_arrow() -> Result<(), crate::plan::PlanError> {
        let shop = crate::system("shop", |world| {
            world.host("shop", || async {
                let socket = UdpSocket::bind("0.0.0.0:80").await.unwrap();
                while socket.recv_from(&mut [0; 8]).await.is_ok() {}
            });
            world.client("anna", || async {
                UdpSocket::bind("0.0.0.0:80").await?.send_to(b"order", "shop:80").await.map(drop)
            });
        });
        let trace = Trace::of(&shop.into(), &crate::search::quiet(().into()))?;
        let text = perfetto::of(&trace);
        let (begin, end) = (r#""ph":"s""#, r#""ph":"f""#);
        assert!(text.matches(begin).count() == 1 && text.matches(end).count() == 1);
        Ok(())
    }
}
