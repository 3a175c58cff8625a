//! The binary layouts over which plan formats 1 and 2 computed their checksums.
//!
//! A checksum covers the postcard encoding of the Rust types of its release. Postcard writes fields by position and
//! variants by index, so each format has frozen tables of those types. Never add to or reorder them.

use serde::Serialize;
use serde_json::Value;

use Shape::{Bits, Costs, Enum, List, Optional, Plain, Signed, Struct, Variants};

/// The type of a value. Lists of names are separated by spaces.
pub(super) enum Shape {
    /// An unsigned integer, a boolean, a string, or a list of them.
    Plain,
    /// A signed integer.
    Signed,
    /// An enum of unit variants.
    Enum(&'static str),
    /// An enum of struct variants.
    Variants(&'static [(&'static str, Shape)]),
    /// A struct. An absent field takes no bytes, as with `skip_serializing_if`.
    Struct(&'static [(&'static str, Shape)]),
    List(&'static Shape),
    /// An `Option` that is skipped when it is `None`.
    Optional(&'static Shape),
    /// A bit set, written as a list of names or as `"every-field"`.
    Bits(&'static str),
    /// A design's costs: a map with sections first, by name, and then settings in the order of their positions.
    Costs(fn(&str) -> Option<(usize, usize)>),
}

impl Shape {
    /// Appends the encoding of `value`. Returns `None` if `value` does not have this shape.
    pub(super) fn encode(&self, value: &Value, bytes: &mut Vec<u8>) -> Option<()> {
        let index_of = |names: &str, name: &Value| names.split(' ').position(|known| name == known);
        match self {
            Plain => append(value, bytes),
            Signed => append(&value.as_i64()?, bytes),
            Enum(names) => append(&index_of(names, value)?, bytes),
            Variants(variants) => {
                let index = variants.iter().position(|(name, _)| value.get(name).is_some())?;
                append(&index, bytes)?;
                Struct(&variants[index..=index]).encode(value, bytes)
            }
            Struct(fields) => {
                let present: Vec<_> = fields
                    .iter()
                    .filter_map(|(name, shape)| Some((shape, value.get(name)?)))
                    .collect();
                if present.len() != value.as_object()?.len() {
                    return None;
                }
                present.into_iter().try_for_each(|(shape, field)| shape.encode(field, bytes))
            }
            List(shape) => {
                let items = value.as_array()?;
                append(&items.len(), bytes)?;
                items.iter().try_for_each(|item| shape.encode(item, bytes))
            }
            Optional(shape) => {
                bytes.push(1);
                shape.encode(value, bytes)
            }
            Bits(names) if value == "every-field" => {
                append(&((1_u16 << names.split(' ').count()) - 1), bytes)
            }
            Bits(names) => {
                let set = |bits: u16, name| Some(bits | 1 << index_of(names, name)?);
                append(&value.as_array()?.iter().try_fold(0, set)?, bytes)
            }
            Costs(setting_position) => {
                let mut costs: Vec<_> = value.as_object()?.iter().collect();
                costs.sort_by_key(|(name, _)| (setting_position(name), *name));
                append(&costs, bytes)
            }
        }
    }

    pub(super) fn field(&self, name: &str) -> Option<(usize, &Shape)> {
        let Struct(fields) = self else { return None };
        let index = fields.iter().position(|(known, _)| *known == name)?;
        Some((index, &fields[index].1))
    }
}

/// Appends a value whose encoding has not changed since the format was frozen.
pub(super) fn append(value: &impl Serialize, bytes: &mut Vec<u8>) -> Option<()> {
    bytes.extend(postcard::to_vec(value).ok()?);
    Some(())
}
