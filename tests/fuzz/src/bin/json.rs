//! The quick receipt parser against `serde_json`, and the intent parser.

#![no_main]

use holdover_model::event::line::Fields;
use holdover_model::intent::Intent;

libfuzzer_sys::fuzz_target!(|text: &str| {
    if let Some(fields) = Fields::quick(text) {
        assert_eq!(fields, serde_json::from_str(text).unwrap());
        let is_lenient = holdover_audit::read_event(&fields).is_ok();
        assert!(is_lenient || fields.read().is_err(), "the audit reads every strict receipt");
    }
    let _ = Intent::from_json(text);
});
