//! Virtual tables, whose modules keep their data in ordinary tables such as `search_content`.
//!
//! The layout of an index depends on the order of its writes, so it is not compared. The tables of an unknown module
//! cannot be told from the user's, and are read like those.

use super::schema::{Token, tokens};
use crate::rows::table::Column;

pub(super) struct VirtualTable {
    pub(super) name: String,
    /// In lower case.
    module: String,
    columns: Vec<String>,
    /// Whether it only indexes the text of another table, or none.
    has_content_option: bool,
}

impl VirtualTable {
    pub(super) fn parse(name: &str, statement: &str) -> Self {
        let tokens = tokens(statement).unwrap_or_default();
        let mut rest = tokens.iter().skip_while(|token| !token.is("USING")).skip(1);
        let module = rest.next().and_then(Token::name).unwrap_or_default().to_lowercase();
        let mut table =
            Self { name: name.into(), module, columns: Vec::new(), has_content_option: false };
        for argument in rest.next().and_then(Token::parts).unwrap_or_default() {
            match &argument[..] {
                [option, Token::Equals, ..] => table.has_content_option |= option.is("content"),
                [column, ..] => table.columns.extend(column.name().map(String::from)),
                [] => {}
            }
        }
        table
    }

    fn suffix_of<'a>(&self, table: &'a str) -> Option<&'a str> {
        table.strip_prefix(&self.name)?.strip_prefix('_')
    }

    /// Whether an ordinary table has its rows, each after its row id.
    pub(super) fn has_rows_in(&self, table: &str) -> bool {
        matches!(&*self.module, "fts3" | "fts4" | "fts5")
            && !self.has_content_option
            && self.suffix_of(table) == Some("content")
    }

    /// Replaces the module's names for the columns of those rows, such as `c0`.
    pub(super) fn name_columns(&self, stored: &mut [Column]) {
        let names = ["rowid"].into_iter().chain(self.columns.iter().map(String::as_str));
        for (column, name) in stored.iter_mut().zip(names) {
            column.name = name.into();
        }
    }

    pub(super) fn has_index_in(&self, table: &str) -> bool {
        let Some(suffix) = self.suffix_of(table) else { return false };
        match &*self.module {
            "fts5" => matches!(suffix, "data" | "idx" | "docsize" | "config"),
            "fts3" | "fts4" => matches!(suffix, "segments" | "segdir" | "docsize" | "stat"),
            "rtree" | "rtree_i32" | "geopoly" => matches!(suffix, "node" | "parent" | "rowid"),
            "vec0" => matches!(
                suffix.trim_end_matches(char::is_numeric),
                "info"
                    | "chunks"
                    | "rowids"
                    | "auxiliary"
                    | "vector_chunks"
                    | "metadatachunks"
                    | "metadatatext"
            ),
            _ => false,
        }
    }
}
