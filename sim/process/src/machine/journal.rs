//! Records a program's calls into the engine, so that they can be repeated without the program.
//!
//! Repeating them rebuilds the simulated sockets and files, and fires the same triggers. If an answer
//! differs, the real program catches up on the answers so far, and the engine sees no call twice.
//!
//! A call passes two layers on its way to the engine, and either can record or answer it. The first belongs to
//! a start-up, and the second to the host's whole life. The second sees the same calls whether a start-up runs
//! or is replayed, so a life does not depend on the boot images that exist.

use std::cell::RefCell;
use std::thread::LocalKey;

use holdover_engine::world::guest::Kernel;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

thread_local! {
    // Each host has a thread of its own.
    static STARTUP: RefCell<Option<Cursor>> = const { RefCell::new(None) };
    static LIFE: RefCell<Option<Cursor>> = const { RefCell::new(None) };
}

/// The first byte of the one question whose argument may vary: the serial of a thread in a boot image.
const SHOW_TURN_TAG: u8 = 0;

/// The most that a life records of one step. Adopting a file takes its whole contents.
const STEP_BYTES_MAX: usize = 16 << 20;

/// Asks an encoded question, and returns the encoded answer.
pub(crate) type Repeat = fn(&Kernel, &[u8]) -> Vec<u8>;

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Layer {
    Startup,
    Life,
}

/// What the world allows the host's threads to do. Only a call can change that within a turn.
#[derive(Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(crate) enum Condition {
    #[default]
    Running,
    Stopped,
    /// A fault has frozen a thread or a process. A journal does not say which.
    PartlyFrozen,
}

/// The calls of one turn.
#[derive(Clone, Default, PartialEq, Serialize, Deserialize)]
pub(crate) struct Journal {
    #[serde(with = "serde_bytes")]
    entries: Vec<u8>,
    /// The worst condition after any of them.
    pub(crate) condition: Condition,
    /// Whether later calls are missing, because they would have exceeded [`STEP_BYTES_MAX`].
    pub(crate) is_cut: bool,
}

#[derive(Serialize, Deserialize)]
struct Entry<'a> {
    #[serde(with = "serde_bytes")]
    question: &'a [u8],
    #[serde(with = "serde_bytes")]
    answer: &'a [u8],
    condition: Condition,
}

/// What follows the calls that a layer was given.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Then {
    /// Later calls reach the engine, and join the journal.
    Record,
    /// Later calls reach the engine.
    Pass,
    /// The turn is over: the engine has seen all of it, and has moved on.
    End,
}

struct Cursor {
    journal: Journal,
    /// The offset of the first call that the program has yet to make.
    position: usize,
    /// The condition after the call before it.
    condition: Condition,
    then: Then,
    has_strayed: bool,
}

pub(super) fn encode<T: Serialize>(value: &T) -> Vec<u8> {
    postcard::to_stdvec(value).expect("calls consist of plain data")
}

impl Condition {
    fn of(kernel: &Kernel) -> Self {
        if !kernel.partial_freezes().is_empty() {
            Self::PartlyFrozen
        } else if kernel.can_run() {
            Self::Running
        } else {
            Self::Stopped
        }
    }
}

impl Layer {
    fn cursor(self) -> &'static LocalKey<RefCell<Option<Cursor>>> {
        match self {
            Self::Startup => &STARTUP,
            Self::Life => &LIFE,
        }
    }

    /// Answers the next calls from `journal`, without the engine. The turn began in `condition`.
    pub(crate) fn catch_up(self, journal: Journal, condition: Condition, then: Then) {
        self.cursor().set(Some(Cursor {
            journal,
            position: 0,
            condition,
            then,
            has_strayed: false,
        }));
    }

    /// Adds the following calls to `journal`.
    pub(crate) fn record(self, journal: Journal) {
        let position = journal.entries.len();
        let condition = Condition::Running;
        let cursor =
            Cursor { journal, position, condition, then: Then::Record, has_strayed: false };
        self.cursor().set(Some(cursor));
    }

    /// Ends recording or catching up. Returns `None` unless the program has made exactly the calls that it was given.
    pub(crate) fn stop(self) -> Option<Journal> {
        let cursor = self.cursor().take()?;
        let is_faithful = !cursor.has_strayed && cursor.position == cursor.journal.entries.len();
        is_faithful.then_some(cursor.journal)
    }

    fn answer(self, question: &[u8]) -> Option<(Vec<u8>, Condition)> {
        self.cursor().with_borrow_mut(|cursor| {
            let cursor = cursor.as_mut().filter(|cursor| cursor.is_behind())?;
            let next = cursor.journal.entry_at(cursor.position);
            let next = next.filter(|(entry, _)| match self {
                // A start-up that differs is not deterministic, which the confirmation of a failure reveals.
                Self::Startup => entry.question[0] == question[0],
                Self::Life if question[0] == SHOW_TURN_TAG => entry.question[0] == SHOW_TURN_TAG,
                Self::Life => entry.question == question,
            });
            let Some((entry, end)) = next else {
                cursor.has_strayed = true;
                return None;
            };
            cursor.position = end;
            cursor.condition = entry.condition;
            Some((entry.answer.to_vec(), entry.condition))
        })
    }

    fn note(self, entry: &Entry<'_>) {
        self.cursor().with_borrow_mut(|cursor| {
            if let Some(cursor) = cursor.as_mut().filter(|cursor| cursor.then == Then::Record) {
                let size_bytes =
                    cursor.journal.entries.len() + entry.question.len() + entry.answer.len();
                if self == Self::Life && size_bytes > STEP_BYTES_MAX {
                    cursor.journal.is_cut = true;
                    cursor.then = Then::Pass;
                    return;
                }
                cursor.journal.push(entry);
                cursor.position = cursor.journal.entries.len();
            }
        });
    }
}

