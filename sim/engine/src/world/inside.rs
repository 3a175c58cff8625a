//! Functions for code on a host.
//!
//! They need no handle, because a thread runs one host at a time. All except [`random`] also work
//! outside a simulation.

use std::any::Any;
use std::convert::Infallible;
use std::fmt::Debug;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use rand_chacha::ChaCha8Rng;
use rand_core::SeedableRng as _;
use serde::Serialize;

use super::{context, logged, request};
use crate::evidence::Evidence;

/// Emits an event for rules to check, and logs it with `tracing`. Outside a simulation it is only
/// logged.
///
/// The event can be [built in](holdover_events::event) or of your own type. Built-in events that
/// code logs under the `tracing` target `holdover` are recorded too, without a call to `emit`.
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

/// Emits several events atomically, such as those that one write made durable. A fault triggered by
/// one of them is injected after the last.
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
    request::emit(evidence, None);
}

/// Reports a violation of `rule`. See [`ensure!`](crate::ensure).
pub fn broken(rule: &str, explanation: String) {
    tracing::error!(target: "holdover::rule", rule, explanation);
    request::broken(rule, explanation);
}

/// Asserts a named rule in code on a host.
///
/// Takes the rule's name, a condition and a formatted explanation. A violation ends the run at the
/// next `await`. Outside a simulation it is logged as an error and execution continues.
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
        } else {
            $crate::world::note_assertion();
        }
    };
}

/// Records that the calling host has evaluated an assertion.
#[doc(hidden)]
pub fn note_assertion() {
    // An isolated host pays a system call for each request, and has its own copy of this flag.
    static IS_NOTED: AtomicBool = AtomicBool::new(false);
    if !request::is_isolated() {
        context::try_with_current(|core, _| core.history.has_assertion = true);
    } else if !IS_NOTED.swap(true, Ordering::Relaxed) {
        request::note_assertion();
    }
}

/// Sets the text that a finding quotes if the calling client does not finish.
#[doc(hidden)]
pub fn set_status(status: Option<String>) {
    context::try_with_current(|core, host| core.hosts[host].lifecycle.status = status);
}

/// Passes a value to the world's [watchers](super::World::watch), for example a message that has
/// just arrived.
///
/// It is not an event and does not enter the digest. Does nothing outside a simulation, and fails
/// the run on an isolated host.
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
    request::refuse_if_isolated("`show`", "`emit`");
    context::with_current(|core, host| core.show(host, what));
}

/// Returns the true simulated time since the start, unaffected by clock faults, or `None` outside a
/// simulation. Use it in workloads and tests, not in the code under test.
pub fn since_start() -> Option<Duration> {
    request::now_ns().map(Duration::from_nanos)
}

/// Returns the calling host's name, or `None` outside a simulation.
///
/// ```
/// use holdover::world::host_name;
///
/// assert_eq!(host_name(), None);
/// let shop = holdover::system("shop", |world| {
///     world.client("buyer", || async { assert_eq!(host_name().as_deref(), Some("buyer")) });
/// });
/// assert!(shop.sweep().runs(1).run().found_nothing());
/// ```
pub fn host_name() -> Option<Arc<str>> {
    request::host_name()
}

/// The current time and host, for log collectors. `None` while the engine itself runs.
#[doc(hidden)]
pub fn witness() -> Option<(u64, Arc<str>)> {
    context::try_with_current(|core, host| (core.now_ns, core.hosts[host].name.clone()))
}

/// Returns this host's random stream for `label`, which differs after each restart.
///
/// Every call restarts the stream, so call it once and keep the result.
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
/// assert!(dice.sweep().runs(1).run().found_nothing());
/// ```
///
/// # Panics
///
/// Panics outside a simulation.
pub fn random(label: &str) -> ChaCha8Rng {
    request::random_seed(label)
        .map(ChaCha8Rng::from_seed)
        .expect("holdover::world::random works only on a simulated host")
}

/// Returns how often this host's disk was restored from a backup. The count is kept outside the
/// disk, as an operator would know it. Always 0 outside a simulation.
pub fn restores() -> u32 {
    request::restores().unwrap_or(0)
}

/// Crashes the calling host, which reboots after `restart_after`.
///
/// Use it when a process must not continue, such as after a failed sync. As in any crash, unsynced
/// writes are lost and peers see only silence. Outside a simulation this calls
/// `std::process::abort`.
///
/// ```
/// use std::time::Duration;
///
/// let shop = holdover::system("shop", |world| {
///     world.client("buyer", || async {
///         if holdover::world::since_start() == Some(Duration::ZERO) {
///             // This call never returns.
///             holdover::world::fail_stop(Duration::from_secs(2)).await;
///         }
///         holdover::emit("back again");
///     });
/// });
/// assert_eq!(shop.sweep().runs(1).run().events, 1);
/// ```
pub async fn fail_stop(restart_after: Duration) -> Infallible {
    let restart_after_us = u64::try_from(restart_after.as_micros()).unwrap_or(u64::MAX);
    if request::fail_stop(restart_after_us).is_none() {
        std::process::abort();
    }
    std::future::pending().await
}
