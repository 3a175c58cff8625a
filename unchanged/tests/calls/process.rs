//! No host starts another program, and none ends the process of all.

use std::ffi::c_int;
use std::fs::File;
use std::io::Error;
use std::os::unix::process::{CommandExt as _, ExitStatusExt as _};
use std::process::{self, Command, Stdio};
use std::ptr::null_mut;

use crate::{host, is_started, refusal, run_host, start};

#[inline(never)]
fn print_receipt() {
    Command::new("lpr").arg("receipt").output().unwrap_err();
}

#[test]
fn a_program_is_refused_with_the_function_that_wants_it() {
    let explanation = refusal(|| async { print_receipt() });
    assert!(explanation.starts_with("on shop: the code uses `posix_spawn"), "{explanation}");
    assert!(explanation.contains("called from calls::process::print_receipt"), "{explanation}");
    // It is the same in every run.
    assert_eq!(refusal(|| async { print_receipt() }), explanation);
    let on_a_thread = || async { tokio::task::spawn_blocking(print_receipt).await.unwrap() };
    assert_eq!(refusal(on_a_thread), explanation);
}

#[test]
fn no_other_way_leads_to_a_program_either() {
    let fork = || async {
        let mut command = Command::new("lpr");
        // SAFETY: it does nothing. With it `std` has to fork.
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
    // SAFETY: these are strings that end.
    let system = || async { assert_eq!(unsafe { libc::system(c"lpr".as_ptr()) }, -1) };
    assert!(refusal(system).contains("`system`"));
    let popen = || async {
        // SAFETY: the same.
        let receipt = unsafe { libc::popen(c"lpr".as_ptr(), c"r".as_ptr()) };
        assert!(receipt.is_null());
    };
    assert!(refusal(popen).contains("`popen`"));
}

/// Who runs the world is none of its hosts, also where nobody else is known.
#[test]
fn whoever_tries_a_host_has_not_asked() {
    // SAFETY: it takes nothing.
    let explanation = refusal(|| async { assert_eq!(unsafe { libc::fork() }, -1) });
    assert!(!explanation.contains("calls::refusal"), "{explanation}");
    assert!(!explanation.contains("calls::run_host"), "{explanation}");
}

/// Also while others outside have some.
#[test]
fn a_host_has_no_children() {
    let mut child = Command::new("sleep").arg("60").spawn().unwrap();
    let code = || async {
        // SAFETY: nobody wants to know how it has ended.
        assert_eq!(unsafe { libc::wait(null_mut::<c_int>()) }, -1);
        assert_eq!(Error::last_os_error().raw_os_error(), Some(libc::ECHILD));
    };
    assert_eq!(run_host(code).finding, None);
    child.kill().unwrap();
    assert_eq!(child.wait().unwrap().signal(), Some(libc::SIGKILL));
}

/// A service that gives up with `exit(0)` would be a test that has passed.
#[test]
fn whoever_ends_the_process_of_all_hosts_is_named() {
    if is_started() {
        host(|| async { process::exit(0) }).sweep().runs(1).run();
    }
    let output = start("process::whoever_ends_the_process_of_all_hosts_is_named", &[]);
    assert_eq!(output.status.code(), Some(101));
    let printed = String::from_utf8(output.stderr).unwrap();
    assert!(printed.contains("on shop: the code calls `exit(0)` from calls::"), "{printed}");
}
