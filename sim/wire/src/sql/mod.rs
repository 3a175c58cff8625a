//! SQL statements, labelled by verb and table.

pub(crate) mod access;
pub(crate) mod cells;
pub(crate) mod conflicts;
pub(crate) mod isolation;
mod lexer;
pub(crate) mod literal;
mod locks;
pub(crate) mod mysql;
#[cfg(test)]
mod tests;
pub(crate) mod tokens;

use crate::access::Change;
use crate::request::{Boundary, Request};

const SETUP: [&str; 10] = [
    "ALTER",
    "COMMENT",
    "CREATE",
    "DEALLOCATE",
    "DISCARD",
    "DROP",
    "GRANT",
    "LISTEN",
    "SET",
    "SHOW",
];

/// Built-in functions that change no data. Drivers call them on each new connection.
const INERT_FUNCTIONS: &str = "clock_timestamp connection_id current_database current_schema \
    current_schemas current_setting current_timestamp current_user currval database extract found_rows \
    last_insert_id lastval now pg_backend_pid pg_is_in_recovery pg_sleep row_count set_config sleep \
    to_regclass to_regtype unix_timestamp user utc_timestamp version";

/// Statements with the name of a savepoint or cursor, which drivers number or generate.
const WITH_HANDLE: [&str; 7] =
    ["CLOSE", "DECLARE", "FETCH", "MOVE", "RELEASE", "ROLLBACK", "SAVEPOINT"];

/// The keywords that end a clause.
const CLAUSES: [&str; 12] = [
    "FOR",
    "FROM",
    "GROUP",
    "LIMIT",
    "ON",
    "ORDER",
    "RETURNING",
    "SELECT",
    "SET",
    "UNION",
    "VALUES",
    "WHERE",
];

pub(crate) fn request(query: &[u8]) -> Request {
    let words = lexer::words(&String::from_utf8_lossy(query));
    let words: Vec<_> = words.iter().map(String::as_str).collect();
    let statements = words.split(|word| *word == ";").filter_map(statement).collect();
    let request =
        Request::pipeline(statements).unwrap_or_else(|| Request::new("empty query", true));
    if request.change() == Change::Unknown && words.first().is_some_and(|verb| is(verb, "DO")) {
        return request.with_change(access::change_of_block(query));
    }
    request
}

fn statement(all_words: &[&str]) -> Option<Request> {
    let words: Vec<_> = all_words.iter().copied().filter(|word| !is(word, "ONLY")).collect();
    let verb = words.iter().find(|word| **word != "(")?.to_ascii_uppercase();
    let is_setup = SETUP.contains(&&*verb);
    let boundary = match &*verb {
        "BEGIN" | "START" => Some(Boundary::Begin),
        "COMMIT" | "END" => Some(Boundary::Commit),
        // `ROLLBACK TO` returns to a savepoint.
        "ROLLBACK" | "ABORT" if words.len() <= 2 => Some(Boundary::Rollback),
        _ => None,
    };
    let shape = lexer::join(all_words);
    let plain = |text: &str, writes| Request { writes, ..Request::new(text, is_setup) };
    let request = match &*verb {
        "WITH" | "INSERT" | "UPDATE" | "DELETE" | "MERGE" | "SELECT" => {
            let query = || read(&words).unwrap_or_else(|| plain(&verb, false));
            write(&words).unwrap_or_else(|| query().with_change(Change::Read))
        }
        "CALL" | "COPY" | "EXECUTE" if words.len() > 1 => {
            plain(&format!("{verb} {}", words[1]), true)
        }
        _ if access::clears(&words) => plain(&verb, !is_setup).with_change(Change::Clear),
        "NOTIFY" | "DO" => plain(&verb, true),
        "BEGIN" | "START" => plain(&verb, false).with_longer_text(&shape.to_ascii_uppercase()),
        _ => plain(&verb, false),
    };
    let request = Request { shape, boundary, ..request };
    if !WITH_HANDLE.contains(&&*verb) || boundary.is_some() || words.len() < 2 {
        return Some(request);
    }
    let mut general = all_words.to_vec();
    general[if verb == "DECLARE" { 1 } else { all_words.len() - 1 }] = "?";
    Some(request.refined(|request| request.shape = lexer::join(&general)))
}

/// Whether every function that a statement calls is known to change nothing.
fn is_inert(words: &[&str]) -> bool {
    let mut calls =
        words.windows(2).filter(|pair| pair[1] == "(" && pair[0].starts_with(lexer::is_name_start));
    calls.all(|call| {
        INERT_FUNCTIONS.split(' ').any(|name| is(call[0].trim_start_matches("pg_catalog."), name))
    })
}

fn is(word: &str, keyword: &str) -> bool {
    word.eq_ignore_ascii_case(keyword)
}

