//! The outputs that `same-result` and the MCP state check compare. They are separated by NUL.

#![no_main]

use std::time::Duration;

use holdover_engine::fault::ClockRange;
use holdover_harness::rule::Reference;

libfuzzer_sys::fuzz_target!(|text: &str| {
    let clocks = ClockRange::shifted(0, Duration::from_secs(3_600));
    let outputs: Vec<_> = text.splitn(4, '\0').map(|output| (output, clocks)).collect();
    let (observed, samples) = outputs.split_last().unwrap();
    let samples = if samples.is_empty() { &outputs[..] } else { samples };
    let replicas = ["worker-1".into(), "worker-2".into()];
    let Ok(reference) = Reference::learn(samples, &[*observed], &replicas) else { return };
    let _ = reference.compare(observed.0, clocks);
    assert_eq!(
        reference.compare(samples[0].0, clocks),
        Ok(()),
        "a fault-free run is no false alarm"
    );
    let _ = reference.in_any_order().compare(observed.0, clocks);
});
