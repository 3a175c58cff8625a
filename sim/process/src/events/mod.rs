//! Events and assertions in a program's output.

mod assertion;

use std::sync::Arc;

use holdover_engine::evidence::{EVIDENCE_IS_WHOLE, Evidence, Unsaid};
use holdover_engine::world::guest::Kernel;
use holdover_events::event::line::Read;
use holdover_logs::{Decoded, Decoder, Mapping, Problem, Record, read_event};

pub use assertion::{Assertion, AssertionKind};

type Event = (Evidence, Option<Arc<Unsaid>>);

/// Reads the output of one start of a program.
pub(crate) struct EventReader {
    /// For standard output and standard error.
    decoders: [Decoder; 2],
    mapping: Arc<Mapping>,
}

/// The contents of some lines.
#[derive(Default)]
pub(crate) struct Batch {
    events: Vec<Event>,
    assertions: Vec<Assertion>,
    /// The first reason why an event could not be read.
    problem: Option<String>,
}

impl EventReader {
    pub(crate) fn new(mapping: &Arc<Mapping>) -> Self {
        let decoders = std::array::from_fn(|_| Decoder::new(Arc::clone(mapping)).with_literals());
        Self { decoders, mapping: Arc::clone(mapping) }
    }

    /// Reads lines, each with the index of its stream.
    pub(crate) fn read(&mut self, kernel: &Kernel, lines: &[(usize, Vec<u8>)]) -> Batch {
        let mut batch = Batch::default();
        for (stream, line) in lines {
            let (line, assertion) = assertion::split_off(line);
            match assertion {
                Ok(assertion) => batch.assertions.extend(assertion),
                Err(error) => batch.refuse(format!("invalid Antithesis assertion: {error}")),
            }
            self.decoders[*stream]
                .push_line(line, |decoded| batch.add(decoded, kernel, &self.mapping));
        }
        batch
    }

    /// Reports a record that a program left incomplete although it exited normally.
    pub(crate) fn finish(&mut self, kernel: &Kernel) -> Batch {
        let mut batch = Batch::default();
        for decoder in &mut self.decoders {
            decoder.finish(|decoded| batch.add(decoded, kernel, &self.mapping));
        }
        batch
    }
}

impl Batch {
    fn add(&mut self, decoded: Decoded<'_>, kernel: &Kernel, mapping: &Mapping) {
        match decoded {
            Decoded::Record(record) => match event_of(record, kernel, mapping) {
                Ok(event) => self.events.extend(event),
                Err(problem) => self.refuse(problem),
            },
            Decoded::Unread(_, Problem::Unreadable(reason)) => {
                self.refuse(format!("cannot read a line of output: {reason}"));
            }
            // Zeros mean lost data in a file, but not in a pipe.
            Decoded::Unread(_, problem) if !matches!(problem, Problem::Zeros(_)) => {
                self.refuse(format!("cannot read a line of output: {problem}"));
            }
            _ => {}
        }
    }

    fn refuse(&mut self, problem: String) {
        self.problem.get_or_insert(problem);
    }

    /// Passes the contents to rules and watchers. `last_output` is quoted for an unreadable event.
    pub(crate) fn deliver(self, kernel: &Kernel, last_output: impl FnOnce() -> String) {
        for assertion in &self.assertions {
            kernel.show(assertion);
            if assertion.is_reached {
                kernel.note_assertion();
            }
            if let Some(explanation) = assertion.violation() {
                kernel.fail_assertion(&assertion.message, explanation);
            }
        }
        if let Some(problem) = self.problem {
            kernel.fail(EVIDENCE_IS_WHOLE, problem + &last_output());
        }
        // A fault that one event triggers must not lose the others of the same write.
        for events in self.events.chunk_by(|one, next| one.1 == next.1) {
            kernel.emit(
                events.iter().map(|(event, _)| event.clone()).collect(),
                events[0].1.as_ref(),
            );
        }
    }
}

fn event_of(
    record: &Record<'_>,
    kernel: &Kernel,
    mapping: &Mapping,
) -> Result<Option<Event>, String> {
    if let Some(name) = record.custom_event() {
        let mut fields = record.to_json();
        fields.remove("event");
        // Some loggers put the whole message under `event`, and plans name events in their triggers.
        let name = if mapping.ignores(name) { name.into() } else { kernel.mask(name) };
        return Ok(Some((Evidence::named(&name, fields), None)));
    }
    let Some(fields) = record.fields() else { return Ok(None) };
    let Read { event, lacks } = read_event(&fields).map_err(|error| {
        format!("{error}; if the line is not a built-in event, list its name under `ignore` in the log mapping")
    })?;
    let unsaid = (!lacks.is_empty())
        .then(|| Arc::new(Unsaid { fields: lacks, source: "the program's output".into() }));
    Ok(Some((Evidence::Known(event), unsaid)))
}
