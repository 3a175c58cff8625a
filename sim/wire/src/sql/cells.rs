//! Assigns the values of a query to columns.
//!
//! One pass tracks the clause inside each open parenthesis. A value has a column only if it is the whole operand:
//! `UPDATE t SET a = 1, b = b + 2 WHERE id = 3` writes `a=1` and `2`, on the condition `id=3`. There is no schema, so
//! the columns of all tables in a query are mixed, and `OR` counts like `AND`.

use super::lexer::is_name_start;
use super::literal::elements;
use super::tokens::{self, Dialect, Token};
use crate::cells::BoundedCells;

#[derive(Clone, Copy, Default, PartialEq, Eq)]
enum Clause {
    #[default]
    Other,
    /// `WHERE` or `ON`.
    Filter,
    /// The list after `IN`, with the position of its column's token.
    Among(usize),
    /// `LIMIT`, `OFFSET` or `FETCH`.
    Limit,
    /// From `INSERT` to its rows.
    Insert,
    /// The column list of an `INSERT`.
    Columns,
    /// Between the rows of an `INSERT`.
    Values,
    Row {
        row: usize,
        column: usize,
    },
    /// The arguments in `INSERT .. SELECT * FROM unnest(..)`, of which each is a column.
    Arrays {
        first_row: usize,
        column: usize,
    },
    Set {
        row: usize,
    },
    /// A part of a written value.
    Expression {
        row: usize,
    },
}

/// A statement, or the inside of a parenthesis.
#[derive(Clone, Copy, Default)]
struct Scope {
    clause: Clause,
    is_update: bool,
}

struct Reader<'a> {
    tokens: &'a [Token],
    words: &'a [&'a str],
    scope: Scope,
    outer: Vec<Scope>,
    /// Those of the latest `INSERT`.
    columns: Vec<Option<&'a str>>,
    out: &'a mut BoundedCells,
}

pub(crate) fn read(
    query: &[u8],
    dialect: Dialect,
    parameters: &[Option<String>],
    out: &mut BoundedCells,
) {
    if out.is_full() {
        return;
    }
    let tokens = &tokens::of(query, dialect, parameters);
    let words = &tokens.iter().map(Token::word).collect::<Vec<_>>();
    let scope = Scope::default();
    Reader { tokens, words, scope, outer: Vec::new(), columns: Vec::new(), out }.read();
}

impl<'a> Reader<'a> {
    fn read(mut self) {
        for (at, token) in self.tokens.iter().enumerate() {
            match (token.word(), &mut self.scope.clause) {
                (";", _) => self.scope = Scope::default(),
                ("(" | "[", _) => {
                    self.outer.push(self.scope);
                    self.scope = Scope { clause: self.inner_clause(at), is_update: false };
                }
                (")" | "]", _) => self.scope = self.outer.pop().unwrap_or_default(),
                (",", Clause::Row { column, .. } | Clause::Arrays { column, .. }) => *column += 1,
                (",", _) => {}
                (word, Clause::Columns) => self.columns.push(column_name(word)),
                _ => match token.value() {
                    Some(value) => self.add(at, value),
                    None => self.scope.clause = self.next_clause(at),
                },
            }
        }
    }

    /// The clause inside the parenthesis at `at`.
    fn inner_clause(&mut self, at: usize) -> Clause {
        match (self.scope.clause, &self.words[..at]) {
            (Clause::Insert, [.., "from", "unnest"]) => {
                Clause::Arrays { first_row: self.out.cells.written.len(), column: 0 }
            }
            (Clause::Insert, _) if self.words.get(at + 1) == Some(&"select") => Clause::Insert,
            (Clause::Insert, _) => Clause::Columns,
            (Clause::Values, _) => Clause::Row { row: self.out.start_written(), column: 0 },
            (Clause::Row { row, .. } | Clause::Set { row } | Clause::Expression { row }, _) => {
                Clause::Expression { row }
            }
            (Clause::Filter, [.., "not"] | [.., "not", "in"]) => Clause::Other,
            (Clause::Filter, [.., start, _, "in"]) if starts_test(start) => Clause::Among(at - 2),
            (clause @ (Clause::Filter | Clause::Limit), _) => clause,
            _ => Clause::Other,
        }
    }

