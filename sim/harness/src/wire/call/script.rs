//! Titles for Redis scripts. A client names a script by its hash, which tells a reader nothing.

use std::collections::BTreeMap;

use holdover_wire::redis;
use sha1::{Digest as _, Sha1};

use super::Call;

const TITLE_CHARS_MAX: usize = 36;

/// Gives each call of a script the script's opening comment, if some client has sent its text.
pub(super) fn add_titles(calls: &mut [Call]) {
    let mut by_label = BTreeMap::new();
    for call in calls.iter_mut().filter(|call| call.protocol == Some(&redis::PROTOCOL)) {
        if let Some(script) = redis::script(&call.data) {
            call.title = title(&String::from_utf8_lossy(&script));
            let hash = hex::encode(Sha1::digest(&script));
            by_label.insert(format!("EVALSHA {hash:.7}"), call.title.clone());
        }
    }
    for call in calls.iter_mut().filter(|call| call.title.is_none()) {
        call.title = by_label.get(&call.request.text).cloned().flatten();
    }
}

fn title(script: &str) -> Option<String> {
    let comment = script.trim_start().strip_prefix("--")?;
    let comment = comment.strip_prefix("[[").map_or(comment, str::trim_start);
    let line = comment.lines().next()?.split("]]").next()?.trim().trim_end_matches('.');
    let mut lines = textwrap::wrap(line, TITLE_CHARS_MAX).into_iter();
    let first = lines.next().filter(|first| !first.is_empty())?;
    Some(first.trim_end_matches(',').to_owned() + if lines.next().is_some() { "..." } else { "" })
}
