//! What is read of a Redis server for the changes of its keys.

use std::sync::Arc;

use bytes::Bytes;

use super::appended::AppendedFile;
use crate::operation::Host;
use crate::state::Record;

/// Applies the user's settings to keys or files.
pub type SelectRecords = Arc<dyn Fn(&mut [Record]) + Send + Sync>;

/// What one server has written since its log began.
pub struct KeyLog {
    pub server: Host,
    /// The commands that make the keys that it had then.
    pub base: Bytes,
    pub file: AppendedFile,
    /// All of its keys, which were read just before the file.
    pub keys: Vec<Record>,
    pub select: SelectRecords,
}
