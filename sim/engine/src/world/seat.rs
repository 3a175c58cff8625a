//! The interface through which the engine gives turns to a host's extra threads.

use std::any::Any;
use std::rc::Rc;

/// A handle on a thread that blocks until it gets a turn.
pub trait Seat: Send + Sync {
    /// Runs the thread at `place` until it yields. Returns `false` if it has exited.
    fn take_turn(&self, place: Place) -> bool;

    /// Yields the turn and waits for the next one. Only the thread itself calls this.
    fn rest(&self);

    /// Abandons the thread, which gets no further turn.
    fn leave_behind(&self);
}

/// A world and one of its hosts. It is handed from thread to thread together with the turn.
pub struct Place {
    /// The world's core. Its type is erased, because the core owns the seats.
    pub(super) core: Rc<dyn Any>,
    pub(super) host: usize,
}
