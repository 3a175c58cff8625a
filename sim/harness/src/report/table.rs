//! Markdown tables, aligned for reading in a terminal.

use std::fmt::Write as _;

/// Formats `rows` as a table. The first row is the header.
pub fn table(rows: &[Vec<String>]) -> String {
    let columns = rows.first().map_or(0, Vec::len);
    let width = |column: usize| rows.iter().map(|row| row[column].len()).max().unwrap_or(0);
    let widths: Vec<_> = (0..columns).map(width).collect();
    let mut text = String::new();
    for (index, row) in rows.iter().enumerate() {
        for (cell, width) in row.iter().zip(&widths) {
            let _ = write!(text, "| {cell:width$} ");
        }
        text.push_str("|\n");
        if index == 0 {
            for width in &widths {
                let _ = write!(text, "| {} ", "-".repeat((*width).max(3)));
            }
            text.push_str("|\n");
        }
    }
    text
}

#[cfg(test)]
mod tests {

    use super::*;

    #[test]
    fn columns_are_aligned() {
        let rows = [vec!["fault".to_owned()], vec!["crash".to_owned()]];
        assert_eq!(table(&rows), "| fault |\n| ----- |\n| crash |\n");
    }
}
