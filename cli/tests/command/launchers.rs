//! The warning about a launcher that makes boots slow.

#![cfg(all(target_os = "linux", target_env = "gnu"))]

use std::fs;

use super::folder;
use super::system_files::{output, rule};

fn sweep(command: &str) -> String {
    let folder = folder();
    let script = "for i in $(seq 30); do /bin/true; done; exec /bin/echo event=paid 'note=a b'";
    fs::write(folder.path().join("start.sh"), script).unwrap();
    let rule = rule("never = { event = 'lost' }");
    let system =
        format!("name = 'shop'\n[clients.till]\ncommand = {command}\nreplicas = 2\n{rule}");
    fs::write(folder.path().join("holdover.toml"), system).unwrap();
    output(folder.path(), "sweep holdover.toml --seeds 1 -j1", 0)
}

#[test]
fn replicas_share_one_warning_that_names_the_direct_command() {
    let report = sweep("['/bin/sh', 'start.sh']");
    assert_eq!(report.matches("warning: on till-1, till-2, the launcher /bin/sh makes").count(), 1);
    assert!(report.contains("sets: /bin/echo 'event=paid' 'note=a b'"), "{report}");
    assert!(!sweep("['/bin/echo', 'event=paid']").contains("launcher"));
}
