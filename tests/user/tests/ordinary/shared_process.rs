//! Code that needs a process per host, run without `.isolated()`. holdover must isolate it, or name the cause.

use std::process::Command;

use rayon::prelude::*;

use crate::fixtures::*;

const SHARED_STATICS: &str = "share one process";

/// Runs `test` in a child process, since it leaves global state behind, and checks its result and output.
fn reports(passes: bool, cause: &str, test: impl FnOnce()) {
    const IS_CHILD: &str = "ORDINARY_IS_CHILD";
    if std::env::var_os(IS_CHILD).is_some() {
        return test();
    }
    let output = Command::new(std::env::current_exe().unwrap())
        .args(["--exact", std::thread::current().name().unwrap(), "--nocapture"])
        .env(IS_CHILD, "1")
        .output()
        .unwrap();
    let text = String::from_utf8([output.stdout, output.stderr].concat()).unwrap();
    assert_eq!(output.status.code(), Some(if passes { 0 } else { 101 }), "{text}");
    assert!(text.split_whitespace().collect::<Vec<_>>().join(" ").contains(cause), "{text}");
}

#[test]
fn a_static_counter_is_found_unasked() {
    static NEXT: AtomicU64 = AtomicU64::new(0);
    let workers = bookings("static-counter", 2, || || NEXT.fetch_add(1, SeqCst).to_string());
    reports(false, "FAILED right-answer", || workers.sweep().runs(20).assert_holds());
}

#[test]
fn a_pass_discloses_that_statics_are_shared() {
    static NEXT: AtomicU64 = AtomicU64::new(0);
    let workers = bookings("static-counter", 2, || || NEXT.fetch_add(1, SeqCst).to_string());
    reports(true, SHARED_STATICS, || workers.without_isolation().sweep().runs(20).assert_holds());
}

#[test]
fn a_static_that_changes_the_run() {
    static INSTANCE: LazyLock<uuid::Uuid> = LazyLock::new(uuid::Uuid::new_v4);
    static NEXT: AtomicU64 = AtomicU64::new(0);
    let workers =
        bookings("static-id", 2, || || format!("{}-{}", *INSTANCE, NEXT.fetch_add(1, SeqCst)));
    reports(false, SHARED_STATICS, || must_hold(workers.without_isolation()));
}

#[test]
fn global_initialisation() {
    static CONFIGURATION: OnceLock<()> = OnceLock::new();
    let server = || async {
        tracing_subscriber::fmt().with_writer(io::sink).init();
        CONFIGURATION.set(()).unwrap();
        echo().await;
    };
    reports(false, SHARED_STATICS, || {
        must_hold(service("global-init", server).without_isolation())
    });
}

#[test]
fn a_global_thread_pool() {
    let server = || {
        serve(|_| async {
            let sum = tokio::task::spawn_blocking(|| (0..100_u64).into_par_iter().sum::<u64>());
            Some(sum.await.ok()?.to_string())
        })
    };
    reports(true, "global thread pool", || {
        let outcome = service("rayon", server).without_isolation().sweep().jobs(1).run();
        assert_eq!((outcome.runs, outcome.holds()), (1, false));
        println!("{}", holdover::report::terminal::summary(&outcome));
    });
}

#[test]
fn exit() {
    reports(false, "`exit(0)`", || must_hold(service("exit", || async { std::process::exit(0) })));
}

#[test]
fn a_blocking_main_function() {
    #[tokio::main]
    async fn main() {
        echo().await;
    }
    reports(false, "std::thread::spawn(main)", || must_hold(service("main", || async { main() })));
}

#[test]
fn a_server_on_the_real_machine() {
    let listener = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    let address = listener.local_addr().unwrap();
    let client = system("real-server", move |world| {
        world.client("client", move || async move { TcpStream::connect(address).await.map(drop) });
    });
    reports(false, "servers on the real machine", || must_hold(client));
}

#[test]
fn an_unbiased_select_needs_tokio_unstable() {
    let server = || {
        serve(|_| async {
            tokio::select! {
                () = async {} => Some("mail".into()),
                () = async {} => Some("sms".into()),
            }
        })
    };
    let expected = if cfg!(tokio_unstable) { "no failure" } else { "--cfg tokio_unstable" };
    reports(cfg!(tokio_unstable), expected, || {
        must_hold(service("select", server).without_isolation())
    });
}

/// This takes the watchdog's default 30 seconds, because the fault-free run precedes `hang_after`.
#[test]
fn a_hang_in_the_fault_free_run() {
    reports(false, "FAILED hang", || {
        must_hold(service("deadlock", || async { std::thread::park() }))
    });
}
