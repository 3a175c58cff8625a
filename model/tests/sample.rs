//! Sampling of test tables that take minutes in full. `HOLDOVER_TABLES=1` runs every entry.

/// Whether a row is in a sample of one in `one_in`.
pub(crate) fn is_sampled(row: usize, one_in: usize) -> bool {
    row.is_multiple_of(one_in) || is_exhaustive()
}

pub(crate) fn is_exhaustive() -> bool {
    std::env::var_os("HOLDOVER_TABLES").is_some()
}

/// The sampled cells of a row. The column rotates, so that every row and column is covered.
pub(crate) fn cells<T>(row: usize, columns: Vec<T>) -> impl Iterator<Item = T> {
    let is_exhaustive = is_exhaustive();
    let sampled = row % columns.len();
    let cells = columns.into_iter().enumerate();
    cells.filter(move |(column, _)| is_exhaustive || *column == sampled).map(|(_, cell)| cell)
}
