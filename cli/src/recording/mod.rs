//! Turns a browser's recording into a Python client, for `init --from session.har`.
//!
//! `har` reads the exchanges, and `selection` keeps the application's. `call` writes a call for each, and asks
//! `tracer` where each value came from. Recorded text reaches the script only through `python`.

mod body;
mod call;
mod har;
mod html;
mod offers;
mod pattern;
mod python;
mod script;
mod selection;
mod shape;
#[cfg(test)]
mod tests;
mod tracer;

use std::path::Path;

use url::Url;

use crate::Problem;
pub use script::Script;

const FILE_BYTES_MAX: usize = 128 << 20;

/// Converts the requests to `origin`, or else to the origin that looks like the application's.
///
/// # Errors
///
/// Fails if the file is damaged or too large, or has no such request.
pub fn convert(path: &Path, origin: Option<&Url>) -> Result<Script, Problem> {
    let text = crate::text_file::read_unicode(path, FILE_BYTES_MAX)?;
    convert_text(&text, origin).map_err(|error| format!("{}: {error}", path.display()).into())
}

fn convert_text(text: &str, origin: Option<&Url>) -> Result<Script, String> {
    let recording = har::parse(text)?;
    script::write(&selection::select(recording.exchanges, origin)?, recording.is_sanitised)
}
