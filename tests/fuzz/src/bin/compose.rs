//! A Compose file and, after a NUL, its `.env`. The result must be TOML.

#![no_main]
#![allow(dead_code, unused_imports, reason = "the modules are private to the command")]

#[path = "../../../../cli/src/bin/holdover/mcp_config.rs"]
mod mcp_config;
#[path = "../../../../cli/src/bin/holdover/system_file/mod.rs"]
mod system_file;
#[path = "../../../../cli/src/bin/holdover/text_file.rs"]
mod text_file;

libfuzzer_sys::fuzz_target!(|text: &str| {
    let (compose, variables) = text.split_once('\0').unwrap_or((text, ""));
    let directory = tempfile::tempdir().unwrap();
    let file = directory.path().join("compose.yaml");
    std::fs::write(&file, compose).unwrap();
    std::fs::write(directory.path().join(".env"), variables).unwrap();
    if let Ok((system, _)) = system_file::from_compose(&[file], &[], directory.path(), "2026-01-01")
    {
        system.parse::<toml::Table>().unwrap();
    }
});
