//! A line protocol and three small systems built on it.

use std::collections::BTreeMap;
pub use std::io;
pub use std::sync::atomic::{AtomicU64, Ordering::SeqCst};
pub use std::sync::{Arc, LazyLock, Mutex, OnceLock};
pub use std::time::Duration;

pub use holdover::prelude::*;
pub use holdover::system::Closure;
pub use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader};
pub use tokio::net::{TcpListener, TcpStream};
pub use tokio::time::{sleep, timeout};

pub fn ms(n: u64) -> Duration {
    Duration::from_millis(n)
}

/// Asserts that 50 runs hold and are deterministic.
pub fn must_hold(system: Closure) {
    system.sweep().runs(50).check_determinism().assert_holds();
}

/// Isolated runs are slower, and retries pile up during a long fault. So sweeps are small unless
/// `HOLDOVER_LONG` is set.
fn isolated_sweep(system: Closure) -> Sweep {
    let mut sweep = system.isolated().event::<Answer>().sweep();
    if std::env::var_os("HOLDOVER_LONG").is_some() {
        return sweep.runs(50);
    }
    sweep.profile.fault_us_max = 1_800_000;
    sweep.runs(9)
}

pub fn must_hold_isolated(system: Closure) {
    isolated_sweep(system).check_determinism().assert_holds();
}

pub fn must_find_isolated(system: Closure, rule: &str) {
    let failure = isolated_sweep(system).runs(200).first_failure();
    assert_eq!(failure.expect("the sweep fails").finding.class(), rule);
}

/// Serves one request per connection; `None` closes it without a response.
pub async fn serve<F>(answer: impl Fn(String) -> F + Clone + Send + 'static)
where
    F: Future<Output = Option<String>> + Send,
{
    let listener = TcpListener::bind("0.0.0.0:7000").await.unwrap();
    loop {
        let Ok((stream, _)) = listener.accept().await else { continue };
        let answer = answer.clone();
        tokio::spawn(async move {
            let mut stream = BufReader::new(stream);
            let line = read_line(&mut stream).await?;
            let answer = answer(line);
            let line = answer.await? + "\n";
            stream.write_all(line.as_bytes()).await.ok()
        });
    }
}

async fn read_line(stream: &mut BufReader<TcpStream>) -> Option<String> {
    let mut line = String::new();
    stream.read_line(&mut line).await.ok()?;
    Some(line.strip_suffix('\n')?.to_owned())
}

/// Retries until there is a response.
pub async fn retry<T, F: Future<Output = Option<T>>>(attempt: impl Fn() -> F) -> T {
    loop {
        if let Ok(Some(answer)) = timeout(ms(1000), attempt()).await {
            return answer;
        }
        sleep(ms(100)).await;
    }
}

pub async fn request(host: &str, line: &str) -> String {
    retry(|| async {
        let mut stream = BufReader::new(TcpStream::connect((host, 7000)).await.ok()?);
        stream.write_all(format!("{line}\n").as_bytes()).await.ok()?;
        read_line(&mut stream).await
    })
    .await
}

pub async fn echo() {
    serve(|line| async { Some(line) }).await;
}

/// A server, and two clients that send three requests each.
pub fn service<F: Future<Output = ()> + 'static>(name: &str, main: fn() -> F) -> Closure {
    system(name, move |world| {
        world.host("server", main);
        for name in ["client-1", "client-2"] {
            world.client(name, move || async move {
                for n in 0..3 {
                    emit(request("server", &format!("{name}-{n}")).await);
                }
            });
        }
    })
}

#[derive(Debug, serde::Serialize, serde::Deserialize)]
pub struct Answer {
    pub expected: String,
    pub got: String,
}

pub fn right_answer() -> Rule<()> {
    Rule::new("right-answer", "Each answer is the expected one.", ()).on(|(), it: &Answer| {
        holds(it.expected == it.got, || format!("expected {:?}, got {:?}", it.expected, it.got))
    })
}

/// Serves `ID ORDER` requests. It books the first order for each id, and responds with that order.
async fn ledger() {
    let booked = Arc::new(Mutex::new(BTreeMap::new()));
    serve(move |line| {
        let (id, order) = line.split_once(' ').unwrap();
        let first = booked.lock().unwrap().entry(id.to_owned()).or_insert(order.to_owned()).clone();
        async { Some(first) }
    })
    .await;
}

/// Workers that book orders in a ledger. Each calls `boot` when it starts, to get a generator of
/// operation ids.
pub fn bookings<I>(name: &str, workers: usize, boot: fn() -> I) -> Closure
where
    I: Fn() -> String + Clone + Send + 'static,
{
    system(name, move |world| {
        world.host("ledger", ledger);
        for w in 0..workers {
            world.host(&format!("worker-{w}"), move || async move {
                let next_id = boot();
                serve(move |order| {
                    let line = format!("{} {order}", next_id());
                    async move { Some(request("ledger", &line).await) }
                })
                .await;
            });
            world.client(&format!("client-{w}"), move || async move {
                for n in 0..3 {
                    let expected = format!("order-{w}-{n}");
                    let got = request(&format!("worker-{w}"), &expected).await;
                    emit(Answer { expected, got });
                }
            });
        }
    })
    .rule(right_answer)
    .environment(Environment::default().never_crashes("ledger"))
}

/// A store that takes `put KEY` and `get KEY`; acknowledged keys must survive.
pub fn store<F: Future<Output = ()> + 'static>(name: &str, main: fn() -> F) -> Closure {
    system(name, move |world| {
        world.host("store", main);
        world.client("client", || async {
            for key in ["a", "b"] {
                request("store", &format!("put {key}")).await;
            }
            for key in ["a", "b"] {
                emit(Answer {
                    expected: "true".into(),
                    got: request("store", &format!("get {key}")).await,
                });
            }
        });
    })
    .rule(right_answer)
}

/// A [`store`] server with one file per key, written by `save`.
pub async fn file_store(directory: &'static str, save: fn(&str) -> io::Result<()>) {
    let prepare = || {
        std::fs::create_dir_all(directory)?;
        std::path::Path::new(directory)
            .ancestors()
            .try_for_each(|it| std::fs::File::open(it)?.sync_all())
    };
    retry(|| async { prepare().ok() }).await;
    serve(move |line| async move {
        let (verb, key) = line.split_once(' ')?;
        let path = format!("{directory}/{key}");
        if verb == "put" {
            return save(&path).map_err(|error| emit(error.to_string())).ok().map(|()| "ok".into());
        }
        match std::fs::read(path) {
            Ok(content) => Some((content == b"value").to_string()),
            Err(error) if error.kind() == io::ErrorKind::NotFound => Some("false".into()),
            Err(_) => None,
        }
    })
    .await;
}

/// A directory inside `target`, in case a call reaches the real disk.
pub const DATA: &str = concat!(env!("CARGO_TARGET_TMPDIR"), "/data");
