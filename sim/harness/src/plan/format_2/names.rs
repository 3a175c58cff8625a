//! The faults and triggers that format 2 wrote as reserved names.

use holdover_wire::{SHAPE_HASH_BYTES, SHAPE_MARK};

use crate::fault::{Fault, Outage, OutageKind, ProxyFault, ProxyFaultKind, Successor, Trigger};

pub(super) const PROXY: &str = "proxy: ";

/// The trigger for which a reserved name stands, such as `site: request to db: UPDATE jobs #01ae04`.
pub(super) fn trigger(stored: &Trigger) -> Option<Trigger> {
    match stored {
        Trigger::Point { host, name, nth } => site(host, name.strip_prefix("site: ")?, *nth),
        Trigger::Event { kind, nth, host } => {
            let kind = kind.as_str().strip_prefix("blocking: ")?.into();
            Some(Trigger::BlockingEvent { kind, nth: *nth, host: host.clone() })
        }
        _ => None,
    }
}

fn site(from: &str, name: &str, nth: u64) -> Option<Trigger> {
    let rest = name.strip_prefix("rest of ");
    let (direction, name) = rest.unwrap_or(name).split_once(" to ")?;
    let is_response = match direction {
        "request" => false,
        "response" => true,
        _ => return None,
    };
    let (to, name) = name.split_once(": ")?;
    let is_hash = |text: &str| hex::decode(text).is_ok_and(|hash| hash.len() == SHAPE_HASH_BYTES);
    let (request, shape) = match name.rsplit_once(SHAPE_MARK) {
        Some((request, shape)) if is_hash(shape) => (request, Some(shape.to_owned())),
        _ => (name, None),
    };
    let (from, to, request) = (from.into(), to.into(), request.into());
    let is_continuation = rest.is_some();
    Some(Trigger::Site { from, to, request, shape, is_response, is_continuation, nth })
}

/// The fault for which a reserved kind of message stands, such as `proxy: http-error-after 502`.
pub(super) fn proxy_fault(stored: &Fault) -> Result<Option<ProxyFault>, String> {
    let Fault::LoseMessage { from, to, kind: name, times } = stored else { return Ok(None) };
    let Some(words) = name.strip_prefix(PROXY) else { return Ok(None) };
    let Some(kind) = proxy_kind(words) else {
        return Err(format!(
            "unknown proxy fault `{name}`; expected a fault such as `fault.proxy.http-error-after = \
             {{ from = \"shop\", to = \"bank\", status = 502 }}`"
        ));
    };
    if *times != 1 {
        return Err(format!("`times` must be 1 for `{name}`"));
    }
    Ok(Some(ProxyFault::new(from, to, kind)))
}

fn proxy_kind(words: &str) -> Option<ProxyFaultKind> {
    Some(match words.split(' ').collect::<Vec<_>>()[..] {
        ["http-error-before", status] => ProxyFaultKind::HttpErrorBefore(status.parse().ok()?),
        ["http-error-after", status] => ProxyFaultKind::HttpErrorAfter(status.parse().ok()?),
        ["duplicate-request"] => ProxyFaultKind::DuplicateRequest,
        ["forget-connection"] => ProxyFaultKind::ForgetConnection,
        ["sql-deadlock"] => ProxyFaultKind::SqlDeadlock,
        ["sql-serialization-failure"] => ProxyFaultKind::SqlSerializationFailure,
        ["sql-shutdown"] => ProxyFaultKind::SqlShutdown,
        ["sql-lock-timeout"] => ProxyFaultKind::SqlLockTimeout,
        ["redis-loading"] => ProxyFaultKind::RedisLoading,
        ["redis-readonly"] => ProxyFaultKind::RedisReadOnly,
        ["concurrent-request"] => ProxyFaultKind::ConcurrentRequest,
        ["retry-request"] => ProxyFaultKind::RetryRequest,
        ["saved-error"] => ProxyFaultKind::SavedError,
        ["cut-response"] => ProxyFaultKind::CutResponse,
        ["end-stream", events] => ProxyFaultKind::EndStream(events.parse().ok()?),
        ["quiet-period", minutes] => ProxyFaultKind::QuietPeriod(minutes.parse().ok()?),
        ["replica-lag", seconds] => ProxyFaultKind::ReplicaLag(seconds.parse().ok()?),
        ["race", rival] => ProxyFaultKind::race_in_format_2(rival.parse().ok()?),
        ["hold-request", for_us] => ProxyFaultKind::HoldRequest(for_us.parse().ok()?),
        ["takeover", "working"] => ProxyFaultKind::Takeover(Successor::Working),
        ["takeover", "finished"] => ProxyFaultKind::Takeover(Successor::Finished),
        [name, symptom, attempts, for_us] => {
            let kind = outage_kind(name, symptom)?;
            ProxyFaultKind::Outage(Outage::new(kind, attempts.parse().ok()?, for_us.parse().ok()?))
        }
        _ => return None,
    })
}

fn outage_kind(name: &str, symptom: &str) -> Option<OutageKind> {
    Some(match (name, symptom) {
        ("outage", "errors") => OutageKind::Errors,
        ("outage", "timeouts") => OutageKind::Timeouts,
        ("outage", "refusals") => OutageKind::Refusals,
        ("outage", "silence") => OutageKind::Silence,
        ("outage-after", "errors") => OutageKind::ErrorsAfter,
        ("outage-after", "timeouts") => OutageKind::TimeoutsAfter,
        _ => return None,
    })
}
