//! Distinct strings that match a regular expression. Random ones could collide.

use std::ops::RangeInclusive;

use regex_syntax::hir::{Class, Hir, HirKind};

/// The maximum length of a generated string.
pub const LENGTH_MAX: usize = 1024;

/// Returns a different match for each `index`, as far as the pattern allows. Returns `None` for
/// look-around and backreferences, or if no attempt has an acceptable length.
pub fn nth_match(regex: &str, lengths: &RangeInclusive<usize>, index: usize) -> Option<String> {
    let parsed = regex_syntax::parse(regex).ok()?;
    (0..=8).rev().chain((9..).take(LENGTH_MAX)).find_map(|repeats| {
        let mut writer = Writer { text: String::new(), index, repeats, steps_left: 8 * LENGTH_MAX };
        writer.write(&parsed)?;
        lengths.contains(&writer.text.chars().count()).then_some(writer.text)
    })
}

struct Writer {
    text: String,
    /// The remaining choices, as the digits of a mixed-radix number.
    index: usize,
    /// The preferred count of each repetition.
    repeats: u32,
    steps_left: usize,
}

impl Writer {
    fn write(&mut self, part: &Hir) -> Option<()> {
        self.steps_left = self.steps_left.checked_sub(1)?;
        match part.kind() {
            HirKind::Empty | HirKind::Look(_) => {}
            HirKind::Literal(literal) => self.text += str::from_utf8(&literal.0).ok()?,
            HirKind::Class(Class::Bytes(_)) => return None,
            HirKind::Class(Class::Unicode(class)) => {
                let members =
                    || class.iter().flat_map(|range| range.start()..=range.end()).take(128);
                // One case only, because servers often normalise it.
                let tiers: [fn(&char) -> bool; 4] = [
                    char::is_ascii_lowercase,
                    char::is_ascii_alphanumeric,
                    char::is_ascii_graphic,
                    |_| true,
                ];
                let mut tiers = tiers.iter().map(|tier| members().filter(tier).collect::<Vec<_>>());
                let chosen = *self.choose(&tiers.find(|tier| !tier.is_empty())?);
                self.text.push(chosen);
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

    fn choose<'a>(&mut self, options: &'a [char]) -> &'a char {
        let chosen = &options[self.index % options.len()];
        self.index /= options.len();
        chosen
    }
}
