//! A program is stopped while its dependency is down.

#![cfg(all(target_os = "linux", target_env = "gnu"))]

use std::fs;

use super::folder;
use super::lost_work::assert_output;

#[test]
fn a_shutdown_must_keep_the_work_that_it_cannot_flush() {
    require_python!();
    let folder = folder();
    fs::write(folder.path().join("buffer.py"), include_str!("shutdowns/buffer.py")).unwrap();
    let found = ["FAILED work-finishes", "failed while web was shutting down"];
    for (fixed, code, parts) in [("", 1, &found[..]), ("1", 0, &[])] {
        let file = format!(
            "name = 'buffer'
             hosts.storage.service = 'http'
             faults.only = ['terminate', 'outage']
             [hosts.web]
             command = ['python3', '-S', 'buffer.py', 'serve']
             env.FIXED = '{fixed}'
             volumes = '/wal'
             ready.port = 80
             [clients.user]
             command = ['python3', '-S', 'buffer.py', 'write']
             after = 'web'
             may-fail = true"
        );
        fs::write(folder.path().join("holdover.toml"), file).unwrap();
        let sweep = ["sweep", "-j1", "--focus", "storage", "--fail-fast", "--no-shrink"];
        assert_output(folder.path(), &sweep, code, parts);
    }
}
