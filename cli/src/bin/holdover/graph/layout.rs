//! Layered graph layout: each box stays in its row, close to the boxes it is linked to.

/// A box in a row.
pub(super) struct Cell {
    pub(super) row: usize,
    pub(super) width: f64,
    /// A pinned box is leftmost in its row, centred at 0.
    pub(super) is_pinned: bool,
}

/// Horizontal space between boxes.
const GAP: f64 = 14.0;

/// Passes over the rows. The first `PASSES_ORDERING` reorder boxes to reduce edge crossings; the
/// rest only move them.
const PASSES: usize = 40;
const PASSES_ORDERING: usize = 24;

/// The weight of a pinned box, relative to an ordinary one.
const PIN: f64 = 1e9;

/// The centre of each box. Each link joins a box with one in the next row.
pub(super) fn place(cells: &[Cell], links: &[(usize, usize)]) -> Vec<f64> {
    let mut rows = vec![Vec::new(); cells.iter().map(|cell| cell.row + 1).max().unwrap_or(0)];
    for (index, cell) in cells.iter().enumerate() {
        rows[cell.row].push(index);
    }
    let mut above = vec![Vec::new(); cells.len()];
    let mut below = above.clone();
    for (upper, lower) in links {
        above[*lower].push(*upper);
        below[*upper].push(*lower);
    }
    let mut centres = vec![0.0; cells.len()];
    for pass in 0..PASSES {
        let is_ordering = pass < PASSES_ORDERING;
        for row in &mut rows {
            let target = |index: usize| {
                let near: &[&Vec<usize>] = match (is_ordering, pass % 2) {
                    (true, 0) => &[&above[index]],
                    (true, _) => &[&below[index]],
                    (false, _) => &[&above[index], &below[index]],
                };
                let near = near.iter().flat_map(|side| side.iter().map(|other| centres[*other]));
                if cells[index].is_pinned { 0.0 } else { mean(near).unwrap_or(centres[index]) }
            };
            let mut targets: Vec<(usize, f64)> =
                row.iter().map(|cell| (*cell, target(*cell))).collect();
            if is_ordering {
                targets.sort_by(|(one, left), (other, right)| {
                    let pinned_first = cells[*other].is_pinned.cmp(&cells[*one].is_pinned);
                    pinned_first.then(left.total_cmp(right))
                });
                *row = targets.iter().map(|(cell, _)| *cell).collect();
            }
            spread(cells, &targets, &mut centres);
        }
        rows.reverse();
    }
    centres
}

fn mean(numbers: impl Iterator<Item = f64>) -> Option<f64> {
    let (sum, count) = numbers.fold((0.0, 0.0), |(sum, count), number| (sum + number, count + 1.0));
    (count > 0.0).then(|| sum / count)
}

/// Places a row's boxes in order, as close to their target positions as possible. Boxes that would
/// overlap form a block around their weighted mean target.
fn spread(cells: &[Cell], targets: &[(usize, f64)], centres: &mut [f64]) {
    struct Block {
        sum: f64,
        weight: f64,
        boxes: usize,
    }
    let mut offsets = Vec::new();
    let mut blocks: Vec<Block> = Vec::new();
    let mut right = 0.0;
    for (cell, target) in targets {
        let half = cells[*cell].width / 2.0;
        let offset = right + half;
        right = offset + half + GAP;
        offsets.push(offset);
        let weight = if cells[*cell].is_pinned { PIN } else { 1.0 };
        let mut block = Block { sum: (target - offset) * weight, weight, boxes: 1 };
        while let Some(before) =
            blocks.pop_if(|before| before.sum / before.weight > block.sum / block.weight)
        {
            block.sum += before.sum;
            block.weight += before.weight;
            block.boxes += before.boxes;
        }
        blocks.push(block);
    }
    let starts =
        blocks.iter().flat_map(|block| std::iter::repeat_n(block.sum / block.weight, block.boxes));
    for (((cell, _), offset), start) in targets.iter().zip(offsets).zip(starts) {
        centres[*cell] = start + offset;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn boxes_do_not_overlap_and_lines_do_not_cross_without_need() {
        let cell = |row, is_pinned| Cell { row, width: 100.0, is_pinned };
        // Two below the first, each with one below it, which were named the other way round.
        let cells = [(0, true), (1, true), (1, false), (2, false), (2, true)];
        let cells = cells.map(|(row, is_pinned)| cell(row, is_pinned));
        let centres = place(&cells, &[(0, 1), (0, 2), (1, 4), (2, 3)]);
        for pinned in [0, 1, 4] {
            assert!(centres[pinned].abs() < 0.01, "{centres:?}");
        }
        for free in [2, 3] {
            assert!((centres[free] - 114.0).abs() < 0.01, "{centres:?}");
        }
    }
}
