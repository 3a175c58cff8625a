//! Removes the secrets from an outcome, which users commit.

use holdover_history::outcome::{Difference, Kind, Outcome};
use holdover_wire::field_name::may_name_credential;

use super::credential;
use super::state::shown_name;
use crate::evidence::Secrets;

pub(crate) fn without_secrets(outcome: Outcome, secrets: &Secrets) -> Outcome {
    let masked = outcome.differences.into_iter().map(|difference| {
        let Difference { kind, data, field, .. } = &difference;
        let shown = |word: &Option<String>| {
            let is_secret = |word: &&String| {
                secrets.mask(word) != **word
                    || may_name_credential(field)
                    || credential::is_in_record(data, field, word, false)
            };
            word.as_ref().filter(|word| !is_secret(word)).cloned()
        };
        let name = |name: &str| {
            let name = without_addresses(name);
            if *kind == Kind::Table {
                secrets.mask(&name).into()
            } else {
                shown_name(&name, secrets)
            }
        };
        Difference {
            data: name(data),
            field: name(field),
            value: shown(&difference.value),
            usual: shown(&difference.usual),
            ..difference.clone()
        }
    });
    Outcome { differences: masked.collect(), ..outcome }
}

/// A key or a field may be named after a person, as in `cart:ann@example.com`.
fn without_addresses(name: &str) -> String {
    const SEPARATORS: [char; 3] = [':', '/', ' '];
    let parts = name.split_inclusive(SEPARATORS).map(|part| {
        let word = part.trim_end_matches(SEPARATORS);
        let Some((before, _)) = word.split_once('@') else { return part.into() };
        // The first name of a path is its column's.
        let column = before.split_once('.').filter(|_| !name.contains(SEPARATORS));
        format!(
            "{}*{}",
            column.map_or_default(|(column, _)| format!("{column}.")),
            &part[word.len()..]
        )
    });
    parts.collect()
}

#[cfg(test)]
mod tests {
    use holdover_history::outcome::Change;

    use super::*;

    #[test]
    fn no_credential_or_address_is_kept() {
        for (data, field, expected) in [
            ("orders", "state", "orders.state swordfish"),
            ("users", "pw", "users.pw "),
            ("users", "meta.ann@example.com", "users.meta.* swordfish"),
            ("cart:ann.lee@example.com:items", "state", "cart:*:items.state swordfish"),
        ] {
            let mut outcome = Outcome::of_check("db", data, Change::Set);
            let whole = outcome.differences.pop_first().unwrap();
            let value = Some("swordfish".into());
            outcome.differences.insert(Difference { field: field.into(), value, ..whole });
            let shown =
                without_secrets(outcome, &Secrets::default()).differences.pop_first().unwrap();
            assert_eq!(format!("{} {}", shown.place(), shown.value.unwrap_or_default()), expected);
        }
    }
}