/// The first change to a table, which may be inside a common table expression.
fn write(words: &[&str]) -> Option<Request> {
    // This excludes the `UPDATE` in `FOR UPDATE` and `DO UPDATE`.
    let mut starts = (0..words.len()).filter(|at| *at == 0 || ["(", ")"].contains(&words[at - 1]));
    starts.find_map(|at| {
        let verb = words[at].to_ascii_uppercase();
        let (change, table_at) = match &*verb {
            "UPDATE" => (Change::Set, at + 1),
            "MERGE" => (Change::Set, at + 2),
            "INSERT" => (Change::Add, at + 2),
            "DELETE" => (Change::Delete, at + 2),
            _ => return None,
        };
        let (table, rest) = words.get(table_at..)?.split_first()?;
        let (text, outer) = (format!("{verb} {table}"), outermost(rest));
        let filter = |count| labelled(" WHERE ", &tested_columns(clause(&outer, "WHERE")), count);
        let longer_texts = match (&*verb, rest) {
            ("UPDATE", _) => [(2, 0), (2, 1), (3, 3)].map(|(changed, tested)| {
                let changed = labelled(" SET ", &listed_columns(clause(&outer, "SET")), changed);
                format!("{text}{changed}{}", filter(tested))
            }),
            ("INSERT", ["(", inner @ ..]) => [2, 3, 5].map(|count| {
                let has_conflict = outer.iter().any(|word| is(word, "CONFLICT"));
                let conflict = if has_conflict { " ON CONFLICT" } else { "" };
                format!(
                    "{text} ({}){conflict}",
                    labelled("", &listed_columns(&outermost(inner)), count)
                )
            }),
            _ => [1, 2, 3].map(|count| format!("{text}{}", filter(count))),
        };
        Some(Request {
            longer_texts,
            target: (*table).into(),
            ..Request::new(text, false).with_change(change)
        })
    })
}

/// A query of the outermost table, or else of a function. Job queues put their writes in functions.
fn read(words: &[&str]) -> Option<Request> {
    let called = match words {
        [_, function, "(", ..] if function.starts_with(lexer::is_name_start) => Some(*function),
        _ => None,
    };
    let Some((select_at, from_at)) = source(words) else {
        let function = called?;
        let writes = !function.starts_with("pg_catalog.");
        let request = Request::new(format!("SELECT {function}()"), false);
        if is_inert(words) {
            return Some(Request { writes: false, ..request });
        }
        return Some(Request { writes, target: function.into(), ..request });
    };
    let (table, outer) = (words[from_at + 1], outermost(&words[select_at..]));
    let filter = |count| labelled(" WHERE ", &tested_columns(clause(&outer, "WHERE")), count);
    let lock = match clause(&outer, "FOR") {
        [] => "",
        lock if lock.iter().any(|word| is(word, "SHARE")) => " FOR SHARE",
        _ => " FOR UPDATE",
    };
    let columns = labelled(" ", &listed_columns(clause(&outer, "SELECT")), 2);
    Some(Request {
        longer_texts: [
            format!("SELECT {table}{}{lock}", filter(1)),
            format!("SELECT{columns} FROM {table}{lock}"),
            format!("SELECT {table}{}{lock}", filter(3)),
        ],
        target: table.into(),
        writes: words.get(from_at + 2) == Some(&"("),
        ..Request::new(format!("SELECT {table}"), false)
    })
}

/// The positions of the outermost `SELECT` that names a table, and of its `FROM`.
fn source(words: &[&str]) -> Option<(usize, usize)> {
    // The latest `SELECT` inside each open parenthesis. Functions such as `extract` also take a `FROM`.
    let (mut selects, mut sources) = (vec![None], Vec::new());
    for (at, pair) in words.windows(2).enumerate() {
        match pair[0] {
            "(" => selects.push(None),
            ")" if selects.len() > 1 => drop(selects.pop()),
            word if is(word, "SELECT") => *selects.last_mut()? = Some(at),
            word if is(word, "FROM")
                && !ends_with_distinct_test(&words[..at])
                && pair[1] != "(" =>
            {
                sources.extend(selects.last()?.map(|select_at| (selects.len(), select_at, at)));
            }
            _ => {}
        }
    }
    sources.into_iter().min().map(|(_, select_at, from_at)| (select_at, from_at))
}

/// Whether a `FROM` after these words belongs to `IS DISTINCT FROM`.
fn ends_with_distinct_test(words: &[&str]) -> bool {
    matches!(words, [.., first, second] if is(second, "DISTINCT") && (is(first, "IS") || is(first, "NOT")))
}

/// The words outside parentheses, up to the end of the enclosing one.
fn outermost<'a>(words: &[&'a str]) -> Vec<&'a str> {
    let mut depth = 0;
    let with_depth = words.iter().map(|word| {
        let before = depth;
        depth += i32::from(*word == "(") - i32::from(*word == ")");
        (before, depth, *word)
    });
    let inside = with_depth.take_while(|(_, after, _)| *after >= 0);
    inside.filter(|(before, after, _)| (*before, *after) == (0, 0)).map(|(.., word)| word).collect()
}

/// The words between a keyword and the next clause.
fn clause<'a, 'b>(words: &'a [&'b str], keyword: &str) -> &'a [&'b str] {
    let start = words.iter().position(|word| is(word, keyword)).map_or(words.len(), |at| at + 1);
    let ends = |word: &&str| CLAUSES.iter().any(|keyword| is(word, keyword));
    words[start..].split(ends).next().unwrap_or_default()
}

/// The first word of each element of a list.
fn listed_columns<'a>(words: &[&'a str]) -> Vec<&'a str> {
    words.split(|word| *word == ",").filter_map(column).collect()
}

/// The first word of each condition.
fn tested_columns<'a>(words: &[&'a str]) -> Vec<&'a str> {
    words.split(|word| is(word, "AND") || is(word, "OR")).filter_map(column).collect()
}

fn column<'a>(words: &[&'a str]) -> Option<&'a str> {
    let first = words.iter().find(|word| !is(word, "NOT") && !is(word, "DISTINCT"))?;
    let is_name = first.starts_with(|c| c == '"' || c == '*' || lexer::is_name_start(c));
    first.rsplit('.').next().filter(|_| is_name)
}

/// Up to `count` columns after a heading, or nothing.
fn labelled(heading: &str, columns: &[&str], count: usize) -> String {
    match &columns[..count.min(columns.len())] {
        [] => String::new(),
        columns => format!("{heading}{}", columns.join(", ")),
    }
}
