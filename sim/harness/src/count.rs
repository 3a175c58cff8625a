//! Counts in sentences.

use std::fmt::Display;

/// A count and its noun, in the singular or plural.
pub fn counted(count: impl Display, noun: &str) -> String {
    let count = count.to_string();
    if count == "1" { format!("1 {noun}") } else { format!("{count} {noun}s") }
}
