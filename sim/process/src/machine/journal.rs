//! Records a start-up's calls into the engine, so that they can be repeated without the program.
//!
//! Repeating them rebuilds the simulated sockets and files, and fires the same triggers. If an answer
//! differs, the real program catches up on the answers so far, and the engine sees no call twice.

use std::any::Any;
use std::cell::RefCell;
use std::collections::VecDeque;
use std::sync::Arc;

use holdover_engine::world::guest::Kernel;

/// About the memory of one call, without the data that it writes.
const CALL_BYTES: u64 = 128;

thread_local! {
    /// Each host has a thread of its own.
    static STATE: RefCell<State> = const { RefCell::new(State::Off) };
}

enum State {
    Off,
    Recording(Journal),
    CatchingUp(Answers),
}

/// The answers that the engine has given to calls which the real program has yet to make.
pub(crate) struct Answers(VecDeque<Box<dyn Any>>);

/// The calls of one turn.
#[derive(Clone, Default)]
pub(crate) struct Journal {
    calls: Vec<Arc<dyn Recorded>>,
    pub(crate) size_bytes: u64,
    /// Whether a call was made that cannot be repeated.
    pub(crate) has_gap: bool,
    /// Whether a call triggered a fault that stops threads.
    pub(crate) is_disturbed: bool,
}

pub(crate) trait Value: Clone + PartialEq + Send + Sync + 'static {}

impl<T: Clone + PartialEq + Send + Sync + 'static> Value for T {}

trait Recorded: Send + Sync {
    fn answer(&self) -> Box<dyn Any>;

    /// Makes the call again. Returns the new answer if it differs.
    fn repeat(&self, kernel: &Kernel) -> Option<Box<dyn Any>>;
}

impl<T: Value, F: Fn(&Kernel) -> T + Send + Sync> Recorded for (F, T) {
    fn answer(&self) -> Box<dyn Any> {
        Box::new(self.1.clone())
    }

    fn repeat(&self, kernel: &Kernel) -> Option<Box<dyn Any>> {
        let answer = self.0(kernel);
        if answer == self.1 { None } else { Some(Box::new(answer)) }
    }
}

/// Whether the world keeps threads from running. That is never so while a program catches up.
pub(crate) fn is_disturbed(kernel: &Kernel) -> bool {
    !kernel.can_run() || !kernel.partial_freezes().is_empty()
}

/// Makes a call that a start-up may contain.
pub(crate) fn consult<T: Value>(
    kernel: &Kernel,
    call: impl Fn(&Kernel) -> T + Send + Sync + 'static,
) -> T {
    let given = STATE.with_borrow_mut(|state| match state {
        State::CatchingUp(answers) => answers.0.pop_front(),
        State::Off | State::Recording(_) => None,
    });
    match given.map(<Box<dyn Any>>::downcast) {
        Some(Ok(answer)) => return *answer,
        // The program is not deterministic, which the confirmation of a failure reveals.
        Some(Err(_)) => _ = stop(),
        None => {}
    }
    let answer = call(kernel);
    amend(|journal| {
        journal.calls.push(Arc::new((call, answer.clone())));
        journal.size_bytes += CALL_BYTES;
        journal.is_disturbed |= is_disturbed(kernel);
    });
    answer
}

/// Changes the journal that is being recorded, if there is one.
pub(crate) fn amend(change: impl FnOnce(&mut Journal)) {
    STATE.with_borrow_mut(|state| {
        if let State::Recording(journal) = state {
            change(journal);
        }
    });
}

/// Adds the following calls to `journal`, until [`stop`].
pub(crate) fn record(journal: Journal) {
    STATE.set(State::Recording(journal));
}

/// Ends recording or catching up.
pub(crate) fn stop() -> Journal {
    match STATE.replace(State::Off) {
        State::Recording(journal) => journal,
        State::Off | State::CatchingUp(_) => Journal::default(),
    }
}

/// Answers the next calls without the engine.
pub(crate) fn catch_up(answers: Answers) {
    STATE.set(State::CatchingUp(answers));
}

pub(crate) fn is_catching_up() -> bool {
    STATE.with_borrow(|state| matches!(state, State::CatchingUp(answers) if !answers.0.is_empty()))
}

impl Journal {
    /// Repeats the calls, up to the first that has another answer or triggers a fault.
    pub(crate) fn replay(&self, kernel: &Kernel) -> Result<(), Answers> {
        for (index, call) in self.calls.iter().enumerate() {
            let other = call.repeat(kernel);
            if let Some(last) = other.or_else(|| is_disturbed(kernel).then(|| call.answer())) {
                let earlier = self.calls[..index].iter().map(|call| call.answer());
                return Err(Answers(earlier.chain([last]).collect()));
            }
        }
        Ok(())
    }

    pub(crate) fn answers(&self) -> Answers {
        Answers(self.calls.iter().map(|call| call.answer()).collect())
    }

    /// Runs a whole turn that the engine has seen.
    pub(crate) fn catch_up_during(&self, turn: impl FnOnce()) {
        let mut answers = self.answers();
        // The program is still behind after its last call.
        answers.0.push_back(Box::new(()));
        catch_up(answers);
        turn();
        stop();
    }
}
