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
    /// Parses one of a setting's named values.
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

/// Access to a section's settings by name.
pub(super) trait Settings {
    fn value(&self, name: &str) -> SettingValue;
    /// Sets a setting. Returns `false` if the value is invalid for it.
    fn set(&mut self, name: &str, to: SettingValue) -> bool;
}

/// The type of a setting's values.
pub(super) trait SettingType: Copy {
    /// Converts to the file representation.
    fn to_value(self) -> SettingValue;
    /// Converts from the file representation, or returns `None` if the value is invalid.
    fn from_value(value: SettingValue) -> Option<Self>;
}

impl SettingType for bool {
    fn to_value(self) -> SettingValue {
        SettingValue::Truth(self)
    }

    fn from_value(value: SettingValue) -> Option<Self> {
        if let SettingValue::Truth(truth) = value { Some(truth) } else { None }
    }
}

impl SettingType for Binds {
    fn to_value(self) -> SettingValue {
        SettingValue::Fields(self)
    }

    fn from_value(value: SettingValue) -> Option<Self> {
        if let SettingValue::Fields(binds) = value { Some(binds) } else { None }
    }
}

/// Maps a setting's variants to their names.
macro_rules! words {
    ($setting:ident { $($word:literal => $value:ident,)+ }) => {
        impl $crate::design::value::SettingType for $setting {
            fn to_value(self) -> $crate::design::value::SettingValue {
                $crate::design::value::SettingValue::Word(match self {
                    $(Self::$value => $word,)+
                })
            }

            fn from_value(value: $crate::design::value::SettingValue) -> Option<Self> {
                match value {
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
                    $($name => $crate::design::value::SettingType::to_value(self.$field),)+
                    _ => unreachable!("unknown setting"),
                }
            }

            fn set(&mut self, name: &str, to: $crate::design::value::SettingValue) -> bool {
                match name {
                    $($name => $crate::design::value::SettingType::from_value(to)
                        .map(|value| self.$field = value)
                        .is_some(),)+
                    _ => unreachable!("unknown setting"),
                }
            }
        }
    };
}
pub(super) use names;
