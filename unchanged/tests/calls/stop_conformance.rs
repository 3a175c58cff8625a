//! One server is killed, terminated or exits, both as a real process and as a host. Its client and
//! its successor must observe the same behavior in both.

use std::fs::{self, File};
use std::io::{BufRead as _, BufReader, BufWriter, ErrorKind, Write as _};
use std::os::unix::process::CommandExt as _;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::time::Duration;
use std::{env, mem, ptr};

use holdover::fault::Fault;
use holdover::random::Seed;
use holdover::world::{self, RestartPolicy, RunEnd, World, WorldConfig, by_hand};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::{TcpListener, TcpStream};
use tokio::time::sleep;

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Stop {
    Kill,
    Terminate,
    HandledTerminate,
    Exit,
}

const STOPS: [Stop; 4] = [Stop::Kill, Stop::Terminate, Stop::HandledTerminate, Stop::Exit];

struct RemoveOnDrop(PathBuf);

impl Drop for RemoveOnDrop {
    fn drop(&mut self) {
        let _ = fs::remove_file(&self.0);
    }
}

fn sigterm_set() -> libc::sigset_t {
    // SAFETY: all-zero bytes are a valid, empty `sigset_t`.
    unsafe {
        let mut set = mem::zeroed();
        libc::sigaddset(&raw mut set, libc::SIGTERM);
        set
    }
}

pub(crate) fn clock_ms(clock: libc::clockid_t) -> i64 {
    let mut time = libc::timespec { tv_sec: 0, tv_nsec: 0 };
    // SAFETY: `time` is writable.
    assert_eq!(unsafe { libc::clock_gettime(clock, &raw mut time) }, 0);
    time.tv_sec * 1_000 + time.tv_nsec / 1_000_000
}

/// Reports its pid, its clock and its predecessor's file on one connection, and leaves data unread on
/// a second.
async fn serve(listener: TcpListener, directory: &Path, stop: Stop) {
    let path = directory.join("state");
    let inherited = fs::read_to_string(&path).unwrap_or_default();
    let mut file = File::create(&path).unwrap();
    file.try_lock().unwrap();
    file.write_all(b"unsynced").unwrap();
    let _cleanup = RemoveOnDrop(path);
    let mut buffered = BufWriter::new(file);
    buffered.write_all(b" flushed").unwrap();

    let (mut idle, _) = listener.accept().await.unwrap();
    let (unread, _) = listener.accept().await.unwrap();
    unread.peek(&mut [0]).await.unwrap();
    idle.write_u32(std::process::id()).await.unwrap();
    idle.write_i64(clock_ms(libc::CLOCK_MONOTONIC)).await.unwrap();
    idle.write_all(format!("{inherited:20}").as_bytes()).await.unwrap();
    match stop {
        Stop::Kill | Stop::Terminate => std::future::pending().await,
        Stop::Exit => {}
        Stop::HandledTerminate => {
            let wait = || {
                let (set, mut signal) = (sigterm_set(), 0);
                // SAFETY: both pointers are valid.
                (unsafe { libc::sigwait(&raw const set, &raw mut signal) }, signal)
            };
            assert_eq!(tokio::task::spawn_blocking(wait).await.unwrap(), (0, libc::SIGTERM));
            buffered.flush().unwrap();
        }
    }
    world::exit(0).await;
}

/// The pid, monotonic time and inherited file content of one process.
type Report = (u32, i64, String);

async fn observe(address: &str, end_server: impl FnOnce()) -> Report {
    let mut idle = TcpStream::connect(address).await.unwrap();
    sleep(Duration::from_millis(25)).await; // The server has to accept them in this order.
    let mut unread = TcpStream::connect(address).await.unwrap();
    unread.write_all(b"request").await.unwrap();
    let (pid, clock) = (idle.read_u32().await.unwrap(), idle.read_i64().await.unwrap());
    let mut inherited = [0; 20];
    idle.read_exact(&mut inherited).await.unwrap();
    end_server();
    assert_eq!(idle.read(&mut [0]).await.unwrap(), 0);
    assert_eq!(unread.read(&mut [0]).await.unwrap_err().kind(), ErrorKind::ConnectionReset);
    assert_eq!(TcpStream::connect(address).await.unwrap_err().kind(), ErrorKind::ConnectionRefused);
    (pid, clock, str::from_utf8(&inherited).unwrap().trim().to_owned())
}