impl Cursor {
    fn is_behind(&self) -> bool {
        !self.has_strayed && (self.position < self.journal.entries.len() || self.then == Then::End)
    }
}

/// The condition that a program has reached, if it is behind the engine.
fn past_condition() -> Option<Condition> {
    if STARTUP.with_borrow(|cursor| cursor.as_ref().is_some_and(Cursor::is_behind)) {
        return Some(Condition::Running);
    }
    LIFE.with_borrow(|cursor| {
        let cursor = cursor.as_ref()?;
        // The run is void, so the turn may as well end.
        let stopped = cursor.has_strayed.then_some(Condition::Stopped);
        stopped.or(cursor.is_behind().then_some(cursor.condition))
    })
}

/// The condition at the point that the program has reached.
pub(crate) fn condition(kernel: &Kernel) -> Condition {
    past_condition().unwrap_or_else(|| Condition::of(kernel))
}

/// Whether any of the host's threads may run at that point.
pub(crate) fn can_run(kernel: &Kernel) -> bool {
    past_condition().map_or_else(|| kernel.can_run(), |past| past == Condition::Running)
}

pub(crate) fn is_catching_up() -> bool {
    past_condition().is_some()
}

/// Makes a call. `question` must describe all that `ask` depends on.
pub(super) fn consult<T: Serialize + DeserializeOwned>(
    kernel: &Kernel,
    question: &impl Serialize,
    ask: impl FnOnce() -> T,
) -> T {
    if STARTUP.with_borrow(Option::is_none) && LIFE.with_borrow(Option::is_none) {
        return ask();
    }
    let mut fresh = None;
    let (answer, _) = relay(kernel, &encode(question), || encode(fresh.insert(ask())));
    fresh.unwrap_or_else(|| postcard::from_bytes(&answer).expect("the question decides the type"))
}

/// Passes a question through both layers.
fn relay(kernel: &Kernel, question: &[u8], ask: impl FnOnce() -> Vec<u8>) -> (Vec<u8>, Condition) {
    if let Some(given) = Layer::Startup.answer(question) {
        return given;
    }
    let (answer, condition) = Layer::Life.answer(question).unwrap_or_else(|| {
        let answer = ask();
        let condition = Condition::of(kernel);
        Layer::Life.note(&Entry { question, answer: &answer, condition });
        (answer, condition)
    });
    Layer::Startup.note(&Entry { question, answer: &answer, condition });
    (answer, condition)
}

impl Journal {
    pub(crate) fn size_bytes(&self) -> u64 {
        self.entries.len() as u64
    }

    /// The entry at an offset, and the offset of the next.
    fn entry_at(&self, position: usize) -> Option<(Entry<'_>, usize)> {
        let (entry, rest) = postcard::take_from_bytes(self.entries.get(position..)?).ok()?;
        Some((entry, self.entries.len() - rest.len()))
    }

    fn push(&mut self, entry: &Entry<'_>) {
        postcard::to_io(entry, &mut self.entries).expect("a vector takes any amount");
        self.condition = self.condition.max(entry.condition);
    }

    /// Whether this journal begins with the calls and answers of another.
    pub(crate) fn starts_with(&self, other: &Self) -> bool {
        self.entries.starts_with(&other.entries)
    }

    /// Repeats the calls after those of `done`, with which this journal must start, and adds each to `done`. Stops
    /// after the first that has another answer or condition. Returns whether there was none.
    pub(crate) fn replay(&self, kernel: &Kernel, repeat: Repeat, done: &mut Self) -> bool {
        while let Some((recorded, _)) = self.entry_at(done.entries.len()) {
            let question = recorded.question;
            let (answer, condition) = relay(kernel, question, || repeat(kernel, question));
            done.push(&Entry { question, answer: &answer, condition });
            if answer != recorded.answer || condition != recorded.condition {
                return false;
            }
        }
        true
    }
}
