//! Episodes: the requests around one fault.
//!
//! A race has three parts: what a host had read when the fault stopped it, what its rivals did meanwhile,
//! and what it did afterwards.

use std::cmp::Reverse;
use std::collections::BTreeSet;
use std::ops::RangeInclusive;
use std::sync::Arc;

use super::routine::Habit;
use super::series::has_effect;
use super::{Conversation, effect_ns};
use crate::plan::Plan;
use crate::rule::clues::Clues;
use crate::run::Run;
use crate::run::staged::is_staging;
use crate::wire::Call;
use crate::world::{FiredFault, nanoseconds};

/// The most faults that an explanation describes.
pub(crate) const EPISODES_MAX: usize = 3;

const EARLIER_CALLS_MAX: usize = 2;
const RIVAL_CALLS_MAX: usize = 3;
const LATER_CALLS_MAX: usize = 2;

/// The [weight](Conversation::weight) below which a call during a fault is a bystander's.
const RIVAL_WEIGHT_MIN: i32 = 4;

pub(crate) struct Episode {
    /// The index in the run's injected faults.
    pub(crate) fault: usize,
    /// The fault's duration, extended to the end of the transaction that it interrupted.
    pub(crate) period_ns: RangeInclusive<u64>,
    /// The client that the fault affected.
    pub(crate) host: Option<Arc<str>>,
    /// The call that the fault interrupted.
    pub(crate) call: Option<usize>,
    /// Whether that call has triggered the fault, whose description then names it.
    pub(crate) is_at_call: bool,
    /// The host's last calls before the fault.
    pub(crate) earlier: Vec<usize>,
    /// The calls of other hosts or connections that concern the same data meanwhile.
    pub(crate) rivals: Vec<usize>,
    /// The host's next calls that write, or that repeat the interrupted one.
    pub(crate) later: Vec<usize>,
}

impl Episode {
    pub(crate) fn calls(&self) -> impl Iterator<Item = usize> {
        self.call.iter().chain(&self.earlier).chain(&self.rivals).chain(&self.later).copied()
    }
}

/// The indices of the injected faults, ordered by their distance in time from the evidence. `ends_ns` are
/// their ends, where known.
pub(crate) fn nearest_faults(
    plan: &Plan,
    run: &Run,
    evidence: &[usize],
    ends_ns: &[u64],
) -> Vec<usize> {
    let records: Vec<_> = evidence.iter().map(|index| &run.records[*index]).collect();
    let mut faults: Vec<_> = (0..run.faults_fired.len()).collect();
    faults.retain(|index| !is_staging(plan, &run.faults_fired[*index]));
    faults.sort_by_key(|index| {
        let FiredFault { at_ns, fault, .. } = &run.faults_fired[*index];
        let period_ns = *at_ns..=*ends_ns.get(*index).unwrap_or(at_ns);
        // A mild fault that lasts all run spans any evidence, so only its start and end count.
        let has_ended = *period_ns.end() < nanoseconds(run.simulated);
        let until_ns = if has_ended { *period_ns.end() } else { *at_ns };
        let to_edge_ns = |time_ns: u64| time_ns.abs_diff(*at_ns).min(time_ns.abs_diff(until_ns));
        let to_evidence_ns = records.iter().map(|record| to_edge_ns(record.at_ns)).min();
        let distance_ns =
            to_evidence_ns.unwrap_or_else(|| distance_ns(&period_ns, nanoseconds(run.simulated)));
        let mut hosts = records
            .iter()
            .map(|record| &*record.host)
            .chain(run.finding.iter().filter_map(|finding| finding.host()));
        (distance_ns, !hosts.any(|host| fault.hosts().contains(&host)), Reverse(*index))
    });
    faults
}

pub(super) fn distance_ns(period_ns: &RangeInclusive<u64>, time_ns: u64) -> u64 {
    period_ns.start().saturating_sub(time_ns).max(time_ns.saturating_sub(*period_ns.end()))
}

