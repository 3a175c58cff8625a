//! Hosts can neither spawn programs nor silently exit the test process.

use std::ffi::c_int;
use std::fs::File;
use std::io::Error;
use std::os::unix::process::{CommandExt as _, ExitStatusExt as _};
use std::process::{self, Command, Stdio};
use std::ptr::null_mut;

use crate::{host, is_subprocess, refusal, run_host, run_subprocess};

#[inline(never)]
fn print_receipt() {
    Command::new("lpr").arg("receipt").output().unwrap_err();
}

#[test]
fn spawning_is_refused_and_names_its_caller() {
    let explanation = refusal(|| async { print_receipt() });
    assert!(explanation.starts_with("on shop: the code uses `posix_spawn"), "{explanation}");
    assert!(explanation.contains("called from calls::process::print_receipt"), "{explanation}");
    // The explanation is deterministic.
    assert_eq!(refusal(|| async { print_receipt() }), explanation);
    let on_a_thread = || async { tokio::task::spawn_blocking(print_receipt).await.unwrap() };
    assert_eq!(refusal(on_a_thread), explanation);
}

#[test]
fn fork_exec_system_and_popen_are_refused() {
    let fork = || async {
        let mut command = Command::new("lpr");
        // SAFETY: the hook does nothing. It only forces `std` to fork.
        unsafe { command.pre_exec(|| Ok(())) };
        command.status().unwrap_err();
    };
    assert!(refusal(fork).contains("`fork`"));
    let with_file = || async {
        let receipt = File::create("/receipt").unwrap();
        Command::new("lpr").stdout(Stdio::from(receipt)).status().unwrap_err();
    };
    assert!(refusal(with_file).contains("`posix_spawn"));
    assert!(refusal(|| async { drop(Command::new("lpr").exec()) }).contains("`execvp`"));
    // SAFETY: the command is a C string.
    let system = || async { assert_eq!(unsafe { libc::system(c"lpr".as_ptr()) }, -1) };
    assert!(refusal(system).contains("`system`"));
    let popen = || async {
        // SAFETY: both arguments are C strings.
        let receipt = unsafe { libc::popen(c"lpr".as_ptr(), c"r".as_ptr()) };
        assert!(receipt.is_null());
    };
    assert!(refusal(popen).contains("`popen`"));
}

/// The code that runs the world is never reported as the caller, even if no other frame is known.
#[test]
fn a_refusal_does_not_blame_the_test() {
    // SAFETY: on a host the call is refused, so no child exists.
    let explanation = refusal(|| async { assert_eq!(unsafe { libc::fork() }, -1) });
    assert!(!explanation.contains("calls::refusal"), "{explanation}");
    assert!(!explanation.contains("calls::run_host"), "{explanation}");
}

/// This holds even while the test process has a real child.
#[test]
fn a_host_has_no_children() {
    let mut child = Command::new("sleep").arg("60").spawn().unwrap();
    let code = || async {
        // SAFETY: `wait` accepts a null status.
        assert_eq!(unsafe { libc::wait(null_mut::<c_int>()) }, -1);
        assert_eq!(Error::last_os_error().raw_os_error(), Some(libc::ECHILD));
    };
    assert_eq!(run_host(code).finding, None);
    child.kill().unwrap();
    assert_eq!(child.wait().unwrap().signal(), Some(libc::SIGKILL));
}

/// Otherwise `exit(0)` in a service would make the test pass.
#[test]
fn exit_fails_the_test_and_names_its_caller() {
    if is_subprocess() {
        host(|| async { process::exit(0) }).sweep().runs(1).run();
    }
    let output = run_subprocess("process::exit_fails_the_test_and_names_its_caller", &[]);
    assert_eq!(output.status.code(), Some(101));
    let printed = String::from_utf8(output.stderr).unwrap();
    assert!(printed.contains("on shop: the code calls `exit(0)` from calls::"), "{printed}");
}
