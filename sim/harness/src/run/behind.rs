//! The request behind an event: one that its host was handling, or one that it had sent.
//!
//! Only the traffic before the event counts, so a run and its report agree.

use holdover_history::cause::{AFTER_RESPONSE_NS, Handling};
use holdover_standin::Write;

use crate::rule::clues::Clues;
use crate::stand_in::sender::call_index;
use crate::wire::{Call, ResponseClass};
use crate::world::Record;

/// An event among the calls of its run. Calls are identified by their indices.
pub(crate) struct Behind<'a> {
    event: &'a Record,
    calls: &'a [Call],
    clues: Clues,
}

impl<'a> Behind<'a> {
    pub(crate) fn new(event: &'a Record, calls: &'a [Call]) -> Self {
        Self { event, calls, clues: Clues::of(std::slice::from_ref(event), &[0]) }
    }

    /// The call that names the event: the one that its host was handling, or else its own last write.
    pub(super) fn site(&self) -> Option<usize> {
        self.handled().or_else(|| {
            let writes = self.answered().filter(|(_, index)| {
                let Call { request, received, .. } = &self.calls[*index];
                request.is_work()
                    && request.writes
                    && received.as_ref().is_some_and(|one| one.class != ResponseClass::Empty)
            });
            let writes = writes.map(|(_, index)| index);
            writes.max_by_key(|index| self.clues.occur_in(&self.calls[*index].data))
        })
    }

    /// The calls that its host has served or sent, the latest first. Of those served, the handled one comes first.
    pub(crate) fn latest_first(&self) -> impl Iterator<Item = usize> + use<> {
        let latest_ns = self.arrived().map(|(at_ns, _)| at_ns).max();
        let handled = self.handled();
        let mut all: Vec<_> = self.arrived().chain(latest_ns.zip(handled)).collect();
        all.extend(
            self.answered().filter(|(_, index)| self.calls[*index].server != self.event.host),
        );
        all.sort_unstable_by_key(|(at_ns, index)| (*at_ns, Some(*index) == handled, *index));
        all.into_iter().rev().map(|(_, index)| index)
    }

    fn handled(&self) -> Option<usize> {
        let Self { event, calls, clues } = self;
        let write = event.event.get::<Write>();
        let exact = write.and_then(|write| call_index(write, &event.host, event.at_ns, calls));
        exact.or_else(|| {
            let open = calls.iter().enumerate();
            let open =
                open.filter(|(_, call)| call.request.is_work() && is_handled_at(call, event));
            let likeliest = open.max_by_key(|(_, call)| {
                let evidence = Handling {
                    shares_thread: false,
                    shares_value: clues.occur_in(&call.data),
                    is_pending: answered_ns(call) >= event.at_ns,
                    writes: call.request.writes,
                };
                (evidence, call.arrived_ns)
            });
            likeliest.map(|(index, _)| index)
        })
    }

    /// The calls that had reached the host, each after that time.
    fn arrived(&self) -> impl Iterator<Item = (u64, usize)> {
        self.calls.iter().enumerate().filter_map(|(index, call)| {
            let at_ns = call.arrived_ns?;
            (call.server == self.event.host && at_ns <= self.event.at_ns).then_some((at_ns, index))
        })
    }

    /// The host's own calls whose responses it had received, each after that time.
    fn answered(&self) -> impl Iterator<Item = (u64, usize)> {
        self.calls.iter().enumerate().filter_map(|(index, call)| {
            let at_ns = call.received.as_ref()?.at_ns;
            (call.client == self.event.host && at_ns <= self.event.at_ns).then_some((at_ns, index))
        })
    }
}

/// Whether an event's host was handling a call when it printed the event.
pub(super) fn is_handled_at(call: &Call, event: &Record) -> bool {
    call.server == event.host
        && call.arrived_ns.is_some_and(|at_ns| at_ns <= event.at_ns)
        && answered_ns(call).saturating_add(AFTER_RESPONSE_NS) >= event.at_ns
}

fn answered_ns(call: &Call) -> u64 {
    call.response.as_ref().map_or(u64::MAX, |response| response.at_ns)
}
