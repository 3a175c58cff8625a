//! An MCP client's configuration, an `env-file`, and a command with references to variables.

#![no_main]
#![allow(dead_code, unused_imports, reason = "the modules are private to the command")]

#[path = "../../../../cli/src/bin/holdover/mcp_config.rs"]
mod mcp_config;
#[path = "../../../../cli/src/bin/holdover/text_file.rs"]
mod text_file;

#[path = "../../../../cli/src/bin/holdover/system_file/env_file.rs"]
mod env_file;

use holdover::process::Program;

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
