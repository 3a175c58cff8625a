//! State shapes: an abstraction that keeps only the relative values of counters.
//!
//! Attempts, epochs, request counts and time grow without bound in an infinite run, so no state
//! repeats. Roles only compare these counters, so a shape keeps each one's distance from the
//! newest.
//!
//! Shapes are parsed from `Debug` output, in which a type or field name precedes each number.
//! Renaming one of those requires a change to [`MARKS`].

use std::fmt;
use std::hash::{BuildHasher, BuildHasherDefault};
use std::sync::Arc;

use crate::check::component::{LEASE_TERM, shared_clock};
use crate::check::intern::{QuickHasher, QuickMap, mix};
use crate::check::space::{LINK_BITS, Space, link};

/// Counters that are at least this far behind the newest are treated as equal.
const DISTANCE_MAX: u64 = 3;

/// The text that precedes each kind of counter.
const MARKS: &[(&str, Kind)] = &[
    ("AttemptId(", Kind::Attempt),
    ("Epoch(", Kind::Epoch),
    ("unix_ns: ", Kind::Time),
    ("requests: ", Kind::Request),
    ("request_number: ", Kind::Ignored),
    // Every agent has one task here.
    ("TaskTimeout(0, ", Kind::Ignored),
    ("call_id: ", Kind::Ignored),
    ("tries: ", Kind::Ignored),
    ("draws: ", Kind::Ignored),
];

/// The kind of a counter.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Kind {
    Attempt,
    Epoch,
    Time,
    /// A request count, which selects the next worker.
    Request,
    /// A value that only needs to be unique, and is ignored.
    Ignored,
}

/// A hash of constant text, or a counter.
#[derive(Debug)]
enum Piece {
    Text(u64),
    Number(Kind, u64),
}

/// The newest of each counter in a state.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct Frame {
    attempt: u64,
    epoch: u64,
    tick: u8,
    workers: u8,
}

/// A value split into text and counters.
#[derive(Debug)]
struct Outline(Vec<Piece>);

impl Outline {
    fn of(value: &dyn fmt::Debug) -> Self {
        let text = format!("{value:?}");
        let hash = |text: &str| BuildHasherDefault::<QuickHasher>::default().hash_one(text);
        let (mut pieces, mut start) = (Vec::new(), 0);
        // Every mark ends with one of these bytes.
        for (last, _) in text.bytes().enumerate().filter(|(_, byte)| matches!(byte, b'(' | b' ')) {
            let (before, rest) = text.split_at(last + 1);
            let Some((_, kind)) = MARKS.iter().find(|(mark, _)| before.ends_with(mark)) else {
                continue;
            };
            let end = rest.find([',', ')', '}', ' ']).unwrap_or(rest.len());
            pieces.push(Piece::Text(hash(before.get(start..).unwrap_or_default())));
            if *kind != Kind::Ignored {
                pieces.push(Piece::Number(*kind, rest[..end].parse().unwrap_or(0)));
            }
            start = before.len() + end;
        }
        pieces.push(Piece::Text(hash(&text[start..])));
        Self(pieces)
    }

    fn newest(&self, wanted: Kind) -> u64 {
        let numbers = self.0.iter().filter_map(|piece| match piece {
            Piece::Number(kind, number) if *kind == wanted => Some(*number),
            _ => None,
        });
        numbers.max().unwrap_or(0)
    }

    fn shape(&self, frame: Frame) -> u64 {
        // Zero means unset, and stays distinct from every distance.
        let behind = |newest: u64, number: u64| match number {
            0 => 0,
            number => 1 + newest.saturating_sub(number).min(DISTANCE_MAX),
        };
        self.0.iter().fold(0, |hash, piece| {
            let word = match piece {
                Piece::Text(text) => *text,
                Piece::Number(Kind::Attempt, number) => behind(frame.attempt, *number),
                Piece::Number(Kind::Epoch, number) => behind(frame.epoch, *number),
                Piece::Number(Kind::Request, number) => number % u64::from(frame.workers),
                Piece::Number(_, time_ns) => {
                    let term_ns = u64::try_from(LEASE_TERM.as_nanos()).unwrap_or(u64::MAX);
                    let now = shared_clock(frame.tick).unix_ns / term_ns;
                    // The number of terms remaining, or 0 if the time has passed.
                    (*time_ns / term_ns).saturating_sub(now)
                }
            };
            mix(hash.rotate_left(9), word)
        })
    }
}

