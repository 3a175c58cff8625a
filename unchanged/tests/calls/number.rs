//! System calls by number share their state with the libc functions of the same name.

use std::ffi::{CStr, c_int};
use std::fs;
use std::io::{Error, Read as _, Write as _};
use std::net::TcpListener;
use std::os::fd::{AsRawFd as _, FromRawFd as _};
use std::os::unix::net::UnixStream;
use std::ptr::null_mut;
use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

use tokio::task::spawn_blocking;

use crate::{refusal, run_host};

macro_rules! call {
    ($number:ident $(, $argument:expr)*) => {{
        // SAFETY: each test passes valid arguments and buffers for its call.
        let result = unsafe { libc::syscall(libc::$number, $($argument),*) };
        if result == -1 { Err(Error::last_os_error()) } else { Ok(result) }
    }};
}

fn descriptor(result: std::io::Result<libc::c_long>) -> c_int {
    result.unwrap().try_into().unwrap()
}

#[test]
fn files() {
    let code = || async {
        let flags = libc::O_RDWR | libc::O_CREAT;
        let orders =
            descriptor(call!(SYS_openat, libc::AT_FDCWD, c"/orders".as_ptr(), flags, 0o600));
        assert_eq!(call!(SYS_write, orders, b"tea, books".as_ptr(), 10_usize).unwrap(), 10);
        assert_eq!(fs::read("/orders").unwrap(), b"tea, books");
        assert_eq!(call!(SYS_lseek, orders, 5_i64, libc::SEEK_SET).unwrap(), 5);
        let mut read = [0_u8; 8];
        assert_eq!(call!(SYS_read, orders, read.as_mut_ptr(), 8_usize).unwrap(), 5);
        assert_eq!(&read[..5], b"books");
        assert_eq!(call!(SYS_pread64, orders, read.as_mut_ptr(), 3_usize, 0_i64).unwrap(), 3);
        assert_eq!(&read[..3], b"tea");
        call!(SYS_ftruncate, orders, 3_i64).unwrap();
        call!(SYS_fsync, orders).unwrap();
        assert_eq!(fs::metadata("/orders").unwrap().len(), 3);
        call!(SYS_close, orders).unwrap();
        assert_eq!(call!(SYS_fsync, orders).unwrap_err().raw_os_error(), Some(libc::EBADF));

        let here = libc::AT_FDCWD;
        call!(SYS_mkdirat, here, c"/old".as_ptr(), 0o700).unwrap();
        call!(SYS_renameat, here, c"/orders".as_ptr(), here, c"/old/orders".as_ptr()).unwrap();
        assert_eq!(fs::read("/old/orders").unwrap(), b"tea");
        call!(SYS_unlinkat, here, c"/old/orders".as_ptr(), 0).unwrap();
        assert_eq!(fs::read_dir("/old").unwrap().count(), 0);
        std::env::set_current_dir("/old").unwrap();
        let mut directory = [0_u8; 16];
        assert_eq!(call!(SYS_getcwd, directory.as_mut_ptr(), directory.len()).unwrap(), 5);
        assert_eq!(CStr::from_bytes_until_nul(&directory).unwrap(), c"/old");
    };
    assert_eq!(run_host(code).finding, None);
}

#[test]
fn clocks_and_randomness() {
    fn now() -> Duration {
        let mut now = libc::timespec { tv_sec: 0, tv_nsec: 0 };
        call!(SYS_clock_gettime, libc::CLOCK_REALTIME, &raw mut now).unwrap();
        Duration::new(now.tv_sec.try_into().unwrap(), now.tv_nsec.try_into().unwrap())
    }
    let code = || async {
        assert_eq!(now(), SystemTime::now().duration_since(UNIX_EPOCH).unwrap());
        let began = Instant::now();
        let hour = libc::timespec { tv_sec: 3_600, tv_nsec: 0 };
        call!(SYS_nanosleep, &raw const hour, null_mut::<libc::timespec>()).unwrap();
        assert_eq!(began.elapsed().as_secs(), 3_600);
        let mut random = [0_u8; 8];
        assert_eq!(call!(SYS_getrandom, random.as_mut_ptr(), random.len(), 0).unwrap(), 8);
        holdover::emit(random);
    };
    let (one, other) = (run_host(code), run_host(code));
    assert_eq!(one.finding, None);
    assert_eq!(one.digest, other.digest);
}

#[test]
fn sockets_and_events() {
    fn exchange() {
        let mut pair = [0; 2];
        call!(SYS_socketpair, libc::AF_UNIX, libc::SOCK_STREAM, 0, pair.as_mut_ptr()).unwrap();
        // SAFETY: the descriptors are new and have no other owner.
        let [one, mut other] = pair.map(|end| unsafe { UnixStream::from_raw_fd(end) });
        let none = null_mut::<u8>();
        call!(SYS_sendto, one.as_raw_fd(), c"tea".as_ptr(), 3_usize, 0, none, 0).unwrap();
        let mut read = [0; 3];
        other.read_exact(&mut read).unwrap();
        assert_eq!(&read, b"tea");

        let epoll = descriptor(call!(SYS_epoll_create1, 0));
        let mut event = libc::epoll_event { events: libc::EPOLLIN.cast_unsigned(), u64: 7 };
        let end = one.as_raw_fd();
        call!(SYS_epoll_ctl, epoll, libc::EPOLL_CTL_ADD, end, &raw mut event).unwrap();
        event.u64 = 0;
        let events = &raw mut event;
        assert_eq!(call!(SYS_epoll_pwait, epoll, events, 1, 0, none, 0).unwrap(), 0);
        other.write_all(b"sold").unwrap();
        assert_eq!(call!(SYS_epoll_pwait, epoll, events, 1, -1, none, 0).unwrap(), 1);
        assert_eq!({ event.u64 }, 7);

        let listener = TcpListener::bind("127.0.0.1:80").unwrap();
        let (mut address, mut size) = ([0_u8; 16], 16_u32);
        let socket = listener.as_raw_fd();
        call!(SYS_getsockname, socket, address.as_mut_ptr(), &raw mut size).unwrap();
        assert_eq!(address[2..8], [0, 80, 127, 0, 0, 1]);
    }
    // It blocks, so it needs its own thread.
    assert_eq!(run_host(|| async { spawn_blocking(exchange).await.unwrap() }).finding, None);
}

#[test]
fn unsupported_calls_are_refused_unless_harmless() {
    let harmless = || async {
        assert_eq!(call!(SYS_getpid).unwrap(), i64::from(std::process::id()));
        call!(SYS_membarrier, 0, 0, 0).unwrap();
        // Callers fall back to the older call on `ENOSYS`.
        let error = call!(SYS_openat2, libc::AT_FDCWD, c"/".as_ptr(), null_mut::<u8>(), 0);
        assert_eq!(error.unwrap_err().raw_os_error(), Some(libc::ENOSYS));
    };
    assert_eq!(run_host(harmless).finding, None);
    let ring = || async {
        let error = call!(SYS_io_uring_setup, 8, null_mut::<u8>()).unwrap_err();
        assert_eq!(error.raw_os_error(), Some(libc::ENOSYS));
    };
    assert!(refusal(ring).contains("`syscall(SYS_io_uring_setup)`"));
    let fork = || async {
        assert!(call!(SYS_clone, libc::SIGCHLD, 0_usize, 0_usize, 0_usize, 0_usize).is_err());
    };
    assert!(refusal(fork).contains("SYS_clone"));
}
