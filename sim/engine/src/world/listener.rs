//! A `tracing` subscriber that records events with the target `holdover` as if they had been
//! [emitted](super::emit()).
//!
//! It forwards everything to the previous subscriber. Without one, it disables the call sites
//! that do not even resemble a receipt, so they cost nothing.

use std::cell::Cell;
use std::sync::{Mutex, OnceLock, PoisonError};

use tracing::callsite::Identifier;
use tracing::dispatcher::{self, DefaultGuard, Dispatch};
use tracing::level_filters::LevelFilter;
use tracing::span::{Attributes, Id, Record};
use tracing::subscriber::{Interest, NoSubscriber};
use tracing::{Event, Metadata, Subscriber};
use tracing_core::span::Current;

use super::logged::{self, TARGET};
use super::receipt_site::StrayReceipt;
use super::{context, request};
use crate::evidence::{EVIDENCE_IS_WHOLE, Evidence};

/// Wraps the calling thread's subscriber so that the world also records logged events, until the
/// guard is dropped.
pub(super) fn listen() -> (Dispatch, DefaultGuard) {
    let previous = dispatcher::get_default(Clone::clone);
    let listener = if previous.is::<NoSubscriber>() { standalone() } else { heard_by(previous) };
    let guard = dispatcher::set_default(&listener);
    (listener, guard)
}

/// Wraps a subscriber so that the world still records logged events.
///
/// Needed only if code on a host installs its own scoped subscriber, with
/// `tracing::subscriber::with_default` or `WithSubscriber::with_subscriber`.
///
/// ```
/// use holdover::world::heard_by;
/// use tracing::dispatcher::{Dispatch, with_default};
///
/// # let own = || Dispatch::none();
/// let shop = holdover::system("shop", move |world| {
///     world.client("buyer", move || async move {
///         with_default(&heard_by(own()), || {
///             tracing::info!(target: "holdover", operation_id = "op-7", "outcome-unknown");
///         });
///     });
/// });
/// assert_eq!(shop.sweep().runs(1).run().events, 1);
/// ```
pub fn heard_by(subscriber: Dispatch) -> Dispatch {
    if subscriber.is::<Listener>() {
        return subscriber;
    }
    Dispatch::new(Listener { inner: subscriber.into() })
}

/// The listener for threads without another subscriber.
fn standalone() -> Dispatch {
    // Two are registered. With only one subscriber, `tracing` takes a call site's interest from the
    // first thread that reaches it, and a thread outside any world would disable the site.
    static STANDALONE: OnceLock<[Dispatch; 2]> = OnceLock::new();
    let new = || Dispatch::new(Listener { inner: OnceLock::new() });
    STANDALONE.get_or_init(|| [new(), new()])[0].clone()
}

/// Set only in the process of an isolated host.
static REPLACE_GLOBAL: OnceLock<fn(Dispatch) -> Option<Dispatch>> = OnceLock::new();

/// Records the events of all threads of an isolated host.
///
/// The host may install a global subscriber, so the listener wraps that only at the first event.
/// `tracing` announces each new call site to every subscriber that exists, installed or not.
pub(super) fn listen_globally(replace: fn(Dispatch) -> Option<Dispatch>) {
    standalone();
    REPLACE_GLOBAL.get_or_init(|| replace);
}

fn wrap_global_subscriber(metadata: &Metadata<'_>) {
    static SEEN: Mutex<Vec<Identifier>> = Mutex::new(Vec::new());
    let Some(replace) = REPLACE_GLOBAL.get() else { return };
    // Call sites are announced again whenever a subscriber is created.
    let mut seen = SEEN.lock().unwrap_or_else(PoisonError::into_inner);
    if seen.contains(&metadata.callsite()) {
        return;
    }
    seen.push(metadata.callsite());
    if let Some(listener) = standalone().downcast_ref::<Listener>() {
        listener.inner.get_or_init(|| replace(standalone()).unwrap_or_else(Dispatch::none));
    }
    if is_evidence(metadata) && !dispatcher::get_default(Dispatch::is::<Listener>) {
        let explanation = format!(
            "a scoped `tracing` subscriber hides the {} from the rules; wrap it in `holdover::world::heard_by`",
            metadata.name()
        );
        request::broken(EVIDENCE_IS_WHOLE, explanation);
    }
}

