//! The paths in a description: those of its servers, variables that span segments, and the addresses in examples.

use std::collections::BTreeSet;

use serde_json::Value;

use crate::body;
use crate::route::{PATH_BYTES_MAX, Pattern};
use crate::words;

/// The starts of paths, in the order in which they are tried. Those of single paths and operations come last, and
/// only the first `limit` of them count.
pub(super) fn bases(root: &Value, limit: usize) -> Vec<Pattern> {
    let own = root["servers"].as_array().into_iter().flatten();
    let written = own.clone().filter_map(|server| server["url"].as_str());
    let written = written.chain(root["basePath"].as_str()).chain([""]).map(String::from);
    let items = words::children(&root["paths"]).map(|(_, item)| item);
    let parts = items.flat_map(|item| words::children(item).map(|(_, part)| part).chain([item]));
    let others = parts.flat_map(|part| words::children(&part["servers"]).map(|(_, server)| server));
    let mut seen = BTreeSet::new();
    let further =
        own.chain(others).filter_map(with_defaults).filter(|url| seen.insert(url.clone()));
    written.chain(further.take(limit)).map(|url| Pattern::new(&url)).collect()
}

/// A server's URL with the default of each variable, which may have slashes.
fn with_defaults(server: &Value) -> Option<String> {
    let mut url = String::new();
    let mut rest = server["url"].as_str()?;
    while let Some((before, after)) = rest.split_once('{') {
        let (name, after) = after.split_once('}')?;
        url.extend([before, server["variables"][name]["default"].as_str()?]);
        rest = after;
        if url.len() > PATH_BYTES_MAX {
            return None;
        }
    }
    (rest.len() <= PATH_BYTES_MAX).then(|| url + rest)
}

/// Whether a path ends in a variable that may have slashes, as `{key+}` or one with `x-multi-segment` does.
/// `owners` are the parts that declare its parameters.
pub(super) fn ends_openly<'a>(
    path: &str,
    owners: [&'a Value; 2],
    follow: impl Fn(&'a Value) -> Option<&'a Value>,
) -> bool {
    /// Many paths may refer to one item.
    const PARAMETERS_MAX: usize = 32;
    let Some((_, name)) = path.strip_suffix('}').and_then(|rest| rest.rsplit_once("/{")) else {
        return false;
    };
    let lists = owners.into_iter().filter_map(|owner| owner["parameters"].as_array());
    let mut parameters = lists.flat_map(|list| list.iter().take(PARAMETERS_MAX)).filter_map(follow);
    name.ends_with('+')
        || parameters
            .any(|parameter| parameter["name"] == name && parameter["x-multi-segment"] == true)
}

/// Makes an example's own address that of the request's object, because clients send their next requests there.
/// `label` is the pattern of the request's `path`, and `created` the number of an object that it has added to it.
pub(super) fn relocate(example: &mut Value, label: &str, path: &str, created: Option<u32>) {
    let own = ["url", "self", "href", "uri"].iter().find_map(|name| example[name].as_str());
    let Some(old) = own.map(String::from) else { return };
    let mut segments: Vec<_> = body::segments(&old).map(String::from).collect();
    let Some(origin) = old.strip_suffix(&format!("/{}", segments.join("/"))) else { return };
    let mut new = format!("{origin}{}", path.trim_end_matches('/'));
    if let Some(number) = created {
        let last = segments.pop().unwrap_or_default();
        // An object that is addressed by its name keeps the example's.
        if ["id", "number"].iter().all(|name| words::text(&example[name]) != last) {
            return;
        }
        let prefix = &last[..last.find('_').map_or(0, |at| at + 1)];
        new = format!("{new}/{prefix}{number}");
    }
    if !Pattern::new(label).is_match(&segments) {
        return;
    }
    for field in example.as_object_mut().into_iter().flat_map(serde_json::Map::values_mut) {
        let rest = field.as_str().and_then(|url| url.strip_prefix(&old));
        if let Some(rest) = rest.filter(|rest| !rest.starts_with(char::is_alphanumeric)) {
            *field = format!("{new}{rest}").into();
        }
    }
}
