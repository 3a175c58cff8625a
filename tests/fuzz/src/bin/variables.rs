//! An MCP client's configuration, an `env-file`, and a command with references to variables.

#![no_main]
#![allow(dead_code, reason = "the module is private to its crate")]

#[path = "../../../../cli/src/system_file/env_file.rs"]
mod env_file;

use holdover::process::Program;
use holdover_cli::{mcp_config, text_file};

libfuzzer_sys::fuzz_target!(|text: &str| {
    let file = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(&file, text).unwrap();
    if let Ok(server) = mcp_config::Server::read(file.path(), None) {
        let lookup = |name: &str| (name.len() % 2 == 0).then(|| name.to_owned());
        let _ = (server.command(&lookup), server.directory(&lookup));
        let _ = server.variables(|_| true, &lookup);
    }
    let variables = env_file::read(file.path()).unwrap_or_default();
    let program = Program::new("true").arg(text).expand();
    let program = variables.iter().fold(program, |program, (name, value)| program.env(name, value));
    let _ = program.expanded("worker-1");
});
