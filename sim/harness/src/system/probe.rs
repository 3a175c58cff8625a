//! Discovery of a workload's enum variants, for shrinking.
//!
//! Serialised data does not list them, but serde's unknown-variant error does. The probe
//! substitutes an invalid name and reads that error.

use std::fmt;

use serde::de::value::{MapAccessDeserializer, MapDeserializer, SeqDeserializer};
use serde::de::{DeserializeOwned, Deserializer, IntoDeserializer, Visitor};
use serde::forward_to_deserialize_any;
use serde_json::Value;

/// A name that no variant has.
const NO_VARIANT: &str = "\u{0}";

/// The variants of the enum at a JSON pointer, in order. Empty if the string there is not an enum.
pub(super) fn variants<W: DeserializeOwned>(
    work: &Value,
    pointer: &str,
) -> &'static [&'static str] {
    let mut work = work.clone();
    let Some(place) = work.pointer_mut(pointer) else { return &[] };
    *place = NO_VARIANT.into();
    match W::deserialize(Probe(&work)) {
        Err(Refused(variants)) => variants,
        Ok(_) => &[],
    }
}

/// A deserialisation error that carries the expected variants.
#[derive(Debug)]
struct Refused(&'static [&'static str]);

impl fmt::Display for Refused {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "expected one of {:?}", self.0)
    }
}

impl std::error::Error for Refused {}

impl serde::de::Error for Refused {
    fn custom<T: fmt::Display>(_: T) -> Self {
        Self(&[])
    }

    fn unknown_variant(variant: &str, expected: &'static [&'static str]) -> Self {
        Self(if variant == NO_VARIANT { expected } else { &[] })
    }
}

struct Probe<'a>(&'a Value);

impl<'de, 'a: 'de> Deserializer<'de> for Probe<'a> {
    type Error = Refused;

    fn deserialize_any<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Refused> {
        match self.0 {
            Value::Null => visitor.visit_unit(),
            Value::Bool(truth) => visitor.visit_bool(*truth),
            Value::String(text) => visitor.visit_borrowed_str(text),
            Value::Number(number) => match (number.as_u64(), number.as_i64()) {
                (Some(number), _) => visitor.visit_u64(number),
                (None, Some(number)) => visitor.visit_i64(number),
                (None, None) => visitor.visit_f64(number.as_f64().unwrap_or_default()),
            },
            Value::Array(items) => visitor.visit_seq(SeqDeserializer::new(items.iter().map(Probe))),
            Value::Object(fields) => {
                let fields = fields.iter().map(|(name, value)| (name.as_str(), Probe(value)));
                visitor.visit_map(MapDeserializer::new(fields))
            }
        }
    }

    fn deserialize_option<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Refused> {
        if self.0.is_null() { visitor.visit_none() } else { visitor.visit_some(self) }
    }

    fn deserialize_newtype_struct<V: Visitor<'de>>(
        self,
        _: &'static str,
        visitor: V,
    ) -> Result<V::Value, Refused> {
        visitor.visit_newtype_struct(self)
    }

    fn deserialize_enum<V: Visitor<'de>>(
        self,
        _: &'static str,
        _: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value, Refused> {
        match self.0 {
            Value::String(text) => visitor.visit_enum(text.as_str().into_deserializer()),
            Value::Object(fields) => {
                let fields = fields.iter().map(|(name, value)| (name.as_str(), Probe(value)));
                visitor.visit_enum(MapAccessDeserializer::new(MapDeserializer::new(fields)))
            }
            _ => Err(Refused(&[])),
        }
    }

    forward_to_deserialize_any! {
        bool i8 i16 i32 i64 i128 u8 u16 u32 u64 u128 f32 f64 char str string bytes byte_buf unit
        unit_struct seq tuple tuple_struct map struct identifier ignored_any
    }
}

impl<'de, 'a: 'de> IntoDeserializer<'de, Refused> for Probe<'a> {
    type Deserializer = Self;

    fn into_deserializer(self) -> Self {
        self
    }
}

#[cfg(test)]
mod tests {
    use serde::{Deserialize, Serialize};

    use super::*;

    #[derive(Debug, Serialize, Deserialize)]
    struct Work {
        orders: Vec<Order>,
        note: Option<String>,
    }

    #[derive(Debug, Serialize, Deserialize)]
    struct Order {
        pays: Pays,
        express: Option<Pays>,
    }

    #[derive(Debug, Serialize, Deserialize)]
    #[serde(rename_all = "kebab-case")]
    enum Pays {
        AtOnce,
        Later { days: u32 },
        Never,
    }

    #[test]
    fn enum_variants_are_found_at_any_depth() {
        let order = Order { pays: Pays::Never, express: Some(Pays::AtOnce) };
        let later = Order { pays: Pays::Later { days: 3 }, express: None };
        let work = Work { orders: vec![later, order], note: Some("never".into()) };
        let work = serde_json::to_value(work).unwrap();
        let all = ["at-once", "later", "never"];
        assert_eq!(variants::<Work>(&work, "/orders/1/pays"), all);
        assert_eq!(variants::<Work>(&work, "/orders/1/express"), all);
        assert_eq!(variants::<Work>(&work, "/note"), [] as [&str; 0], "a text is no variant");
        assert_eq!(variants::<Work>(&work, "/nowhere"), [] as [&str; 0]);
    }
}
