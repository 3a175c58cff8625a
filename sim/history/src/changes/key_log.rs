//! What is read of a Redis server for the changes of its keys.

use std::sync::Arc;

use super::appended::AppendedFile;
use crate::operation::Host;
use crate::state::Record;

/// Applies the user's settings to keys.
pub type SelectKeys = Arc<dyn Fn(&mut [Record]) + Send + Sync>;

/// What one server has written since its data was empty.
pub struct KeyLog {
    pub server: Host,
    pub file: AppendedFile,
    /// All of its keys, which were read just before the file.
    pub keys: Vec<Record>,
    pub select: SelectKeys,
}
