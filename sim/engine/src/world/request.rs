//! Requests from host code to its world: direct calls in this process, messages from an isolated host.

use std::sync::Arc;
use std::task::{Context, Poll, Waker};

use holdover_events::event::EventKind;
use holdover_events::event::line::Field;

use super::active::Delivery;
use super::channel;
pub(crate) use super::channel::is_isolated;
use super::config::RunEnd;
use super::context::{self, Core};
use super::effect::StallId;
use super::receipt_site::{SiteFlaw, StrayReceipt};
use crate::evidence::{Evidence, Portable, Unsaid};

/// Defines a function for each request, which returns `None` outside a simulation, and `serve`.
macro_rules! requests {
    (|$core:ident, $host:ident| $(fn $name:ident($($argument:ident: $type:ty),*) -> $response:ty $body:block)*) => {
        $(pub(crate) fn $name($($argument: $type),*) -> Option<$response> {
            if is_isolated() {
                return channel::call(&(stringify!($name), $($argument),*));
            }
            context::with_current(|$core, #[allow(unused_variables)] $host| $body)
        })*

        /// Answers a message. Returns `None` if it is malformed.
        pub(super) fn serve($core: &mut Core, $host: usize, message: &[u8]) -> Option<Vec<u8>> {
            let (name, arguments) = postcard::take_from_bytes(message).ok()?;
            match name {
                $(stringify!($name) => {
                    let ($($argument,)*): ($($type,)*) = postcard::from_bytes(arguments).ok()?;
                    postcard::to_vec::<$response>(&$body).ok()
                })*
                _ => None,
            }
        }
    };
}

requests! { |core, host|
    fn now_ns() -> u64 { core.now_ns }
    fn host_name() -> Arc<str> { core.hosts[host].name.clone() }
    fn random_seed(label: &str) -> [u8; 32] { core.stream_of(host, label).get_seed() }
    fn restores() -> u32 { core.hosts[host].disk.restores() }
    fn delivery(to: &str, kind: &str) -> Delivery { core.delivery(host, to, kind) }
    fn reach_point(name: &str) -> Option<StallId> { core.reach_point(host, name) }
    fn fail_stop(restart_after_us: u64) -> () { core.fail_stop(host, restart_after_us) }
    fn broken(rule: &str, message: String) -> () { core.fail_assertion(host, rule, message) }
    fn note_assertion() -> () { core.history.has_assertion = true }
    fn host_fails(error: &str) -> () { core.host_fails(host, error) }
    fn client_returns(error: Option<String>) -> () { core.client_returns(host, error) }

    fn note_boot(changes_captures: bool) -> () {
        *core.hosts[host].lifecycle.needs_test_process.get_or_insert(false) |= changes_captures;
    }

    fn main_returns() -> () {
        if core.exits_with_main(host) {
            core.exit(host, 0);
        }
    }

    fn panicked(message: String) -> () {
        let state = &core.hosts[host];
        if !state.is_down() {
            core.ending.fail(RunEnd::Panicked { host: state.name.to_string(), message });
        }
    }

    fn has_sigterm() -> bool { core.hosts[host].lifecycle.sigterm.grace.is_some() }
    fn has_stall_ended(stall: StallId) -> bool { !core.is_stalled(stall, Waker::noop()) }

    fn emit_portable(events: Vec<Portable>, unsaid: Option<(Vec<&str>, String)>) -> () {
        let decoders = &core.settings.decoders;
        let events: Vec<_> = events.into_iter().map(|event| event.import(decoders)).collect();
        if events.iter().any(Evidence::is_unreadable) {
            core.hosts[host].lifecycle.needs_test_process = Some(true);
        }
        let unsaid = unsaid.map(|(names, source)| {
            Unsaid { fields: names.into_iter().filter_map(Field::named).collect(), source }
        });
        record(core, host, events, unsaid);
    }

    fn note_stray_receipt(source: String, kind: EventKind, event: Option<Portable>, flaw: SiteFlaw) -> () {
        let event = event.and_then(|event| event.import(&core.settings.decoders).known().cloned());
        core.history.receipt_sites.strays.push(StrayReceipt { source, kind, event, flaw });
    }
}

/// A logged receipt has an `unsaid` for its source, even if it omits no field.
fn record(core: &mut Core, host: usize, events: Vec<Evidence>, unsaid: Option<Unsaid>) {
    if let Some(Unsaid { source, .. }) = &unsaid {
        for event in events.iter().filter_map(Evidence::known) {
            core.history.receipt_sites.add(source, event);
        }
    }
    let unsaid = unsaid.filter(|unsaid| !unsaid.fields.is_empty()).map(Arc::new);
    core.emit(host, events, unsaid.as_ref());
}

pub(super) fn emit(events: Vec<Evidence>, unsaid: Option<Unsaid>) {
    if is_isolated() {
        let unsaid = unsaid.map(|Unsaid { fields, source }| {
            (fields.into_iter().map(Field::as_str).collect(), source)
        });
        emit_portable(events.into_iter().map(Portable::from).collect(), unsaid);
    } else {
        context::with_current(|core, host| record(core, host, events, unsaid));
    }
}

/// Waits on an isolated host for a terminate fault.
pub(super) fn poll_sigterm(cx: &Context<'_>) -> Poll<()> {
    if has_sigterm() == Some(true) {
        return Poll::Ready(());
    }
    channel::wake_when(&stringify!(has_sigterm), cx.waker());
    Poll::Pending
}

/// Waits on an isolated host for the end of a stall.
pub(crate) fn poll_stall(stall: StallId, cx: &Context<'_>) -> Poll<()> {
    if has_stall_ended(stall) == Some(true) {
        return Poll::Ready(());
    }
    channel::wake_when(&(stringify!(has_stall_ended), stall), cx.waker());
    Poll::Pending
}

/// Fails the run if the caller is an isolated host, which cannot use `feature`.
pub(crate) fn refuse_if_isolated(feature: &str, instead: &str) {
    if is_isolated() {
        broken("all-is-simulated", format!("an isolated host cannot use {feature}; use {instead}"));
    }
}
