//! The statements that choose how a session's transactions are isolated.

use super::lexer;

/// A level of the SQL standard. `READ UNCOMMITTED` has the same conflicts as the weakest one here.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Isolation {
    ReadCommitted,
    RepeatableRead,
    Serializable,
}

impl Isolation {
    /// The first level in lowercase text, in any spelling, such as `repeatable-read`.
    pub(super) fn named_in(text: &str) -> Option<Self> {
        text.split(|c: char| !c.is_ascii_alphabetic()).find_map(|word| match word {
            "committed" | "uncommitted" => Some(Self::ReadCommitted),
            "repeatable" => Some(Self::RepeatableRead),
            "serializable" => Some(Self::Serializable),
            _ => None,
        })
    }
}

/// A change of a session's settings.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Setting {
    /// The level of later transactions. `None` restores the one with which the session started.
    Session(Option<Isolation>),
    /// The level of the current transaction in PostgreSQL, and of the next one in MySQL.
    Transaction(Isolation),
    /// MariaDB's `innodb_snapshot_isolation`. `None` restores the server's default.
    Snapshots(Option<bool>),
}

/// Whether a query is worth parsing for settings.
pub(crate) fn may_change_settings(query: &[u8]) -> bool {
    let query = String::from_utf8_lossy(query).to_ascii_lowercase();
    ["isolation", "set_config", "reset", "discard"].iter().any(|word| query.contains(word))
}

/// The lowercase words of a query, with the values of its literals and parameters.
fn words(query: &[u8], parameters: &[&[u8]]) -> Vec<String> {
    if !may_change_settings(query) {
        return Vec::new();
    }
    let value = |word: &String| {
        let number = word.strip_prefix('$').and_then(|digits| digits.parse::<usize>().ok());
        let parameter = number.and_then(|number| parameters.get(number.checked_sub(1)?));
        let text = parameter.map_or(word.into(), |bytes| String::from_utf8_lossy(bytes));
        text.trim_matches(['\'', '"']).to_ascii_lowercase()
    };
    lexer::words_with_values(&String::from_utf8_lossy(query)).iter().map(value).collect()
}

pub(super) fn postgres_settings(query: &[u8], parameters: &[&[u8]]) -> Vec<Setting> {
    const DEFAULT: &str = "default_transaction_isolation";
    let words = words(query, parameters);
    let words: Vec<_> = words.iter().map(String::as_str).collect();
    let mut settings = Vec::new();
    for statement in words.split(|word| *word == ";") {
        let level = Isolation::named_in(&statement.join(" "));
        match statement {
            ["reset" | "discard", "all"] | ["reset", DEFAULT] => {
                settings.push(Setting::Session(None));
            }
            ["set", DEFAULT, ..] | ["set", "session", DEFAULT, ..] => {
                settings.push(Setting::Session(level));
            }
            ["set", "session", "characteristics", ..] if level.is_some() => {
                settings.push(Setting::Session(level));
            }
            ["begin" | "start", ..]
            | ["set", "transaction" | "transaction_isolation", ..]
            | ["set", "local" | "session", "transaction" | "transaction_isolation", ..] => {
                settings.extend(level.map(Setting::Transaction));
            }
            // A query has taken its snapshot, so it is too late for the level of its own transaction.
            _ => settings.extend(calls_of_set_config(statement).filter_map(|arguments| {
                let [DEFAULT, value, is_local] = arguments[..] else { return None };
                let is_lasting = boolean(is_local) == Some(false);
                is_lasting.then(|| Setting::Session(Isolation::named_in(value)))
            })),
        }
    }
    settings
}

/// The arguments of each call, without their casts.
fn calls_of_set_config<'a>(words: &'a [&'a str]) -> impl Iterator<Item = Vec<&'a str>> {
    let is_name = |word: &&str| word.trim_start_matches("pg_catalog.") == "set_config";
    words.split(is_name).skip(1).filter_map(|after| {
        let list = after.strip_prefix(&["("])?.split(|word| *word == ")").next()?;
        list.split(|word| *word == ",").map(|argument| argument.first().copied()).collect()
    })
}

pub(super) fn mysql_settings(query: &[u8]) -> Vec<Setting> {
    let words = words(query, &[]);
    let words: Vec<_> = words.iter().map(String::as_str).collect();
    let mut settings = Vec::new();
    for statement in words.split(|word| *word == ";") {
        let level = Isolation::named_in(&statement.join(" "));
        match statement {
            ["set", "transaction", ..] => settings.extend(level.map(Setting::Transaction)),
            ["set", "session" | "local", "transaction", ..] if level.is_some() => {
                settings.push(Setting::Session(level));
            }
            ["set", assignments @ ..] => {
                settings.extend(assignments.split(|word| *word == ",").filter_map(assignment));
            }
            _ => {}
        }
    }
    settings
}

fn assignment(words: &[&str]) -> Option<Setting> {
    let ([name, "=" | ":=", value] | ["session" | "local" | "@@", name, "=" | ":=", value]) =
        *words
    else {
        return None;
    };
    let level = Isolation::named_in(value);
    match name.trim_start_matches("session.").trim_start_matches("local.") {
        "innodb_snapshot_isolation" => Some(Setting::Snapshots(boolean(value))),
        // Unlike other variables, these last for one transaction after a mere `@@`.
        "transaction_isolation" | "tx_isolation" if words[0] == "@@" && !name.contains('.') => {
            level.map(Setting::Transaction)
        }
        "transaction_isolation" | "tx_isolation" => Some(Setting::Session(level)),
        _ => None,
    }
}

/// Reads a literal, or a parameter in text or binary format.
fn boolean(value: &str) -> Option<bool> {
    match value {
        "true" | "t" | "on" | "1" | "\u{1}" => Some(true),
        "false" | "f" | "off" | "0" | "\0" => Some(false),
        _ => None,
    }
}
