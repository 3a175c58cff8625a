//! Routes: paths without the segments that may be values.

use crate::words::{ID, is_name, is_version, is_word};

/// The route in released plans.
pub(super) fn released(path: &str) -> String {
    // A compound after a collection is usually a value, as in `/users/ann-smith`.
    let mut follows_collection = false;
    let segments = path.split('/').map(|segment| {
        let is_kept =
            is_word(segment) || is_version(segment) || (is_name(segment) && !follows_collection);
        follows_collection = is_kept && !is_version(segment) && !["", "api"].contains(&segment);
        if is_kept { segment } else { ID }
    });
    segments.collect::<Vec<_>>().join("/")
}

/// The route with the verbs that the released one takes for values, as in `/orders/17:cancel`,
/// `/articles/_search` and `/api/chat.postMessage`.
pub(super) fn of(path: &str) -> String {
    let (released, mut previous) = (released(path), "");
    let segments = path.split('/').zip(released.split('/')).map(|(segment, general)| {
        let follows_root = previous == "api" || is_version(previous);
        previous = segment;
        match segment.rsplit_once(':') {
            Some((resource, verb)) if !verb.is_empty() && is_word(verb) => {
                format!("{}:{verb}", if is_word(resource) { resource } else { ID })
            }
            _ if segment.starts_with('_') && is_name(segment) => segment.into(),
            _ if follows_root && segment.split('.').all(is_word) => segment.into(),
            _ => general.into(),
        }
    });
    segments.collect::<Vec<String>>().join("/")
}
