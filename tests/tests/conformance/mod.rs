//! Each case runs in simulation and on this machine's sockets, files and timers, and must observe the same.
//!
//! [`both!`] compiles a case twice, with `net`, `fs` and `time` imported from holdover or from tokio and `std`.
//! `alone/unchanged.rs` also runs the latter on an in-process host and on an isolated one.
//!
//! # Known differences
//!
//! The cases avoid these:
//!
//! * The simulation has no `TIME_WAIT` and no urgent data.
//! * Both drop datagrams when a buffer is full, but the buffer sizes differ.
//! * Unsynced files survive the end of a real process, but not the crash of a simulated host.

mod files;
mod run;
mod sockets;
mod timers;

use std::pin::Pin;

pub(crate) use run::{in_the_world, pattern};

/// Defines the simulated and the real test of a case.
///
/// The body is async. It can use `net`, `fs` and `time`, and `directory()` returns an empty directory.
macro_rules! both {
    ($(#[doc = $doc:literal])* $name:ident, $body:block) => {
        $(#[doc = $doc])*
        mod $name {
            #[allow(unused_imports, clippy::wildcard_imports, reason = "the case's imports")]
            use super::*;

            #[test]
            fn in_the_world() {
                #[allow(unused_imports, reason = "not every case uses it")]
                use holdover::{fs, net, time};
                async fn body() {
                    #[allow(dead_code, reason = "not every case uses it")]
                    fn directory() -> std::path::PathBuf {
                        fs::create_dir("/case").unwrap();
                        "/case".into()
                    }
                    $body
                }
                $crate::conformance::in_the_world(body);
            }

            #[test]
            fn on_this_machine() {
                #[allow(unused_imports, reason = "not every case uses it")]
                use std::fs;
                #[allow(unused_imports, reason = "not every case uses it")]
                use tokio::{net, time};
                async fn body() {
                    #[allow(dead_code, reason = "not every case uses it")]
                    fn directory() -> std::path::PathBuf {
                        tempfile::tempdir().unwrap().keep()
                    }
                    $body
                }
                $crate::conformance::on_this_machine(body);
            }
        }
    };
}

pub(crate) use both;

pub(crate) fn on_this_machine<F: Future<Output = ()> + 'static>(case: impl Fn() -> F) {
    run_on_this_machine(Box::pin(case()));
}

fn run_on_this_machine(case: Pin<Box<dyn Future<Output = ()>>>) {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
    let limit = std::time::Duration::from_secs(60);
    runtime
        .block_on(async { tokio::time::timeout(limit, case).await })
        .expect("the case finishes within a minute");
}
