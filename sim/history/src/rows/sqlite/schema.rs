//! The columns of a table, which a database keeps only as its `CREATE TABLE` statement.

use crate::rows::table::{Column, Row, Table};

const CONSTRAINTS: [&str; 5] = ["CONSTRAINT", "PRIMARY", "UNIQUE", "CHECK", "FOREIGN"];

pub(super) enum Token {
    Word(String),
    Quoted(String),
    /// A literal without its sign.
    Number(String),
    Minus,
    Equals,
    /// The parts of a list in parentheses.
    List(Vec<Vec<Token>>),
}

impl Token {
    pub(super) fn is(&self, keyword: &str) -> bool {
        matches!(self, Self::Word(word) if word.eq_ignore_ascii_case(keyword))
    }

    pub(super) fn name(&self) -> Option<&str> {
        match self {
            Self::Word(name) | Self::Quoted(name) => Some(name),
            Self::Number(_) | Self::Minus | Self::Equals | Self::List(_) => None,
        }
    }

    pub(super) fn parts(&self) -> Option<&[Vec<Self>]> {
        if let Self::List(parts) = self { Some(parts) } else { None }
    }
}

/// The stored columns of a table.
pub(super) struct Definition {
    pub(super) columns: Vec<Column>,
    /// The column of each value in a record.
    order: Vec<usize>,
    /// The values of a record that is older than its columns.
    defaults: Row,
}

impl Definition {
    pub(super) fn parse(statement: &str) -> Option<Self> {
        let tokens = tokens(statement)?;
        let list = tokens.iter().position(|token| token.parts().is_some())?;
        let has_row_ids = !tokens[list..].iter().any(|token| token.is("WITHOUT"));
        let mut columns = Vec::<Column>::new();
        let mut integers = Vec::new();
        let mut defaults = Row::new();
        let mut key = Vec::new();
        for part in tokens[list].parts()? {
            let has = |keyword| part.iter().any(|token| token.is(keyword));
            if CONSTRAINTS.iter().any(|keyword| part.first().is_some_and(|first| first.is(keyword)))
            {
                let listed = listed_columns(part, &columns);
                if has("PRIMARY") {
                    key = listed;
                } else if has("FOREIGN") {
                    for place in listed {
                        columns[place].parent = parent(part);
                    }
                }
            } else if !has("AS") || has("STORED") {
                let kind = part.get(1).and_then(Token::name).unwrap_or_default().to_uppercase();
                if has("PRIMARY") {
                    key = vec![columns.len()];
                }
                // SQLite makes an exception for this one spelling.
                if kind == "INTEGER" && !has("DESC") {
                    integers.push(columns.len());
                }
                defaults.push(default(part));
                columns.push(Column {
                    name: part.first()?.name()?.into(),
                    parent: parent(part),
                    is_time: kind.contains("DATE") || kind.contains("TIME"),
                    ..Column::default()
                });
            }
        }
        for place in &key {
            columns[*place].is_key = true;
            columns[*place].is_serial = has_row_ids && key.len() == 1 && integers.contains(place);
        }
        // Without row ids, a record starts with its key.
        let mut order = if has_row_ids { Vec::new() } else { key };
        let others: Vec<_> = (0..columns.len()).filter(|place| !order.contains(place)).collect();
        order.extend(others);
        Some(Self { columns, order, defaults })
    }

    /// The row of a record.
    pub(super) fn row(&self, row_id: Option<i64>, values: Row) -> Row {
        let mut row = self.defaults.clone();
        for (place, value) in self.order.iter().zip(values) {
            let is_row_id = self.columns[*place].is_serial;
            row[*place] = if is_row_id { row_id.map(|id| id.to_string()) } else { value };
        }
        row
    }

    /// An earlier version of an altered table, in a form in which its rows do not all differ. A new column has its default.
    pub(super) fn with_present_columns(&self, mut table: Table) -> Table {
        if table.columns == self.columns {
            return table;
        }
        let old_place =
            |column: &Column| table.columns.iter().position(|old| old.name == column.name);
        let places: Vec<_> = self.columns.iter().map(old_place).collect();
        for row in &mut table.rows {
            let sources = places.iter().zip(&self.defaults);
            *row = sources
                .map(|(place, default)| place.map_or(default, |place| &row[place]).clone())
                .collect();
        }
        Table { columns: self.columns.clone(), ..table }
    }
}

