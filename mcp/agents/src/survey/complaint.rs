//! Reads what an adapter expects of a response from its validation error: that of Zod or pydantic, or a `KeyError`.

use serde_json::{Deserializer, Value, json};

use crate::words::{self, is_among};

/// Bounds the nesting of unions and of the response that a complaint describes.
const DEPTH_MAX: usize = 16;

/// Generated lists have one item, so a later index is not about the response.
const INDEX_MAX: u64 = 7;

const URL: &str = "https://stand-in.example/";

#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) enum Step {
    Field(String),
    Item(usize),
}

#[derive(Clone, PartialEq, Debug)]
pub(super) enum Expected {
    /// Any string.
    Text,
    /// This template.
    Value(Value),
    /// One more item in a list.
    Longer,
    /// No such field.
    Absent,
}

/// What one place in a response must have.
#[derive(Clone, PartialEq, Debug)]
pub(super) struct Complaint {
    pub(super) path: Vec<Step>,
    pub(super) expected: Expected,
}

impl Complaint {
    /// The complaints in the text of an error.
    pub(super) fn all_in(text: &str) -> Vec<Self> {
        let mut all = Vec::new();
        add_zod_issues(&zod_issues(text), &[], 0, &mut all);
        all.extend(of_pydantic(text));
        all.extend(
            missing_key(text)
                .map(|key| Self { path: vec![Step::Field(key.into())], expected: Expected::Text }),
        );
        all.retain(|complaint| complaint.path.len() <= DEPTH_MAX);
        all
    }

    /// A string that suits the name of the field.
    pub(super) fn sample_text(&self) -> Value {
        let word = last_word(&self.path);
        match &*word {
            _ if is_among(&word, "id uid sha key") => "${id}",
            _ if is_among(&word, "url uri href link") => URL,
            _ if is_among(&word, "at time date timestamp") => "${time}",
            _ => "stand-in",
        }
        .into()
    }
}

fn last_word(path: &[Step]) -> String {
    match path.last() {
        Some(Step::Field(name)) => words::of_name(name).pop().unwrap_or_default(),
        _ => String::new(),
    }
}

fn of_type(name: &str, path: &[Step]) -> Option<Expected> {
    Some(Expected::Value(match name {
        "string" | "str" | "nonoptional" => return Some(Expected::Text),
        "number" | "integer" | "int" | "float" if is_among(&last_word(path), "id number") => {
            "${number}".into()
        }
        "number" | "integer" | "int" | "float" => 1.into(),
        "boolean" | "bool" => true.into(),
        "array" | "list" | "tuple" => json!([]),
        "object" | "record" | "dict" | "model" => json!({}),
        "null" | "none" => "${null}".into(),
        "datetime" | "date" => "${time}".into(),
        "url" => URL.into(),
        "email" => "ann@stand-in.example".into(),
        "uuid" => "00000000-0000-4000-9000-000${number}".into(),
        // The values of an enumeration, as in `'open' | 'closed'`.
        _ => return literal(&name.strip_prefix('\'')?.split('\'').next()?.into()),
    }))
}

fn literal(value: &Value) -> Option<Expected> {
    Some(Expected::Value(match value {
        Value::String(text) => text.replace("${", "$${").into(),
        Value::Bool(_) => value.clone(),
        Value::Number(number) if number.is_i64() => value.clone(),
        _ => return None,
    }))
}

/// The first JSON list of issues in a text.
fn zod_issues(text: &str) -> Vec<Value> {
    let lists = text.match_indices('[').take(DEPTH_MAX).filter_map(|(start, _)| {
        Deserializer::from_str(&text[start..]).into_iter::<Vec<Value>>().next()?.ok()
    });
    let mut lists = lists.filter(|list| list.first().is_some_and(|one| one["path"].is_array()));
    lists.next().unwrap_or_default()
}

fn zod_path(issue: &Value, parent: &[Step]) -> Option<Vec<Step>> {
    let steps = issue["path"].as_array()?.iter().map(|step| match step {
        Value::String(name) => Some(Step::Field(name.clone())),
        index => Some(Step::Item(index.as_u64().filter(|it| *it <= INDEX_MAX)?.try_into().ok()?)),
    });
    parent.iter().cloned().map(Some).chain(steps).collect()
}

fn add_zod_issues(issues: &[Value], parent: &[Step], depth: usize, all: &mut Vec<Complaint>) {
    for issue in issues {
        let Some(path) = zod_path(issue, parent).filter(|_| depth < DEPTH_MAX) else { continue };
        let format = issue["validation"].as_str().or(issue["format"].as_str());
        let expected = match issue["code"].as_str().unwrap_or_default() {
            "invalid_type" => issue["expected"].as_str().and_then(|name| of_type(name, &path)),
            "invalid_literal" => literal(&issue["expected"]),
            "invalid_enum_value" | "invalid_union_discriminator" => literal(&issue["options"][0]),
            "invalid_value" => literal(&issue["values"][0]),
            "invalid_string" | "invalid_format" => format.and_then(|name| of_type(name, &path)),
            "too_small" if issue["type"] == "array" || issue["origin"] == "array" => {
                Some(Expected::Longer)
            }
            "unrecognized_keys" => {
                for key in issue["keys"].as_array().into_iter().flatten().filter_map(Value::as_str)
                {
                    let path = [&path[..], &[Step::Field(key.into())]].concat();
                    all.push(Complaint { path, expected: Expected::Absent });
                }
                None
            }
            "invalid_union" => {
                all.extend(nearest_branch(issue, &path, depth));
                literal(&issue["options"][0])
            }
            _ => None,
        };
        all.extend(expected.map(|expected| Complaint { path, expected }));
    }
}

