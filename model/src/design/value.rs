//! Conversions between typed settings and their names and values in a design file.

use std::fmt;

use serde::{Serialize, Serializer};

use crate::design::binds::Binds;
use crate::design::vocabulary::Setting;

/// The value of a setting, as written in a design file.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum SettingValue {
    /// One of the setting's named values.
    Word(&'static str),
    /// A boolean.
    Truth(bool),
    /// Fields of an intent.
    Fields(Binds),
}

impl SettingValue {
    /// What a word means as the value of a setting; `None` if it is not one of its words.
    pub(super) fn of_word(setting: &Setting, word: &str) -> Option<Self> {
        let known = setting.values.iter().find(|value| value.name == word)?;
        Some(if setting.is_truth() {
            SettingValue::Truth(known.name == "true")
        } else if setting.listable.is_empty() {
            SettingValue::Word(known.name)
        } else {
            SettingValue::Fields(Binds::default())
        })
    }
}

impl fmt::Display for SettingValue {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Word(word) => write!(f, "{word:?}"),
            Self::Truth(truth) => write!(f, "{truth}"),
            Self::Fields(binds) => write!(f, "{binds}"),
        }
    }
}

impl Serialize for SettingValue {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        match self {
            Self::Word(word) => serializer.serialize_str(word),
            Self::Truth(truth) => serializer.serialize_bool(*truth),
            Self::Fields(binds) => binds.serialize(serializer),
        }
    }
}

/// A section whose settings are found by their names.
pub(super) trait Settings {
    /// The value of the setting of that name.
    fn value(&self, name: &str) -> SettingValue;
    /// Sets the setting of that name, if it can have the value: says whether it can.
    fn set(&mut self, name: &str, to: SettingValue) -> bool;
}

/// A type whose values are those of a setting.
pub(super) trait Valued: Copy {
    /// Converts to the file representation.
    fn said(self) -> SettingValue;
    /// Converts from the file representation, or returns `None` if the value is invalid.
    fn meant(said: SettingValue) -> Option<Self>;
}

impl Valued for bool {
    fn said(self) -> SettingValue {
        SettingValue::Truth(self)
    }

    fn meant(said: SettingValue) -> Option<Self> {
        if let SettingValue::Truth(truth) = said { Some(truth) } else { None }
    }
}

impl Valued for Binds {
    fn said(self) -> SettingValue {
        SettingValue::Fields(self)
    }

    fn meant(said: SettingValue) -> Option<Self> {
        if let SettingValue::Fields(binds) = said { Some(binds) } else { None }
    }
}

/// Maps a setting's variants to their names.
macro_rules! words {
    ($setting:ident { $($word:literal => $value:ident,)+ }) => {
        impl $crate::design::value::Valued for $setting {
            fn said(self) -> $crate::design::value::SettingValue {
                $crate::design::value::SettingValue::Word(match self {
                    $(Self::$value => $word,)+
                })
            }

            fn meant(said: $crate::design::value::SettingValue) -> Option<Self> {
                match said {
                    $($crate::design::value::SettingValue::Word($word) => Some(Self::$value),)+
                    _ => None,
                }
            }
        }
    };
}
pub(super) use words;

/// Maps a section's fields to their names.
macro_rules! names {
    ($section:ident { $($name:literal => $field:ident,)+ }) => {
        impl $crate::design::value::Settings for $section {
            fn value(&self, name: &str) -> $crate::design::value::SettingValue {
                match name {
                    $($name => $crate::design::value::Valued::said(self.$field),)+
                    _ => unreachable!("a setting belongs to its section"),
                }
            }

            fn set(&mut self, name: &str, to: $crate::design::value::SettingValue) -> bool {
                match name {
                    $($name => $crate::design::value::Valued::meant(to)
                        .map(|value| self.$field = value)
                        .is_some(),)+
                    _ => unreachable!("a setting belongs to its section"),
                }
            }
        }
    };
}
pub(super) use names;
