//! Reads the text files of a checkout.

use std::path::Path;

use serde::de::DeserializeOwned;

use super::super::location::shown;

/// Reads a file with any line endings.
pub(in crate::system_file::convert) fn read_text(path: &Path) -> Result<String, String> {
    if !path.is_file() {
        return Err(format!("{}: expected a file", shown(path)));
    }
    let text =
        crate::text_file::read_unicode(Path::new(&shown(path)), crate::text_file::BYTES_MAX)?;
    Ok(text.replace("\r\n", "\n").replace('\r', "\n"))
}

pub(super) fn parse_toml<T: DeserializeOwned>(path: &Path, text: &str) -> Result<T, String> {
    toml::from_str(text).map_err(|error| {
        let before = text.bytes().take(error.span().map_or(0, |span| span.start));
        let line = before.filter(|byte| *byte == b'\n').count() + 1;
        format!("{}:{line}: {}", shown(path), error.message())
    })
}