fn check(stop: Stop, first: &Report, second: &Report) {
    assert_ne!(first.0, second.0, "{stop:?}: the pid changes");
    assert!(first.1 < second.1, "{stop:?}: the monotonic clock continues");
    let expected = if stop == Stop::HandledTerminate { "unsynced flushed" } else { "unsynced" };
    assert_eq!(second.2, expected, "{stop:?}");
}

#[test]
fn simulated() {
    for stop in STOPS {
        let mut world = World::new(Seed(1), WorldConfig::default());
        world.host("server", move || async move {
            serve(TcpListener::bind("0.0.0.0:80").await.unwrap(), Path::new("/"), stop).await;
        });
        world.restart_policy("server", RestartPolicy::always().delay(Duration::from_secs(1)));
        world.client("client", move || async move {
            let end_server = || {
                let (host, restart_after_us) = ("server".into(), 1_000_000);
                match stop {
                    Stop::Exit => {}
                    Stop::Kill => by_hand().strike(Fault::Kill { host, restart_after_us }),
                    _ => by_hand().strike(Fault::Terminate {
                        host,
                        grace_us: 30_000_000,
                        restart_after_us,
                    }),
                }
            };
            let first = observe("server:80", end_server).await;
            sleep(Duration::from_secs(2)).await;
            check(stop, &first, &observe("server:80", end_server).await);
        });
        assert_eq!(
            world.run_until_clients_end(Duration::from_secs(5)),
            RunEnd::Stopped,
            "{stop:?}"
        );
    }
}

const STOP_VARIABLE: &str = "HOLDOVER_TEST_STOP";

/// Kills the server if an assertion fails.
struct Server(Child);

impl Drop for Server {
    fn drop(&mut self) {
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

async fn observe_real(directory: &Path, stop: Stop) -> Report {
    let mut command = Command::new(env::current_exe().unwrap());
    command.args(["--exact", "stop_conformance::real", "--nocapture"]).current_dir(directory);
    command.env(STOP_VARIABLE, format!("{stop:?}")).stdout(Stdio::null()).stderr(Stdio::piped());
    if stop == Stop::HandledTerminate {
        let set = sigterm_set();
        // SAFETY: `sigprocmask` is async-signal-safe. `sigwait` needs the signal blocked in all threads.
        unsafe {
            command.pre_exec(move || {
                libc::sigprocmask(libc::SIG_BLOCK, &raw const set, ptr::null_mut());
                Ok(())
            });
        }
    }
    let mut server = Server(command.spawn().unwrap());
    let mut address = String::new();
    BufReader::new(server.0.stderr.as_mut().unwrap()).read_line(&mut address).unwrap();
    let end_server = || {
        let pid = server.0.id().cast_signed();
        match stop {
            Stop::Exit => {}
            Stop::Kill => server.0.kill().unwrap(),
            // SAFETY: the pid is that of a child that has not been reaped.
            _ => assert_eq!(unsafe { libc::kill(pid, libc::SIGTERM) }, 0),
        }
        server.0.wait().unwrap();
    };
    observe(address.trim(), end_server).await
}

#[tokio::test]
async fn real() {
    if let Ok(name) = env::var(STOP_VARIABLE) {
        let stop = STOPS.into_iter().find(|stop| format!("{stop:?}") == name).unwrap();
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        eprintln!("{}", listener.local_addr().unwrap());
        return serve(listener, Path::new("."), stop).await;
    }
    for stop in STOPS {
        let directory = tempfile::tempdir().unwrap();
        let first = observe_real(directory.path(), stop).await;
        check(stop, &first, &observe_real(directory.path(), stop).await);
    }
}
