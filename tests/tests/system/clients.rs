//! Clients, whose completion ends a run.

use std::future::pending;
use std::time::Duration;

use futures_util::FutureExt as _;
use holdover::system::{Closure, system};
use holdover::time::sleep;

use super::{assert_finds, found, run_with};

/// A system whose only client runs `work`.
fn buyer<F>(work: impl Fn() -> F + Clone + Send + Sync + 'static) -> Closure
where
    F: Future + 'static,
    F::Output: holdover::world::Ended,
{
    system("shop", move |world| world.client("buyer", work.clone()))
}

#[test]
fn a_client_that_ends_ends_the_run() {
    let shop = || {
        buyer(|| async {
            sleep(Duration::from_millis(7)).await;
            Ok::<_, std::io::Error>(())
        })
    };
    assert_eq!(found(shop()), None);
    assert_eq!(run_with(shop(), Vec::new()).settled_at, Duration::from_millis(7));
}

#[test]
fn an_error_a_panic_and_an_unfinished_client_are_findings() {
    let sold_out = || async { Err::<(), _>(std::io::Error::other("sold out")) };
    assert_finds(
        buyer(sold_out),
        "client-succeeds",
        "on buyer: the client returned an error: sold out",
    );
    let broke = || async { assert!(pending::<()>().now_or_never().is_some(), "no money") };
    assert_finds(buyer(broke), "panic", "buyer panicked: no money");
    let for_ever = || buyer(pending::<()>);
    assert_finds(
        for_ever(),
        "everything-settles",
        "buyer had not finished 60 s after all faults healed",
    );
    assert_finds(
        for_ever().settles_within(Duration::from_secs(5)),
        "everything-settles",
        "not finished 5 s",
    );
}

#[test]
fn a_run_waits_for_all_clients_and_for_no_other_host() {
    let shop = system("shop", |world| {
        world.host("till", pending::<()>);
        for (name, ms) in [("quick", 1), ("slow", 30)] {
            world.client(name, move || sleep(Duration::from_millis(ms)));
        }
    });
    let run = run_with(shop, Vec::new());
    assert_eq!((run.finding, run.settled_at), (None, Duration::from_millis(30)));
}
