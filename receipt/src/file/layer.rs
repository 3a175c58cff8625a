//! Formatting of `tracing` events as receipt lines.

use std::fmt::{self, Write as _};
use std::io::Write as _;
use std::sync::Arc;
use std::time::{SystemTime, UNIX_EPOCH};

use tracing::field::{Field, Visit};
use tracing::{Event, Subscriber};
use tracing_subscriber::layer::{Context, Layer};

use super::Open;
use crate::TARGET;

/// A layer that writes events with the target [`holdover`](TARGET) to a file and ignores all
/// others.
pub struct ReceiptLayer {
    file: Arc<Open>,
    host: Arc<str>,
}

impl ReceiptLayer {
    pub(super) fn new(file: Arc<Open>, host: Arc<str>) -> Self {
        Self { file, host }
    }
}

impl<S: Subscriber> Layer<S> for ReceiptLayer {
    fn on_event(&self, event: &Event<'_>, _: Context<'_, S>) {
        let place = event.metadata();
        if place.target() != TARGET {
            return;
        }
        let since_1970 = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
        let mut line = Line(Vec::with_capacity(512));
        line.text("host", &self.host);
        line.plain("at_ns", since_1970.as_nanos());
        if let (Some(file), Some(number)) = (place.file(), place.line()) {
            line.text("source", format_args!("{file}:{number}"));
        }
        event.record(&mut line);
        self.file.0.push(&line.0);
    }
}

/// The fields of a line, each after a comma.
struct Line(Vec<u8>);

impl Line {
    fn name(&mut self, name: &str) {
        // The message is the event name.
        let name = if name == "message" { "event" } else { name };
        self.0.push(b',');
        self.escaped(name);
        self.0.push(b':');
    }

    fn plain(&mut self, name: &str, value: impl fmt::Display) {
        self.name(name);
        let _ = write!(self.0, "{value}");
    }

    fn text(&mut self, name: &str, text: impl fmt::Display) {
        self.name(name);
        let mut written = String::new();
        let _ = write!(written, "{text}");
        self.escaped(&written);
    }

    fn escaped(&mut self, text: &str) {
        serde_json::to_writer(&mut self.0, text).expect("writing to memory cannot fail");
    }
}

impl Visit for Line {
    fn record_debug(&mut self, field: &Field, value: &dyn fmt::Debug) {
        self.text(field.name(), format_args!("{value:?}"));
    }

    fn record_str(&mut self, field: &Field, value: &str) {
        self.text(field.name(), value);
    }

    fn record_u64(&mut self, field: &Field, value: u64) {
        self.plain(field.name(), value);
    }

    fn record_i64(&mut self, field: &Field, value: i64) {
        self.plain(field.name(), value);
    }

    fn record_bool(&mut self, field: &Field, value: bool) {
        self.plain(field.name(), value);
    }
}
