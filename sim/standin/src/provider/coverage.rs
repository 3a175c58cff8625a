//! Finds the parameters of a request that its endpoint neither acts on nor knows to be inert.
//!
//! A parameter is written as a dotted path without the indices of lists, such as `items.price`. A path covers
//! everything below it, and `path=value` only that value. `items.@item` stands for each path of the group `item`
//! below `items`. Each kind has two groups: `@price` is what a new price accepts, and `@price:update` what an update does.
//! `!path` is unemulated at this endpoint only.

use std::collections::{BTreeMap, BTreeSet};

use serde::Deserialize;
use serde_json::Value;

use crate::words::{self, is_among};
use crate::write::shown;

/// A provider's parameters, as its JSON file has them.
#[derive(Deserialize, Default)]
#[serde(deny_unknown_fields)]
pub(super) struct Coverage {
    /// The ends of the paths that change no amount, status or event, such as the text on a page.
    inert: String,
    /// The ends of the paths that are not emulated, but whose repetition is known to add no payment.
    unemulated: String,
    pub(super) groups: BTreeMap<String, String>,
    /// The paths of each request that can move money.
    payments: BTreeMap<String, String>,
    /// The paths of each request that sets or shows what a payment moves. Its own work says whether it is an effect.
    amounts: BTreeMap<String, String>,
    /// The paths of other requests. Every request also takes those of its verb.
    others: BTreeMap<String, String>,
}

/// What one endpoint acts on.
#[derive(Clone, Default)]
pub(crate) struct Parameters {
    paths: BTreeSet<String>,
    pub(crate) stake: Stake,
}

/// What an ignored parameter may hide.
#[derive(Clone, Copy, PartialEq, Eq, Default)]
pub(crate) enum Stake {
    Payment,
    Amount,
    #[default]
    Other,
}

/// What a request has that its endpoint leaves out.
#[derive(Default)]
pub(super) struct Ignored {
    /// As in a form, such as `items[discounts]`.
    pub(super) names: BTreeSet<String>,
    /// Whether any of them may make each request pay again.
    pub(super) has_unknown: bool,
}

impl Coverage {
    /// The parameters of a request whose verb takes the `usual` ones.
    pub(super) fn of(&self, request: &str, usual: &str) -> Parameters {
        let tables = [
            (Stake::Payment, &self.payments),
            (Stake::Amount, &self.amounts),
            (Stake::Other, &self.others),
        ];
        let found = tables
            .into_iter()
            .find_map(|(stake, table)| Some((stake, table.get(request)?.as_str())));
        let (stake, own) = found.unwrap_or_default();
        let mut paths = BTreeSet::new();
        for list in [own, usual, "expand"] {
            self.expand("", list, &mut paths);
        }
        Parameters { paths, stake }
    }

    fn expand(&self, prefix: &str, list: &str, paths: &mut BTreeSet<String>) {
        for path in list.split_whitespace() {
            if let Some((parent, group)) = path.split_once('@') {
                self.expand(&format!("{prefix}{parent}"), &self.groups[group], paths);
            } else {
                paths.insert(format!("{prefix}{path}"));
            }
        }
    }

    pub(super) fn ignored(&self, known: &Parameters, given: &Value) -> Ignored {
        let mut ignored = Ignored::default();
        let mut open: Vec<_> =
            words::children(given).map(|(name, value)| (name, value, false)).collect();
        while let Some((path, value, is_within_known)) = open.pop() {
            if let Value::Array(items) = value {
                open.extend(items.iter().map(|item| (path.clone(), item, is_within_known)));
                continue;
            }
            let text = if value.is_object() { String::new() } else { words::text(value) };
            let setting = format!("{path}={}", text.to_ascii_lowercase());
            let with_value = || format!("{}={}", as_in_form(&path), shown(&path, &text));
            let has_path_after = |separator: char| {
                let start = format!("{path}{separator}");
                known.paths.iter().any(|own| own.starts_with(&start))
            };
            let is_known =
                is_within_known || known.paths.contains(&path) || known.paths.contains(&setting);
            // The keys of these objects are the application's own.
            let is_data = is_known && ends_with_any(&path, "metadata payload");
            if value.is_null() || is_data || ends_with_any(&path, &self.inert) {
                continue;
            }
            if ends_with_any(&path, &self.unemulated) || known.paths.contains(&format!("!{path}")) {
                ignored.names.insert(as_in_form(&path));
            } else if !text.contains('.') && ends_with_any(&setting, &self.unemulated) {
                ignored.names.insert(with_value());
            } else if value.is_object() && (is_known || has_path_after('.')) {
                open.extend(
                    words::children(value)
                        .map(|(name, child)| (format!("{path}.{name}"), child, is_known)),
                );
            } else if !is_known {
                ignored.has_unknown = true;
                ignored.names.insert(if has_path_after('=') {
                    with_value()
                } else {
                    as_in_form(&path)
                });
            }
        }
        ignored
    }
}

fn ends_with_any(path: &str, ends: &str) -> bool {
    is_among(path, ends) || path.match_indices('.').any(|(dot, _)| is_among(&path[dot + 1..], ends))
}

fn as_in_form(path: &str) -> String {
    match path.split_once('.') {
        Some((first, rest)) => format!("{first}[{}]", rest.replace('.', "][")),
        None => path.into(),
    }
}
