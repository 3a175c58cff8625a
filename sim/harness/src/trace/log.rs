//! Capture of the hosts' `tracing` output.

use std::cell::RefCell;
use std::fmt::{self, Write as _};
use std::sync::{Mutex, PoisonError};

use serde::{Deserialize, Serialize};
use tracing::field::{Field, Visit};
use tracing::level_filters::LevelFilter;
use tracing::span::{Attributes, Id, Record};
use tracing::{Event, Metadata, Subscriber, subscriber};

use super::Place;
use super::journal::{Journal, Note};
use crate::world;

/// A log line.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Log {
    /// The position in the trace.
    pub place: Place,
    /// The host that logged it.
    pub host: String,
    /// `ERROR`, `WARN` or `INFO`. More verbose levels are not recorded. For a program,
    /// `STDOUT` or `STDERR`.
    pub level: String,
    /// The message and its fields.
    pub text: String,
    /// The enclosing spans, outermost first.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub spans: Vec<String>,
}

/// Records this thread's logs in the journal until the thread ends.
pub(super) fn listen(journal: Journal) {
    let listener = Listener { journal, spans: Mutex::default() };
    // The thread belongs to this run, so the subscriber is never removed.
    std::mem::forget(subscriber::set_default(listener));
}

struct Listener {
    journal: Journal,
    /// The text of each span, by id.
    spans: Mutex<Vec<String>>,
}

thread_local! {
    /// The spans that this thread has entered.
    static ENTERED: RefCell<Vec<u64>> = const { RefCell::new(Vec::new()) };
}

impl Listener {
    fn spans<R>(&self, f: impl FnOnce(&mut Vec<String>) -> R) -> R {
        f(&mut self.spans.lock().unwrap_or_else(PoisonError::into_inner))
    }
}

impl Subscriber for Listener {
    fn enabled(&self, metadata: &Metadata<'_>) -> bool {
        // Emitted events are also logged, but the trace already has them.
        let target = metadata.target();
        let is_evidence = target == "holdover" || target.starts_with("holdover::");
        *metadata.level() <= LevelFilter::INFO && !is_evidence
    }

    fn max_level_hint(&self) -> Option<LevelFilter> {
        Some(LevelFilter::INFO)
    }

    fn new_span(&self, span: &Attributes<'_>) -> Id {
        let mut line = Line(span.metadata().name().to_owned());
        span.record(&mut line);
        self.spans(|spans| {
            spans.push(line.0);
            Id::from_u64(spans.len() as u64)
        })
    }

    fn record(&self, span: &Id, values: &Record<'_>) {
        self.spans(|spans| {
            let mut line = Line(std::mem::take(&mut spans[place(span)]));
            values.record(&mut line);
            spans[place(span)] = line.0;
        });
    }

    fn record_follows_from(&self, _: &Id, _: &Id) {}

    fn event(&self, event: &Event<'_>) {
        let Some((at_ns, host)) = world::witness() else { return };
        let mut line = Line(String::new());
        event.record(&mut line);
        let spans = self.spans(|spans| {
            let name = |id: &u64| spans[place(&Id::from_u64(*id))].clone();
            ENTERED.with_borrow(|entered| entered.iter().map(name).collect())
        });
        let (level, text) = (event.metadata().level().to_string(), line.0.trim().to_owned());
        self.journal.note(at_ns, Note::Log { host: host.to_string(), level, text, spans });
    }

    fn enter(&self, span: &Id) {
        ENTERED.with_borrow_mut(|entered| entered.push(span.into_u64()));
    }

    fn exit(&self, span: &Id) {
        ENTERED.with_borrow_mut(|entered| {
            let last = entered.iter().rposition(|entered| *entered == span.into_u64());
            last.map(|last| entered.remove(last));
        });
    }
}

fn place(span: &Id) -> usize {
    usize::try_from(span.into_u64() - 1).expect("span ids come from indices")
}

/// Formats the message, followed by the other fields as `name=value`.
struct Line(String);

impl Visit for Line {
    fn record_debug(&mut self, field: &Field, value: &dyn fmt::Debug) {
        let _ = match field.name() {
            "message" => write!(self.0, "{value:?}"),
            name => write!(self.0, " {name}={value:?}"),
        };
    }
}

#[cfg(test)]
mod tests {
    #[test]
    fn a_log_line_has_its_fields_and_spans() -> Result<(), crate::plan::PlanError> {
        let shop = crate::system("shop", |world| {
            world.client("buyer", || async {
                let _entered = tracing::info_span!("buys", what = "bread").entered();
                tracing::warn!(cents = 300, "that is dear");
            });
        });
        let trace = crate::trace::Trace::of(&shop.into(), &crate::search::quiet(().into()))?;
        let log = &trace.logs[0];
        assert_eq!((log.host.as_str(), log.level.as_str()), ("buyer", "WARN"));
        assert_eq!(log.text, "that is dear cents=300");
        assert_eq!(log.spans, [r#"buys what="bread""#]);
        Ok(())
    }
}
