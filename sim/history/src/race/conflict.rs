//! The windows that follow from [touches](super::touch), in any store. There are three patterns:
//!
//! * **A stale read.** The contender reads an item and then writes, and its rival changes that item.
//! * **A refill.** The contender changes an item, and its rival is a read that keeps a copy of it. The change is held
//!   just before it becomes visible, so a cache that has already been cleared gets the old value again.
//! * **A late webhook.** It arrives after a request that uses the same item, or after any other webhook.
//!
//! A read is never held. Nearly every cache lets a slow reader store an old value, and relies on its expiry then.

use std::cmp::Reverse;

use holdover_wire::Change;

use super::contender::Contender;
use super::disorder::Disorder;
use super::touch::{Item, Touch};
use super::window::{Footprint, Window};
use crate::operation::{HostKind, Operation};
use crate::text::words_of;

impl Footprint<'_> {
    /// The windows that [`table_windows`](Self::table_windows) does not find, most promising first.
    pub fn access_windows(&self, rival: &Footprint<'_>) -> Vec<Window> {
        if self.contender.is_read() {
            return Vec::new();
        }
        let mut all = Vec::new();
        if rival.contender.is_read() {
            all.extend(self.refills(rival));
        } else {
            all.extend(self.late_webhook(rival));
        }
        for read in &self.touches {
            // Statements have windows of their own against a rival that writes.
            if rival.contender.is_read() || !read.is_of_table() {
                all.extend(self.stale_reads(read, rival));
            }
        }
        all.sort_by_key(|window| (window.is_unlikely, Reverse(window.shared_count)));
        let mut windows = Vec::<Window>::new();
        for window in all {
            if windows.iter().all(|better| better.held != window.held) {
                windows.push(window);
            }
        }
        windows
    }

    /// Whether it is a read that may leave something behind.
    pub fn may_refill(&self) -> bool {
        self.is_remembered || self.writes().next().is_some()
    }

    /// Whether it overwrites or removes an item outside tables that a job or an earlier request uses too, as a
    /// cancellation does. A new job's own record does not count, because nothing has used it before.
    pub fn revises_item_of(&self, other: &Footprint<'_>) -> bool {
        let mut revisions = self.writes().filter(|write| {
            !write.is_of_table() && matches!(write.change, Change::Set | Change::Delete)
        });
        revisions.any(|write| {
            let is_before = |touch: &Touch| touch.call < write.call && touch.overlaps(write);
            other.touches.iter().any(|touch| touch.overlaps(write))
                && (self.reads().any(is_before) || other.touches.iter().any(is_before))
        })
    }

    fn call(&self, index: usize) -> &Operation {
        &self.contender.history.operations[index]
    }

    fn reads(&self) -> impl DoubleEndedIterator<Item = &Touch> {
        self.touches.iter().filter(|touch| touch.is_read())
    }

    fn writes(&self) -> impl DoubleEndedIterator<Item = &Touch> {
        self.touches.iter().filter(|touch| !touch.is_read())
    }

    /// The windows after one read: before the next write, and before that of the same item.
    fn stale_reads(&self, read: &Touch, rival: &Footprint<'_>) -> Vec<Window> {
        let later = || self.writes().filter(|write| write.call > read.call);
        let rewrite = later().find(|write| write.overlaps(read));
        if !read.is_read() && !rewrite.is_some_and(|write| self.may_read_for(read, write)) {
            return Vec::new();
        }
        let mut conflict = rival.writes().find(|write| write.overlaps(read));
        if conflict.is_none() && rewrite.is_some() && rival.may_have_yielded_to(&self.contender) {
            conflict = rival.reads().find(|other| other.overlaps(read));
        }
        let Some(conflict) = conflict else { return Vec::new() };
        let own_words = words_of(&self.call(read.call).sent);
        let rival_words = words_of(&rival.call(conflict.call).sent);
        let mut shared_count = own_words.intersection(&rival_words).count();
        if rewrite.is_none() || !read.is_read() {
            shared_count = 0;
        }
        let window = |write: usize| Window {
            // A fault at a stand-in holds the response, so there the read waits.
            held: if self.call(read.call).goes_to(HostKind::StandIn) { read.call } else { write },
            is_unlikely: rival.contender.is_read(),
            ..Window::at(write, Some(conflict.call), shared_count)
        };
        let next = self.contender.write_after(read.call);
        rewrite.map(|write| write.call).into_iter().chain(next).map(window).collect()
    }

    /// Whether a call of unknown meaning may be the read behind a write, as in a store that takes only `POST`s.
    fn may_read_for(&self, read: &Touch, write: &Touch) -> bool {
        let call = self.call(read.call);
        read.item == Item::Whole
            && read.change == Change::Unknown
            && (call.request.is_none() || call.site != self.call(write.call).site)
            && self.reads().all(|plain| plain.store != read.store)
    }

    /// Whether it may have left a write out because the other came first.
    fn may_have_yielded_to(&self, other: &Contender<'_>) -> bool {
        let own = &self.contender;
        !own.is_read()
            && (self.writes().next().is_none()
                || !own.history.outcomes[own.first].is_applied
                || own.start().request == other.start().request)
    }

    /// One window for each commit or write that changes something of which a reader keeps a copy.
    fn refills(&self, reader: &Footprint<'_>) -> Vec<Window> {
        let shared_count = self.request_values.intersection(&reader.request_values).count().max(1);
        let mut windows = Vec::new();
        for write in self.writes().rev() {
            let Some(source) = reader.reads().find(|read| write.changes(read)) else { continue };
            let is_fill = |fill: &&Touch| fill.call > source.call && !fill.overlaps(write);
            let fills: Vec<_> = reader.writes().filter(is_fill).collect();
            // A key may have a version or be deleted by a pattern, so any other write to the cache's store counts.
            let clears = |fill: &&Touch| {
                self.writes().any(|other| {
                    other.overlaps(fill) || other.store == fill.store && fill.store != write.store
                })
            };
            if reader.is_remembered || fills.iter().any(clears) {
                windows.push(Window {
                    held: self.contender.commit_of(write.call),
                    is_unlikely: !reader.is_remembered
                        && !fills.iter().any(|fill| reader.has_missed(fill)),
                    ..Window::at(write.call, Some(source.call), shared_count)
                });
            }
        }
        // The reads of a file are not seen.
        let is_cleared = |fill: &&Touch| self.writes().any(|write| write.overlaps(fill));
        if !self.file_tables.is_empty()
            && let Some(fill) = reader.writes().find(is_cleared)
        {
            let is_unlikely = !reader.has_missed(fill);
            windows.push(Window {
                is_unlikely,
                ..Window::at(self.contender.first, None, shared_count)
            });
        }
        windows
    }

    /// Whether it may have looked in vain for an item before writing it. A session or a rate limit is usually found.
    fn has_missed(&self, fill: &Touch) -> bool {
        fill.item == Item::Whole
            || self.reads().any(|read| {
                read.call < fill.call && read.overlaps(fill) && self.call(read.call).is_idle
            })
    }

    /// Two webhooks without any call may still change their server's memory.
    fn late_webhook(&self, rival: &Footprint<'_>) -> Option<Window> {
        let first = self.contender.first;
        Disorder::of(&self.contender, first, &rival.contender)?;
        let conflicts = self
            .touches
            .iter()
            .any(|own| rival.touches.iter().any(|other| own.changes(other) || other.changes(own)));
        if conflicts {
            let shared_count = self.request_values.intersection(&rival.request_values).count();
            return Some(Window::at(first, None, shared_count));
        }
        let [own, other] = [self.contender.start(), rival.contender.start()];
        let is_unseen = self.touches.is_empty() && self.file_tables.is_empty();
        (is_unseen && other.webhook.is_some() && own.peer_name() == other.peer_name())
            .then(|| Window::at(first, None, 0))
    }
}
