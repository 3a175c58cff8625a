//! Correct services on common libraries.

use tokio::signal::unix::{SignalKind, signal};

use crate::fixtures::*;

#[test]
fn an_empty_client_runs_but_checks_nothing() {
    let outcome =
        system("empty", |world| world.client("client", || async {})).sweep().runs(1).run();
    assert!(outcome.found_nothing() && outcome.is_silent() && !outcome.holds());
}

#[test]
fn dashmap_iterates_in_a_seeded_order() {
    must_hold(service("dashmap", || {
        let members = Arc::new(dashmap::DashMap::new());
        serve(move |line| {
            members.insert(line, ());
            let all: String = members.iter().map(|member| member.key().clone()).collect();
            async { Some(all) }
        })
    }));
}

#[test]
fn governor_limits_by_simulated_time() {
    must_hold(system("governor", |world| {
        world.host("server", echo);
        world.client("client", || async {
            let limiter =
                governor::RateLimiter::direct(governor::Quota::with_period(ms(500)).unwrap());
            for _ in 0..3 {
                assert!(limiter.check().is_ok());
                assert!(limiter.check().is_err());
                request("server", "hello").await;
                sleep(ms(1000)).await;
            }
        });
    }));
}

#[test]
fn a_server_can_wait_for_sigterm() {
    must_hold(service("sigterm", || async {
        let mut terminate = signal(SignalKind::terminate()).unwrap();
        tokio::select! {
            () = echo() => {}
            _ = terminate.recv() => {}
        }
    }));
}