impl Conversation {
    /// `packet` is the sender, recipient and number of the packet that triggered the fault.
    pub(super) fn episode(
        &self,
        fault: usize,
        fired: &FiredFault,
        packet: Option<&(String, String, u64)>,
        end_ns: u64,
        clues: &Clues,
    ) -> Episode {
        let mut period_ns = fired.at_ns..=end_ns;
        let hosts = fired.fault.hosts();
        let is_involved =
            |call: &Call| hosts.contains(&&*call.client) || hosts.contains(&&*call.server);
        let trigger = packet
            .and_then(|packet| self.calls.iter().position(|call| contains(call, packet)))
            .filter(|index| is_involved(&self.calls[*index]));
        let is_at_call = trigger.is_some();
        let call = trigger.or_else(|| self.most_affected(&period_ns, is_involved, clues));
        let first_client = || {
            let is_client = |host: &&str| self.calls.iter().any(|call| *call.client == **host);
            hosts.iter().copied().find(is_client).map(Arc::from)
        };
        let host = call.map(|index| Arc::clone(&self.calls[index].client)).or_else(first_client);
        let Some(name) = &host else {
            let (earlier, rivals, later) = Default::default();
            return Episode { fault, period_ns, host, call, is_at_call, earlier, rivals, later };
        };
        // If the interrupted call is periodic too, the host's loop is its work.
        let is_heartbeat = |index: usize| self.routine.habit(index) == Some(Habit::Heartbeat);
        let skips_heartbeats = call.is_some_and(|call| !is_heartbeat(call));
        let own = (0..self.calls.len()).filter(|index| {
            let Call { client, request, .. } = &self.calls[*index];
            let is_aside =
                skips_heartbeats && is_heartbeat(*index) && self.transaction(*index).len() == 1;
            client == name && request.is_work() && Some(*index) != call && !is_aside
        });
        let is_earlier = |index: &usize| {
            self.calls[*index].sent_ns <= fired.at_ns && call.is_none_or(|call| *index < call)
        };
        let (before, after): (Vec<_>, Vec<_>) = own.partition(is_earlier);
        let after: Vec<_> =
            after.into_iter().filter(|index| call.is_none_or(|call| *index > call)).collect();
        let earlier = self.earlier(&before, call);
        let later = self.later(&after, call, &earlier, end_ns, clues);
        let interrupted =
            call.iter().chain(later.first()).filter_map(|index| self.transaction(*index).last());
        let last_ns =
            interrupted.map(|index| effect_ns(&self.calls[*index])).fold(end_ns, u64::max);
        period_ns = fired.at_ns..=last_ns;
        let mut episode = Episode {
            fault,
            period_ns,
            host,
            call,
            is_at_call,
            earlier,
            rivals: Vec::new(),
            later,
        };
        episode.rivals = self.rivals(&episode, clues);
        episode
    }

    /// The weightiest call that a fault has disturbed, or has kept waiting until its end.
    fn most_affected(
        &self,
        period_ns: &RangeInclusive<u64>,
        is_involved: impl Fn(&Call) -> bool,
        clues: &Clues,
    ) -> Option<usize> {
        let affected = (0..self.calls.len()).filter(|index| {
            let call = &self.calls[*index];
            let answered_ns = call.received.as_ref().map_or(u64::MAX, |response| response.at_ns);
            let has_waited = period_ns.start() < period_ns.end() && answered_ns > *period_ns.end();
            is_involved(call)
                && call.expects_response
                && call.sent_ns <= period_ns.end().saturating_add(self.latency_ns_max)
                && answered_ns > *period_ns.start()
                && (self.is_disturbed(call) || (has_waited && call.sent_ns < *period_ns.end()))
        });
        affected.max_by_key(|index| (self.weight(*index, clues, &BTreeSet::new()), Reverse(*index)))
    }

