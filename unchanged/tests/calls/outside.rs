//! Whoever is on no host gets what the machine has, also while worlds run on other threads, and between two runs on the
//! same one. That it is the machine's say the functions of libc itself, past all that stands in for them.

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
use holdover::world::syscall::is_simulated;
use uuid::Uuid;

/// Hosts that ask for all of it, so that there are answers that could be given to others.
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
            // It may come to nothing, as everything on a network.
            let _ = tokio::io::AsyncReadExt::read_to_end(&mut shop, &mut read).await;
            fs::write("/tmp/order", &read).unwrap();
            thread::sleep(Duration::from_secs(60));
            holdover::emit(format!("{} {:?}", Uuid::new_v4(), SystemTime::now()));
        });
    })
}

/// The function of libc that has this name.
///
/// # Safety
///
/// It has this type, too.
unsafe fn real<F>(name: &CStr) -> F {
    // SAFETY: the name is a string that ends; a function is known by its address, and the caller knows its type.
    unsafe {
        let address = libc::dlsym(libc::RTLD_NEXT, name.as_ptr());
        assert!(!address.is_null());
        std::mem::transmute_copy(&address)
    }
}

type ReadClock = unsafe extern "C" fn(libc::clockid_t, *mut libc::timespec) -> c_int;

fn real_time(clock: libc::clockid_t) -> Duration {
    let mut time = libc::timespec { tv_sec: 0, tv_nsec: 0 };
    // SAFETY: that is its type, and there is room for the time.
    unsafe { real::<ReadClock>(c"clock_gettime")(clock, &raw mut time) };
    Duration::new(time.tv_sec.try_into().unwrap(), time.tv_nsec.try_into().unwrap())
}

fn really_read(path: &Path) -> Vec<u8> {
    type Open = unsafe extern "C" fn(*const i8, c_int, ...) -> c_int;
    type Read = unsafe extern "C" fn(c_int, *mut c_void, usize) -> isize;
    type Close = unsafe extern "C" fn(c_int) -> c_int;

    let path = [path.as_os_str().as_bytes(), &[0]].concat();
    let mut bytes = vec![0; 100];
    // SAFETY: these are their types. The path ends, and there is room for as many bytes as are asked for.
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
    let shown = SystemTime::now().duration_since(UNIX_EPOCH).unwrap();
    assert!((before..=real_time(libc::CLOCK_REALTIME)).contains(&shown), "{shown:?}");
    let (began, before) = (Instant::now(), real_time(libc::CLOCK_MONOTONIC));
    thread::sleep(Duration::from_micros(100));
    let real = real_time(libc::CLOCK_MONOTONIC).saturating_sub(before);
    assert!(real >= Duration::from_micros(100), "nobody has slept");
    assert!(began.elapsed() >= real);
}

fn sockets_are_real() {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    assert!(!is_simulated(listener.as_raw_fd()));
    let mut buyer = TcpStream::connect(listener.local_addr().unwrap()).unwrap();
    let (mut shop, peer) = listener.accept().unwrap();
    assert_eq!(peer, buyer.local_addr().unwrap());
    // The kernel knows the port.
    let port = format!(":{:04X} ", peer.port());
    let known = fs::read_to_string("/proc/net/tcp").unwrap();
    assert!(known.contains(&port), "{port} is not in {known}");
    buyer.write_all(b"tea").unwrap();
    let mut read = [0; 3];
    shop.read_exact(&mut read).unwrap();
    assert_eq!(&read, b"tea");
}

fn files_are_real(folder: &Path) {
    let path = folder.join("order");
    let order = Uuid::new_v4();
    fs::write(&path, order.as_bytes()).unwrap();
    assert_eq!(really_read(&path), order.as_bytes());
    fs::remove_file(&path).unwrap();
    assert_eq!(fs::read_dir(folder).unwrap().count(), 0);
}

fn all_is_real(drawn: &mut Vec<Uuid>) {
    let folder = tempfile::tempdir().unwrap();
    clocks_are_real();
    sockets_are_real();
    files_are_real(folder.path());
    drawn.push(Uuid::new_v4());
}

#[test]
fn everything_is_real_beside_a_world_and_between_two() {
    let is_over = AtomicBool::new(false);
    let mut drawn = thread::scope(|scope| {
        let beside = scope.spawn(|| {
            let mut drawn = Vec::new();
            while !is_over.load(Ordering::Relaxed) || drawn.len() < 20 {
                all_is_real(&mut drawn);
            }
            drawn
        });
        let mut between = Vec::new();
        for seed in 0..10 {
            shop().sweep().seeds(seed..seed + 3).run();
            all_is_real(&mut between);
        }
        is_over.store(true, Ordering::Relaxed);
        between.extend(beside.join().unwrap());
        between
    });
    let all = drawn.len();
    drawn.sort();
    drawn.dedup();
    assert_eq!(drawn.len(), all, "somebody has drawn what others have");
}
