//! Searches, such as `status:'active' AND metadata['order']:'7'`.
//!
//! A search selects by the state that an object had some time ago, and returns its current state. So it cannot tell
//! a client whether a recent write has landed.

use std::time::Duration;

use serde_json::{Value, json};

use super::listing;
use super::parameters::{self, text};
use super::refusal::{Refusable, Refusal};
use super::work::Work;
use crate::words;

const OPERATORS: [&str; 7] = [">=", "<=", ">", "<", ":", "~", "="];

struct Clause {
    is_negated: bool,
    /// The field, and the keys within it.
    path: Vec<String>,
    operator: &'static str,
    /// `None` is null.
    value: Option<String>,
}

pub(super) fn search(work: &Work<'_>, kind: &str, parameters: &Value) -> Refusable {
    parameters::require(parameters, "query")?;
    let (clauses, is_any) = parse(text(&parameters["query"])).ok_or_else(|| {
        Refusal::invalid(
            "",
            "query",
            "Invalid query: expected clauses such as email:'a@b.example'.",
        )
    })?;
    let lag = Duration::from_secs(work.catalog.search_lag_s);
    let is_found = |object: &Value| {
        let time = work.now.since_start.checked_sub(lag);
        let id = text(&object["id"]);
        time.and_then(|time| work.ledger.state_at(&work.account, id, time)).is_some_and(|state| {
            let holds = |clause: &Clause| clause.holds(state) != clause.is_negated;
            if is_any { clauses.iter().any(holds) } else { clauses.iter().all(holds) }
        })
    };
    let url = format!("{}/search", work.kind(kind).path);
    let cursor = json!({ "limit": parameters["limit"], "starting_after": parameters["page"] });
    let all = work.ledger.all(&work.account, kind);
    let mut page = listing::page(work, &url, &all, &cursor, is_found)?;
    let last = parameters::items(&page["data"]).last().map(|object| object["id"].clone());
    page["next_page"] = if page["has_more"] == true { last.into() } else { Value::Null };
    page["object"] = "search_result".into();
    Ok(page)
}

/// The clauses, and whether `OR` joins them.
fn parse(query: &str) -> Option<(Vec<Clause>, bool)> {
    let mut rest = query.trim();
    let mut clauses = Vec::new();
    let mut is_any = false;
    while !rest.is_empty() {
        match rest.split_once(' ') {
            Some((word, after)) if words::is_among(&word.to_ascii_uppercase(), "AND OR") => {
                is_any |= word.eq_ignore_ascii_case("OR");
                rest = after;
            }
            _ => clauses.push(Clause::read(&mut rest)?),
        }
        rest = rest.trim_start();
    }
    (!clauses.is_empty()).then_some((clauses, is_any))
}

/// Takes a text in quotes from the start of `rest`.
fn quoted(rest: &mut &str) -> Option<String> {
    let mut letters = rest.chars();
    let quote = letters.next().filter(|letter| matches!(letter, '"' | '\''))?;
    let mut content = String::new();
    loop {
        match letters.next()? {
            '\\' => content.push(letters.next()?),
            letter if letter == quote => break,
            letter => content.push(letter),
        }
    }
    *rest = letters.as_str();
    Some(content)
}

impl Clause {
    fn read(rest: &mut &str) -> Option<Self> {
        let is_negated = rest.starts_with('-');
        let start = &rest[usize::from(is_negated)..];
        let end = start.find(|letter: char| !letter.is_alphanumeric() && !"_.".contains(letter))?;
        let mut path: Vec<_> = start[..end].split('.').map(String::from).collect();
        *rest = &start[end..];
        if let Some(key) = rest.strip_prefix('[') {
            *rest = key;
            path.push(quoted(rest)?);
            *rest = rest.strip_prefix(']')?;
        }
        *rest = rest.trim_start();
        let operator = OPERATORS.into_iter().find(|operator| rest.starts_with(operator))?;
        *rest = rest[operator.len()..].trim_start();
        let value = if rest.starts_with(['"', '\'']) {
            Some(quoted(rest)?)
        } else {
            let (word, after) = rest.split_once(' ').unwrap_or((rest, ""));
            *rest = after;
            (!word.eq_ignore_ascii_case("null")).then(|| word.into())
        };
        Some(Self { is_negated, path, operator, value })
    }

    fn holds(&self, object: &Value) -> bool {
        let field = self.path.iter().fold(object, |value, key| &value[key]);
        let Some(value) = self.value.as_ref().filter(|_| !field.is_null()) else {
            return self.value.is_none() && field.is_null();
        };
        let own = words::text(field).to_lowercase();
        let order =
            field.as_i64().zip(value.parse::<i64>().ok()).map(|(own, other)| own.cmp(&other));
        match self.operator {
            ">" => order.is_some_and(std::cmp::Ordering::is_gt),
            ">=" => order.is_some_and(std::cmp::Ordering::is_ge),
            "<" => order.is_some_and(std::cmp::Ordering::is_lt),
            "<=" => order.is_some_and(std::cmp::Ordering::is_le),
            "~" => own.contains(&value.to_lowercase()),
            _ => own == value.to_lowercase(),
        }
    }
}
