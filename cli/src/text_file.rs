//! Bounded reading of the small text files that configure a command.

use std::fs::File;
use std::io::Read as _;
use std::path::Path;

use crate::near;

/// The size limit of design and mapping files.
pub(crate) const BYTES_MAX: usize = holdover_model::design::Design::FILE_BYTES_MAX;

/// Reads a UTF-8 file. An oversized file is refused without reading the rest of it.
pub fn read(path: &Path) -> Result<String, String> {
    String::from_utf8(read_bytes(path, BYTES_MAX)?).map_err(|_| not_utf8(path))
}

/// Also accepts a byte order mark, and UTF-16 with one, as `pip freeze > requirements.txt` writes on Windows.
pub(crate) fn read_unicode(path: &Path, bytes_max: usize) -> Result<String, String> {
    let utf16 = |bytes: &[u8], unit: fn([u8; 2]) -> u16| {
        char::decode_utf16(bytes.as_chunks().0.iter().copied().map(unit))
            .collect::<Result<_, _>>()
            .ok()
    };
    let bytes = read_bytes(path, bytes_max)?;
    let text = match &bytes[..] {
        [0xff, 0xfe, rest @ ..] => utf16(rest, u16::from_le_bytes),
        [0xfe, 0xff, rest @ ..] => utf16(rest, u16::from_be_bytes),
        [0xef, 0xbb, 0xbf, rest @ ..] => String::from_utf8(rest.into()).ok(),
        _ => String::from_utf8(bytes).ok(),
    };
    text.filter(|text| !text.contains('\0')).ok_or_else(|| not_utf8(path))
}

fn not_utf8(path: &Path) -> String {
    format!("{}: invalid UTF-8; save the file as UTF-8", path.display())
}

fn read_bytes(path: &Path, bytes_max: usize) -> Result<Vec<u8>, String> {
    let name = path.display();
    let mut bytes = Vec::new();
    File::open(path)
        .and_then(|file| file.take(bytes_max as u64 + 1).read_to_end(&mut bytes))
        .map_err(|error| format!("{name}: {error}{}", near::file(path)))?;
    if bytes.len() > bytes_max {
        return Err(format!("{name}: the file exceeds the limit of {} MiB", bytes_max >> 20));
    }
    Ok(bytes)
}
