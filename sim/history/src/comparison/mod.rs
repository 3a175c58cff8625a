//! Comparison of an output with those of fault-free runs, apart from what varies among them.
//!
//! Only values and the order of rows are ever ignored. Every row counts, so a duplicated or missing
//! one is a difference whatever it contains. A time is ignored only as far as clocks can move it.

mod record;
mod row;
mod serial;
#[cfg(test)]
mod tests;
mod time;
mod tree;
mod value;

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write as _;
use std::ops::Range;

use diffy::{DiffOptions, Line};

use holdover_events::clock_range::ClockRange;
pub use record::replace_words;
pub(crate) use record::{RecordMasks, hide_replicas, is_generated, latest_time_s, mask_times};
use row::{Row, shape};
use serial::Serial;
pub(crate) use time::unix_s;
use tree::{Node, all_equal, divide};
use value::Kind;

/// The bounds of a reported difference.
const DIFF_LINES_MAX: usize = 24;
const LINE_CHARS_MAX: usize = 240;

/// Finding the shortest diff is quadratic, so it covers this many rows from the first difference.
const DIFF_ROWS_MAX: usize = 2_000;

/// The number of masked rows that are quoted as examples.
const EXAMPLES_MAX: usize = 3;

/// The output of a fault-free run, and its clocks.
type Sample<'a> = (&'a str, ClockRange);

/// How an output differs from those of fault-free runs.
#[derive(Default, PartialEq, Eq, Debug)]
pub struct Difference {
    /// A description that continues "the output ".
    pub text: String,
    /// The rows that it lacks, and its further ones. Both are empty if there are too many.
    pub missing: Vec<String>,
    pub added: Vec<String>,
}

impl From<String> for Difference {
    fn from(text: String) -> Self {
        Self { text, ..Self::default() }
    }
}

/// The structure and values that the outputs of fault-free runs share.
#[derive(Debug)]
pub struct Reference {
    masks: Masks,
    expected: Masked,
    /// The ranges of rows whose order varies.
    unordered: Vec<Range<usize>>,
    has_replica_names: bool,
}

#[derive(Debug)]
struct Masks {
    replicas: Vec<String>,
    by_shape: BTreeMap<String, (Vec<Serial>, Node)>,
}

