//! Distinct strings that match a regular expression. Random ones could collide.

use std::collections::BTreeMap;
use std::ops::RangeInclusive;
use std::ptr;

use regex_syntax::hir::{Class, ClassUnicode, Hir, HirKind};

/// The maximum length of a generated string.
pub const LENGTH_MAX: usize = 1024;

/// Returns a different match for each `index`, as far as the pattern allows. Returns `None` for
/// look-around and backreferences, or if no attempt has an acceptable length.
pub fn nth_match(regex: &str, lengths: &RangeInclusive<usize>, index: usize) -> Option<String> {
    let parsed = regex_syntax::parse(regex).ok()?;
    let mut alphabets = BTreeMap::new();
    let mut attempt = |repeats| {
        let alphabets = &mut alphabets;
        let steps_left = 8 * LENGTH_MAX;
        let mut writer = Writer { text: String::new(), index, repeats, steps_left, alphabets };
        writer.write(&parsed).map(|()| writer.text)
    };
    let fits = |text: &String| lengths.contains(&text.chars().count());
    (0..=8).rev().find_map(|repeats| attempt(repeats).filter(fits)).or_else(|| {
        // More repeats never shorten the text, so only the first that is long enough can fit.
        let more: Vec<_> = (9..).take(LENGTH_MAX).collect();
        let first = more.partition_point(|repeats| {
            attempt(*repeats).is_some_and(|text| text.chars().count() < *lengths.start())
        });
        attempt(*more.get(first)?).filter(fits)
    })
}

/// The characters of a class from which to choose.
fn alphabet(class: &ClassUnicode) -> Vec<char> {
    let members = || class.iter().flat_map(|range| range.start()..=range.end()).take(128);
    // One case only, because servers often normalise it.
    let tiers: [fn(&char) -> bool; 4] =
        [char::is_ascii_lowercase, char::is_ascii_alphanumeric, char::is_ascii_graphic, |_| true];
    let mut tiers = tiers.iter().map(|tier| members().filter(tier).collect::<Vec<_>>());
    tiers.find(|tier| !tier.is_empty()).unwrap_or_default()
}

struct Writer<'a> {
    text: String,
    /// The remaining choices, as the digits of a mixed-radix number.
    index: usize,
    /// The preferred count of each repetition.
    repeats: u32,
    steps_left: usize,
    /// By the address of their class.
    alphabets: &'a mut BTreeMap<*const ClassUnicode, Vec<char>>,
}

impl Writer<'_> {
    fn write(&mut self, part: &Hir) -> Option<()> {
        self.steps_left = self.steps_left.checked_sub(1)?;
        match part.kind() {
            HirKind::Empty | HirKind::Look(_) => {}
            HirKind::Literal(literal) => self.text += str::from_utf8(&literal.0).ok()?,
            HirKind::Class(Class::Bytes(_)) => return None,
            HirKind::Class(Class::Unicode(class)) => {
                let options =
                    self.alphabets.entry(ptr::from_ref(class)).or_insert_with(|| alphabet(class));
                self.text.push(options[self.index.checked_rem(options.len())?]);
                self.index /= options.len();
            }
            HirKind::Repetition(repetition) => {
                let count = self.repeats.clamp(repetition.min, repetition.max.unwrap_or(u32::MAX));
                (0..count).try_for_each(|_| self.write(&repetition.sub))?;
            }
            HirKind::Capture(capture) => self.write(&capture.sub)?,
            HirKind::Concat(parts) => parts.iter().try_for_each(|part| self.write(part))?,
            // Later branches are often constants, such as the nil UUID.
            HirKind::Alternation(branches) => self.write(&branches[0])?,
        }
        Some(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_match_has_the_least_acceptable_length_beyond_the_preferred_one() {
        assert_eq!(nth_match("[a-c]+", &(1..=20), 5).unwrap(), "cbaaaaaa");
        assert_eq!(nth_match("(ab)+", &(301..=400), 0).unwrap(), "ab".repeat(151));
        assert_eq!(nth_match("(ab)+", &(301..=301), 0), None);
        assert_eq!(nth_match(r"\w{200}", &(0..=3), 0), None);
    }
}
