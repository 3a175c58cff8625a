//! Programs cannot affect the real machine, and do not outlive holdover.

use std::fs;
use std::io::{BufRead as _, BufReader};
use std::net::TcpListener;
use std::os::unix::net::UnixListener;
use std::process::Stdio;
use std::time::{Duration, Instant};

use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;

use crate::support::{PYTHON, Scene, python, require, shell, this_test};

#[test]
fn real_files_stay_unchanged_even_across_a_reboot() {
    require!();
    let directory = tempfile::tempdir().unwrap();
    let file = directory.path().join("file");
    fs::write(&file, "real").unwrap();
    let before = fs::metadata(&file).unwrap().permissions();
    let script = r#"set -e; [ -e /link ] && exec cat file new /mounted/file
        ln -s "$PWD" /link; echo 1 > /link/file; echo 2 > /link/new; echo 3 > /mounted/file; chmod 700 file; sync; sleep 9"#;
    let program = shell(script).current_dir(directory.path()).mount(directory.path(), "/mounted");
    let lines =
        Scene::of(program).fault_at(1, "crash = { host = 'a', restart_after_us = 0 }").lines();
    assert_eq!(lines, ["1 1", "1 2", "1 3"]);
    assert_eq!(fs::read_dir(directory.path()).unwrap().count(), 1);
    assert_eq!(
        (fs::read_to_string(&file).unwrap(), fs::metadata(&file).unwrap().permissions()),
        ("real".into(), before)
    );
}

#[test]
fn hosts_do_not_share_files() {
    require!();
    let mut scene = Scene::of(shell("touch /tmp/of-a /dev/shm/of-a; sleep 2"));
    scene
        .world
        .program_client("b", shell("sleep 1; [ -e /tmp/of-a -o -e /dev/shm/of-a ] || uname -n"));
    assert_eq!(scene.lines(), ["1 b"]);
}

#[test]
fn real_servers_are_unreachable() {
    require!(PYTHON);
    let directory = tempfile::tempdir().unwrap();
    let (tcp, _unix) = (
        TcpListener::bind("127.0.0.1:0").unwrap(),
        UnixListener::bind(directory.path().join("socket")).unwrap(),
    );
    let script = format!(
        "from socket import *\nprint(socket().connect_ex(('127.0.0.1', {})), socket(AF_UNIX).connect_ex('socket'))",
        tcp.local_addr().unwrap().port()
    );
    assert_eq!(Scene::of(python(&script).current_dir(directory.path())).lines(), ["0 111 111"]);
}

fn descendants(process: &str) -> Vec<String> {
    let threads = fs::read_dir(format!("/proc/{process}/task")).unwrap();
    let children: String = threads
        .map(|thread| fs::read_to_string(thread.unwrap().path().join("children")).unwrap())
        .collect();
    children
        .split_whitespace()
        .flat_map(|child| descendants(child).into_iter().chain([child.into()]))
        .collect()
}

#[test]
fn nothing_survives_a_panic_or_a_signal() {
    require!();
    if std::env::var_os("ROLE").is_some() {
        // The cache keeps this world's sandbox, with its process 1.
        let cache = holdover_process::BootCache::default();
        let mut earlier = Scene::booting(0, Some(0), Some(&cache));
        earlier.world.program_client("idle", shell(":"));
        earlier.lines();
        let mut scene = Scene::of(shell("setsid sleep 99 & sleep 99; :"));
        let _ = scene.world.run_for(Duration::from_secs(1));
        println!("running");
        std::io::stdin().lines().next();
        panic!("as planned");
    }
    for signal in [None, Some(Signal::SIGINT), Some(Signal::SIGKILL)] {
        let mut child = this_test("victim")
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .stderr(Stdio::null())
            .spawn()
            .unwrap();
        assert!(
            BufReader::new(child.stdout.as_mut().unwrap())
                .lines()
                .any(|line| line.unwrap().ends_with("running"))
        );
        let mut left = descendants(&child.id().to_string());
        assert_eq!(left.len(), 5);
        assert!(!fs::read_to_string("/proc/self/mounts").unwrap().contains("/sys/root"));
        kill(Pid::from_raw(child.id() as i32), signal).unwrap();
        assert!(!child.wait().unwrap().success());
        let deadline = Instant::now() + Duration::from_secs(60);
        while !left.is_empty() {
            assert!(Instant::now() < deadline, "{left:?} survived {signal:?}");
            left.retain(|process| fs::read_link(format!("/proc/{process}/exe")).is_ok());
            std::thread::sleep(Duration::from_millis(5));
        }
    }
}
