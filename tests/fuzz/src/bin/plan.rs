//! Saved and handwritten plans, and faults in words.

#![no_main]

use holdover_harness::plan::SavedPlan;

libfuzzer_sys::fuzz_target!(|text: &str| {
    let _ = SavedPlan::from_toml("plan.toml", text);
    let in_words = format!("system = 'shop'\nplan.faults = [{}]", toml::Value::from(text));
    let _ = SavedPlan::from_toml("words.toml", &in_words);
});