/// The complaints of the alternative that needs the least change. Zod 3 gives whole paths, and Zod 4 relative ones.
fn nearest_branch(union: &Value, path: &[Step], depth: usize) -> Vec<Complaint> {
    let whole = union["unionErrors"].as_array().into_iter().flatten();
    let whole = whole.map(|error| (&error["issues"], &[][..]));
    let relative = union["errors"].as_array().into_iter().flatten().map(|issues| (issues, path));
    let branches = whole.chain(relative).map(|(issues, parent)| {
        let mut complaints = Vec::new();
        add_zod_issues(
            issues.as_array().map_or(&[], Vec::as_slice),
            parent,
            depth + 1,
            &mut complaints,
        );
        complaints
    });
    // An alternative of another type would discard all that the response has.
    let cost = |all: &Vec<Complaint>| (all.iter().any(|one| one.path == path), all.len());
    branches.filter(|all| !all.is_empty()).min_by_key(cost).unwrap_or_default()
}

/// pydantic prints each path on one line, and `message [type=int_parsing, ...` on the next.
fn of_pydantic(text: &str) -> Vec<Complaint> {
    let lines: Vec<_> = text.lines().collect();
    let complaint = |pair: &[&str]| {
        let (message, rest) = pair[1].split_once(" [type=")?;
        let step = |part: &str| match part.parse::<u8>() {
            Ok(index) => (u64::from(index) <= INDEX_MAX).then_some(Step::Item(index.into())),
            Err(_) => (!part.contains(' ')).then(|| Step::Field(part.into())),
        };
        let path: Vec<_> = pair[0].split('.').map(step).collect::<Option<_>>()?;
        let expected = match rest.split([',', '_', ']']).next()? {
            "missing" => Expected::Text,
            "extra" => Expected::Absent,
            "literal" | "enum" => literal(&message.split('\'').nth(1)?.into())?,
            name => of_type(name, &path)?,
        };
        Some(Complaint { path, expected })
    };
    lines.windows(2).filter_map(complaint).collect()
}

/// The key of a `KeyError`, whose message is only that key in quotes.
fn missing_key(text: &str) -> Option<&str> {
    let (before, key) = text.trim_end_matches([')', '\n']).strip_suffix('\'')?.rsplit_once('\'')?;
    let is_error = before.contains("KeyError")
        || before.is_empty()
        || before.starts_with("Error executing tool") && before.matches(':').count() == 1;
    let is_name = !key.is_empty() && key.chars().all(|one| one.is_alphanumeric() || one == '_');
    (is_error && is_name).then_some(key)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn only(text: &str) -> (Vec<Step>, Expected) {
        let [Complaint { path, expected }] = &Complaint::all_in(text)[..] else { panic!("{text}") };
        (path.clone(), expected.clone())
    }

    fn path(names: &[&str]) -> Vec<Step> {
        names.iter().map(|name| Step::Field((*name).into())).collect()
    }

    #[test]
    fn each_validator_names_a_place_and_a_type() {
        let id = (path(&["user", "id"]), Expected::Value("${number}".into()));
        let zod = r#"Invalid: [{"code":"invalid_type","expected":"number","path":["user","id"]}]"#;
        assert_eq!(only(zod), id);
        assert_eq!(only("1 validation error\nuser.id\n  Not valid [type=int_parsing, input"), id);
        assert_eq!(only("KeyError('url')"), (path(&["url"]), Expected::Text));
        assert_eq!(only("Error executing tool pay: 'url'"), (path(&["url"]), Expected::Text));
    }

    #[test]
    fn a_union_keeps_the_type_that_the_response_has() {
        let list = json!([{ "code": "invalid_type", "expected": "array", "path": [] }]);
        let object = json!([{ "code": "invalid_value", "values": ["file"], "path": ["kind"] }]);
        let union = json!([{ "code": "invalid_union", "path": ["a"], "errors": [list, object] }]);
        assert_eq!(
            only(&union.to_string()),
            (path(&["a", "kind"]), Expected::Value("file".into()))
        );
    }

    #[test]
    fn other_errors_are_no_complaints() {
        for text in ["No such order 'a7'", "[1, 2]", r#"[{"path":[99],"code":"invalid_type"}]"#] {
            assert_eq!(Complaint::all_in(text), []);
        }
    }
}
