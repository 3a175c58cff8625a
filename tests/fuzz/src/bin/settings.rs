//! Design files and mapping files.

#![no_main]

use holdover_audit::decode::{Decoded, Decoder, Mapping};
use holdover_model::design::Design;

libfuzzer_sys::fuzz_target!(|text: &str| {
    if let Ok(design) = Design::from_toml("design.toml", text) {
        assert_eq!(Design::from_toml("again.toml", &design.to_toml_in_full()).unwrap(), design);
    }
    if let Ok(mapping) = Mapping::from_toml("map.toml", text) {
        let line = br#"{"event":"write_ok","operation_id":7,"lock":{"token":41},"a.b":[]}"#;
        Decoder::new(mapping).push_line(line, |decoded| {
            if let Decoded::Record(record) = decoded {
                let _ = record.fields().map(|fields| holdover_audit::read_event(&fields));
            }
        });
    }
});
