//! Hosts that are replayed from earlier runs and sweeps, and their checkpoints.

#![cfg(all(target_os = "linux", target_env = "gnu"))]

use std::fs;
use std::path::Path;
use std::process::Command;

use super::host_keys::{assert_has, project};
use super::text;

/// The output of a verbose sweep with a cache of its own.
fn sweep(project: &Path, arguments: &str) -> String {
    let output = Command::new(env!("CARGO_BIN_EXE_holdover"))
        .env("PATH", format!("/usr/bin:{}", std::env::var("PATH").unwrap_or_default()))
        .env("HOLDOVER_CACHE", project.join("cache"))
        .args(["sweep", "-j1", "--verbose"])
        .args(arguments.split(' '))
        .current_dir(project)
        .output()
        .unwrap();
    text(&output.stdout) + &text(&output.stderr)
}

/// The skipped turns, all turns and the restored checkpoints of a host.
fn counts(report: &str, host: &str) -> [u64; 3] {
    let prefix = format!("lazy hosts: {host}: ");
    let line = report.lines().find_map(|line| line.strip_prefix(&prefix)).expect(report);
    let numbers = line.split(' ').filter_map(|word| word.parse().ok());
    numbers.take(3).collect::<Vec<_>>().try_into().unwrap()
}

#[test]
fn a_checkpoint_continues_with_its_sockets_timers_files_and_epoll_events() {
    require_python!();
    let system = "hosts.web = { command = ['python3', 'server.py'], ready = { port = 8000 } }
        clients.tests = { command = ['python3', 'client.py'], after = ['web'], may-fail = true }
        faults.only = ['freeze']
        [[rules]]
        name = 'serves'
        never = { event = 'refused' }";
    let files = [
        ("server.py", include_str!("lazy_hosts/server.py")),
        ("client.py", include_str!("lazy_hosts/client.py")),
    ];
    let report =
        sweep(project(system, &files).path(), "--seeds 10 --mix matrix=1 --check-determinism");
    assert!(counts(&report, "web")[2] > 0, "{report}");
    for unwanted in ["differ", "turned off", "no more checkpoints", "FAILED"] {
        assert!(!report.contains(unwanted), "{report}");
    }
}

const BYSTANDER: &str =
    "hosts.cron.command = ['sh', '-c', 'sleep 1; cat setting >/dev/null; exec sleep infinity']
    hosts.store = { service = 'http' }
    clients.job.command = ['bash', 'job.sh']
    clients.job.may-fail = true
    clients.job.env.API_KEY = 'hunter2-hunter2'
    faults.only = ['lose-response', 'lose-request']";

/// Reads `late` only in the references in which clients start late.
const JOB: &str = r#"exec 3<>/dev/tcp/store/80
printf 'POST /orders HTTP/1.1\r\nHost: store\r\nX-Api-Key: %s\r\nContent-Length: 0\r\n\r\n' "$API_KEY" >&3
read -r status <&3
read -r uptime rest </proc/uptime
[ "${uptime%.*}" -lt 30 ] || cat late
"#;

#[test]
fn the_next_sweep_replays_the_preparation_until_a_file_changes() {
    let project = project(BYSTANDER, &[("job.sh", JOB), ("late", "one\n"), ("setting", "")]);
    let sweep = || sweep(project.path(), "--seeds 2 --mix matrix=1 --json");
    let digest = |report: &str| {
        let line = report.lines().find(|line| line.starts_with("  \"digest\""));
        line.expect(report).to_owned()
    };
    let cold = sweep();
    assert!(counts(&cold, "cron")[0] > 0, "no fault reaches it: {cold}");

    let warm = sweep();
    assert!(counts(&warm, "job")[0] > counts(&cold, "job")[0], "{cold}\n{warm}");
    assert_eq!(digest(&warm), digest(&cold));
    let file =
        fs::read_dir(project.path().join("cache/runs")).unwrap().next().unwrap().unwrap().path();
    let mut bytes = fs::read(&file).unwrap();
    assert!(!bytes.windows(7).any(|word| word == b"hunter2"));

    bytes[100] ^= 1;
    fs::write(file, bytes).unwrap();
    assert_eq!(counts(&sweep(), "job"), counts(&cold, "job"), "a damaged file is ignored");

    // The first run neither reads this file nor changes with it.
    fs::write(project.path().join("late"), "two\n").unwrap();
    assert_eq!(counts(&sweep(), "job"), counts(&cold, "job"));

    // No run reads this one, but a reference might look for it.
    fs::write(project.path().join("flag"), "").unwrap();
    assert_eq!(counts(&sweep(), "job"), counts(&cold, "job"));
    assert_eq!(counts(&sweep(), "job"), counts(&warm, "job"));
}

#[test]
fn a_host_that_runs_in_the_root_directory_does_not_prevent_the_cache() {
    // So does every service.
    let system = "clients.job.command = ['sh', '-c', 'sleep 1; echo event=done']
        hosts.idle = { command = ['sleep', 'infinity'], cwd = '/' }";
    let project = project(system, &[]);
    let report = sweep(project.path(), "--seeds 1");
    assert_eq!(fs::read_dir(project.path().join("cache/runs")).unwrap().count(), 1, "{report}");
}

#[test]
#[cfg(target_arch = "x86_64")]
fn a_program_that_does_not_repeat_its_recording_runs_again_for_real() {
    require_python!();
    // No simulation reaches an `rdrand` that a program writes into its own memory.
    let dice = r#"import ctypes, mmap, time
code = mmap.mmap(-1, 4096, prot=7)
code.write(bytes.fromhex("480fc7f0c3"))
time.sleep(1.5)
print(ctypes.CFUNCTYPE(ctypes.c_uint64)(ctypes.addressof(ctypes.c_char.from_buffer(code)))())
"#;
    let job = format!("python3 -S dice.py\n{JOB}");
    let project =
        project(BYSTANDER, &[("job.sh", &job), ("dice.py", dice), ("late", ""), ("setting", "")]);
    let report = sweep(project.path(), "--seeds 3 --mix matrix=1");
    assert_has(&report, "turned off, because it did not repeat a run");
    assert!(!report.contains("FAILED"), "{report}");
}

#[test]
fn no_host_is_lazy_without_boot_images() {
    let project = project(BYSTANDER, &[("job.sh", JOB), ("late", ""), ("setting", "")]);
    let report = sweep(project.path(), "--seeds 1 --no-boot-images");
    assert_has(&report, "1 run");
    assert!(
        !report.contains("lazy hosts") && !project.path().join("cache/runs").exists(),
        "{report}"
    );
}
