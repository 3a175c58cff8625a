//! Built-in events in `tracing` form: one target, the event's name as the message, and the fields
//! of its [flat form](holdover_events::event::line).

use std::borrow::Cow;
use std::fmt;

use holdover_events::event;
use holdover_events::event::line::{self, Fields};
use tracing::field::{Field, Visit};
use tracing::{Level, Metadata, Value};

use super::receipt_site::{SiteFlaw, StrayReceipt};
use crate::evidence::{Evidence, Unsaid};

/// The target of logged events.
pub(super) const TARGET: &str = "holdover";

/// Whether the call site is [`log`], whose events are already recorded.
pub(super) fn is_emitted(metadata: &Metadata<'_>) -> bool {
    metadata.module_path() == Some(module_path!())
}

/// Each receipt whose absence can hide a violation has one of these sets of fields.
const TELLING_FIELDS: [&[&str]; 4] = [
    &["intent_hash"],
    &["resource", "epoch"],
    &["operation_id", "from", "to"],
    &["operation_id", "committed"],
];

/// Whether a call site could log a receipt but for its target or level. Only its message can tell, so such a site
/// computes its fields even if no subscriber wants them.
pub(super) fn resembles_receipt(metadata: &Metadata<'_>) -> bool {
    let has = |name: &&str| metadata.fields().field(name).is_some();
    metadata.is_event()
        && (*metadata.level() <= Level::INFO || names_target(metadata))
        && !is_emitted(metadata)
        && TELLING_FIELDS.iter().any(|names| names.iter().all(has))
}

/// Whether a call site has the target of receipts, or a field that may be meant as that.
pub(super) fn names_target(metadata: &Metadata<'_>) -> bool {
    metadata.target() == TARGET || metadata.fields().field("target").is_some()
}

/// Parses an event that [resembles a receipt](resembles_receipt). `None` if it is an ordinary log line.
pub(super) fn read_stray(logged: &tracing::Event<'_>) -> Option<StrayReceipt> {
    let metadata = logged.metadata();
    let fields = fields_of(logged);
    let kind = fields.kind().ok()?;
    let event = fields.read().ok().map(|read| read.event);
    if event.is_none() && !names_target(metadata) {
        return None;
    }
    Some(StrayReceipt { source: source_of(metadata), kind, event, flaw: flaw(metadata) })
}

fn flaw(metadata: &Metadata<'_>) -> SiteFlaw {
    if metadata.target() == TARGET {
        SiteFlaw::Level(metadata.level().to_string())
    } else if names_target(metadata) {
        SiteFlaw::TargetAsField
    } else {
        SiteFlaw::Target(metadata.target().into())
    }
}

/// Logs an event as code without a dependency on this crate would.
pub(super) fn log(event: &event::Event) {
    if !tracing::enabled!(target: TARGET, Level::INFO) {
        return;
    }
    let (fields, kind) = (Fields::from(event), event.kind());
    macro_rules! log {
        ($($name:ident)*) => {
            tracing::info!(target: TARGET, $($name = value(&fields, stringify!($name)),)* "{kind}")
        };
    }
    log!(
        operation_id intent_hash attempt_id resource worker epoch version_before version_after expected payload_hash
        run_id call_id approval_id outcome expires_at_ns granted_at_ns cause asked_for_worker asked_for_epoch
        lapsed_at_ns below_epoch admits_epoch from to first_intent_hash first_resource dispatch_blocked version reason
        payload repeated_attempt_id committed receipt_operation_id receipt_intent_hash receipt_attempt_id
        receipt_resource receipt_worker receipt_epoch receipt_version_before receipt_version_after
        receipt_payload_hash
    );
}

fn value<'a>(fields: &'a Fields<'_>, name: &str) -> Option<&'a dyn Value> {
    Some(match fields.get(line::Field::named(name)?)? {
        line::Value::Text(Cow::Borrowed(text)) => text,
        line::Value::Text(Cow::Owned(text)) => text,
        line::Value::Number(number) => number,
        line::Value::Flag(flag) => flag,
        line::Value::Other => return None,
    })
}

