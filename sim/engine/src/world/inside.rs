//! What code on a host can say to the world, and ask of it.
//!
//! Nothing here needs a handle: a thread runs one host at a time. Outside of a simulation all of it
//! does what a process of its own would want, so code under test can keep it.

use std::any::Any;
use std::convert::Infallible;
use std::fmt::Debug;
use std::sync::Arc;
use std::time::Duration;

use rand_chacha::ChaCha8Rng;
use serde::Serialize;

use super::{context, logged};
use crate::evidence::Evidence;

/// Emits an event, of the [vocabulary](holdover_events::event) or of any type of your own: as evidence of the run, and
/// as a `tracing` event for whoever listens. Outside of a simulation it is that only.
///
/// An event of the vocabulary stands in logs as one does that code without this crate has logged: under the target
/// `holdover`, with its fields. That is evidence of a run, too, so code that logs its receipts does not have to emit
/// them.
///
/// ```
/// #[derive(Debug, serde::Serialize)]
/// struct Charged { key: u64, cents: u64 }
///
/// holdover::emit(Charged { key: 7, cents: 4_200 });
/// ```
pub fn emit<E: Serialize + Debug + Send + Sync + 'static>(event: E) {
    emit_together(vec![event]);
}

/// Emits events that come true together, such as all that one write has made durable: a fault that
/// waits for one of them strikes when all are evidence.
///
/// ```
/// #[derive(Debug, serde::Serialize)]
/// enum Account { Debited { cents: u64 }, Closed }
///
/// // One entry of the log has said both.
/// holdover::world::emit_together(vec![Account::Debited { cents: 5 }, Account::Closed]);
/// ```
pub fn emit_together<E: Serialize + Debug + Send + Sync + 'static>(events: Vec<E>) {
    let evidence: Vec<_> = events.into_iter().map(Evidence::new).collect();
    for event in &evidence {
        match event {
            Evidence::Known(event) => logged::log(event),
            Evidence::Own(own) => {
                tracing::info!(target: "holdover::event", kind = event.kind().as_str(), event = %own);
            }
        }
    }
    context::with_current(|core, host| core.emit(host, evidence, None));
}

/// Says that something does not hold that has to: see [`ensure!`](crate::ensure).
///
/// ```
/// let shop = holdover::system("shop", |world| {
///     world.client("buyer", || async {
///         holdover::world::broken("open", "the shop is closed".into());
///     });
/// });
/// assert_eq!(shop.sweep().runs(1).run().failures[0].finding.class(), "open");
/// ```
pub fn broken(rule: &str, explanation: String) {
    tracing::error!(target: "holdover::rule", rule, explanation);
    context::with_current(|core, host| core.is_broken(host, rule, explanation));
}

/// Says what has to hold at this place of the code on a host: the name of the rule, what has to be
/// true, and what it means if it is not.
///
/// If it is not true, that is a finding, and ends the run at the next await. Outside of a simulation
/// it is logged as an error, and the code goes on.
///
/// ```
/// use holdover::ensure;
///
/// let (balance, withdrawn) = (100, 70);
/// ensure!("no-overdraft", withdrawn <= balance, "{withdrawn} of {balance} were withdrawn");
/// ```
#[macro_export]
macro_rules! ensure {
    ($rule:expr, $holds:expr, $($explanation:tt)+) => {
        if !$holds {
            $crate::world::broken($rule, ::std::format!($($explanation)+));
        }
    };
}

/// Shows something to whoever [watches](super::World::watch) the world, such as a message that has just
/// arrived. It is no evidence and in no digest; outside of a simulation nobody sees it.
///
/// ```
/// use holdover::situation;
/// use holdover::world::{Sight, show};
///
/// let shop = holdover::system("shop", |world| world.client("buyer", || async { show(&"a coin") }));
/// let coin = situation!("coin", "A coin is shown.", Sight::Shown { what, .. } if what.is::<&str>());
/// assert_eq!(shop.situation(coin).sweep().runs(3).run().reached("coin"), 3);
/// ```
pub fn show(what: &dyn Any) {
    context::with_current(|core, host| core.show(host, what));
}

