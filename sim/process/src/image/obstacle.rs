//! The reason why a program cannot be imaged or restored.

use std::io;

use nix::errno::Errno;

/// A clause about the program, such as "it holds a file lock".
#[derive(Clone, Debug)]
pub(crate) struct Obstacle(pub(crate) String);

pub(crate) fn refuse<T>(reason: impl Into<String>) -> Result<T, Obstacle> {
    Err(Obstacle(reason.into()))
}

impl From<io::Error> for Obstacle {
    fn from(error: io::Error) -> Self {
        Self(format!("its state is not accessible: {error}"))
    }
}

impl From<Errno> for Obstacle {
    fn from(errno: Errno) -> Self {
        io::Error::from(errno).into()
    }
}
