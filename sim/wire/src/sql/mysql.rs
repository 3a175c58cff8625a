//! MySQL's dialect, reduced to the statements that the parent module labels.

use super::lexer::{self, VALUE, quoted_length};
use super::literal::{control_character, unquoted};
use super::{is, statement};
use crate::access::Change;
use crate::request::Request;

/// The words between a verb and its table.
const MODIFIERS: [&str; 6] =
    ["DELAYED", "HIGH_PRIORITY", "IGNORE", "INTO", "LOW_PRIORITY", "QUICK"];

/// `has_escapes` is false in the mode `NO_BACKSLASH_ESCAPES`.
pub(crate) fn request(query: &[u8], has_escapes: bool) -> Request {
    let query = String::from_utf8_lossy(query);
    let words = lexer::words(&with_standard_quotes(&query, has_escapes, |_| String::new()));
    let words = with_uniform_values(&words);
    let statements = words.split(|word| *word == ";").filter_map(mysql_statement).collect();
    Request::pipeline(statements).unwrap_or_else(|| Request::new("empty query", true))
}

/// The words of a query, with standard strings. They must never reach a label.
pub(super) fn words_with_values(query: &str, has_escapes: bool) -> Vec<String> {
    let content = |quoted: &str| {
        unquoted(quoted, has_escapes.then_some(control_character)).replace('\'', "''")
    };
    lexer::words_with_values(&with_standard_quotes(query, has_escapes, content))
}

/// Replaces the `content` of strings, removes comments and puts names in double quotes.
fn with_standard_quotes(
    mut rest: &str,
    has_escapes: bool,
    content: impl Fn(&str) -> String,
) -> String {
    let mut text = String::new();
    while let Some(first) = rest.chars().next() {
        let (length, replacement) = match rest.as_bytes() {
            bytes @ [b'\'' | b'"', ..] => {
                let length = quoted_length(bytes, has_escapes);
                text.extend(["'", &content(&rest[..length])]);
                (length, "' ")
            }
            bytes @ [b'`', ..] => {
                let length = quoted_length(bytes, false);
                text.extend(["\"", &rest[..length].replace(['`', '"'], "")]);
                (length, "\"")
            }
            [b'#', ..] | [b'-', b'-', ..=b' ', ..] => (rest.find('\n').unwrap_or(rest.len()), " "),
            [b'-', b'-', ..] => (1, "- "),
            [b'/', b'*', ..] => (rest[2..].find("*/").map_or(rest.len(), |at| at + 4), " "),
            _ => (first.len_utf8(), &rest[..first.len_utf8()]),
        };
        text.push_str(replacement);
        rest = &rest[length..];
    }
    text
}

/// Most drivers write parameters into the query. Their types and number must not tell statements apart.
fn with_uniform_values(words: &[String]) -> Vec<&str> {
    let mut uniform: Vec<&str> = Vec::new();
    for word in words {
        let is_test = uniform.last().is_some_and(|last| is(last, "IS") || is(last, "NOT"));
        let is_value = ["NULL", "TRUE", "FALSE", "_binary"].iter().any(|value| is(word, value));
        uniform.push(if is_value && !is_test { VALUE } else { word });
        let repeated = match uniform[..] {
            [.., VALUE, VALUE] => 1,
            [.., VALUE, ",", VALUE] => 2,
            [.., "(", VALUE, ")", ",", "(", VALUE, ")"] => 4,
            _ => 0,
        };
        uniform.truncate(uniform.len() - repeated);
    }
    uniform
}

fn mysql_statement(words: &[&str]) -> Option<Request> {
    let verb = words.first()?.to_ascii_uppercase();
    let after = |keyword| Some(&words[words.iter().position(|word| is(word, keyword))? + 1..]);
    let modifiers = words[1..].iter().take_while(|word| MODIFIERS.iter().any(|one| is(word, one)));
    let from_table = &words[1 + modifiers.count()..];
    let (head, tail): (&[&str], _) = match &*verb {
        "INSERT" | "REPLACE" => (&["INSERT", "INTO"], from_table),
        "LOAD" => (&["INSERT", "INTO"], after("TABLE").unwrap_or_default()),
        "UPDATE" => (&["UPDATE"], from_table),
        "DELETE" => (&["DELETE", "FROM"], after("FROM").unwrap_or_default()),
        "USE" | "RENAME" => return Some(Request::new(verb, true)),
        // Drivers read the server's variables on each new connection.
        "SELECT" if words.contains(&"@@") && after("FROM").is_none() => {
            return Some(Request::new("SELECT @@", true));
        }
        "XA" => return Some(Request::new(format!("XA {}", words.get(1)?.to_uppercase()), false)),
        _ => return statement(words),
    };
    let mut request = statement(&[head, tail].concat())?;
    for text in request.longer_texts.iter_mut().chain([&mut request.text]) {
        *text = text.replacen(head[0], &verb, 1);
    }
    // These may overwrite any column of an existing row.
    if matches!(&*verb, "REPLACE" | "LOAD") {
        request = request.with_change(Change::Unknown);
    }
    Some(Request { shape: lexer::join(words), ..request })
}

#[cfg(test)]
mod tests {
    use super::request;

    #[test]
    fn values_never_reach_a_statement() {
        for value in [
            r"'a\' secret'",
            r#""a\" "" secret""#,
            "_binary'secret'",
            "x'5ec7e7'",
            "NULL",
            "-1.5e3 # it's secret",
            "/* /* it's */ 'secret'",
            "-- it's\n'secret'",
            "'secret",
        ] {
            let query = format!("UPDATE IGNORE `jobs` SET `it's` = {value}");
            let request = request(query.as_bytes(), true);
            assert_eq!(request.text, "UPDATE jobs");
            assert_eq!(request.shape, r#"UPDATE IGNORE jobs SET "it's" = ?"#, "{value}");
        }
        assert_eq!(request(br"DO '\' + 'secret'", false).shape, "DO ? + ?");
    }

    #[test]
    fn the_size_of_a_batch_is_a_value() {
        let batch = request(b"insert jobs values (1, NULL), (2, 'b'), (3, TRUE)", true);
        assert_eq!(batch, request(b"insert jobs values (1, 'a')", true));
        assert_eq!(batch.text, "INSERT jobs");
    }

    #[test]
    fn writes_are_labelled_by_their_table() {
        for (query, text, writes) in [
            ("REPLACE LOW_PRIORITY INTO jobs SET id = 1", "REPLACE jobs", true),
            ("DELETE j FROM jobs j JOIN done USING (id)", "DELETE jobs", true),
            ("INSERT INTO jobs VALUES (1) ON DUPLICATE KEY UPDATE n = n--1", "INSERT jobs", true),
            ("SELECT (REPLACE(a, 'b', 'c')) FROM jobs", "SELECT jobs", false),
            ("SELECT GET_LOCK('job', 1)", "SELECT GET_LOCK()", true),
            ("SELECT VERSION(), @@sql_mode", "SELECT @@", false),
        ] {
            let request = request(query.as_bytes(), true);
            assert_eq!((&*request.text, request.writes), (text, writes));
        }
    }
}
