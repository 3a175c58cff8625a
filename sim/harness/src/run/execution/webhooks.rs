//! Waits for the webhooks of stand-ins, and delivers those of a test that has not got them through.

use std::cell::LazyCell;
use std::rc::Rc;
use std::sync::Arc;
use std::time::Duration;

use holdover_history::{EventState, History, HostKind, SentEvent, webhook};
use holdover_standin::{List, Miss, NoticeKind};
use holdover_wire::http1::Head;

use super::Execution;
use crate::fault::ProxyFaultKind;
use crate::run::finding::Finding;
use crate::run::reference_plan::ReferencePlan;
use crate::run::timetable::recorded;
use crate::stand_in::facts::{Fact, Facts};
use crate::wire::{Call, site_role};
use crate::world::{RecordedRequest, nanoseconds};

/// The waits before the deliveries of a test's webhook. Its signature expires after five minutes.
const REDELIVERY_WAITS: [Duration; 3] =
    [Duration::from_secs(5), Duration::from_secs(25), Duration::from_secs(90)];

/// The time that a handler has for its response.
const PATIENCE: Duration = Duration::from_secs(20);

impl Execution<'_> {
    /// Waits until each event of a stand-in has had an attempt without faults. Later retries happen while the rules
    /// give the work its time.
    pub(super) fn wait_for_webhooks(
        &mut self,
        healed_at: Duration,
        deadline: Duration,
    ) -> Result<(), Finding> {
        self.sights.borrow_mut().deliveries.heal(nanoseconds(healed_at));
        let deadline_ns = nanoseconds(deadline);
        let sights = Rc::clone(&self.sights);
        self.advance(|world| {
            world.run_until_true(deadline, |_| {
                !sights.borrow().deliveries.awaits_attempt(deadline_ns)
            })
        })
    }

    /// Whether holdover takes over the webhooks that a test has failed to deliver.
    pub(super) fn stands_in_for_tests(&self) -> bool {
        !self.world.faults_fired().is_empty()
            && (!self.world.fallible_clients().is_empty() || self.webhook_sources.has_listed())
            && self.system.environment().has_proxy_fault(ProxyFaultKind::RetryRequest)
    }

    /// Delivers a test's webhooks as its provider would, which does not give up when the test does.
    pub(super) fn deliver_for_tests(&mut self) -> Result<(), Finding> {
        // The default rules take a webhook that was never sent for absent. The system's own cannot.
        let has_own_check = !self.runner.rules.borrow().are_settled()
            || self
                .system
                .rules(&self.plan.work)
                .is_ok_and(|mut rules| !rules.final_programs().is_empty());
        if has_own_check && !self.settings.stand_ins.is_empty() && self.world.has_failed_client() {
            for request in self.unsent_webhooks() {
                self.deliver(&request)?;
            }
        }
        self.redeliver()
    }

    /// Repeats a test's webhooks until they are acknowledged.
    pub(in crate::run) fn redeliver(&mut self) -> Result<(), Finding> {
        for wait in REDELIVERY_WAITS {
            let requests = self.unacknowledged_webhooks();
            if requests.is_empty() {
                break;
            }
            self.advance(|world| world.wait_for(wait))?;
            for request in &requests {
                self.deliver(request)?;
            }
        }
        Ok(())
    }

    fn deliver(&mut self, request: &RecordedRequest) -> Result<(), Finding> {
        self.world.send_recorded(request);
        self.wait_for_response()
    }

    /// Waits for the response to the request that holdover has just sent.
    pub(super) fn wait_for_response(&mut self) -> Result<(), Finding> {
        let deadline = self.world.now() + PATIENCE;
        self.advance(|world| world.run_until_true(deadline, |world| !world.has_unanswered_copy()))
    }

    fn unacknowledged_webhooks(&self) -> Vec<RecordedRequest> {
        let mut calls = self.triage.calls();
        calls.retain(crate::run::history::is_own_call);
        let hosts = self.world.hosts();
        let is_webhook = |call: &Call| {
            hosts.iter().any(|host| host.is_client && *host.name == *call.client)
                && self.webhook_sources.style(&call.client, true, &call.data).is_some()
        };
        if !calls.iter().any(is_webhook) {
            return Vec::new();
        }
        let references = self.references();
        let open = webhook::unacknowledged(&self.history(), |call| {
            call.delivery.served.is_some()
                && references
                    .observe(&references.timed(0))
                    .history
                    .as_ref()
                    .is_some_and(|usual| webhook::is_refused_alike(call, usual))
        });
        open.into_iter().map(|index| recorded(&calls[index])).collect()
    }

    fn unsent_webhooks(&self) -> Vec<RecordedRequest> {
        let references = self.references();
        let has_webhook = |history: &Arc<History>| {
            history
                .operations
                .iter()
                .any(|call| call.webhook.is_some() && call.host.kind == HostKind::Client)
        };
        if !references.observe(&references.timed(0)).history.as_ref().is_some_and(has_webhook) {
            return Vec::new();
        }
        let twin =
            references.observe(&ReferencePlan::without_faults(self.plan, references.wait, None));
        let unsent = twin.history.iter().flat_map(|twin| webhook::unsent(&self.history(), twin));
        unsent.map(|index| recorded(&twin.calls[index])).collect()
    }

    /// What a summary says of the webhooks of stand-ins and clients.
    pub(in crate::run) fn webhook_facts(&self) -> Facts {
        let mut facts = self.delivery_facts();
        facts.extend(self.listed_webhook_facts());
        facts
    }

    /// Notes the entries of the clients' `webhooks`, and the requests that they could match.
    fn listed_webhook_facts(&self) -> Facts {
        let listed = &self.webhook_sources.listed;
        let mut facts = Facts::new();
        let calls = if listed.is_empty() { Vec::new() } else { self.triage.calls() };
        if calls.is_empty() {
            return facts;
        }
        let secrets = self.world.secrets();
        let mut add = |client: &str, kind: NoticeKind, request: &str| {
            facts.insert((
                site_role(client).into(),
                String::new(),
                Fact::Notice(kind.about(secrets.mask(request))),
            ));
        };
        for entry in listed {
            add(&entry.client, NoticeKind::Listed(List::Webhooks), &entry.request);
        }
        for call in
            calls.iter().filter(|call| listed.iter().any(|entry| *entry.client == *call.client))
        {
            let Some(head) = Head::of_request(&call.data) else { continue };
            let matching = listed.iter().filter(|entry| entry.matches(&call.client, &head));
            for request in matching.map(|entry| &entry.request).chain([&call.request.text]) {
                add(&call.client, NoticeKind::Seen(List::Webhooks), request);
            }
        }
        facts
    }

    /// Notes the events that are not handled without faults, and one that the faults have lost.
    fn delivery_facts(&self) -> Facts {
        let stand_ins = self.settings.stand_ins.iter();
        let senders: Vec<_> = stand_ins.filter(|one| one.webhook_style().is_some()).collect();
        if senders.is_empty() || self.system.skips_verdict() {
            return Facts::new();
        }
        let baseline = self.references().baseline();
        // Building a history decodes all traffic, and most runs need none here.
        let history = LazyCell::new(|| self.history());
        let usual: &History = match baseline.runs.first() {
            Some(usual) => usual,
            None if self.world.faults_fired().is_empty() => &history,
            None => return Facts::new(),
        };
        let fact = |event: &SentEvent, fact| (event.host.to_string(), event.kind.clone(), fact);
        let mut facts = Facts::new();
        for event in usual.unhandled_events() {
            let outcome = match event.miss {
                Some(Miss::Status(status)) => format!("the status {status}"),
                Some(Miss::Unreachable) => "no connection".into(),
                Some(Miss::Dropped | Miss::TimedOut) | None => "no response".into(),
            };
            facts.insert(fact(event, Fact::UnhandledWebhook { outcome }));
        }
        facts.extend(
            usual
                .waiting_buyers
                .iter()
                .map(|host| (host.to_string(), String::new(), Fact::WaitingBuyer)),
        );
        for sender in senders.iter().filter(|sender| !usual.has_handled_event(&sender.name)) {
            facts.insert((sender.name.clone(), String::new(), Fact::NoHandledWebhook));
        }
        let events = self.sights.borrow().deliveries.events();
        if events.iter().any(|event| event.state == EventState::Lost) {
            facts.extend(history.lost_event(&baseline).map(|event| fact(event, Fact::LostWebhook)));
        }
        facts
    }
}
