//! Batched reading of one source. Parsing and checking take turns, to suit the instruction cache.

use holdover_logs::lenient;
use holdover_logs::logged::Logged;
use holdover_model::event::Event;
use holdover_model::event::line::{Field, Value};
use holdover_model::identity::AttemptId;

use crate::findings::Findings;
use crate::line::{Given, Host, Line};
use crate::repeats::{Delivery, Repeats};
use crate::source::{Next, Place, Source};

const BATCH_LINES: usize = 16;

/// Storage for one line, which each batch overwrites in place.
#[derive(Debug)]
struct Slot {
    /// The merge key.
    turn: u64,
    /// Whether the line was neither refused nor repeated.
    is_valid: bool,
    line: Line,
}

impl Slot {
    fn empty() -> Self {
        let line = Line {
            place: Place { source: 0, line: 0 },
            index: 0,
            host: Host(0),
            number: Given::default(),
            order: Given::default(),
            at_ns: Given::default(),
            may_be_repeat: false,
            logged: Logged::default(),
            event: Event::OutcomeUnknown { operation_id: "".into(), attempt_id: AttemptId(0) },
        };
        Self { turn: 0, is_valid: false, line }
    }

    fn line(&self) -> Option<&Line> {
        self.is_valid.then_some(&self.line)
    }
}

/// The lines that were read from a source but not yet checked.
#[derive(Debug)]
pub(crate) struct ReadAhead {
    /// The index of the source.
    place: usize,
    slots: Vec<Slot>,
    filled: usize,
    taken: usize,
    events: u64,
    /// The host of the last line, which is usually that of the next.
    host: Host,
    /// The host of lines that name none.
    file: Host,
    turn: u64,
    /// Whether every line so far had an `order`, and none a lower one than the line before.
    pub(crate) is_ordered: bool,
}

impl ReadAhead {
    pub(crate) fn new(place: usize, file: Host) -> Self {
        let slots = std::iter::repeat_with(Slot::empty).take(BATCH_LINES).collect();
        Self {
            place,
            slots,
            filled: 0,
            taken: 0,
            events: 0,
            host: file,
            file,
            turn: 0,
            is_ordered: true,
        }
    }

    /// Takes the next line, and returns it unless it was refused or repeated.
    pub(crate) fn take(&mut self) -> Option<&Line> {
        self.taken += 1;
        self.slots[..self.filled].get(self.taken - 1)?.line()
    }

    /// Returns the lines of the batch, if none has been taken yet.
    pub(crate) fn new_batch(&self) -> Option<impl Iterator<Item = &Line>> {
        (self.taken == 0).then(|| self.slots[..self.filled].iter().filter_map(Slot::line))
    }

    /// Returns the merge key of the next line.
    pub(crate) fn turn(&self) -> Option<u64> {
        self.slots[..self.filled].get(self.taken).map(|slot| slot.turn)
    }

    /// Reads a batch if no line is left. Returns whether the source is idle but has not ended.
    pub(crate) fn read_on(
        &mut self,
        source: &mut dyn Source,
        findings: &mut Findings,
        repeats: &mut Repeats,
    ) -> bool {
        if self.taken < self.filled {
            return false;
        }
        (self.filled, self.taken) = (0, 0);
        for Slot { turn, is_valid, line } in &mut self.slots {
            let next = source.next();
            let (number, fields) = match &next {
                Next::Line(number, fields) => (*number, fields),
                Next::Later => break,
                Next::End => return false,
            };
            self.filled += 1;
            (*turn, *is_valid) = (self.turn, false);
            line.place = Place { source: self.place, line: number };
            findings.report.counts.lines += 1;
            line.logged = match lenient::parse_into(fields, &mut line.event) {
                Ok(logged) => logged,
                Err(refusal) => {
                    findings.refuse(line.place, refusal.error);
                    let Some(partial) = refusal.partial else { continue };
                    line.event = partial.event;
                    partial.logged
                }
            };
            self.host = match fields.get(Field::Host) {
                Some(Value::Text(name)) if findings.is_host(self.host, name) => self.host,
                Some(Value::Text(name)) => findings.host(name),
                Some(Value::Number(number)) => findings.host(&number.to_string()),
                _ => self.file,
            };
            let number = |field| fields.get(field).and_then(Value::number);
            let (order, at_ns) = (number(Field::Order), number(Field::AtNs));
            self.events += 1;
            (line.index, line.host) = (self.events, self.host);
            line.number = number(Field::Number).into();
            (line.order, line.at_ns) = (order.into(), at_ns.into());
            let delivery = repeats.classify(line, self.host != self.file);
            if delivery == Delivery::Repeat {
                findings.report.counts.repeated += 1;
                continue;
            }
            *is_valid = true;
            line.may_be_repeat = delivery == Delivery::Ambiguous;
            findings.observe(line);
            *turn = order.or(at_ns).unwrap_or(self.turn);
            self.is_ordered &= order.is_some() && *turn >= self.turn;
            self.turn = *turn;
        }
        self.filled == 0
    }
}
