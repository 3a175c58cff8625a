//! Sampling of proxy faults. They have their own random stream, so excluding them leaves the other
//! faults of a plan as they are.

use super::census::{Census, Moment};
use super::swarm::Draw;
use crate::fault::ProxyFaultKind::{
    CutResponse, EndStream, ForgetConnection, HttpErrorAfter, HttpErrorBefore, Outage, RedisLoading,
};
use crate::fault::catalogue::{STATUSES_AFTER, STATUSES_BEFORE};
use crate::fault::{PlannedFault, ProxyFault, ProxyFaultKind, Trigger};

/// The most attempts to sample a fault that the fault model allows.
const TRIES: usize = 20;

impl Draw<'_> {
    /// The proxy faults that have a target and that the fault model allows.
    fn proxy_kinds(&self, baseline: Option<&Census>) -> Vec<ProxyFaultKind> {
        let has_target = |kind: &ProxyFaultKind| {
            !self.targets.conversations.is_empty()
                && (*kind == ForgetConnection || !requests(baseline, *kind).is_empty())
        };
        let kinds = ProxyFaultKind::ALL.iter().copied();
        kinds.filter(|kind| self.environment.has_proxy_fault(*kind)).filter(has_target).collect()
    }

    /// Replaces faults so that each proxy fault is about as frequent as each of `others` kinds. If
    /// there are no others, it samples all of a plan's faults.
    pub(super) fn add_proxy_faults(
        &mut self,
        baseline: Option<&Census>,
        others: usize,
        faults: &mut Vec<PlannedFault>,
    ) {
        let mut kinds = self.proxy_kinds(baseline);
        // The matrix places these. Drawing them among others would change the plans of existing seeds.
        let is_placed =
            |kind: &ProxyFaultKind| matches!(kind, Outage(_) | CutResponse | EndStream(_));
        if others > 0 || !kinds.iter().all(is_placed) {
            kinds.retain(|kind| !is_placed(kind));
        }
        if kinds.is_empty() {
            return;
        }
        if others == 0 && self.between(1, self.profile.control_one_in.max(1)) > 1 {
            for _ in 0..self.between(self.profile.faults_min, self.profile.faults_max) {
                faults.extend(self.proxy_fault_that_fits(&kinds, baseline));
            }
            return;
        }
        for planned in faults {
            if self.between(1, (kinds.len() + others) as u64) <= kinds.len() as u64
                && let Some(fault) = self.proxy_fault_that_fits(&kinds, baseline)
            {
                *planned = fault;
            }
        }
    }

    fn proxy_fault_that_fits(
        &mut self,
        kinds: &[ProxyFaultKind],
        baseline: Option<&Census>,
    ) -> Option<PlannedFault> {
        let kind = match self.pick(kinds) {
            HttpErrorBefore(_) => HttpErrorBefore(self.pick(STATUSES_BEFORE)),
            HttpErrorAfter(_) => HttpErrorAfter(self.pick(STATUSES_AFTER)),
            kind => kind,
        };
        let requests = requests(baseline, kind);
        (0..TRIES).find_map(|_| {
            let (from, to, mut trigger) = if kind.request_fault().is_some() {
                let request = self.pick(&requests);
                let Moment::Packet { from, to, .. } = request else { return None };
                (from.clone(), to.clone(), request.trigger())
            } else {
                let (from, to) = self.pick(&self.targets.conversations);
                let trigger = self.trigger(&from, &to);
                (from, to, trigger)
            };
            // At an arbitrary time, `LOADING` would meet a connection that has already worked.
            if self.is_uniform() && kind != RedisLoading {
                trigger = Trigger::At { at_us: self.between(0, self.profile.heal_at_us()) };
            }
            let fault = ProxyFault::new(from, to, kind).into();
            self.environment.fit(PlannedFault { trigger, fault })
        })
    }
}

/// The first packet of each request in a run that a fault of this kind can take.
fn requests(census: Option<&Census>, kind: ProxyFaultKind) -> Vec<&Moment> {
    let Some((census, wanted)) = census.zip(kind.request_fault()) else { return Vec::new() };
    let can_take = |moment: &&Moment| {
        let exchange = census.exchange(moment);
        exchange.is_some_and(|one| one.faults.iter().any(|fault| fault.name() == wanted.name()))
    };
    census.moments.iter().filter(can_take).collect()
}
