//! The MongoDB codec's view of a document agrees with the `bson` crate, as far as that can read it.

#![no_main]
#![allow(dead_code, reason = "the module is private to the codec")]

#[path = "../../../../sim/wire/src/protocols/mongodb/bson.rs"]
mod view;

use bson::{RawBsonRef as Raw, RawDocument};
use view::{Document, Value};

libfuzzer_sys::fuzz_target!(|elements: &[u8]| {
    let bytes = [&(elements.len() as u32 + 5).to_le_bytes(), elements, &[0]].concat();
    let mut ours = Document::take(&mut &*bytes).unwrap().elements();
    for (name, expected) in RawDocument::from_bytes(&bytes).unwrap().iter().map_while(Result::ok) {
        let (our_name, value) = ours.next().unwrap();
        assert_eq!(our_name, name.as_str());
        let is_integer = |number| matches!(value, Value::Integer(ours) if ours == number);
        let is_nested = |bytes: &[u8]| value.as_document().unwrap().bytes() == &bytes[4..];
        assert!(match expected {
            Raw::String(text) => matches!(value, Value::Text(ours) if ours == text),
            Raw::Document(inner) => is_nested(inner.as_bytes()),
            Raw::Array(inner) => is_nested(inner.as_bytes()),
            Raw::Boolean(flag) => is_integer(flag.into()),
            Raw::Int32(number) => is_integer(number.into()),
            Raw::Int64(number) => is_integer(number),
            Raw::Double(number) => is_integer(number as i64),
            _ => matches!(value, Value::Other),
        });
    }
});
