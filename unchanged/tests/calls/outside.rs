//! Code outside a host uses the real machine, both beside running worlds and between runs. Results are checked against
//! libc's own functions, which bypass the interposer.

use std::ffi::{CStr, c_int, c_void};
use std::fs;
use std::io::{Read as _, Write as _};
use std::net::{TcpListener, TcpStream};
use std::os::fd::AsRawFd as _;
use std::os::unix::ffi::OsStrExt as _;
use std::path::Path;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread;
use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

use holdover::system::{Closure, system};
use holdover_engine::world::syscall::is_simulated;
use uuid::Uuid;

/// Uses sockets, files, clocks and randomness, so that simulated state exists and could leak.
fn shop() -> Closure {
    system("shop", |world| {
        world.host("shop", || async {
            let listener = tokio::net::TcpListener::bind("0.0.0.0:80").await.unwrap();
            while let Ok((mut buyer, _)) = listener.accept().await {
                tokio::io::AsyncWriteExt::write_all(&mut buyer, b"simulated").await.unwrap();
            }
        });
        world.client("buyer", || async {
            let mut shop = tokio::net::TcpStream::connect("shop:80").await.unwrap();
            let mut read = Vec::new();
            // A fault may break the connection.
            let _ = tokio::io::AsyncReadExt::read_to_end(&mut shop, &mut read).await;
            fs::write("/tmp/order", &read).unwrap();
            thread::sleep(Duration::from_secs(60));
            holdover::emit(format!("{} {:?}", Uuid::new_v4(), SystemTime::now()));
        });
    })
}

/// Looks up a function in libc.
///
/// # Safety
///
/// `F` must be the function's pointer type.
unsafe fn real<F>(name: &CStr) -> F {
    // SAFETY: `name` is a C string, and `F` is the pointer type of the function that it names.
    unsafe {
        let address = libc::dlsym(libc::RTLD_NEXT, name.as_ptr());
        assert!(!address.is_null());
        std::mem::transmute_copy(&address)
    }
}

type ReadClock = unsafe extern "C" fn(libc::clockid_t, *mut libc::timespec) -> c_int;

fn real_time(clock: libc::clockid_t) -> Duration {
    let mut time = libc::timespec { tv_sec: 0, tv_nsec: 0 };
    // SAFETY: `ReadClock` is the function's type, and `time` is writable.
    unsafe { real::<ReadClock>(c"clock_gettime")(clock, &raw mut time) };
    Duration::new(time.tv_sec.try_into().unwrap(), time.tv_nsec.try_into().unwrap())
}

fn native_read(path: &Path) -> Vec<u8> {
    type Open = unsafe extern "C" fn(*const i8, c_int, ...) -> c_int;
    type Read = unsafe extern "C" fn(c_int, *mut c_void, usize) -> isize;
    type Close = unsafe extern "C" fn(c_int) -> c_int;

    let path = [path.as_os_str().as_bytes(), &[0]].concat();
    let mut bytes = vec![0; 100];
    // SAFETY: the types match libc's declarations, `path` ends with a NUL, and `read` is given the buffer's length.
    let length = unsafe {
        let file = real::<Open>(c"open")(path.as_ptr().cast(), libc::O_RDONLY);
        assert!(file >= 0, "the machine has no such file");
        let length = real::<Read>(c"read")(file, bytes.as_mut_ptr().cast(), bytes.len());
        real::<Close>(c"close")(file);
        length
    };
    bytes.truncate(length.try_into().unwrap());
    bytes
}

fn clocks_are_real() {
    let before = real_time(libc::CLOCK_REALTIME);
    let now = SystemTime::now().duration_since(UNIX_EPOCH).unwrap();
    assert!((before..=real_time(libc::CLOCK_REALTIME)).contains(&now), "{now:?}");
    let (began, before) = (Instant::now(), real_time(libc::CLOCK_MONOTONIC));
    thread::sleep(Duration::from_micros(100));
    let real = real_time(libc::CLOCK_MONOTONIC).saturating_sub(before);
    assert!(real >= Duration::from_micros(100), "the sleep took no real time");
    assert!(began.elapsed() >= real);
}

fn sockets_are_real() {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    assert!(!is_simulated(listener.as_raw_fd()));
    let mut buyer = TcpStream::connect(listener.local_addr().unwrap()).unwrap();
    let (mut shop, peer) = listener.accept().unwrap();
    assert_eq!(peer, buyer.local_addr().unwrap());
    // The real kernel lists the port.
    let port = format!(":{:04X} ", peer.port());
    let known = fs::read_to_string("/proc/net/tcp").unwrap();
    assert!(known.contains(&port), "{port} is not in {known}");
    buyer.write_all(b"tea").unwrap();
    let mut read = [0; 3];
    shop.read_exact(&mut read).unwrap();
    assert_eq!(&read, b"tea");
}

fn files_are_real(directory: &Path) {
    let path = directory.join("order");
    let order = Uuid::new_v4();
    fs::write(&path, order.as_bytes()).unwrap();
    assert_eq!(native_read(&path), order.as_bytes());
    fs::remove_file(&path).unwrap();
    assert_eq!(fs::read_dir(directory).unwrap().count(), 0);
}

fn assert_all_real(ids: &mut Vec<Uuid>) {
    let directory = tempfile::tempdir().unwrap();
    clocks_are_real();
    sockets_are_real();
    files_are_real(directory.path());
    ids.push(Uuid::new_v4());
}

#[test]
fn calls_are_real_during_and_between_runs() {
    let is_over = AtomicBool::new(false);
    let mut ids = thread::scope(|scope| {
        let beside = scope.spawn(|| {
            let mut ids = Vec::new();
            while !is_over.load(Ordering::Relaxed) || ids.len() < 20 {
                assert_all_real(&mut ids);
            }
            ids
        });
        let mut between = Vec::new();
        for seed in 0..10 {
            shop().sweep().seeds(seed..seed + 3).run();
            assert_all_real(&mut between);
        }
        is_over.store(true, Ordering::Relaxed);
        between.extend(beside.join().unwrap());
        between
    });
    let all = ids.len();
    ids.sort();
    ids.dedup();
    assert_eq!(ids.len(), all, "random values repeat");
}
