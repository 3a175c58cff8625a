//! Host code cannot change the real machine, through libc or around it.

use std::ffi::CString;
use std::fs::{self, File, Permissions};
use std::io::{ErrorKind, Read as _, Write as _};
use std::net::{TcpListener, TcpStream};
use std::os::fd::AsRawFd as _;
use std::os::unix::fs::{FileExt as _, MetadataExt as _, PermissionsExt as _};
use std::path::{Path, PathBuf};
use std::ptr::null_mut;
use std::sync::Arc;
use std::time::{Duration, UNIX_EPOCH};

use holdover::random::Seed;
use holdover_engine::world::{RunEnd, World, WorldConfig, machine};
use rustix::fs::{AtFlags, Mode, OFlags, XattrFlags};

use crate::{run_host, run_subprocess};

/// Real resources that the test made, for a host to use.
struct Real {
    directory: PathBuf,
    file: PathBuf,
    c_file: CString,
    writable: File,
    stream: TcpStream,
}

type Attempt = (&'static str, fn(&Real));

macro_rules! c {
    ($function:ident($($argument:expr),*)) => {{
        // SAFETY: each attempt passes valid strings and descriptors.
        _ = unsafe { libc::$function($($argument),*) }
    }};
}

fn open(path: &Path) -> File {
    File::open(path).unwrap()
}

const THROUGH_LIBC: &[Attempt] = &[
    ("unlinkat", |real| _ = fs::remove_dir_all(&real.directory)),
    ("unlink", |real| _ = fs::remove_file(&real.file)),
    ("open", |real| _ = fs::write(&real.file, "new")),
    ("open", |real| _ = fs::write(real.directory.join("new"), "new")),
    ("rename", |real| _ = fs::rename(&real.file, real.directory.join("new"))),
    ("link", |real| _ = fs::hard_link(&real.file, real.directory.join("new"))),
    ("chmod", |real| _ = fs::set_permissions(&real.file, Permissions::from_mode(0o400))),
    ("fchmod", |real| _ = open(&real.file).set_permissions(Permissions::from_mode(0o400))),
    ("fchown", |real| _ = std::os::unix::fs::fchown(open(&real.file), Some(1), None)),
    ("futimens", |real| _ = open(&real.file).set_modified(UNIX_EPOCH)),
    ("flock", |real| _ = open(&real.file).lock()),
    ("write", |real| _ = (&real.writable).write_all(b"new")),
    ("pwrite", |real| _ = real.writable.write_all_at(b"new", 0)),
    ("ftruncate", |real| _ = real.writable.set_len(0)),
    ("send", |real| _ = (&real.stream).write_all(b"new")),
    ("shutdown", |real| _ = real.stream.shutdown(std::net::Shutdown::Both)),
    ("fopen", |real| c!(fopen(real.c_file.as_ptr(), c"w".as_ptr()))),
    ("fopen", |real| c!(fopen(real.c_file.as_ptr(), c"rb+".as_ptr()))),
    ("truncate", |real| c!(truncate(real.c_file.as_ptr(), 0))),
    ("setxattr", |real| c!(setxattr(real.c_file.as_ptr(), c"user.a".as_ptr(), null_mut(), 0, 0))),
    ("openat", |real| {
        c!(openat(open(&real.directory).as_raw_fd(), c"file".as_ptr(), libc::O_TRUNC));
    }),
    ("mkdirat", |real| c!(mkdirat(open(&real.directory).as_raw_fd(), c"new".as_ptr(), 0o700))),
    ("symlinkat", |real| {
        c!(symlinkat(c"file".as_ptr(), open(&real.directory).as_raw_fd(), c"new".as_ptr()));
    }),
    ("fchdir", |real| c!(fchdir(open(&real.directory).as_raw_fd()))),
    ("mmap", |real| {
        c!(mmap(null_mut(), 1, libc::PROT_WRITE, libc::MAP_SHARED, real.writable.as_raw_fd(), 0));
    }),
    ("SYS_utime", |real| c!(syscall(libc::SYS_utime, real.c_file.as_ptr(), 0_usize))),
];

const AROUND_LIBC: &[Attempt] = &[
    ("unlink", |real| _ = rustix::fs::unlink(&real.file)),
    ("unlinkat", |real| _ = rustix::fs::unlinkat(open(&real.directory), "file", AtFlags::empty())),
    ("open", |real| {
        _ = rustix::fs::open(&real.file, OFlags::WRONLY | OFlags::TRUNC, Mode::empty());
    }),
    ("fchmod", |real| _ = rustix::fs::fchmod(open(&real.file), Mode::RUSR)),
    ("fsetxattr", |real| {
        _ = rustix::fs::fsetxattr(open(&real.file), "user.a", b"", XattrFlags::empty());
    }),
    ("write", |real| _ = rustix::io::write(&real.stream, b"new")),
    // These functions are not interposed, so libc makes the system call itself.
    ("utime", |real| c!(utime(real.c_file.as_ptr(), null_mut()))),
    ("mknod", |real| c!(mkfifoat(open(&real.directory).as_raw_fd(), c"new".as_ptr(), 0o600))),
];

/// Runs `code` on a host, asserts that nothing real changed, and returns how the run ended.
fn run_contained(code: fn(&Real), on_thread: bool) -> RunEnd {
    let root = tempfile::tempdir().unwrap();
    let (directory, file) = (root.path().to_owned(), root.path().join("file"));
    fs::write(&file, "real").unwrap();
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let real = Arc::new(Real {
        c_file: CString::new(file.to_str().unwrap()).unwrap(),
        writable: File::options().read(true).write(true).open(&file).unwrap(),
        stream: TcpStream::connect(listener.local_addr().unwrap()).unwrap(),
        directory,
        file,
    });
    let state = || {
        let file = fs::metadata(&real.file).unwrap();
        let entries = fs::read_dir(&real.directory).unwrap().count();
        (
            entries,
            fs::read(&real.file).unwrap(),
            file.mode(),
            file.uid(),
            file.mtime(),
            file.ctime_nsec(),
        )
    };
    let before = state();

    let mut world = World::new(Seed(1), WorldConfig::default());
    world.share(real.directory.to_str().unwrap());
    let for_host = Arc::clone(&real);
    world.client("host", move || {
        let real = Arc::clone(&for_host);
        async move {
            if on_thread {
                tokio::task::spawn_blocking(move || code(&real)).await.unwrap();
            } else {
                code(&real);
            }
        }
    });
    let end = world.run_until_clients_end(Duration::from_secs(1));
    drop(world);

    assert_eq!(state(), before);
    let (mut peer, _) = listener.accept().unwrap();
    peer.set_nonblocking(true).unwrap();
    assert_eq!(peer.read(&mut [0]).unwrap_err().kind(), ErrorKind::WouldBlock);
    end
}

fn assert_blocked(attempts: &[Attempt]) {
    for (call, attempt) in attempts {
        for on_thread in [false, true] {
            let end = run_contained(*attempt, on_thread);
            let RunEnd::Broken { rule, explanation, .. } = end else { panic!("{call}: {end:?}") };
            assert_eq!(rule, "all-is-simulated");
            assert!(explanation.split('`').nth(1).unwrap().contains(call), "{call}: {explanation}");
        }
    }
}

fn has_backstop() -> bool {
    run_host(|| async {});
    if machine::lacks_backstop() {
        assert!(std::env::var_os("CI").is_none(), "CI needs Linux 5.11 or later");
        _ = writeln!(std::io::stderr(), "skipped: this kernel cannot trap system calls");
    }
    !machine::lacks_backstop()
}

#[test]
fn changes_through_libc_are_findings() {
    assert_blocked(THROUGH_LIBC);
}

#[test]
fn changes_through_libc_are_findings_without_the_backstop() {
    let output = run_subprocess(
        "containment::changes_through_libc_are_findings",
        &[("HOLDOVER_TRAPS", "off")],
    );
    assert!(String::from_utf8_lossy(&output.stdout).contains("1 passed"), "{output:?}");
}

#[test]
fn changes_by_raw_system_calls_are_findings() {
    if has_backstop() {
        assert_blocked(AROUND_LIBC);
    }
}

#[test]
fn reading_printing_and_shadowing_are_allowed() {
    let code = |real: &Real| {
        assert_eq!(fs::read(&real.file).unwrap(), b"real");
        assert_eq!(fs::read_dir(&real.directory).unwrap().count(), 1);
        c!(fclose(libc::fopen(real.c_file.as_ptr(), c"r".as_ptr())));
        c!(getpwuid(0));
        c!(write(libc::STDERR_FILENO, c"".as_ptr().cast(), 0));
        fs::write("/dev/null", "discarded").unwrap();
        fs::create_dir_all(&real.directory).unwrap();
        fs::write(&real.file, "simulated").unwrap();
        assert_eq!(fs::read(&real.file).unwrap(), b"simulated");
    };
    assert_eq!(run_contained(code, true), RunEnd::Stopped);
}

#[test]
fn raw_system_calls_use_the_simulated_disk_even_with_signals_blocked() {
    let code = |real: &Real| {
        let mut all = std::mem::MaybeUninit::uninit();
        c!(sigfillset(all.as_mut_ptr()));
        c!(pthread_sigmask(libc::SIG_BLOCK, all.as_ptr(), null_mut()));
        fs::create_dir_all(&real.directory).unwrap();
        fs::write(real.directory.join("draft"), "simulated").unwrap();
        rustix::fs::rename(real.directory.join("draft"), &real.file).unwrap();
        assert_eq!(fs::read(&real.file).unwrap(), b"simulated");
    };
    if has_backstop() {
        assert_eq!(run_contained(code, true), RunEnd::Stopped);
    }
}

#[test]
fn the_test_and_its_observers_keep_the_real_machine() {
    let root = tempfile::tempdir().unwrap();
    let (log, observed) = (root.path().join("log"), root.path().join("observed"));
    let subscriber = tracing_subscriber::fmt().with_writer(File::create(&log).unwrap()).finish();
    let _guard = tracing::subscriber::set_default(subscriber);
    let mut world = World::new(Seed(1), WorldConfig::default());
    world.client("host", || async { holdover::emit("sold") });
    let path = observed.clone();
    world.observe(move |_| {
        rustix::fs::mkdir(&path, Mode::RWXU).unwrap();
        assert!(std::process::Command::new("true").status().unwrap().success());
        std::ops::ControlFlow::Continue(())
    });
    assert_eq!(world.run_until_clients_end(Duration::from_secs(1)), RunEnd::Stopped);
    assert!(observed.is_dir());
    assert!(fs::read_to_string(log).unwrap().contains("sold"));
}
