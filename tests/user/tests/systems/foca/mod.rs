//! foca: five members gossip over UDP, and membership converges after faults heal.

mod identity;

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet, BinaryHeap};
use std::num::{NonZeroU32, NonZeroUsize};
use std::time::Duration;

use foca::{AccumulatingRuntime, Config, Foca, PeriodicParams, PostcardCodec};
use holdover::prelude::*;
use holdover::system::Closure;
use rand::rngs::StdRng;
use serde::Serialize;
use tokio::net::UdpSocket;
use tokio::time::{Instant, interval, sleep, sleep_until};

use self::identity::Identity;
use super::runs;

const MEMBERS: u8 = 5;

/// A member's view of the cluster, emitted on every change.
#[derive(Debug, Serialize)]
struct Knows {
    number: u8,
    others: BTreeSet<u8>,
}

fn config() -> Config {
    Config {
        probe_period: Duration::from_millis(200),
        probe_rtt: Duration::from_millis(80),
        suspect_to_down_after: Duration::from_millis(500),
        periodic_announce_to_down_members: Some(PeriodicParams {
            frequency: Duration::from_secs(1),
            num_members: NonZeroUsize::new(2).unwrap(),
        }),
        periodic_gossip: None,
        ..Config::new_lan(NonZeroU32::new(MEMBERS.into()).unwrap())
    }
}

/// The condition under which a member announces itself to its seed peer.
#[derive(Clone, Copy)]
enum Calls {
    /// The member knows no peers.
    Alone,
    /// The member does not know its seed peer.
    Apart,
}

async fn member(number: u8, config: Config, calls: Calls) {
    let socket = UdpSocket::bind("0.0.0.0:7000").await.unwrap();
    let mut foca =
        Foca::new(Identity::new(number), config, rand::make_rng::<StdRng>(), PostcardCodec);
    let mut runtime = AccumulatingRuntime::<Identity>::new();
    let mut timers = BinaryHeap::new();
    let mut known = BTreeSet::new();
    let mut looks_around = interval(Duration::from_secs(1));
    let friend = number % MEMBERS + 1;
    let mut datagram = [0; 2_000];
    loop {
        while let Some((to, data)) = runtime.to_send() {
            let _ = socket.send_to(&data, to.address()).await;
        }
        while let Some((after, timer)) = runtime.to_schedule() {
            timers.push(Reverse((Instant::now() + after, timer)));
        }
        while runtime.to_notify().is_some() {}
        let others: BTreeSet<_> = foca.iter_members().map(|member| member.id().number).collect();
        if others != known {
            known.clone_from(&others);
            emit(Knows { number, others });
        }
        let calls_out = match calls {
            Calls::Alone => known.is_empty(),
            Calls::Apart => !known.contains(&friend),
        };
        let next = timers.peek().map(|Reverse((at, _))| *at);
        // Errors come from stale messages or messages about departed members.
        let _ = tokio::select! {
            Ok(length) = socket.recv(&mut datagram) => {
                foca.handle_data(&datagram[..length], &mut runtime)
            }
            () = sleep_until(next.unwrap_or_else(Instant::now)), if next.is_some() => {
                let Reverse((_, timer)) = timers.pop().unwrap();
                foca.handle_timer(timer, &mut runtime)
            }
            _ = looks_around.tick(), if calls_out => {
                foca.announce(Identity { number: friend, since: 0 }, &mut runtime)
            }
        };
    }
}

fn club(config: fn() -> Config, calls: Calls) -> Closure {
    holdover::system("foca", move |world| {
        for number in 1..=MEMBERS {
            world.host(&format!("member-{number}"), move || member(number, config(), calls));
        }
        // The members gossip on their own, so the client only sets the length of the run.
        world.client("evening", || sleep(Duration::from_secs(3)));
    })
    .rule(|| {
        let meaning = "After healing, every member lists all the others.";
        Rule::new("converges", meaning, BTreeMap::new())
            .on(|views, event: &Knows| {
                views.insert(event.number, event.others.clone());
                Ok(())
            })
            .eventually(|views| {
                let all = (1..=MEMBERS).collect::<BTreeSet<_>>();
                let is_complete = |(number, others): (&u8, &BTreeSet<u8>)| {
                    others.len() == usize::from(MEMBERS) - 1
                        && others.is_subset(&all)
                        && !others.contains(number)
                };
                holds(views.len() == all.len() && views.iter().all(is_complete), || {
                    format!("the membership views are {views:?}")
                })
            })
    })
}

#[test]
fn membership_converges_after_faults() {
    club(config, Calls::Apart).sweep().runs(runs(20)).assert_holds();
}

/// A partition becomes permanent if members never announce to peers marked down, and announce to
/// their seed peer only when alone.
#[test]
fn never_announcing_to_down_members_prevents_convergence() {
    let silent = || Config { periodic_announce_to_down_members: None, ..config() };
    let divided = club(silent, Calls::Alone);
    let failure = divided.sweep().runs(1_000).first_failure().expect("the cluster stays split");
    assert_eq!(failure.finding.class(), "converges");
}
