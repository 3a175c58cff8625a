//! Execution of one unobserved step of a role.
//!
//! A log has what roles say, not what they hear. So whoever explains an event makes up what the role may have heard,
//! and here the role takes that, by the code that runs everywhere else.

use std::time::Duration;

use crate::design::Design;
use crate::design::asked::Asked;
use crate::lease::Timestamp;
use crate::role::{Actor, Context, Message, Output, Role, Signal};

/// What reaches a role out of sight.
#[derive(Clone, Debug)]
#[expect(clippy::large_enum_variant, reason = "there are a few at a time, and most are messages")]
pub(super) enum Input<R: Role> {
    /// A message arrives.
    Hears(Actor, Message),
    /// A timer fires, or somebody does something to it.
    Gets(Signal),
    /// What it keeps is this by now, because of steps that are not part of this way.
    Keeps(R::Record),
}

/// Which time it is in a hidden step, as far as that matters: before every deadline, or after.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Clock {
    Early,
    Late,
}

/// What a role says and does under a design if it takes these inputs, one after the other.
pub(super) fn play<R: Role>(
    design: Asked<'_, Design>,
    mut role: R,
    clock: Clock,
    inputs: impl IntoIterator<Item = Input<R>>,
) -> (R, Output<R::Record>) {
    let context = Context {
        design,
        now: Timestamp { unix_ns: if clock == Clock::Early { 0 } else { u64::MAX } },
        lease_term: Duration::from_nanos(1),
        entropy: 0.into(),
    };
    let mut output = Output::default();
    for input in inputs {
        match input {
            Input::Hears(from, message) => role.receive(context, from, message, &mut output),
            Input::Gets(signal) => role.signal(context, signal, &mut output),
            Input::Keeps(record) => role.load(record),
        }
    }
    (role, output)
}
