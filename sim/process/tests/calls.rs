//! Each case of `calls/calls.py` has the same outcome on a host as on the real kernel, or a known reason.

use std::process::Command;

use crate::support::{PYTHON, Scene, require};

/// The cases that may differ, with their outcome on a host and the reason.
#[rustfmt::skip]
const DIFFERENCES: &[(&str, &str, &str)] = &[
    ("tcp_info", "ENOPROTOOPT", "not simulated"),
    ("sendmmsg_unix", "ENOSYS", "not simulated"),
    ("rename_exchange", "EINVAL", "not simulated"),
    ("name_other_thread", "EROFS", "`/proc` is read-only"),
    ("unsent_bytes", "False", "the send queue is not reported"),
    ("interfaces", "False", "the host's address is an alias of the loopback interface"),
    ("sendfile_whole", "262144", "a short transfer, which callers must expect"),
    ("directory_link_count", "1", "subdirectories are not counted, as on Btrfs"),
    ("sparse_file", "('ok', 2048)", "files are never sparse"),
    ("file_size_limit", "9000", "the limit is not enforced"),
    ("free_space_shrinks", "False", "free space is constant"),
    ("cpu_clock_of_idle_thread", "[False]", "all threads share one CPU clock"),
    ("cpu_clock_advances_by_computing", "False", "computing takes no time"),
    ("affinity_and_niceness", "(2, False)", "scheduling requests are ignored"),
    #[cfg(target_arch = "aarch64")]
    ("empty_proc_files", "['net/tcp', 'net/route']", "they would differ between runs"),
    #[cfg(target_arch = "x86_64")]
    ("empty_proc_files", "['self/smaps', 'net/tcp', 'net/route']", "they would differ between runs"),
    ("listing_follows_creation", "mixed", "the real order depends on the file system"),
    ("dirent_inode", "True", "a real overlay may list other numbers"),
];

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn each_case_agrees_with_the_real_kernel_or_is_listed() {
    require!(PYTHON);
    let directory = tempfile::tempdir().unwrap();
    let mut command = Command::new(PYTHON);
    command.args(["-S", concat!(env!("CARGO_MANIFEST_DIR"), "/tests/calls/calls.py")]);
    let simulated = Scene::of((&*command.current_dir(directory.path())).into()).lines();
    let simulated: Vec<_> = simulated.iter().map(|line| line.split_once(' ').unwrap().1).collect();
    let real = command.output().unwrap();
    assert!(real.status.success(), "{real:?}");
    let real = String::from_utf8(real.stdout).unwrap();
    assert_eq!(simulated.len(), real.lines().count(), "{simulated:#?}\n{real}");

    let mut listed = 0;
    for (simulated, real) in simulated.into_iter().zip(real.lines()) {
        let (name, outcome) = simulated.split_once(": ").unwrap();
        assert!(!outcome.starts_with("exited"), "{simulated}");
        if let Some((_, expected, reason)) = DIFFERENCES.iter().find(|(known, ..)| *known == name) {
            assert_eq!(outcome, *expected, "{name}: {reason}");
            listed += 1;
        } else {
            assert_eq!(simulated, real);
        }
    }
    assert_eq!(listed, DIFFERENCES.len());
}
