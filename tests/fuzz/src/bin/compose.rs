//! A Compose file and, after a NUL, its `.env`. The result must be TOML.

#![no_main]

use holdover_cli::conversion::Conversion;
use holdover_cli::system_file::command::convert;

libfuzzer_sys::fuzz_target!(|text: &str| {
    let (compose, variables) = text.split_once('\0').unwrap_or((text, ""));
    let directory = tempfile::tempdir().unwrap();
    let file = directory.path().join("compose.yaml");
    std::fs::write(&file, compose).unwrap();
    std::fs::write(directory.path().join(".env"), variables).unwrap();
    let conversion = Conversion {
        sources: &[file],
        profiles: &[],
        keeps_images: false,
        file: &directory.path().join("holdover.toml"),
        start_time: "2026-01-01",
        client: None,
    };
    if let Ok(converted) = convert(&conversion) {
        converted.system.parse::<toml::Table>().unwrap();
    }
});