thread_local! {
    static IS_LOGGING: Cell<bool> = const { Cell::new(false) };
}

struct Listener {
    inner: OnceLock<Dispatch>,
}

impl Listener {
    /// Calls the other subscriber, which may write to the test's real log file.
    fn forward<R>(&self, call: impl FnOnce(&Dispatch) -> R) -> Option<R> {
        struct Restore(bool);
        impl Drop for Restore {
            fn drop(&mut self) {
                IS_LOGGING.set(self.0);
            }
        }
        let inner = self.inner.get()?;
        let _restore = Restore(IS_LOGGING.replace(true));
        Some(call(inner))
    }
}

/// Whether the calling thread is inside a `tracing` subscriber.
pub fn is_logging() -> bool {
    IS_LOGGING.get()
}

/// Whether a call site logs an event for the rules. This must not depend on the level of other
/// subscribers.
fn is_evidence(metadata: &Metadata<'_>) -> bool {
    metadata.target() == TARGET
        && metadata.is_event()
        && *metadata.level() <= LevelFilter::INFO
        && !logged::is_emitted(metadata)
}

fn is_observed(metadata: &Metadata<'_>) -> bool {
    is_evidence(metadata) || logged::resembles_receipt(metadata)
}

impl Subscriber for Listener {
    fn register_callsite(&self, metadata: &'static Metadata<'static>) -> Interest {
        // An ordinary log line must not take the global subscriber's place before the host has set it.
        if is_observed(metadata) && logged::names_target(metadata) {
            wrap_global_subscriber(metadata);
        }
        let inner =
            self.inner.get().map_or(Interest::never(), |inner| inner.register_callsite(metadata));
        if is_observed(metadata) { Interest::always() } else { inner }
    }

    fn max_level_hint(&self) -> Option<LevelFilter> {
        // A receipt at a verbose level must reach the listener, to be reported as a mistake.
        Some(LevelFilter::TRACE)
    }

    fn enabled(&self, metadata: &Metadata<'_>) -> bool {
        is_observed(metadata) || self.inner.get().is_some_and(|inner| inner.enabled(metadata))
    }

    fn event(&self, event: &Event<'_>) {
        let metadata = event.metadata();
        if is_observed(metadata) {
            if context::is_simulated() || request::is_isolated() {
                record_event(event);
            }
            // The call site was enabled regardless of the other subscriber.
            if !self.inner.get().is_some_and(|inner| inner.enabled(metadata)) {
                return;
            }
        }
        self.forward(|inner| inner.event(event));
    }

    fn new_span(&self, span: &Attributes<'_>) -> Id {
        // No span is enabled without another subscriber.
        self.forward(|inner| inner.new_span(span)).unwrap_or_else(|| Id::from_u64(1))
    }

    fn record(&self, span: &Id, values: &Record<'_>) {
        self.forward(|inner| inner.record(span, values));
    }

    fn record_follows_from(&self, span: &Id, follows: &Id) {
        self.forward(|inner| inner.record_follows_from(span, follows));
    }

    fn enter(&self, span: &Id) {
        self.forward(|inner| inner.enter(span));
    }

    fn exit(&self, span: &Id) {
        self.forward(|inner| inner.exit(span));
    }

    fn clone_span(&self, span: &Id) -> Id {
        self.inner.get().map_or_else(|| span.clone(), |inner| inner.clone_span(span))
    }

    fn try_close(&self, span: Id) -> bool {
        self.forward(|inner| inner.try_close(span)) == Some(true)
    }

    fn current_span(&self) -> Current {
        self.inner.get().map_or_else(Current::none, Dispatch::current_span)
    }
}

/// Records a logged event. A malformed receipt is a finding, unless it only resembles one.
fn record_event(event: &Event<'_>) {
    if is_evidence(event.metadata()) {
        match logged::read(event) {
            Ok((event, unsaid)) => request::emit(vec![event], Some(unsaid)),
            Err(problem) => _ = request::broken(EVIDENCE_IS_WHOLE, problem),
        }
    } else if let Some(StrayReceipt { source, kind, event, flaw }) = logged::read_stray(event) {
        let event = event.map(|event| Evidence::Known(event).into());
        request::note_stray_receipt(source, kind, event, flaw);
    }
}
