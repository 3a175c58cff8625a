//! The cells of a row that reports must not show.
//!
//! A credential is named by its column, by a field within the cell, or by another cell, as in the row
//! `('smtp_password', 'hunter2')`. This decides only what is shown, so a doubtful cell is masked.

use holdover_history::rows::{Column, RowDifference};
pub(super) use holdover_wire::field_name::grants_access;
use holdover_wire::field_name::{self, is_credential};

use crate::evidence::{Secrets, announces_credential, is_setting_value};

/// A value of this length in a column such as `token_data` may be a whole credential.
const DOCUMENT_BYTES_MIN: usize = 24;

/// A longer text is no name of a setting.
const NAME_BYTES_MAX: usize = 100;

/// Whether a column has a credential in either version of a row.
pub(super) fn is_in_cell(table: &str, row: &RowDifference, column: &str) -> bool {
    row.own.iter().chain(&row.usual).any(|fields| is_in_field(table, fields, column))
}

pub(super) fn is_in_field(table: &str, fields: &[(Column, Option<String>)], name: &str) -> bool {
    let Some((column, Some(value))) = fields.iter().find(|(column, _)| column.name == name) else {
        return false;
    };
    if is_in_value(name, value) {
        return true;
    }
    let mut others = fields
        .iter()
        .filter_map(|(other, text)| Some((other.name.as_str(), text.as_deref()?)))
        .filter(|(other, text)| *other != name && text.len() <= NAME_BYTES_MAX);
    if is_setting_value(name) {
        return is_credential(table.trim_end_matches('s'), value)
            || others.any(|(_, setting)| is_credential(setting, value));
    }
    // Any other column needs more evidence, or `method = 'card'` would hide its row.
    !is_bookkeeping(column)
        && others.any(|(other, setting)| {
            !setting.contains([' ', '"', '\'', '=', '@'])
                && !is_credential(other, setting)
                && announces_credential(setting)
                && is_credential(setting, value)
        })
}

/// Whether a value of an answer, a key or a file is a credential, by its path, its record's name or a name `beside` it.
pub(super) fn is_in_record(record: &str, path: &str, value: &str, is_named_beside: bool) -> bool {
    let names = || path.split('.').map(|name| name.trim_end_matches("[]"));
    let last = names().next_back().unwrap_or_default();
    let has_no_name =
        is_setting_value(last) || matches!(last, "" | "*" | "lines") || last.contains(['<', '[']);
    let mut parts = record.split([':', '/', '.', ' ', '?']).chain([record]);
    let is_count = value.parse::<u16>().is_ok();
    grants_access(last) && !is_count
        || names().any(|name| {
            is_in_value(name, value) || is_credential(name.trim_end_matches('s'), value)
        })
        || has_no_name
            && (is_named_beside
                || parts.any(|part| is_credential(part.trim_end_matches('s'), value)))
}

/// Whether a column identifies a row or tracks its progress. A report on a job `reset_password` needs those.
fn is_bookkeeping(column: &Column) -> bool {
    let is_state = |word: &String| word == "state" || word == "status";
    column.is_key
        || column.is_time
        || column.may_refer()
        || field_name::split(&column.name).last().is_some_and(is_state)
}

/// Whether a value is a credential, or is a document, a header or a URL with one.
pub(super) fn is_in_value(name: &str, value: &str) -> bool {
    let line = format!("{name}: {value}");
    is_credential(name, value)
        || field_name::is_within_credential(name) && value.len() >= DOCUMENT_BYTES_MIN
        || Secrets::password_in(value).is_some()
        || Secrets::default().mask_displayed(&line) != line
        || has_credential_field(value)
        || has_authorization(value)
}

/// Whether a document in any syntax, such as YAML, XML or an array, names a credential.
fn has_credential_field(value: &str) -> bool {
    let phrases = value.split(['"', '\'', '&', '?', '=', ':', ',', '<', '>']);
    let mut names = phrases.filter_map(|phrase| phrase.split_whitespace().next_back());
    value.contains([':', '=', '<', '{', '[']) && names.any(announces_credential)
}

/// Whether a text has the value of an `Authorization` header without its name. `Basic plan` is none.
fn has_authorization(value: &str) -> bool {
    let words = || value.split([' ', '"', '\'', ':', '=']);
    words().zip(words().skip(1)).any(|(scheme, token)| {
        let is_random = token.chars().skip(1).any(char::is_uppercase);
        match scheme.to_ascii_lowercase().as_str() {
            "bearer" => !token.is_empty(),
            "basic" | "token" => is_random,
            _ => false,
        }
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_cell_has_a_credential_in_any_syntax() {
        for value in [
            "Bearer abc",
            "Basic YTpi",
            "{'password':'a'}",
            r#"{"secret_key": "a"}"#,
            r#"{"card": {"number": "4242"}}"#,
            r#"[{"value": "a", "name": "api_key"}]"#,
            "user: ann\npassword: a",
            "<pin>1</pin>",
            "{pwd,a}",
            "http://a redis://:b@c",
        ] {
            assert!(is_in_value("data", value), "{value}");
        }
        for value in ["Basic Plan", "bearer", "smtp_password", r#"{"paid_by": "card"}"#] {
            assert!(!is_in_value("data", value), "{value}");
        }
    }

    #[test]
    fn another_cell_or_the_table_names_a_credential() {
        for (table, row, expected) in [
            ("settings", "user_id=7,name=smtp_password,content=a", "content"),
            ("options", "option_name=SMTP pass,option_value=abcdefgh", "option_value"),
            ("api_keys", "name=mail,value=a", "value"),
            ("users", "name=ann,password=secret", "password"),
            ("settings", "name=theme,value=dark", ""),
            ("counters", "name=fencing_token,value=33", ""),
            ("jobs", "task=reset_password,status=failed", ""),
            ("payments", "method=card,result=succeeded", ""),
            ("mails", "subject=Your password,recipient=ann", ""),
        ] {
            let field = |(name, value): (&str, &str)| {
                (Column { name: name.into(), ..Column::default() }, Some(value.to_owned()))
            };
            let fields: Vec<_> =
                row.split(',').filter_map(|cell| cell.split_once('=')).map(field).collect();
            let names = fields.iter().map(|(column, _)| column.name.as_str());
            let masked: String = names.filter(|name| is_in_field(table, &fields, name)).collect();
            assert_eq!(masked, expected, "{row}");
        }
    }
}
