//! The names of requests in reports. A name is a label, extended if another request of the run shares it.

use std::collections::{BTreeMap, BTreeSet};

use super::Request;
use super::site::{SHAPE, shape_hash};

#[derive(Clone, Default)]
pub(crate) struct Names(BTreeMap<Request, String>);

impl Names {
    pub(crate) fn of<'a>(requests: impl IntoIterator<Item = &'a Request>) -> Self {
        let mut by_label = BTreeMap::<_, BTreeSet<_>>::new();
        for request in requests {
            by_label.entry(&request.text).or_default().insert(request);
        }
        let mut names = BTreeMap::new();
        for alike in by_label.into_values().filter(|alike| alike.len() > 1) {
            let mut counts = BTreeMap::<_, usize>::new();
            for key in alike.iter().flat_map(|request| request.longer_texts.iter().enumerate()) {
                *counts.entry(key).or_default() += 1;
            }
            for request in alike {
                let unique = request.longer_texts.iter().enumerate().find(|key| counts[key] == 1);
                let name = match unique {
                    Some((_, text)) => text.clone(),
                    // The spellings of `COMMIT` need no distinction.
                    None if request.is_boundary() => request.longer_texts[0].clone(),
                    None => format!("{}{SHAPE}{}", request.longer_texts[0], shape_hash(request)),
                };
                names.insert(request.clone(), name);
            }
        }
        Self(names)
    }

    pub(crate) fn get<'a>(&'a self, request: &'a Request) -> &'a str {
        self.0.get(request).unwrap_or(&request.text)
    }
}