/// Computes shapes, parsing each interned value once.
pub(crate) struct Shapes<'a> {
    space: &'a Space,
    components: QuickMap<u32, Arc<Outline>>,
    letters: QuickMap<u32, Arc<Outline>>,
    signals: QuickMap<u32, Arc<Outline>>,
}

impl<'a> Shapes<'a> {
    pub(crate) fn new(space: &'a Space) -> Self {
        let (components, letters, signals) = Default::default();
        Self { space, components, letters, signals }
    }

    fn component(&mut self, number: u32) -> Arc<Outline> {
        let space = self.space;
        let outline = || Arc::new(Outline::of(&*space.components.value(number)));
        Arc::clone(self.components.entry(number).or_insert_with(outline))
    }

    fn letter(&mut self, number: u32) -> Arc<Outline> {
        let space = self.space;
        let outline = || Arc::new(Outline::of(&*space.letter(number)));
        Arc::clone(self.letters.entry(number >> LINK_BITS).or_insert_with(outline))
    }

    /// The newest of each counter in a state.
    pub(crate) fn frame(&mut self, state: &[u32]) -> Frame {
        let space = self.space;
        let components = state[..space.slots()].iter().copied();
        let mut outlines: Vec<_> = components.map(|number| self.component(number)).collect();
        outlines.extend(state[space.head()..].iter().map(|letter| self.letter(*letter)));
        let newest = |kind| outlines.iter().map(|outline| outline.newest(kind)).max().unwrap_or(0);
        let tick = space.remaining_of(state).tick;
        let workers = space.system.bounds().workers;
        Frame { attempt: newest(Kind::Attempt), epoch: newest(Kind::Epoch), tick, workers }
    }

    /// A hash of the state's shape.
    pub(crate) fn of(&mut self, state: &[u32]) -> u64 {
        let (space, frame) = (self.space, self.frame(state));
        // Early attempts stay distinct from later ones.
        let mut hash = mix(frame.attempt.min(DISTANCE_MAX), 1);
        for number in &state[..space.slots()] {
            hash = mix(hash.rotate_left(17), self.component(*number).shape(frame));
        }
        // Messages are already sorted by link.
        state[space.head()..]
            .iter()
            .fold(hash, |hash, letter| mix(hash.rotate_left(23), self.of_letter(*letter, frame)))
    }

    /// A hash of a message's shape and link.
    pub(crate) fn of_letter(&mut self, letter: u32, frame: Frame) -> u64 {
        mix(self.letter(letter).shape(frame), u64::from(link(letter)))
    }

    /// A hash of an armed signal's shape.
    pub(crate) fn of_signal(&mut self, signal: u32, frame: Frame) -> u64 {
        let space = self.space;
        let outline = || Arc::new(Outline::of(&*space.signal(signal)));
        self.signals.entry(signal).or_insert_with(outline).shape(frame)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::identity::AttemptId;
    use crate::lease::Epoch;
    use crate::role::worker::Stage;

    fn shape(value: &dyn fmt::Debug, attempt: u64, epoch: u64) -> u64 {
        Outline::of(value).shape(Frame { attempt, epoch, tick: 0, workers: 2 })
    }

    #[test]
    fn counters_that_have_grown_together_have_the_same_shape() {
        let pair = |attempt, epoch| (Stage::InFlight(AttemptId(attempt)), Epoch(epoch));
        assert_eq!(shape(&pair(7, 3), 8, 3), shape(&pair(9, 12), 10, 12));
        assert_ne!(shape(&pair(7, 3), 8, 3), shape(&pair(8, 3), 8, 3), "the newest is distinct");
        assert_ne!(shape(&pair(7, 3), 8, 3), shape(&pair(7, 2), 8, 3));
        assert_ne!(shape(&AttemptId(0), 1, 0), shape(&AttemptId(1), 2, 0), "zero is distinct");
        // Counters far behind the newest are equal.
        assert_eq!(shape(&pair(1, 1), 20, 20), shape(&pair(9, 9), 20, 20));
    }
}
