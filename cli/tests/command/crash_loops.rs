//! A server that cannot start again after a crash, and a sweep that is interrupted while it confirms that.

#![cfg(all(target_os = "linux", target_env = "gnu"))]

use std::fs;

use tempfile::TempDir;

use super::host_keys::project;
use super::interrupts::interrupted_in;
use super::lost_work::assert_output;

/// A crash between the two steps of its migration leaves a table without a version.
const WEB: &str = "set -e
    if [ ! -e /data/version ]; then
        if [ -e /data/table ]; then echo 'the table already exists' >&2; exit 1; fi
        echo notes > /data/table
        sync /data/table /data
        echo 1 > /data/version
        sync /data/version /data
    fi
    echo listening
    exec sleep infinity";

const KILL: &str = "kill web, restart after 1s at point sync of web, time 2";

fn shop(client_keys: &str) -> TempDir {
    let system = format!(
        "faults.only = ['kill']
         hosts.web = {{ command = ['sh', 'web.sh'], volumes = ['/data'], ready = {{ line = 'listening' }} }}
         rules = [{{ name = 'done-once', unique = {{ event = 'done' }} }}]
         [clients.tests]
         command = ['echo', 'event=done']
         may-fail = true
         {client_keys}"
    );
    project(&system, &[("web.sh", WEB)])
}

#[test]
fn a_waiting_client_changes_neither_the_name_nor_the_pace_of_a_crash_loop() {
    for client_keys in ["", "after = 'web'"] {
        let parts = ["FAILED everything-settles: on web: the server is in a crash loop"];
        let report = assert_output(shop(client_keys).path(), &["run", "--fault", KILL], 1, &parts);
        let restarts =
            report.split_once("web has restarted ").unwrap().1.split(' ').next().unwrap();
        assert!((30..50).contains(&restarts.parse::<u32>().unwrap()), "{report}");
    }
}

/// The plan is saved before the confirmation begins, which then takes forty further boots.
#[test]
fn an_interrupt_does_not_lose_a_failure_that_is_being_confirmed() {
    let folder = shop("after = 'web'");
    let sweep = ["sweep", "--depth", "all", "-j1", "--json"];
    let (code, printed, report) = interrupted_in(folder.path(), &sweep, "found everything-settles");
    assert_eq!(code, Some(1), "{printed}");
    assert_eq!(report["verdict"], "fails", "{report}");
    let failure = &report["failures"][0];
    assert_eq!(failure["finding"], "everything-settles", "{report}");
    assert_eq!(failure["unconfirmed"], true, "{report}");
    let plan = fs::read_dir(folder.path().join("seeds")).unwrap().next().unwrap().unwrap().path();
    assert_output(folder.path(), &["replay", plan.to_str().unwrap()], 1, &["crash loop"]);
}