/// An output after masking.
#[derive(Default, Debug)]
struct Masked {
    lines: Vec<String>,
    shapes: Vec<String>,
    /// The count of each masked value. A race may decide which row wins, but not how many do.
    totals: BTreeMap<Total, usize>,
    /// The first row of each shape that has a mask.
    examples: BTreeMap<String, String>,
    has_unmasked_value: bool,
    /// The number of masked values that are neither times nor ids.
    other_masks: usize,
    /// Describes the first masked time that the run's clocks do not explain.
    wrong_time: Option<String>,
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
struct Total {
    shape: String,
    /// `None` counts a value in all columns.
    column: Option<usize>,
    value: String,
}

impl Reference {
    /// Compares the `outputs` of fault-free runs, of which there must be at least one. `replicas` are
    /// host names such as `worker-1`. `shifted` are outputs from runs whose clocks were set. The
    /// system may have acted differently then, so each counts only if just times and ids have moved.
    ///
    /// # Errors
    ///
    /// Fails with a diff if the outputs do not have the same rows.
    pub fn learn(
        outputs: &[Sample<'_>],
        shifted: &[Sample<'_>],
        replicas: &[String],
    ) -> Result<Self, String> {
        let mut outputs = outputs.to_vec();
        let mut reference = Self::of(&outputs, replicas)?;
        for output in shifted {
            outputs.push(*output);
            match Self::of(&outputs, replicas) {
                Ok(wider) if wider.expected.other_masks <= reference.expected.other_masks => {
                    reference = wider;
                }
                _ => drop(outputs.pop()),
            }
        }
        Ok(reference)
    }

    fn of(runs: &[Sample<'_>], replicas: &[String]) -> Result<Self, String> {
        let (outputs, clocks): (Vec<_>, Vec<_>) = runs.iter().copied().unzip();
        let mut masks = Masks { replicas: replicas.into(), by_shape: BTreeMap::new() };
        let samples = outputs.iter().map(|output| masks.parse(output)).collect();
        for (shape, mut samples) in divide(samples, |row| shape(row)) {
            if let Some(other) = samples.iter().find(|rows| rows.len() != samples[0].len()) {
                let lines =
                    |rows: &[Row]| rows.iter().map(|row| row::text(row)).collect::<Vec<_>>();
                return Err(diff("", &lines(&samples[0]), &lines(other)).text);
            }
            let serials = Serial::find(&samples);
            for (serial, rows) in
                serials.iter().flat_map(|one| (0..outputs.len()).map(move |run| (one, run)))
            {
                serial.renumber(&mut samples[rows]);
            }
            masks.by_shape.insert(shape, (serials, Node::learn(samples, &clocks, 0)));
        }
        let mut all: Vec<_> =
            runs.iter().map(|(output, clocks)| masks.apply(output, *clocks)).collect();
        let unordered = unordered(&all);
        let mut expected = all.swap_remove(0);
        expected
            .totals
            .retain(|total, count| all.iter().all(|one| one.totals.get(total) == Some(count)));
        let has_replica_names =
            outputs.iter().any(|output| hide_replicas(output, replicas) != *output);
        Ok(Self { masks, expected, unordered, has_replica_names })
    }

    /// Whether the outputs have no row.
    pub fn is_empty(&self) -> bool {
        self.expected.lines.is_empty()
    }

    /// Whether any value is compared, apart from the names of fields and the number of rows.
    pub fn has_stable_value(&self) -> bool {
        self.expected.has_unmasked_value
            || self.expected.totals.keys().any(|total| total.value != serial::MASK)
    }

    /// Describes each part that is not compared.
    pub fn ignored(&self) -> Vec<String> {
        let examples = &self.expected.examples;
        let quoted = examples.values().take(EXAMPLES_MAX);
        let mut parts: Vec<_> =
            quoted.map(|line| format!("the values in <> in `{}`", shortened(line))).collect();
        if examples.len() > EXAMPLES_MAX {
            parts.push(format!("values in {} more kinds of row", examples.len() - EXAMPLES_MAX));
        }
        let has_serials = self.masks.by_shape.values().any(|(serials, _)| !serials.is_empty());
        let others = [
            (has_serials, "gaps in serial ids"),
            (self.has_replica_names, "which replica is named"),
            (!self.unordered.is_empty(), "the order of rows"),
        ];
        parts.extend(others.iter().filter(|(applies, _)| *applies).map(|(_, part)| (*part).into()));
        parts
    }

    /// Ignores the order of all rows, also where the fault-free runs agree on it.
    #[must_use]
    pub fn in_any_order(self) -> Self {
        let everything = 0..self.expected.lines.len();
        Self { unordered: vec![everything], ..self }
    }

    /// Compares the output of a run that had these `clocks` with those of the fault-free runs.
    ///
    /// # Errors
    ///
    /// Fails with the difference.
    pub fn compare(&self, output: &str, clocks: ClockRange) -> Result<(), Difference> {
        const DIFFERS: &str = "differs from that of a fault-free run";
        let (expected, actual) = (&self.expected, self.masks.apply(output, clocks));
        let everything = 0..expected.lines.len().max(actual.lines.len());
        let sorted = |masked: &Masked| sort(&masked.lines, std::slice::from_ref(&everything));
        if sorted(expected) != sorted(&actual) {
            let heading = format!("{DIFFERS} (- without faults, + this run):");
            return Err(if self.unordered.is_empty() {
                diff(&heading, &expected.lines, &actual.lines)
            } else {
                diff(&heading, &sorted(expected), &sorted(&actual))
            });
        }
        let [before, after] = [expected, &actual].map(|one| sort(&one.lines, &self.unordered));
        if before != after {
            let heading = format!(
                "{DIFFERS} only in the order of its rows. If that does not matter, sort them by a \
                 value that faults do not change (- without faults, + this run):"
            );
            return Err(diff(&heading, &before, &after));
        }
        for (total @ Total { shape, value, .. }, wanted) in &expected.totals {
            let count = actual.totals.get(total).copied().unwrap_or(0);
            if count != *wanted {
                let value = if value == serial::MASK { "distinct ids" } else { value };
                return Err(format!(
                    "{DIFFERS}: the count of {} is {count} instead of {wanted} in rows such as\n    {}",
                    shortened(value),
                    shortened(&expected.examples[shape])
                )
                .into());
            }
        }
        actual.wrong_time.map_or(Ok(()), |time| Err(format!("{DIFFERS}: {time}").into()))
    }

    /// Compares the output of a run in which some requests may be absent or half done. This reference has
    /// them, and `without` does not. The rows that both have must be there, and no row more often than in either.
    ///
    /// # Errors
    ///
    /// Fails with the difference.
    pub(crate) fn compare_between(
        &self,
        without: &Self,
        output: &str,
        clocks: ClockRange,
    ) -> Result<(), Difference> {
        let count =
            |lines: &[String], line: &String| lines.iter().filter(|other| *other == line).count();
        let actual = [self, without].map(|reference| reference.masks.apply(output, clocks).lines);
        let mut right = Vec::new();
        let mut found = Vec::new();
        for line in self.expected.lines.iter().collect::<BTreeSet<_>>() {
            let usual = [self, without].map(|reference| count(&reference.expected.lines, line));
            let own = actual.each_ref().map(|lines| count(lines, line));
            let least = usual[0].min(usual[1]);
            let most = usual[0].max(usual[1]);
            let (own, wanted) = if own.iter().all(|own| *own < least) {
                (own[0], least)
            } else if own[0] > most {
                (own[0], most)
            } else {
                continue;
            };
            right.extend(std::iter::repeat_n(line.clone(), wanted));
            found.extend(std::iter::repeat_n(line.clone(), own));
        }
        if right == found {
            return Ok(());
        }
        Err(diff(
            "differs from that of fault-free runs with and without the requests that failed (- without faults, \
             + this run):",
            &right,
            &found,
        ))
    }
}

impl Masks {
    fn parse(&self, output: &str) -> Vec<Row> {
        let mut rows = row::parse(&hide_replicas(output, &self.replicas));
        // A document such as `[]` is as empty as no output.
        if let [only] = &rows[..]
            && matches!(&*row::text(only), "[]" | "{}")
        {
            rows.clear();
        }
        rows
    }

    fn apply(&self, output: &str, clocks: ClockRange) -> Masked {
        let rows = self.parse(output);
        let shapes: Vec<_> = rows.iter().map(|row| shape(row)).collect();
        let mut groups = BTreeMap::<_, (Vec<_>, Vec<_>)>::new();
        for (index, row) in rows.into_iter().enumerate() {
            groups.entry(&shapes[index]).or_default().extend([(index, row)]);
        }
        let mut masked = Masked { lines: vec![String::new(); shapes.len()], ..Masked::default() };
        let unknown = (Vec::new(), Node::Masks(Vec::new()));
        for (shape, (indices, mut rows)) in groups {
            let (serials, node) = self.by_shape.get(shape).unwrap_or(&unknown);
            for (index, serial) in serials.iter().enumerate() {
                let total =
                    Total { shape: shape.clone(), column: Some(index), value: serial::MASK.into() };
                masked.totals.extend(serial.renumber(&mut rows).map(|count| (total, count)));
            }
            for (index, row) in indices.into_iter().zip(rows) {
                masked.lines[index] = masked.add(shape, node, row, clocks);
            }
        }
        Masked { shapes, ..masked }
    }
}

impl Masked {
    /// Masks a row, takes note of its values, and returns its text.
    fn add(&mut self, shape: &str, node: &Node, row: Row, clocks: ClockRange) -> String {
        let (row, replaced) = node.apply(row);
        let line = row::text(&row);
        if !replaced.is_empty() || line.contains(serial::MASK) {
            self.examples.entry(shape.into()).or_insert_with(|| line.clone());
        }
        let is_value = |cell: &&row::Cell| {
            cell.value.contains(char::is_alphanumeric)
                && cell.value != serial::MASK
                && !cell.is_named_id
        };
        let masks = replaced.iter().filter(|(cell, ..)| !cell.is_named_id).count();
        self.has_unmasked_value |= row.iter().filter(is_value).count() > masks;
        for (cell, mask, times) in replaced {
            if self.wrong_time.is_none()
                && let Some(expected) = times.too_far_from(&cell.value, clocks)
            {
                self.wrong_time = Some(format!(
                    "a time is {} instead of {expected}, which is further than this run's delays \
                     and clock faults can move it, in the row\n    {}",
                    cell.value,
                    shortened(&line)
                ));
            }
            self.other_masks += usize::from(!mask.is_time_or_id);
            let columns = match Kind::of(&cell.value) {
                Kind::Time => &[][..],
                // Unrelated columns share small numbers.
                Kind::Number => &[Some(cell.origin)],
                _ => &[Some(cell.origin), None],
            };
            for &column in columns {
                let total = Total { shape: shape.into(), column, value: cell.value.clone() };
                *self.totals.entry(total).or_default() += 1;
            }
        }
        line
    }
}

/// The ranges in which runs order their rows differently. A range ends where the shape changes and
/// all runs have had the same rows, so that a row cannot move to another table unnoticed.
fn unordered(all: &[Masked]) -> Vec<Range<usize>> {
    let (mut ranges, mut start) = (Vec::new(), 0);
    // For each run, the rows that it has had more often than the first, and those it still lacks.
    let mut balances = vec![BTreeMap::<&str, isize>::new(); all.len()];
    for end in 1..=all[0].lines.len() {
        for (one, balance) in all.iter().zip(&mut balances) {
            for (line, change) in [(&*one.lines[end - 1], 1), (&*all[0].lines[end - 1], -1)] {
                let count = balance.entry(line).or_default();
                *count += change;
                if *count == 0 {
                    balance.remove(line);
                }
            }
        }
        let edges: BTreeSet<_> =
            all.iter().map(|one| (one.shapes.get(end - 1), one.shapes.get(end))).collect();
        let is_edge = edges.len() == 1 && edges.iter().all(|(last, next)| last != next);
        if end == all[0].lines.len() || is_edge && balances.iter().all(BTreeMap::is_empty) {
            if !all_equal(&all.iter().map(|one| &one.lines[start..end]).collect::<Vec<_>>()) {
                ranges.push(start..end);
            }
            start = end;
        }
    }
    ranges
}

fn sort(lines: &[String], ranges: &[Range<usize>]) -> Vec<String> {
    let mut lines = lines.to_vec();
    for range in ranges {
        let end = range.end.min(lines.len());
        lines[range.start..end].sort();
    }
    lines
}

/// Adds the changed lines and one line of context to a heading, each after a line break.
fn diff(heading: &str, before: &[String], after: &[String]) -> Difference {
    let common = before.iter().zip(after).take_while(|(one, other)| one == other).count();
    let [before, after] = [before, after].map(|lines| {
        let window = lines.iter().skip(common.saturating_sub(1)).take(DIFF_ROWS_MAX);
        window.flat_map(|line| [line, "\n"]).collect::<String>()
    });
    let patch = DiffOptions::new().set_context_len(1).create_patch(&before, &after);
    let mut lines = patch.hunks().iter().flat_map(diffy::Hunk::lines);
    let mut difference = Difference::from(heading.to_owned());
    for line in lines.by_ref().take(DIFF_LINES_MAX) {
        let (sign, line, rows) = match line {
            Line::Context(line) => (' ', line.trim_end(), None),
            Line::Delete(line) => ('-', line.trim_end(), Some(&mut difference.missing)),
            Line::Insert(line) => ('+', line.trim_end(), Some(&mut difference.added)),
        };
        if let Some(rows) = rows {
            rows.push(line.into());
        }
        let _ = write!(difference.text, "\n  {sign} {}", shortened(line));
    }
    if lines.next().is_some() { (difference.text + "\n    ...").into() } else { difference }
}

/// The ellipsis also lets a report recognise a secret that was cut.
fn shortened(line: &str) -> String {
    let cut = if line.chars().count() > LINE_CHARS_MAX { "..." } else { "" };
    format!("{line:.LINE_CHARS_MAX$}{cut}")
}
