//! A Compose file and, after a NUL, its `.env`. The result must be TOML.

#![no_main]

use holdover_cli::system_file::command::from_compose;

libfuzzer_sys::fuzz_target!(|text: &str| {
    let (compose, variables) = text.split_once('\0').unwrap_or((text, ""));
    let directory = tempfile::tempdir().unwrap();
    let file = directory.path().join("compose.yaml");
    std::fs::write(&file, compose).unwrap();
    std::fs::write(directory.path().join(".env"), variables).unwrap();
    if let Ok((system, _)) = from_compose(&[file], &[], directory.path(), "2026-01-01") {
        system.parse::<toml::Table>().unwrap();
    }
});
