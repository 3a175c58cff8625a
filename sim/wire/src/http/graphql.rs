//! GraphQL operations, which all share one route.
//!
//! A label needs only a document's top-level definitions, so its tokens suffice.

use serde_json::Value;

const KEYWORDS: [&str; 3] = ["query", "mutation", "subscription"];

/// One operation, or a batch.
pub struct Operation {
    /// Its own name, or else its first field.
    pub(super) name: String,
    /// Its first field. Empty for a batch or a persisted operation.
    pub field: String,
    /// Its other top-level fields, which all run too.
    pub later_fields: Vec<String>,
    /// The document without arguments.
    pub(super) shape: String,
    /// `None` for a persisted operation, whose document is not sent.
    pub writes: Option<bool>,
}

/// The operation of a request with these parameters, or the operations of a batch.
pub fn operation(parameters: &Value) -> Option<Operation> {
    if let Some(batch) = parameters.as_array() {
        let mut parts: Vec<_> = batch.iter().map(operation).collect::<Option<_>>()?;
        parts.dedup_by(|one, other| (&one.name, &one.shape) == (&other.name, &other.shape));
        return parts.into_iter().reduce(|all, next| Operation {
            name: all.name + ", " + &next.name,
            field: String::new(),
            later_fields: Vec::new(),
            shape: all.shape + &next.shape,
            writes: all.writes.zip(next.writes).map(|(one, other)| one || other),
        });
    }
    let name = parameters["operationName"].as_str().filter(|name| !name.is_empty());
    if let Some(document) = parameters["query"].as_str() {
        return of_document(document, name);
    }
    let hash = parameters["extensions"]["persistedQuery"]["sha256Hash"].as_str();
    let name = name.map(str::to_owned).or(hash.map(|hash| format!("{hash:.7}")))?;
    Some(Operation {
        name,
        field: String::new(),
        later_fields: Vec::new(),
        shape: String::new(),
        writes: None,
    })
}

fn of_document(document: &str, wanted: Option<&str>) -> Option<Operation> {
    let (tokens, mut depth) = (tokens(document)?, 0);
    let mut definitions = tokens.split_inclusive(|token| {
        depth += i32::from(*token == "{") - i32::from(*token == "}");
        depth == 0 && *token == "}"
    });
    definitions.find_map(|definition| {
        let (head, fields) =
            definition.split_at(definition.iter().position(|token| *token == "{")?);
        let (keyword, name) = (*head.first().unwrap_or(&"query"), head.get(1).copied());
        let is_wanted =
            KEYWORDS.contains(&keyword) && (wanted.is_none() || name.is_none() || wanted == name);
        let is_name = |token: &&str| token.starts_with(is_name_part);
        let field = fields.iter().copied().find(is_name);
        let name = name.filter(is_name).or(field)?;
        let writes = Some(keyword == "mutation");
        is_wanted.then(|| Operation {
            name: name.into(),
            field: field.unwrap_or_default().into(),
            later_fields: top_level_fields(fields).skip(1).map(Into::into).collect(),
            shape: tokens.join(" "),
            writes,
        })
    })
}

/// The names directly within a selection's braces, apart from directives and fragments.
fn top_level_fields<'a>(selection: &[&'a str]) -> impl Iterator<Item = &'a str> {
    let mut depth = 0;
    selection.windows(2).filter_map(move |pair| {
        depth += i32::from(pair[0] == "{") - i32::from(pair[0] == "}");
        let is_field = pair[1].starts_with(is_name_part) && !["@", ".", "on"].contains(&pair[0]);
        (depth == 1 && is_field && pair[1] != "__typename").then_some(pair[1])
    })
}

fn is_name_part(c: char) -> bool {
    c.is_ascii_alphanumeric() || c == '_'
}

/// The tokens outside parentheses, where all values are, without aliases. `None` for another language.
fn tokens(mut rest: &str) -> Option<Vec<&str>> {
    let (mut tokens, mut depth) = (Vec::new(), 0_usize);
    while let Some(first) = rest.chars().next() {
        let length = match first {
            '#' => rest.find('\n').unwrap_or(rest.len()),
            '"' => string_length(rest)?,
            _ => rest.find(|c| !is_name_part(c)).unwrap_or(rest.len()).max(first.len_utf8()),
        };
        match first {
            '(' => depth += 1,
            ')' => depth = depth.checked_sub(1)?,
            _ if depth > 0 || first.is_whitespace() || "#,".contains(first) => {}
            ':' => _ = tokens.pop(),
            _ if is_name_part(first) || "{}.@".contains(first) => tokens.push(&rest[..length]),
            _ => return None,
        }
        rest = &rest[length..];
    }
    Some(tokens)
}

fn string_length(text: &str) -> Option<usize> {
    let quote: &[u8] = if text.starts_with(r#"""""#) { br#"""""# } else { b"\"" };
    let mut at = quote.len();
    loop {
        match text.as_bytes().get(at..)? {
            rest if rest.starts_with(quote) => return Some(at + quote.len()),
            [b'\\', ..] => at += 2,
            _ => at += 1,
        }
    }
}