    /// The clause after the word at `at`.
    fn next_clause(&mut self, at: usize) -> Clause {
        let clause = self.scope.clause;
        let (before, rest) = self.words.split_at(at);
        let starts_statement = matches!(before, [] | [.., ";" | "(" | ")" | "then"]);
        match rest {
            // The lexer removes the quotes of a column such as "order".
            [_, "=" | "in" | "is" | "," | ")", ..] | ["replace", "(", ..] => clause,
            ["insert" | "replace", ..] if starts_statement => {
                self.columns.clear();
                Clause::Insert
            }
            ["update", ..] => {
                self.scope.is_update = starts_statement;
                Clause::Other
            }
            ["set", ..] if self.scope.is_update || clause == Clause::Insert => {
                Clause::Set { row: self.out.start_written() }
            }
            ["values" | "value", "(", ..] if clause == Clause::Insert => Clause::Values,
            ["select", "*", "from", "unnest", ..] | ["from", "unnest", ..]
                if clause == Clause::Insert =>
            {
                clause
            }
            ["select", ..] if clause == Clause::Insert => {
                Clause::Row { row: self.out.start_written(), column: 0 }
            }
            ["from", ..] if before.ends_with(&["distinct"]) => clause,
            ["as", ..] if clause == Clause::Values => Clause::Other,
            ["where" | "on", ..] => Clause::Filter,
            ["limit" | "offset" | "fetch", ..] => Clause::Limit,
            ["select" | "from" | "join" | "having" | "returning" | "union", ..]
            | ["group" | "order", "by", ..] => Clause::Other,
            _ => clause,
        }
    }

    fn add(&mut self, at: usize, value: &str) {
        let before = &self.words[..at];
        let is_last = ends_operand(&self.words[at + 1..]);
        let is_item = is_last && matches!(before, [.., "(" | "," | "select"]);
        match (self.scope.clause, before) {
            (Clause::Limit, _) => {}
            (Clause::Row { row, column }, _) if is_item => {
                self.out.add_written(row, self.listed(column), value);
            }
            (Clause::Set { row }, [.., "set" | ",", column, "="]) if is_last => {
                self.out.add_written(row, column_name(column), value);
            }
            (Clause::Row { row, .. } | Clause::Set { row } | Clause::Expression { row }, _) => {
                self.out.add_written(row, None, value);
            }
            (Clause::Arrays { first_row, column }, _) => {
                for (row, element) in (first_row..).zip(elements(value).unwrap_or_default()) {
                    if row == self.out.cells.written.len() {
                        self.out.start_written();
                    }
                    if let Some(element) = element {
                        self.out.add_written(row, self.listed(column), &element);
                    }
                }
            }
            (Clause::Among(column), _) if is_item => {
                self.out.add_condition(column_name(self.words[column]), value);
            }
            (Clause::Filter, [.., start, column, "=", "any", "("]) if starts_test(start) => {
                for element in elements(value).into_iter().flatten().flatten() {
                    self.out.add_condition(column_name(column), &element);
                }
            }
            (Clause::Filter, _) => self.out.add_condition(self.compared_column(at), value),
            _ => self.out.add_condition(None, value),
        }
    }

    fn listed(&self, column: usize) -> Option<&'a str> {
        *self.columns.get(column)?
    }

    /// The column on the other side of an `=` from the value at `at`.
    fn compared_column(&self, at: usize) -> Option<&'a str> {
        match (&self.words[..at], &self.words[at + 1..]) {
            ([.., start, column, "="], rest) | ([.., start], ["=", column, rest @ ..])
                if starts_test(start) && ends_operand(rest) =>
            {
                column_name(column)
            }
            _ => None,
        }
    }
}

fn starts_test(previous: &str) -> bool {
    ["where", "on", "and", "or", "("].contains(&previous)
}

fn ends_operand(rest: &[&str]) -> bool {
    rest.first()
        .is_none_or(|next| [",", ")", ";"].contains(next) || next.starts_with(is_name_start))
}

fn column_name(word: &str) -> Option<&str> {
    match word.strip_suffix('"') {
        Some(quoted) => quoted.rsplit('"').next(),
        None => word.rsplit('.').next().filter(|name| name.starts_with(is_name_start)),
    }
}
