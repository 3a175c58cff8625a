//! Bounded reading of the small text files that configure a command.

use std::fs::File;
use std::io::Read as _;
use std::path::Path;

use crate::near;

/// The size limit of design and mapping files.
const BYTES_MAX: usize = holdover_model::design::Design::FILE_BYTES_MAX;

/// Reads a UTF-8 file. An oversized file is refused without reading the rest of it.
pub fn read(path: &Path) -> Result<String, String> {
    let (name, mut bytes) = (path.display(), Vec::new());
    File::open(path)
        .and_then(|file| file.take(BYTES_MAX as u64 + 1).read_to_end(&mut bytes))
        .map_err(|error| format!("{name}: {error}{}", near::file(path)))?;
    if bytes.len() > BYTES_MAX {
        return Err(format!("{name}: the file exceeds the limit of {} MiB", BYTES_MAX >> 20));
    }
    String::from_utf8(bytes).map_err(|_| format!("{name}: invalid UTF-8; save the file as UTF-8"))
}
