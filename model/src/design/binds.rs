//! The intent fields that determine an operation's identity.
//!
//! For example, a fingerprint of the body alone treats the same change to two resources as one
//! operation (`Universal-Commerce-Protocol/samples#166`).

use std::cmp::Reverse;
use std::fmt;

use serde::de::Error;
use serde::{Deserialize, Deserializer, Serialize, Serializer};

use crate::design::vocabulary::{Setting, Value};
use crate::intent::Intent;

macro_rules! fields {
    ($($name:literal: $field:ident)*) => {
        const FIELDS: &[&str] = &[$($name),*];

        fn is_same_field(name: &str, a: &Intent, b: &Intent) -> bool {
            match name {
                $($name => a.$field == b.$field,)*
                _ => unreachable!("unknown field"),
            }
        }
    };
}

fields! {
    "run-id": run_id
    "step-id": step_id
    "principal": principal
    "target": target
    "method": method
    "payload-hash": payload_hash
    "expected-version": expected_version
    "approval-id": approval_id
    "policy-version": policy_version
}

const EVERY_FIELD: &str = "every-field";

/// A set of an intent's fields.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Binds {
    /// One bit per field, in the order of the record.
    bits: u16,
}

impl Binds {
    const EVERYTHING: Self = Self { bits: (1 << FIELDS.len()) - 1 };

    /// The schema of this setting.
    pub const SETTING: Setting = Setting {
        name: "binds",
        meaning: " The intent fields that determine identity: \"every-field\", or a list of fields.\n",
        values: &[Value {
            name: EVERY_FIELD,
            meaning: " Every field that affects authorization or outcome.\n",
        }],
        listable: FIELDS,
    };

    /// The names of the fields that can be listed.
    pub const FIELDS: &[&str] = FIELDS;

    /// Creates a set of exactly these fields.
    ///
    /// # Errors
    ///
    /// Returns the first name that is not a field.
    pub fn only<'a>(names: impl IntoIterator<Item = &'a str>) -> Result<Self, &'a str> {
        let mut bits = 0;
        for name in names {
            let index = FIELDS.iter().position(|field| *field == name).ok_or(name)?;
            bits |= 1 << index;
        }
        Ok(Self { bits })
    }

    /// Returns `true` if the set contains every field.
    pub fn is_everything(self) -> bool {
        self == Self::EVERYTHING
    }

    /// Returns `true` if two intents agree on these fields.
    pub fn is_same(self, a: &Intent, b: &Intent) -> bool {
        self.names().all(|name| is_same_field(name, a, b))
    }

    /// Returns the full set and every non-empty set with one field more or less, without
    /// duplicates.
    pub(super) fn alternatives(self) -> Vec<Self> {
        let whole = (!self.is_everything()).then_some(Self::EVERYTHING);
        let other = |index: usize| Self { bits: self.bits ^ 1 << index };
        let mut others: Vec<_> = (0..FIELDS.len()).map(other).collect();
        others.sort_by_key(|other| Reverse(other.bits.count_ones()));
        whole
            .into_iter()
            .chain(others.into_iter().filter(|set| !set.is_everything() && set.bits != 0))
            .collect()
    }

    /// Returns the field names in record order.
    pub fn names(self) -> impl Iterator<Item = &'static str> {
        FIELDS
            .iter()
            .enumerate()
            .filter(move |(index, _)| self.bits & (1 << index) != 0)
            .map(|(_, name)| *name)
    }
}

impl Default for Binds {
    fn default() -> Self {
        Self::EVERYTHING
    }
}

impl fmt::Display for Binds {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.is_everything() {
            write!(f, "{EVERY_FIELD:?}")
        } else {
            f.debug_list().entries(self.names()).finish()
        }
    }
}

impl fmt::Debug for Binds {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_set().entries(self.names()).finish()
    }
}

impl Serialize for Binds {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        if !serializer.is_human_readable() {
            self.bits.serialize(serializer)
        } else if self.is_everything() {
            serializer.serialize_str(EVERY_FIELD)
        } else {
            serializer.collect_seq(self.names())
        }
    }
}

impl<'de> Deserialize<'de> for Binds {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        #[derive(Deserialize)]
        #[serde(untagged)]
        enum Text {
            One(String),
            Many(Vec<String>),
        }
        if !deserializer.is_human_readable() {
            let bits = u16::deserialize(deserializer)?;
            return Ok(Self { bits: bits & Self::EVERYTHING.bits });
        }
        let expected = || format!("expected \"{EVERY_FIELD}\" or a list of {}", FIELDS.join(", "));
        match Text::deserialize(deserializer) {
            Ok(Text::One(text)) if text == EVERY_FIELD => Ok(Self::EVERYTHING),
            Ok(Text::One(text)) => Err(D::Error::custom(format!("{text:?}: {}", expected()))),
            Ok(Text::Many(names)) => Self::only(names.iter().map(String::as_str))
                .map_err(|name| D::Error::custom(format!("{name:?}: {}", expected()))),
            Err(_) => Err(D::Error::custom(expected())),
        }
    }
}
