//! The names of requests in reports. A name is a label with its actions, extended if another request of the run shares it.

use std::collections::{BTreeMap, BTreeSet};

use crate::request::Request;

/// Separates a label from the hash of a shape.
pub const SHAPE_MARK: &str = " #";

/// The names of the requests of one run.
#[derive(Clone, Default)]
pub struct Names {
    general: BTreeMap<Request, String>,
    with_actions: BTreeMap<Request, String>,
}

impl Names {
    /// Gives each request the shortest of its labels that no other has.
    pub fn of<'a>(requests: impl IntoIterator<Item = &'a Request>) -> Self {
        let requests: BTreeSet<&Request> = requests.into_iter().collect();
        let exact_forms: BTreeMap<&Request, Request> = requests
            .iter()
            .filter_map(|request| Some((*request, request.with_actions()?)))
            .collect();
        let mut exact_names = extended(exact_forms.values());
        let mut with_actions = BTreeMap::new();
        for (request, exact) in exact_forms {
            with_actions.insert(request.clone(), exact_names.remove(&exact).unwrap_or(exact.text));
        }
        Self { general: extended(requests), with_actions }
    }

    /// The name of a request, or its label if it is not of this run.
    pub fn get<'a>(&'a self, request: &'a Request) -> &'a str {
        self.with_actions.get(request).map_or_else(|| self.general(request), String::as_str)
    }

    /// Its name with `{id}` for each action, as released faults in words have it.
    pub fn general<'a>(&'a self, request: &'a Request) -> &'a str {
        self.general.get(request).unwrap_or(&request.text)
    }
}

/// The names of the requests that share their label.
fn extended<'a>(requests: impl IntoIterator<Item = &'a Request>) -> BTreeMap<Request, String> {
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
                None => {
                    format!("{}{SHAPE_MARK}{}", request.longer_texts[0], request.shape_hash())
                }
            };
            names.insert(request.clone(), name);
        }
    }
    names
}
