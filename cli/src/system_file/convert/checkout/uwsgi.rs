//! The commands in uWSGI's settings.

/// Returns the workers that uWSGI always starts beside its server.
pub(super) fn daemons(text: &str) -> Vec<String> {
    let mut daemons = Vec::new();
    let mut is_conditional = false;
    for line in text.lines() {
        let (key, value) = line.split_once('=').unwrap_or((line, ""));
        match key.trim() {
            "attach-daemon" if !is_conditional => daemons.push(value.trim().into()),
            "endif" => is_conditional = false,
            key => is_conditional |= key.starts_with("if-"),
        }
    }
    daemons
}
