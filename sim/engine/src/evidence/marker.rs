//! The texts that stand for secrets and credentials.

use std::borrow::Cow;
use std::ops::Range;

/// Precedes the name of a secret's variable.
pub(super) const VARIABLE_START: &str = "<env:";

/// Stands for a value that only its header or field identifies.
pub(super) const CREDENTIAL: &str = "<credential>";

/// Replaces ranges, which are in order and do not overlap.
pub(super) fn replace<'a, 'b>(
    text: Cow<'a, str>,
    markers: impl IntoIterator<Item = (Range<usize>, &'b str)>,
) -> Cow<'a, str> {
    let (mut masked, mut end) = (String::new(), 0);
    for (range, marker) in markers {
        masked.extend([&text[end..range.start], marker]);
        end = range.end;
    }
    if end == 0 { text } else { (masked + &text[end..]).into() }
}