    /// The last distinct calls. In a transaction, only those since it began.
    fn earlier(&self, before: &[usize], call: Option<usize>) -> Vec<usize> {
        let begin = call.map(|call| self.transaction(call)[0]).filter(|begin| Some(*begin) != call);
        let has_statement = |begin: &usize| before.last().is_some_and(|last| last >= begin);
        let begin = begin.filter(has_statement).unwrap_or(0);
        let connection = call.filter(|_| begin > 0).map(|call| &self.calls[call]);
        // The host's other connections to the same server belong to other threads.
        let is_own = |index: &&usize| {
            let call = &self.calls[**index];
            connection
                .is_none_or(|own| own.connection == call.connection || own.server != call.server)
        };
        let mut names = BTreeSet::new();
        let recent = before.iter().rev().take_while(|index| **index >= begin).filter(is_own);
        let distinct = recent.filter(|index| names.insert(&self.calls[**index].name));
        let mut earlier: Vec<_> = distinct.take(EARLIER_CALLS_MAX).copied().collect();
        earlier.reverse();
        earlier
    }

    fn later(
        &self,
        after: &[usize],
        call: Option<usize>,
        earlier: &[usize],
        end_ns: u64,
        clues: &Clues,
    ) -> Vec<usize> {
        let call = call.map(|index| (index, &self.calls[index]));
        if let Some((index, call)) = call {
            let alike = after.iter().filter(|other| self.calls[**other].request == call.request);
            let retry = alike.min_by_key(|other| !self.is_same_request(index, **other));
            let responses = call.response.as_ref().zip(call.received.as_ref());
            let is_delivered = responses.is_some_and(|(sent, received)| sent.kind == received.kind);
            if !is_delivered && let Some(retry) = retry {
                return vec![*retry];
            }
            if is_delivered && (call.request.writes || self.transaction(index).len() > 1) {
                let rest = self.transaction(index).iter().filter(|other| after.contains(other));
                return rest.take(LATER_CALLS_MAX).copied().collect();
            }
        }
        let targets = self.targets(earlier.iter().copied().chain(call.map(|(index, _)| index)));
        let writes = after.iter().filter(|index| {
            let call = &self.calls[**index];
            call.sent_ns >= end_ns
                && call.request.writes
                && self.weight(**index, clues, &targets) > 0
        });
        writes.take(1).copied().collect()
    }

    fn rivals(&self, episode: &Episode, clues: &Clues) -> Vec<usize> {
        let own: Vec<_> = episode.calls().collect();
        let whole = own.iter().flat_map(|index| self.transaction(*index)).copied();
        let targets = self.targets(whole);
        let is_rival = |index: &usize| {
            let call = &self.calls[*index];
            let is_own = own.iter().any(|own| self.calls[*own].connection == call.connection);
            let is_other_host = Some(&call.client) != episode.host.as_ref();
            !is_own
                && (is_other_host || targets.contains(&*call.request.target))
                && call.request.is_work()
                // A host that only watches is no rival.
                && self.transaction(*index).iter().any(|other| self.calls[*other].request.writes)
                && call.response.is_some()
                && episode.period_ns.contains(&effect_ns(call))
        };
        let mut series = BTreeSet::new();
        let distinct = (0..self.calls.len())
            .filter(is_rival)
            .filter(|index| series.insert(self.first_of_series(*index)));
        let mut weighed: Vec<_> =
            distinct.map(|index| (self.weight(index, clues, &targets), index)).collect();
        weighed.retain(|(weight, _)| *weight >= RIVAL_WEIGHT_MIN);
        weighed.sort_by_key(|(weight, index)| {
            (Reverse(*weight), !has_effect(&self.calls[*index]), *index)
        });
        let mut rivals: Vec<_> =
            weighed.iter().take(RIVAL_CALLS_MAX).map(|(_, index)| *index).collect();
        rivals.sort_by_key(|index| effect_ns(&self.calls[*index]));
        rivals
    }

    /// The tables, keys and routes that some calls address.
    pub(super) fn targets(&self, calls: impl Iterator<Item = usize>) -> BTreeSet<&str> {
        let targets = calls.map(|index| &*self.calls[index].request.target);
        targets.filter(|target| !target.is_empty()).collect()
    }
}

/// Whether a packet carries a part of a call's request or response.
fn contains(call: &Call, (from, to, nth): &(String, String, u64)) -> bool {
    let ends = (&*call.client, &*call.server);
    let is_request =
        ends == (from, to) && call.packets.as_ref().is_some_and(|all| all.contains(nth));
    is_request
        || (ends == (to, from)
            && call.response.as_ref().is_some_and(|all| all.packets.contains(nth)))
}
