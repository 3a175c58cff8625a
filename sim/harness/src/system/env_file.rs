//! The syntax of dotenv files, for `env-file`, the Compose converter and the search for private values.
//!
//! It is Compose's dialect. The dotenv libraries follow the shell, and turn `A=["x"]` into `[x]`.

use std::collections::BTreeSet;

use holdover_wire::field_name::has_random_run;

/// The dialect of a file's values.
#[derive(Clone, Copy, PartialEq)]
pub enum Quoting {
    /// Quotes and escapes count if the value starts with a quote.
    Compose,
    /// A value is the rest of its line.
    Raw,
    /// Node's dotenv also takes backticks, and quotes within quotes.
    Node,
}

/// One entry of a file.
pub struct Assignment {
    /// The number of its first line.
    pub line: usize,
    /// The variable's name.
    pub name: String,
    /// `None` if the line has only a name.
    pub value: Option<Value>,
}

/// A value without its quotes and escapes.
#[derive(Default)]
pub struct Value {
    text: String,
    /// The position of each `$` that is neither quoted nor escaped.
    dollars: BTreeSet<usize>,
}

impl Value {
    /// The text, in which `$` has no meaning.
    pub fn into_text(self) -> String {
        self.text
    }

    fn push(&mut self, text: &str, is_literal: bool) {
        if !is_literal {
            self.dollars.extend(text.match_indices('$').map(|(index, _)| self.text.len() + index));
        }
        self.text.push_str(text);
    }

    /// The text for interpolation, in which each literal `$` is doubled. `has_meaning` gets the text after a `$`.
    pub fn template(&self, has_meaning: impl Fn(&str) -> bool) -> String {
        let mut template = String::new();
        for (index, letter) in self.text.char_indices() {
            template.push(letter);
            if letter == '$'
                && !(self.dollars.contains(&index) && has_meaning(&self.text[index + 1..]))
            {
                template.push('$');
            }
        }
        template
    }
}

/// Whether an entry is the last line of a key in Base64, whose padding makes it look like a variable.
pub fn is_end_of_key(name: &str, value: &str) -> bool {
    let has_both_cases = name.contains(char::is_lowercase) && name.contains(char::is_uppercase);
    value.chars().all(|letter| letter == '=') && (has_both_cases || has_random_run(name))
}

/// Returns the entries of a file's text.
///
/// # Errors
///
/// Fails at the first malformed line. The error never quotes the text, which may hold secrets.
pub fn parse(file: &str, text: &str, quoting: Quoting) -> Result<Vec<Assignment>, String> {
    if text.contains('\0') {
        return Err(format!("{file}: a variable must not contain NUL; save the file as UTF-8"));
    }
    let text = text.replace("\r\n", "\n").replace('\r', "\n");
    let (mut all, mut rest, mut line, mut counted) = (Vec::new(), &*text, 1, 0);
    loop {
        rest =
            rest.trim_start_matches(|letter: char| letter.is_whitespace() || letter == '\u{feff}');
        let Some(first) = rest.lines().next() else { return Ok(all) };
        let start = text.len() - rest.len();
        (line, counted) = (line + text[counted..start].matches('\n').count(), start);
        let (name, value) = first
            .split_once(['=', ':'])
            .map_or((first, None), |(name, _)| (name, Some(&rest[name.len() + 1..])));
        rest = &rest[first.len()..];
        if first.starts_with('#') {
            continue;
        }
        let is_name = |name: &str| {
            name.chars().all(|letter| letter.is_alphanumeric() || "_.-[]".contains(letter))
        };
        let name = match name.split_whitespace().collect::<Vec<_>>()[..] {
            [name] | ["export", name] if is_name(name) => name.to_owned(),
            _ => return Err(format!("{file}:{line}: expected NAME=VALUE")),
        };
        let value = value.map(|text| split_value(text, quoting)).transpose();
        let (value, after) = value.map_err(|problem| format!("{file}:{line}: {problem}"))?.unzip();
        rest = after.unwrap_or(rest);
        all.push(Assignment { line, name, value });
    }
}

const QUOTES: [char; 2] = ['"', '\''];

/// Returns the first value and the text after it.
fn split_value(text: &str, quoting: Quoting) -> Result<(Value, &str), &'static str> {
    let (mut value, mut rest) = (Value::default(), text.trim_start_matches([' ', '\t']));
    if quoting == Quoting::Node
        && let Some((inside, after)) = split_node_value(rest)
    {
        value.push(inside, true);
        return Ok((value, after));
    }
    let is_raw = quoting == Quoting::Raw;
    if is_raw || !rest.starts_with(QUOTES) {
        let (line, rest) = text.split_once('\n').unwrap_or((text, ""));
        let comment = [" #", "\t#"].iter().filter_map(|start| line.find(start)).min();
        value
            .push(if is_raw { line } else { line[..comment.unwrap_or(line.len())].trim() }, is_raw);
        return Ok((value, rest));
    }
    // Files that a shell also reads join parts, as in `'it'\''s'` and `"$HOME"/bin`.
    while rest.starts_with(QUOTES) {
        rest = push_quoted(&mut value, rest).ok_or("a quote is not closed")?;
        while let Some(escaped) = rest.strip_prefix('\\').filter(|next| next.starts_with(QUOTES)) {
            value.push(&escaped[..1], true);
            rest = &escaped[1..];
        }
    }
    let end = rest.find(|letter: char| letter.is_whitespace() || letter == '#');
    let (suffix, rest) = rest.split_at(end.unwrap_or(rest.len()));
    if suffix.contains(QUOTES) {
        return Err("a quote within a quoted value needs a backslash before it");
    }
    value.push(suffix, false);
    Ok((value, rest))
}

/// Reads the forms that Compose lacks: backticks, and a line such as `"{"a": 1}"`.
fn split_node_value(text: &str) -> Option<(&str, &str)> {
    if let Some(inside) = text.strip_prefix('`') {
        return inside.split_once('`');
    }
    let quote = text.chars().next().filter(|first| QUOTES.contains(first))?;
    let (line, rest) = text.split_once('\n').unwrap_or((text, ""));
    let inside = line[1..].split('#').next()?.trim_end().strip_suffix(quote)?;
    let has_bare_quote =
        inside.match_indices(quote).any(|(index, _)| !inside[..index].ends_with('\\'));
    has_bare_quote.then_some((inside, rest))
}

/// Adds the quoted string at the start of `text`, and returns the text after it.
fn push_quoted<'a>(value: &mut Value, text: &'a str) -> Option<&'a str> {
    let mut letters = text.chars();
    let quote = letters.next()?;
    let mut push = |letter: char, is_escaped: bool| {
        value.push(letter.encode_utf8(&mut [0; 4]), is_escaped || quote == '\'');
    };
    loop {
        match letters.next()? {
            letter if letter == quote => return Some(letters.as_str()),
            '\\' => match (quote, letters.next()?) {
                ('"', 'n') => push('\n', true),
                ('"', 'r') => push('\r', true),
                ('"', 't') => push('\t', true),
                ('"', letter @ ('\\' | '$' | '"')) | ('\'', letter @ '\'') => push(letter, true),
                (_, letter) => {
                    push('\\', true);
                    push(letter, true);
                }
            },
            letter => push(letter, false),
        }
    }
}
