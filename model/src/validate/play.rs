//! Replay of a role's step on hypothetical inputs.
//!
//! A log records a role's events but not its inputs. The validator constructs candidate inputs, and
//! runs the real role on them.

use std::time::Duration;

use crate::design::Design;
use crate::design::asked::Asked;
use crate::lease::Timestamp;
use crate::role::{Actor, Context, Message, Output, Role, Signal};

/// A hypothetical input to a role.
#[derive(Clone, Debug)]
#[expect(clippy::large_enum_variant, reason = "inputs are few and mostly messages")]
pub(super) enum Input<R: Role> {
    Message(Actor, Message),
    Signal(Signal),
    /// A durable record, standing in for steps that are not replayed.
    Record(R::Record),
}

/// The time of a replayed step: before or after every deadline.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Clock {
    Early,
    Late,
}

/// Feeds `inputs` to a role in order, and returns its state and combined output.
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
            Input::Message(from, message) => role.receive(context, from, message, &mut output),
            Input::Signal(signal) => role.signal(context, signal, &mut output),
            Input::Record(record) => role.load(record),
        }
    }
    (role, output)
}
