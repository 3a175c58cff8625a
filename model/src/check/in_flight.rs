//! Message tracking for counterexamples.
//!
//! The search knows only which messages are in flight. Replaying a run recovers when each was sent.

use std::collections::BTreeMap;

use crate::check::action::Action;
use crate::check::space::{Space, receiver};
use crate::role::{Actor, Signal};

/// A message, and when it was sent.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Post {
    /// The message's kind.
    pub kind: &'static str,
    /// The sender.
    pub from: Actor,
    /// The receiver.
    pub to: Actor,
    /// The index of the step that sent it, or `None` if it is part of the initial state.
    pub sent_at: Option<usize>,
    /// Its position among this sender's messages of the same kind, starting at 1.
    pub nth: u64,
}

/// The action of a step.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Happening {
    /// A message is delivered.
    Delivery {
        /// The message.
        post: Post,
        /// Whether a duplicate stays in flight.
        is_doubled: bool,
    },
    /// A message is lost.
    Loss(Post),
    /// A timer fires, or an external stimulus occurs.
    Signal(Signal),
    /// The actor crashes and restarts.
    Crash,
    /// All clocks advance by one lease term.
    Term,
    /// The authority is backed up.
    BackUp,
    /// The authority is restored from its backup.
    Restore,
}

/// The messages in flight, in the order in which they were sent.
#[derive(Clone, Default)]
pub(crate) struct InFlight {
    posts: Vec<(u32, Post)>,
    sent: BTreeMap<(Actor, &'static str), u64>,
}

impl InFlight {
    pub(crate) fn send(&mut self, space: &Space, letters: &[u32], sent_at: Option<usize>) {
        for number in letters {
            let letter = space.letter(*number);
            let kind = letter.message.kind();
            let from = space.system.speaker(usize::from(letter.from), &letter.message);
            let to = space.system.actors()[receiver(*number)].clone();
            let nth = self.sent.entry((from.clone(), kind)).or_default();
            *nth += 1;
            self.posts.push((*number, Post { kind, from, to, sent_at, nth: *nth }));
        }
    }

    /// Converts an action, and removes the message that it consumes.
    pub(crate) fn happening(&mut self, space: &Space, action: Action) -> Happening {
        match action {
            Action::Deliver(letter) => {
                Happening::Delivery { post: self.take(letter), is_doubled: false }
            }
            Action::Duplicate(letter) => {
                let post = self.take(letter);
                self.posts.push((letter, post.clone()));
                Happening::Delivery { post, is_doubled: true }
            }
            Action::Lose(letter) => Happening::Loss(self.take(letter)),
            Action::Signal(_, signal) => Happening::Signal(space.signal(signal).as_ref().clone()),
            Action::Crash(_) | Action::Switch { .. } => Happening::Crash,
            Action::Tick => Happening::Term,
            Action::BackUp => Happening::BackUp,
            Action::Restore => Happening::Restore,
        }
    }

    pub(crate) fn into_posts(self) -> Vec<Post> {
        self.posts.into_iter().map(|(_, post)| post).collect()
    }

    fn take(&mut self, letter: u32) -> Post {
        let index = self.posts.iter().position(|(number, _)| *number == letter);
        self.posts.remove(index.expect("the message is in flight")).1
    }
}
