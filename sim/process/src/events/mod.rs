//! Events and assertions in a program's output.

mod assertion;
mod history;
mod pattern;

use std::sync::Arc;

use holdover_engine::evidence::{EVIDENCE_IS_WHOLE, Evidence, Unsaid};
use holdover_engine::world::guest::Kernel;
use holdover_events::event::line::Read;
use holdover_logs::prose::ProseReader;
use holdover_logs::remnant::Remnant;
use holdover_logs::{Decoded, Decoder, Mapping, Problem, Record, read_event, same_name};
use serde_json::{Map, Value};

use crate::remark::Remark;
pub use assertion::{Assertion, AssertionKind};
use history::History;
pub use pattern::{EventPattern, PatternError};

type Event = (Evidence, Option<Arc<Unsaid>>);

/// A program's own events.
#[derive(Clone, Debug, Default)]
pub(crate) struct OwnEvents {
    pub(crate) patterns: Vec<EventPattern>,
    /// The names that rules use, if they are known.
    pub(crate) checked: Option<Vec<String>>,
}

/// Reads the output of one start of a program.
pub(crate) struct EventReader {
    /// Standard output and standard error.
    streams: [Stream; 2],
    mapping: Arc<Mapping>,
    own: OwnEvents,
}

struct Stream {
    decoder: Decoder,
    prose: ProseReader,
    history: History,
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
    pub(crate) fn new(kernel: &Kernel, mapping: &Arc<Mapping>, own: &OwnEvents) -> Self {
        for pattern in &own.patterns {
            kernel.show(&Remark::Pattern { text: pattern.to_string(), has_matched: false });
        }
        let streams = std::array::from_fn(|_| Stream {
            decoder: Decoder::new(Arc::clone(mapping)).with_literals(),
            prose: ProseReader::default(),
            history: History::default(),
        });
        Self { streams, mapping: Arc::clone(mapping), own: own.clone() }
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
            let text = String::from_utf8_lossy(line);
            let matches = self.match_patterns(kernel, *stream, &text);
            self.streams[*stream].history.push(text.into_owned());
            let names: Vec<_> = matches.iter().map(|(name, _)| name.as_str()).collect();
            self.decode(kernel, *stream, Some(line), &names, &mut batch);
            for (name, fields) in matches {
                batch.add(self.event_of_match(kernel, &name, fields));
            }
        }
        batch
    }

    /// Reports a record that a program left incomplete although it exited normally.
    pub(crate) fn finish(&mut self, kernel: &Kernel) -> Batch {
        let mut batch = Batch::default();
        for stream in 0..self.streams.len() {
            self.decode(kernel, stream, None, &[], &mut batch);
        }
        batch
    }

    /// The name and fields of each match. Of several patterns for one event, the first that matches counts.
    fn match_patterns(
        &mut self,
        kernel: &Kernel,
        stream: usize,
        line: &str,
    ) -> Vec<(String, Map<String, Value>)> {
        let mut all: Vec<(String, _)> = Vec::new();
        if self.own.patterns.is_empty() {
            return all;
        }
        let prose = self.streams[stream].prose.read(line);
        for pattern in &self.own.patterns {
            let matches = pattern.matches(&prose);
            if !matches.is_empty() {
                kernel.show(&Remark::Pattern { text: pattern.to_string(), has_matched: true });
            }
            if all.iter().all(|(name, _)| !same_name(name, &pattern.name)) {
                all.extend(matches.into_iter().map(|fields| (pattern.name.clone(), fields)));
            }
        }
        all
    }

    fn event_of_match(
        &self,
        kernel: &Kernel,
        name: &str,
        mut fields: Map<String, Value>,
    ) -> Result<Option<Event>, String> {
        let mut event = Ok(Some((Evidence::named(name, fields.clone()), None)));
        if self.mapping.event(name).is_some() && !self.mapping.ignores(name) {
            fields.insert("event".into(), name.into());
            let line = Value::Object(fields).to_string();
            Decoder::new(Arc::clone(&self.mapping)).push_line(line.as_bytes(), |decoded| {
                if let Decoded::Record(record) = decoded {
                    event = event_of(record, kernel, &self.mapping);
                }
            });
        }
        event
    }

    /// Decodes a line, or the end of the stream. Patterns have found the `matched` events in that line.
    fn decode(
        &mut self,
        kernel: &Kernel,
        stream: usize,
        line: Option<&[u8]>,
        matched: &[&str],
        batch: &mut Batch,
    ) {
        let (Stream { decoder, history, .. }, mapping) = (&mut self.streams[stream], &self.mapping);
        let (latest, mut unread) = (history.latest, Vec::new());
        let matched_in = |number| if number == latest { matched } else { &[] };
        let receive = |decoded: Decoded<'_>| match decoded {
            Decoded::Record(record) => {
                history.mark_read(record.line());
                let replaces = |name: &&str| {
                    let mapped = mapping.event(name).map_or(*name, |kind| kind.as_str());
                    record.event().is_none_or(|own| same_name(own, name) || own == mapped)
                };
                if !matched_in(record.line()).iter().any(replaces) {
                    batch.add(event_of(record, kernel, mapping));
                }
            }
            // Zeros mean lost data in a file, but not in a pipe.
            Decoded::Unread(number, problem) if !matches!(problem, Problem::Zeros(_)) => {
                unread.push((number, problem));
            }
            _ => {}
        };
        match line {
            Some(line) => decoder.push_line(line, receive),
            None => decoder.finish(receive),
        }
        for (number, problem) in unread {
            let remnant = history.unread_from(number).map(|text| Remnant::of(&text, mapping));
            if remnant.is_none_or(|remnant| self.own.may_need(&remnant, matched_in(number))) {
                let reason = match problem {
                    Problem::Unreadable(reason) => reason,
                    other => other.to_string(),
                };
                batch.refuse(format!("cannot read a line of output: {reason}"));
            }
        }
    }
}

impl OwnEvents {
    /// Whether unreadable text may hide an event that a rule checks, besides the `matched` ones.
    fn may_need(&self, remnant: &Remnant, matched: &[&str]) -> bool {
        if !matched.is_empty() && !remnant.has_event_key() {
            return false;
        }
        let may_hide = |name: &String| {
            if remnant.has_event_key() {
                remnant.may_name(name) && matched.iter().all(|own| !same_name(own, name))
            } else {
                self.patterns.iter().all(|pattern| !same_name(&pattern.name, name))
            }
        };
        remnant.may_be_built_in || self.checked.as_ref().is_none_or(|all| all.iter().any(may_hide))
    }
}

impl Batch {
    fn add(&mut self, event: Result<Option<Event>, String>) {
        match event {
            Ok(event) => self.events.extend(event),
            Err(problem) => self.refuse(problem),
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
