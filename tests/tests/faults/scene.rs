//! A small world with a server and clients, shared by the fault tests.

use std::time::Duration;

use holdover::fault::{Fault, PlannedFault, Trigger};
use holdover::net::{TcpListener, TcpStream};
use holdover::random::Seed;
use holdover::world::{self, HostOptions, LinkProfile, RunEnd, World, WorldConfig};
use holdover_tests::Diary;
use tokio::io::{AsyncReadExt, AsyncWriteExt};

pub(crate) const REGISTERED: HostOptions = HostOptions { plain_timers: false };

/// A world in which every packet takes 5 ms, and its hosts' diary.
pub(crate) struct Scene {
    pub(crate) world: World,
    pub(crate) diary: Diary,
}

impl Scene {
    pub(crate) fn new() -> Self {
        let link = LinkProfile { latency_us_min: 5_000, latency_us_max: 5_000 };
        let world = World::new(Seed(1), WorldConfig { link, ..WorldConfig::default() });
        Self { world, diary: Diary::default() }
    }

    pub(crate) fn host<F: Future<Output = ()> + 'static>(
        &mut self,
        name: &str,
        boot: impl Fn(Diary) -> F + 'static,
    ) {
        let diary = self.diary.clone();
        self.world.host_with(name, REGISTERED, move || boot(diary.clone()));
    }

    pub(crate) fn at(&mut self, at_ms: u64, fault: Fault) {
        self.plan(Trigger::At { at_us: at_ms * 1_000 }, fault);
    }

    pub(crate) fn plan(&mut self, trigger: Trigger, fault: Fault) {
        self.world.plan(PlannedFault { trigger, fault }).unwrap();
    }

    pub(crate) fn run(&mut self) {
        let end = self.world.run_until(Duration::from_secs(10));
        assert!(matches!(end, RunEnd::Deadline | RunEnd::Idle), "{end:?}");
    }
}

/// Echoes and notes each four-byte request.
pub(crate) async fn serve(diary: Diary) {
    let listener = TcpListener::bind("0.0.0.0:80").await.unwrap();
    loop {
        let (mut stream, _) = listener.accept().await.unwrap();
        let diary = diary.clone();
        tokio::task::spawn_local(async move {
            let mut request = [0; 4];
            while stream.read_exact(&mut request).await.is_ok() {
                diary.note("served");
                if stream.write_all(&request).await.is_err() {
                    break;
                }
            }
        });
    }
}

pub(crate) async fn send_request() -> std::io::Result<()> {
    let mut stream = TcpStream::connect("server:80").await?;
    stream.write_all(b"ping").await?;
    let mut reply = [0; 4];
    stream.read_exact(&mut reply).await?;
    Ok(())
}

/// Sends one request and notes its result.
pub(crate) async fn request_once(diary: Diary) {
    match send_request().await {
        Ok(()) => diary.note("answered"),
        Err(error) => diary.note(format!("{:?}", error.kind())),
    }
}

/// Sends a request every 100 ms on one connection, starting at 100 ms.
pub(crate) async fn request_steadily(diary: Diary) {
    let mut stream = TcpStream::connect("server:80").await.unwrap();
    for round in 1..=20 {
        let due = Duration::from_millis(100 * round);
        let now = world::since_start().expect("clients run on hosts");
        holdover::time::sleep(due.saturating_sub(now)).await;
        diary.note("asked");
        stream.write_all(b"ping").await.unwrap();
        stream.read_exact(&mut [0; 4]).await.unwrap();
        diary.note("answered");
    }
}

pub(crate) async fn request_forever(name: &str, diary: Diary) {
    loop {
        let answer = holdover::time::timeout(Duration::from_millis(400), send_request()).await;
        diary
            .note(format!("{name} {}", if matches!(answer, Ok(Ok(()))) { "ok" } else { "failed" }));
        holdover::time::sleep(Duration::from_millis(50)).await;
    }
}

pub(crate) fn freeze(host: &str, for_ms: u64) -> Fault {
    Fault::Freeze { host: host.into(), for_us: for_ms * 1_000 }
}

pub(crate) fn crash(host: &str, restart_after_ms: u64) -> Fault {
    Fault::Crash { host: host.into(), restart_after_us: restart_after_ms * 1_000 }
}
