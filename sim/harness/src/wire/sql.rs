//! SQL statements, labelled by verb and table.

use sql_lexer::Token;

use super::request::{Boundary, Request};

const SETUP: [&str; 7] = ["ALTER", "CREATE", "DEALLOCATE", "DISCARD", "LISTEN", "SET", "SHOW"];

pub(super) fn request(query: &[u8]) -> Request {
    let statements = without_values(query).split(';').filter_map(statement).collect();
    Request::pipeline(statements).unwrap_or_else(|| Request::new("empty query", true))
}

/// Removes literals and comments, and everything from the first dollar-quoted string on.
fn without_values(query: &[u8]) -> String {
    // The lexer treats a backslash as an escape, which PostgreSQL does only in `E'..'`.
    let query = String::from_utf8_lossy(query);
    let has_escapes = [" E'", "(E'", "=E'", ",E'"].iter().any(|start| query.contains(start));
    let mut sql = sql_lexer::lex(if has_escapes { query.into() } else { query.replace('\\', " ") });
    let dollar_quote = sql.tokens.iter().position(
        |token| matches!(token, Token::NumberedPlaceholder(text) if sql.buffer_content(text) == "$"),
    );
    sql.tokens.truncate(dollar_quote.unwrap_or(usize::MAX));
    for token in &mut sql.tokens {
        match token {
            Token::SingleQuoted(_) | Token::Numeric(_) => *token = Token::Placeholder,
            Token::Comment(_) => *token = Token::Space,
            _ => {}
        }
    }
    sql_lexer::write(sql)
}

fn statement(sql: &str) -> Option<Request> {
    let spaced = sql.replace('(', " ( ").replace(')', " ) ").replace(',', " , ").replace('"', "");
    let words: Vec<_> =
        spaced.split_whitespace().filter(|word| !word.eq_ignore_ascii_case("only")).collect();
    let verb = words.iter().find(|word| **word != "(")?.to_ascii_uppercase();
    let is_setup = SETUP.contains(&&*verb);
    let boundary = match &*verb {
        "BEGIN" | "START" => Some(Boundary::Begin),
        "COMMIT" | "END" => Some(Boundary::Commit),
        // `ROLLBACK TO` returns to a savepoint.
        "ROLLBACK" | "ABORT" if words.len() <= 2 => Some(Boundary::Rollback),
        _ => None,
    };
    let (text, writes) = match &*verb {
        "WITH" | "INSERT" | "UPDATE" | "DELETE" | "MERGE" | "SELECT" => match write(&words) {
            Some(text) => (text, true),
            None => (read(&words).unwrap_or(verb), calls_function(&words)),
        },
        "CALL" | "COPY" | "EXECUTE" if words.len() > 1 => (format!("{verb} {}", words[1]), true),
        "TRUNCATE" | "NOTIFY" | "DO" => (verb, true),
        _ => (verb, false),
    };
    Some(Request { text, shape: words.join(" "), is_setup, writes, boundary })
}

/// Whether a query's rows come from a function. Job queues put their writes in such functions.
fn calls_function(words: &[&str]) -> bool {
    match words.iter().position(|word| word.eq_ignore_ascii_case("from")) {
        Some(from) => matches!(words[from..], [_, name, "(", ..] if name != "("),
        None => matches!(words, [_, name, "(", ..] if !name.starts_with("pg_catalog.")),
    }
}

/// The first change to a table, which may be inside a common table expression.
fn write(words: &[&str]) -> Option<String> {
    // This excludes the `UPDATE` in `FOR UPDATE` and `DO UPDATE`.
    let mut starts = (0..words.len()).filter(|at| *at == 0 || ["(", ")"].contains(&words[at - 1]));
    starts.find_map(|at| {
        let verb = words[at].to_ascii_uppercase();
        let table = match &*verb {
            "UPDATE" => words.get(at + 1)?,
            "INSERT" | "DELETE" | "MERGE" => words.get(at + 2)?,
            _ => return None,
        };
        Some(format!("{verb} {table}"))
    })
}

/// The outermost table that is read, or else the function that is called.
fn read(words: &[&str]) -> Option<String> {
    let mut depth = 0;
    let tables = words.windows(2).filter_map(|pair| {
        depth += i32::from(pair[0] == "(") - i32::from(pair[0] == ")");
        (pair[0].eq_ignore_ascii_case("from") && pair[1] != "(").then_some((depth, pair[1]))
    });
    match (tables.min_by_key(|(depth, _)| *depth), words) {
        (Some((_, table)), _) => Some(format!("SELECT {table}")),
        (None, [_, function, "(", ..]) => Some(format!("SELECT {function}()")),
        (None, _) => None,
    }
}
