//! Events and failpoints: recording them, notifying watchers and firing their triggers.

use std::any::Any;
use std::sync::Arc;
use std::task::Waker;

use super::budget;
use super::disk::SYNC;
use super::effect::StallId;
use super::engine::Core;
use super::record::Record;
use super::sight::{Sight, see};
use crate::evidence::{Evidence, Unsaid};

impl Core {
    /// Records events that happened together, then injects the faults that they trigger.
    pub(super) fn emit(
        &mut self,
        host: usize,
        events: Vec<Evidence>,
        unsaid: Option<&Arc<Unsaid>>,
    ) {
        if self.hosts[host].is_down() {
            // The rest of a poll in which the host crashed.
            if let Some(sync) = &mut self.hosts[host].interrupted_sync
                && sync.is_collecting
            {
                sync.events.extend(events.into_iter().map(|event| (event, unsaid.cloned())));
            }
            return;
        }
        let first = self.history.records.len();
        for event in events {
            self.record(host, event, unsaid.cloned());
        }
        for index in first..self.history.records.len() {
            let kind = self.history.records[index].event.kind();
            for plan_index in self.plans.at_event(host, &kind) {
                self.inject(plan_index);
            }
        }
    }

    pub(super) fn record(&mut self, host: usize, event: Evidence, unsaid: Option<Arc<Unsaid>>) {
        let sequence = self.history.records.len() as u64;
        let name = self.hosts[host].name.clone();
        let record = Record { at_ns: self.now_ns, sequence, host: name, event, unsaid };
        let written = self.history.digest.event(host, &record);
        self.hosts[host].record_bytes += budget::record_bytes(written);
        if !self.ending.stopped && self.observers.observe(&record) {
            self.ending.stopped = true;
            self.interrupt(host);
        }
        self.observers.see(&Sight::Event(&record));
        self.history.records.push(record);
    }

    /// Fires the triggers of a failpoint, and returns the stall that blocks the task, if any.
    pub(crate) fn reach_point(&mut self, host: usize, name: &str) -> Option<StallId> {
        if !self.hosts[host].is_down() {
            see!(self, host, Point, name: name);
        }
        for plan_index in self.plans.at_point(host, name) {
            self.inject(plan_index);
        }
        let stall = self.stall_at(host, name);
        let is_frozen = !self.hosts[host].can_run() && !self.hosts[host].is_down();
        if is_frozen || stall.is_some() {
            see!(self, host, Held, point: name, is_alone: !is_frozen);
        }
        stall
    }

    /// Fires the triggers of a sync. Unlike a failpoint, a sync cannot hold its task.
    pub(crate) fn before_sync(&mut self, host: usize) {
        if !self.hosts[host].is_down() {
            see!(self, host, Syncs);
        }
        for plan_index in self.plans.at_point(host, SYNC) {
            self.inject(plan_index);
        }
    }

    pub(super) fn show(&mut self, host: usize, what: &dyn Any) {
        if !self.hosts[host].is_down() {
            see!(self, host, Shown, what: what);
        }
    }

    /// Whether the calling code must wait, because its host or thread is stopped.
    pub(crate) fn is_halted(&self, host: usize) -> bool {
        !self.hosts[host].can_run() || self.is_thread_frozen(host)
    }

    pub(crate) fn wake_at_thaw(&mut self, host: usize, waker: &Waker) {
        self.hosts[host].thaw_wakers.push(waker.clone());
    }
}
