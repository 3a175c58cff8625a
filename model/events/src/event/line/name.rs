//! Field lookup by name, on the hot path of an audit.
//!
//! A perfect hash over the first and last bytes of each name is computed at compile time.

use super::Field;

impl Field {
    /// Returns the field with exactly this name.
    #[inline]
    pub fn named(name: &str) -> Option<Self> {
        Self::of(name.as_bytes())
    }

    #[inline]
    pub(super) fn of(name: &[u8]) -> Option<Self> {
        let ends = Ends::of(name);
        let field = usize::from(SLOTS[ends.slot(FACTOR)]);
        let is_match =
            ENDS[field] == ends && (name.len() <= 16 || Self::NAMES[field].as_bytes() == name);
        is_match.then_some(Self::ALL[field])
    }
}

/// The length and outer bytes of a name, which identify a name of up to 16 bytes.
#[derive(Clone, Copy, PartialEq, Eq)]
struct Ends {
    length: usize,
    first: u64,
    last: u64,
}

impl Ends {
    #[inline]
    const fn of(name: &[u8]) -> Self {
        let length = name.len();
        if let (Some(first), Some(last)) = (name.first_chunk(), name.last_chunk()) {
            return Self {
                length,
                first: u64::from_le_bytes(*first),
                last: u64::from_le_bytes(*last),
            };
        }
        if let (Some(first), Some(last)) = (name.first_chunk(), name.last_chunk()) {
            let (first, last) = (u32::from_le_bytes(*first), u32::from_le_bytes(*last));
            return Self { length, first: first as u64, last: last as u64 };
        }
        match name {
            [] => Self { length, first: 0, last: 0 },
            [first, .., last] => Self {
                length,
                first: *first as u64,
                last: (*last as u64) << 8 | name[length / 2] as u64,
            },
            [only] => Self { length, first: *only as u64, last: 0 },
        }
    }

    #[inline]
    const fn slot(self, factor: u64) -> usize {
        (self.first.wrapping_add(self.last.rotate_left(23)).wrapping_mul(factor) >> 56) as usize
    }
}

/// The ends of each name, in the order of the fields.
const ENDS: [Ends; Field::NAMES.len()] = {
    let mut ends = [Ends::of(b""); Field::NAMES.len()];
    let mut field = 0;
    while field < ends.len() {
        ends[field] = Ends::of(Field::NAMES[field].as_bytes());
        field += 1;
    }
    ends
};

/// A multiplier that gives each name its own slot, found by search.
const FACTOR: u64 = {
    let mut factor = 0x9e37_79b9_7f4a_7c15_u64;
    while slots(factor).is_none() {
        factor = factor.wrapping_mul(0xd134_2543_de82_ef95).wrapping_add(2);
    }
    factor
};

/// The field in each slot.
const SLOTS: [u8; 256] = slots(FACTOR).expect("FACTOR has no collisions");

/// Returns the field in each slot, unless two collide.
const fn slots(factor: u64) -> Option<[u8; 256]> {
    let (mut slots, mut is_taken) = ([0; 256], [false; 256]);
    let mut field = 0;
    while field < ENDS.len() {
        let slot = ENDS[field].slot(factor);
        if is_taken[slot] {
            return None;
        }
        is_taken[slot] = true;
        #[expect(clippy::cast_possible_truncation, reason = "there are at most 64 fields")]
        let number = field as u8;
        slots[slot] = number;
        field += 1;
    }
    Some(slots)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_exact_names_match_a_field() {
        for (field, name) in Field::ALL.iter().zip(Field::NAMES) {
            assert_eq!(Field::named(name), Some(*field));
            for index in 0..name.len() {
                let mut other = name.as_bytes().to_vec();
                other[index] ^= 1;
                let other = String::from_utf8(other).expect("flipping the low bit preserves ASCII");
                assert_eq!(Field::named(&other), None, "{other}");
                other_lengths(&name[..index]);
            }
            other_lengths(&format!("{name}{name}"));
        }
    }

    fn other_lengths(name: &str) {
        let is_known = Field::NAMES.contains(&name);
        assert_eq!(Field::named(name).is_some(), is_known, "{name}");
    }
}
