//! Runs the `conformance` cases with unmodified `std` and `tokio`, both on an in-process host and on an isolated one.
//!
//! A separate binary, because libc interposition affects the whole process.

use std::time::Duration;

use holdover::process::{Limits, isolate};
use holdover::random::Seed;
use holdover::world::{RunEnd, World, WorldConfig};
use holdover_unchanged as _;

#[path = "../conformance/files.rs"]
mod files;
#[path = "../conformance/run.rs"]
mod run;
#[path = "../conformance/sockets.rs"]
mod sockets;
#[path = "../conformance/timers.rs"]
mod timers;

fn in_a_process<F: Future<Output = ()> + 'static>(case: fn() -> F) {
    let mut world = World::new(Seed(1), WorldConfig::default());
    isolate(&mut world, Limits::default());
    world.client("here", case);
    assert_eq!(world.run_until_clients_end(Duration::from_secs(60)), RunEnd::Stopped);
}

/// Provides the items that the cases import.
mod conformance {
    pub(crate) use super::run::{in_the_world, pattern};

    /// Defines the in-process and the isolated test of a case.
    macro_rules! both {
        ($(#[doc = $doc:literal])* $name:ident, $body:block) => {
            $(#[doc = $doc])*
            mod $name {
                #[allow(unused_imports, clippy::wildcard_imports, reason = "the case's imports")]
                use super::*;

                #[allow(unused_imports, reason = "not every case uses it")]
                use {std::fs, tokio::net, tokio::time};

                async fn body() {
                    #[allow(dead_code, reason = "not every case uses it")]
                    fn directory() -> std::path::PathBuf {
                        fs::create_dir("/case").unwrap();
                        "/case".into()
                    }
                    $body
                }

                #[test]
                fn unchanged() {
                    $crate::conformance::in_the_world(body);
                }

                #[test]
                fn isolated() {
                    $crate::in_a_process(body);
                }
            }
        };
    }
    pub(crate) use both;
}
