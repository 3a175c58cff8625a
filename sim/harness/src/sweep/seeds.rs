//! Parsing of run counts and seed ranges.

use std::env::{self, VarError};
use std::ops::Range;

/// An invalid run count or seed range.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
#[error("{name} {text:?}: {problem}")]
pub struct SeedsError {
    name: String,
    text: String,
    problem: String,
}

/// Parses `N` as `0..N`, or the half-open range `A..B`. `name` labels errors.
///
/// ```
/// # use holdover_harness::sweep::parse_seeds;
/// assert_eq!(parse_seeds("--seeds", "2000").unwrap(), 0..2000);
/// assert_eq!(parse_seeds("--seeds", "500..600").unwrap(), 500..600);
/// assert!(parse_seeds("--seeds", "600..500").unwrap_err().to_string().contains("500..600"));
/// ```
///
/// # Errors
///
/// Fails if the text is malformed, or the range is reversed or empty.
pub fn parse_seeds(name: &str, text: &str) -> Result<Range<u64>, SeedsError> {
    let error = |problem: String| SeedsError { name: name.into(), text: text.into(), problem };
    let number = |digits: &str| {
        digits.trim().parse::<u64>().map_err(|_| {
            error(format!("{digits:?} is not a number from 0 to {}; write N or A..B", u64::MAX))
        })
    };
    let seeds = match text.split_once("..") {
        None => 0..number(text)?,
        Some((start, end)) => number(start)?..number(end)?,
    };
    if seeds.start > seeds.end {
        return Err(error(format!("the range is reversed; write {}..{}", seeds.end, seeds.start)));
    }
    if seeds.is_empty() {
        return Err(error("the range contains no seeds; write N or A..B with A below B".into()));
    }
    Ok(seeds)
}

/// The runs requested for a sweep.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Asked {
    /// This many runs, from the sweep's mix of sources.
    Runs(u64),
    /// Exactly these seeds.
    Seeds(Range<u64>),
}

impl Asked {
    /// Parses `N` as a number of runs, or `A..B` as a range of seeds. `name` labels errors.
    ///
    /// # Errors
    ///
    /// Fails like [`parse_seeds`].
    pub fn parse(name: &str, text: &str) -> Result<Self, SeedsError> {
        let seeds = parse_seeds(name, text)?;
        Ok(if text.contains("..") { Self::Seeds(seeds) } else { Self::Runs(seeds.end) })
    }

    /// The number of runs.
    pub fn runs(&self) -> u64 {
        match self {
            Self::Runs(runs) => *runs,
            Self::Seeds(seeds) => seeds.end - seeds.start,
        }
    }
}

/// Reads `HOLDOVER_SEED` and `HOLDOVER_SEEDS`.
pub(crate) fn from_environment() -> Result<Option<Asked>, SeedsError> {
    let variable = |name: &str| match env::var(name) {
        Ok(text) => Ok(Some(text)),
        Err(VarError::NotPresent) => Ok(None),
        Err(VarError::NotUnicode(text)) => Err(SeedsError {
            name: name.into(),
            text: text.to_string_lossy().into_owned(),
            problem: "not valid UTF-8".into(),
        }),
    };
    if let Some(text) = variable("HOLDOVER_SEED")? {
        let seed: u64 = text.trim().parse().map_err(|_| SeedsError {
            name: "HOLDOVER_SEED".into(),
            text: text.clone(),
            problem: format!("not a number from 0 to {}", u64::MAX),
        })?;
        return Ok(Some(Asked::Seeds(seed..seed.saturating_add(1))));
    }
    variable("HOLDOVER_SEEDS")?.map(|text| Asked::parse("HOLDOVER_SEEDS", &text)).transpose()
}

#[cfg(test)]
mod tests {

    use super::*;

    #[test]
    fn invalid_seeds_are_rejected_with_the_accepted_form() {
        for (text, part) in [
            ("9..3", "3..9"),
            ("4..4", "no seed"),
            ("0", "no seed"),
            ("many", "N or A..B"),
            ("1...5", "N or A..B"),
            ("-1", "N or A..B"),
            ("", "N or A..B"),
            ("18446744073709551616", "N or A..B"),
        ] {
            let message = parse_seeds("--seeds", text).unwrap_err().to_string();
            assert!(message.contains(part) && message.contains("--seeds"), "{text}: {message}");
            assert!(!message.contains('\n'));
        }
    }

    #[test]
    fn a_number_is_a_count_and_a_range_is_seeds() {
        assert_eq!(Asked::parse("--seeds", "2000").unwrap(), Asked::Runs(2000));
        assert_eq!(Asked::parse("--seeds", "5..9").unwrap(), Asked::Seeds(5..9));
    }
}