/// The world's own time since the start, which no clock on a host can be trusted to show;
/// `None` outside of a simulation. For workloads and for tests, not for code under test.
///
/// ```
/// assert_eq!(holdover::world::since_start(), None);
/// ```
pub fn since_start() -> Option<Duration> {
    context::with_current(|core, _| Duration::from_nanos(core.now_ns))
}

/// The name of the host that the calling code runs on; `None` outside of a simulation.
///
/// ```
/// use holdover::world::host_name;
///
/// assert_eq!(host_name(), None);
/// let shop = holdover::system("shop", |world| {
///     world.client("buyer", || async { assert_eq!(host_name().as_deref(), Some("buyer")) });
/// });
/// assert!(shop.sweep().runs(1).run().holds());
/// ```
pub fn host_name() -> Option<Arc<str>> {
    context::with_current(|core, host| core.hosts[host].name.clone())
}

/// What time it is in the world, and on which host this is, for whoever notes what code on it does. `None` also
/// where the world itself is at work.
#[doc(hidden)]
pub fn witness() -> Option<(u64, Arc<str>)> {
    context::if_free(|core, host| (core.now_ns, core.hosts[host].name.clone()))
}

/// A random stream for this purpose on this host, different after every restart.
///
/// Each call starts the stream anew: call it once and keep what it gives.
///
/// ```
/// use holdover::world::random;
/// use rand_core::Rng;
///
/// let dice = holdover::system("dice", |world| {
///     world.client("player", || async {
///         let (mut one, mut same) = (random("dice"), random("dice"));
///         assert_eq!(one.next_u64(), same.next_u64());
///         assert_ne!(one.next_u64(), random("cards").next_u64());
///     });
/// });
/// assert!(dice.sweep().runs(1).run().holds());
/// ```
///
/// # Panics
///
/// Outside of a simulation, where there is no seed.
pub fn random(label: &str) -> ChaCha8Rng {
    context::with_current(|core, host| core.stream_of(host, label))
        .expect("holdover::world::random is for code on a simulated host")
}

/// How often the disk of this host was replaced by a backup: what whoever runs a restore tells
/// the process, so no restore can set it back. Always 0 outside of a simulation.
///
/// ```
/// // Whoever finds more than his own log knows of begins a new incarnation.
/// assert_eq!(holdover::world::restores(), 0);
/// ```
pub fn restores() -> u32 {
    context::with_current(|core, host| core.hosts[host].disk.restores()).unwrap_or(0)
}

/// Crashes the calling host; it boots again after this long.
///
/// For a process that must not go on, because its disk failed: what it could not sync is not
/// known to be there, so nothing may be said that rests on it. As in any crash, its peers
/// notice nothing until it is up again, and unsynced writes are gone; so are those that a
/// real kernel could not write back.
///
/// Outside of a simulation this is `std::process::abort`, and starting again is up to a
/// service manager.
///
/// ```
/// use std::time::Duration;
///
/// let shop = holdover::system("shop", |world| {
///     world.client("buyer", || async {
///         if holdover::world::since_start() == Some(Duration::ZERO) {
///             // Nothing after this happens in this process.
///             holdover::world::fail_stop(Duration::from_secs(2)).await;
///         }
///         holdover::emit("back again");
///     });
/// });
/// assert_eq!(shop.sweep().runs(1).run().events, 1);
/// ```
pub async fn fail_stop(restart_after: Duration) -> Infallible {
    let restart_after_us = u64::try_from(restart_after.as_micros()).unwrap_or(u64::MAX);
    if context::with_current(|core, host| core.fail_stop(host, restart_after_us)).is_none() {
        std::process::abort();
    }
    std::future::pending().await
}