/// A column's default, as a record would have it. `ADD COLUMN` allows only a literal, so no other is evaluated.
fn default(column: &[Token]) -> Option<String> {
    const AFTER_TYPE: [&str; 7] =
        ["CONSTRAINT", "NOT", "NULL", "CHECK", "DEFAULT", "COLLATE", "REFERENCES"];
    let place = column.windows(2).position(|pair| pair[1].is("DEFAULT") && !pair[0].is("SET"))?;
    let mut literal = &column[place + 2..];
    if let Some(parts) = literal.first()?.parts() {
        literal = parts.first()?;
    }
    let words =
        column[1..].iter().take_while(|token| !AFTER_TYPE.iter().any(|word| token.is(word)));
    let kind = words.filter_map(Token::name).collect::<Vec<_>>().join(" ").to_uppercase();
    // These are the rules of a column's affinity.
    let is_text =
        !kind.contains("INT") && ["CHAR", "CLOB", "TEXT"].iter().any(|part| kind.contains(part));
    let is_numeric = !is_text && !kind.is_empty() && !kind.contains("BLOB");
    let (text, is_number) = match literal {
        [Token::Number(digits), ..] => (digits.clone(), !is_text),
        [Token::Minus, Token::Number(digits), ..] => (format!("-{digits}"), !is_text),
        [prefix, Token::Quoted(digits), ..] if prefix.is("X") => {
            (format!("\\x{}", digits.to_lowercase()), false)
        }
        [word, ..] if word.is("NULL") => return None,
        [word, ..] if word.is("TRUE") => ("1".into(), true),
        [word, ..] if word.is("FALSE") => ("0".into(), true),
        _ => (literal.first()?.name()?.into(), is_numeric),
    };
    Some(if is_number { number(&text).unwrap_or(text) } else { text })
}

/// The one spelling of a number, such as `1.5` for `1.50`.
fn number(text: &str) -> Option<String> {
    let integer = match text.strip_prefix("0x") {
        Some(digits) => i64::from_str_radix(digits, 16),
        None => text.parse(),
    };
    if let Ok(integer) = integer {
        return Some(integer.to_string());
    }
    text.parse::<f64>().ok().filter(|real| real.is_finite()).map(|real| real.to_string())
}

/// The table that a column or a constraint refers to.
fn parent(part: &[Token]) -> Option<String> {
    let mut rest = part.iter().skip_while(|token| !token.is("REFERENCES"));
    rest.nth(1)?.name().map(Into::into)
}

/// The places of the columns in a constraint's first list.
fn listed_columns(constraint: &[Token], columns: &[Column]) -> Vec<usize> {
    let parts = constraint.iter().find_map(Token::parts).unwrap_or_default();
    let names = parts.iter().filter_map(|part| part.first()?.name());
    let place = |name: &str| columns.iter().position(|own| own.name.eq_ignore_ascii_case(name));
    names.filter_map(place).collect()
}

/// `None` if a quote or a parenthesis is not closed.
pub(super) fn tokens(mut text: &str) -> Option<Vec<Token>> {
    /// Deeper lists are left out, because nothing needs them.
    const DEPTH_MAX: usize = 2;
    let mut open = vec![vec![Vec::new()]];
    while let Some(first) = text.chars().next() {
        let mut length = first.len_utf8();
        let mut token = None;
        match first {
            '-' if text.starts_with("--") => length = text.find('\n').unwrap_or(text.len()),
            '/' if text.starts_with("/*") => {
                length = text[2..].find("*/").map_or(text.len(), |end| end + 4);
            }
            '"' | '\'' | '`' | '[' => {
                let closing = if first == '[' { ']' } else { first };
                length += text[length..].find(closing)? + 1;
                while first != '[' && text[length..].starts_with(closing) {
                    length += text[length + 1..].find(closing)? + 2;
                }
                let doubled = String::from_iter([closing; 2]);
                token = Some(Token::Quoted(text[1..length - 1].replace(&doubled, &doubled[..1])));
            }
            '(' => open.push(vec![Vec::new()]),
            ')' => {
                let list = Token::List(open.pop()?);
                token = (open.len() <= DEPTH_MAX).then_some(list);
            }
            ',' => open.last_mut()?.push(Vec::new()),
            '-' => token = Some(Token::Minus),
            '=' => token = Some(Token::Equals),
            _ if text
                .strip_prefix('.')
                .unwrap_or(text)
                .starts_with(|next: char| next.is_ascii_digit()) =>
            {
                let continues = |(at, next): &(usize, char)| {
                    is_word_part(*next)
                        || *next == '.'
                        || "+-".contains(*next) && text[..*at].ends_with(['e', 'E'])
                };
                length = text
                    .char_indices()
                    .find(|next| !continues(next))
                    .map_or(text.len(), |(at, _)| at);
                token = Some(Token::Number(text[..length].into()));
            }
            _ if is_word_part(first) => {
                length = text.find(|letter| !is_word_part(letter)).unwrap_or(text.len());
                token = Some(Token::Word(text[..length].into()));
            }
            _ => {}
        }
        open.last_mut()?.last_mut()?.extend(token);
        text = &text[length..];
    }
    let [outermost] = <[_; 1]>::try_from(open).ok()?;
    Some(outermost.into_iter().flatten().collect())
}

fn is_word_part(letter: char) -> bool {
    letter.is_ascii_alphanumeric() || "_$".contains(letter) || !letter.is_ascii()
}
