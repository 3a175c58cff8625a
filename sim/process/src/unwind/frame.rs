//! The frames of a stack, and the choice of the one to show.

use std::path::PathBuf;

/// The callers of a line that are shown, and the frames among which they are sought. A decorator adds a few frames,
/// whereas the script that has started a framework is much further out. The preloaded scripts have the same distance.
const CALLERS_MAX: usize = 2;
const CALLER_DISTANCE_MAX: usize = 5;

/// The author of a frame's code.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Origin {
    User,
    Library,
    /// The standard library, or other code that is never shown.
    Runtime,
    /// The entry to an event loop. The frames outside it do not tell what the program does.
    EventLoop,
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct Frame {
    pub(super) origin: Origin,
    /// The source file, or the name of the executable or library if there is no line.
    pub(super) path: PathBuf,
    pub(super) line: Option<u32>,
    pub(super) function: String,
    /// The Unix time of the build, for compiled code. A newer source file may have other lines.
    pub(super) built_s: Option<i64>,
}

/// The frames of a thread or a suspended task, innermost first.
#[derive(Clone, Default)]
pub(super) struct Stack(pub(super) Vec<Frame>);

impl Stack {
    pub(super) fn innermost(&self, origin: Origin) -> Option<&Frame> {
        self.0.iter().find(|frame| frame.origin == origin)
    }

    /// Like [`innermost`](Self::innermost), but it does not look beyond an event loop.
    pub(super) fn innermost_in_task(&self, origin: Origin) -> Option<&Frame> {
        let mut task = self.0.iter().take_while(|frame| frame.origin != Origin::EventLoop);
        task.find(|frame| frame.origin == origin)
    }

    /// The innermost frame of the user's in the current task, and then its nearest callers.
    pub(super) fn user_frames(&self) -> Vec<&Frame> {
        let task = self.0.iter().take_while(|frame| frame.origin != Origin::EventLoop);
        let near =
            task.skip_while(|frame| frame.origin != Origin::User).take(1 + CALLER_DISTANCE_MAX);
        near.filter(|frame| frame.origin == Origin::User).take(1 + CALLERS_MAX).collect()
    }
}