/// Parses a logged event, and returns it with its source and the fields that it omits.
///
/// # Errors
///
/// Fails for a malformed event, with a message that names the event, the field and the source
/// location.
pub(super) fn read(logged: &tracing::Event<'_>) -> Result<(Evidence, Unsaid), String> {
    let source = source_of(logged.metadata());
    match fields_of(logged).read() {
        Ok(line::Read { event, lacks }) => {
            Ok((Evidence::Known(event), Unsaid { fields: lacks, source }))
        }
        Err(error) => Err(format!("{error} ({source})")),
    }
}

fn fields_of(logged: &tracing::Event<'_>) -> Fields<'static> {
    let mut visitor = Visitor::default();
    logged.record(&mut visitor);
    let Visitor { mut fields, message } = visitor;
    if let Some(name) = message.filter(|_| fields.get(line::Field::Event).is_none()) {
        fields.set(line::Field::Event, name);
    }
    fields
}

fn source_of(metadata: &Metadata<'_>) -> String {
    match (metadata.file(), metadata.line()) {
        (Some(file), Some(line)) => format!("{file}:{line}"),
        _ => metadata.module_path().unwrap_or("an unknown place").to_owned(),
    }
}

#[derive(Default)]
struct Visitor {
    fields: Fields<'static>,
    message: Option<String>,
}

impl Visitor {
    fn set(&mut self, field: &Field, value: impl Into<line::Value<'static>>) {
        if let Some(field) = line::Field::named(field.name()) {
            self.fields.set(field, value);
        }
    }
}

impl Visit for Visitor {
    fn record_debug(&mut self, field: &Field, value: &dyn fmt::Debug) {
        if field.name() == "message" {
            self.message = Some(format!("{value:?}"));
        } else if let Some(field) = line::Field::named(field.name()) {
            self.fields.set(field, format!("{value:?}"));
        }
    }

    fn record_str(&mut self, field: &Field, value: &str) {
        self.record_debug(field, &format_args!("{value}"));
    }

    fn record_u64(&mut self, field: &Field, value: u64) {
        self.set(field, value);
    }

    fn record_i64(&mut self, field: &Field, value: i64) {
        self.set(field, u64::try_from(value).map_or(line::Value::Other, line::Value::Number));
    }

    fn record_bool(&mut self, field: &Field, value: bool) {
        self.set(field, value);
    }
}

#[cfg(test)]
mod tests {
    use std::sync::{Arc, Mutex};

    use tracing::span::{Attributes, Id, Record};
    use tracing::subscriber::with_default;

    use super::*;

    /// A logged event, and the field names of its call site.
    type Read = (Evidence, Vec<&'static str>);

    #[derive(Clone, Default)]
    struct Reader(Arc<Mutex<Vec<Read>>>);

    impl tracing::Subscriber for Reader {
        fn enabled(&self, _: &Metadata<'_>) -> bool {
            true
        }

        fn event(&self, event: &tracing::Event<'_>) {
            let fields = event.metadata().fields().iter().map(|field| field.name()).collect();
            self.0.lock().unwrap().push((read(event).unwrap().0, fields));
        }

        fn new_span(&self, _: &Attributes<'_>) -> Id {
            Id::from_u64(1)
        }

        fn record(&self, _: &Id, _: &Record<'_>) {}
        fn record_follows_from(&self, _: &Id, _: &Id) {}
        fn enter(&self, _: &Id) {}
        fn exit(&self, _: &Id) {}
    }

    #[test]
    fn an_event_emitted_outside_a_simulation_is_logged() {
        let holder = holdover_events::lease::Holder {
            worker: "B".into(),
            epoch: holdover_events::lease::Epoch(42),
        };
        let event = event::Event::TakeoverComplete { resource: "routes".into(), holder };
        let reader = Reader::default();
        with_default(reader.clone(), || crate::emit(event.clone()));
        let (read, mut fields) = reader.0.lock().unwrap().remove(0);
        assert_eq!(read, Evidence::Known(event));
        // The call site declares every event field. The excluded names describe the log line
        // itself.
        let is_of_event = |name: &&&str| {
            !["holdover", "event", "host", "number", "order", "at_ns", "source"].contains(*name)
        };
        let mut expected: Vec<_> =
            line::Field::NAMES.iter().filter(is_of_event).copied().chain(["message"]).collect();
        expected.sort_unstable();
        fields.sort_unstable();
        assert_eq!(fields, expected);
    }
}
