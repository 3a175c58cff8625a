//! Reads the state before and after a call, and decides which reads the call has changed.

use std::time::Duration;

use holdover::time::sleep;
use serde_json::Value;

use super::Explorer;
use crate::call::Call;
use crate::link::{Exchange, Link, plain};
use crate::placeholder::CallId;
use crate::response::Response;
use crate::session::RequestError;
use crate::snapshot::{RESOURCE, Snapshot};
use crate::survey::findings::Repeat;
use crate::survey::guess::Offer;
use crate::tool::Role;
use crate::words;

/// An effect may follow its response, and a clock in a response needs time to move.
const PAUSE: Duration = Duration::from_millis(1500);

/// A read that has failed this often and never shown a change is given up.
const FAILURES_MAX: usize = 6;

/// A reader that has repeated its result this often is taken to be stable.
const CONFIRMATIONS: usize = 2;

const REPEATS: usize = 2;

/// A read that showed a change.
pub(super) struct Change {
    pub(super) planned: Call,
    pub(super) sent: Call,
    pub(super) after: Snapshot,
    /// Whether its links refer to the call that made the change.
    pub(super) is_own: bool,
    /// Whether it needs a value from the response.
    pub(super) needs_response: bool,
}

impl Explorer {
    fn resolve_read(&self, read: &Call, source: &Exchange) -> Option<Call> {
        crate::link::resolve(read, self.agent.schema_of(&read.tool), |link| {
            source.value_at(&link.path)
        })
    }

    /// The known reads that may show the effects of these calls, as planned and as they are sent.
    pub(super) fn known_reads(&self, exchanges: &[Exchange]) -> Vec<(Call, Call)> {
        let may_work = |read: &&Call| {
            self.known.failures.get(&read.tool).is_none_or(|count| *count < FAILURES_MAX)
                || self.known.survey.usages.iter().any(|usage| usage.shown_by.contains(&read.tool))
        };
        let global = self
            .known
            .survey
            .global_reads
            .iter()
            .filter(may_work)
            .map(|read| (read.clone(), read.clone()));
        let linked = exchanges.iter().flat_map(|source| {
            let reads = self.known.survey.reads_after(&source.call.tool).iter();
            reads.filter_map(|read| Some((read.clone(), self.resolve_read(read, source)?)))
        });
        global.chain(linked).filter(|(read, _)| !self.known.unstable.contains(&read.tool)).collect()
    }

    /// Makes a call with records of its own, and returns the reads that it changed. Besides the
    /// known reads, it tries the tools with the role `new_readers`.
    pub(super) async fn observe(
        &mut self,
        planned: &Call,
        role: Role,
        new_readers: Option<Role>,
    ) -> Result<(Exchange, Vec<Change>), RequestError> {
        let tries_unknown = new_readers == Some(Role::Unknown);
        let reader_role = new_readers.unwrap_or(Role::Reader);
        if tries_unknown
            && !self
                .known
                .readers
                .iter()
                .any(|(tool, _)| tool.role() == reader_role && tool.name() != planned.tool)
        {
            return Err(RequestError::Refused(0, "no other tool may be a reader".into()));
        }
        let sources = self.perform_sources(planned).await?;
        if !sources.is_empty() {
            sleep(PAUSE).await;
        }
        let exchange = self.prepare(planned)?;
        let own_reads = |explorer: &Self, exchange: &Exchange| {
            let offers = Offer::of_exchange(exchange);
            let is_writer = new_readers.is_some() && role != Role::Reader && !offers.is_empty();
            let mut reads =
                if is_writer { explorer.guess_reads(reader_role, &offers) } else { Vec::new() };
            reads.extend_from_slice(explorer.known.survey.reads_after(&planned.tool));
            let resolved = |read: Call| Some((explorer.resolve_read(&read, exchange)?, read));
            reads
                .into_iter()
                .filter_map(resolved)
                .map(|(sent, read)| (read, sent, true))
                .collect::<Vec<_>>()
        };
        let mut reads = own_reads(self, &exchange);
        let unknown = if tries_unknown { self.guess_reads(reader_role, &[]) } else { Vec::new() };
        let others = self
            .known_reads(&sources)
            .into_iter()
            .chain(unknown.into_iter().map(|read| (read.clone(), read)));
        reads.extend(others.map(|(planned, sent)| (planned, sent, false)));
        reads.retain(|(read, ..)| {
            role == Role::Reader || read.tool != planned.tool || !tries_unknown
        });
        let mut before = Vec::new();
        for (_, sent, _) in &reads {
            before.push(Some(self.read(sent).await));
        }
        let exchange = self.send(exchange).await?;
        if role != Role::Reader {
            self.unused.clear();
        }
        self.watch_for(PAUSE).await;
        // A read of a generated id has no result before the call.
        for read in own_reads(self, &exchange) {
            if read.0.tool != planned.tool && reads.iter().all(|known| known.1 != read.1) {
                reads.push(read);
                before.push(None);
            }
        }
        let mut changes = Vec::new();
        for ((planned, sent, is_own), before) in reads.into_iter().zip(before) {
            let after = self.read(&sent).await;
            if Some(&sent) == self.effects_read().as_ref() {
                self.known.survey.has_irregular_effects |=
                    !is_one_effect(&exchange.call, before.as_ref(), &after);
            }
            if Link::all_in(&planned).is_empty() {
                self.note_global_read(&sent.tool, &after);
            }
            let is_change = match &before {
                // A reader of another type of record refuses the new one.
                _ if after.has_failed
                    && (role != Role::Deleter
                        || before.as_ref().is_none_or(|one| one.has_failed)) =>
                {
                    false
                }
                Some(before) => self.has_changed(&sent, before, &after).await,
                None => {
                    let is_named_in =
                        |text: &str| CallId::mentioned_in(text).contains(&exchange.id);
                    // `open_ticket(id)` may only fetch the record of its source.
                    let is_new = sources.is_empty() || is_named_in(&exchange.call.to_string());
                    (role == Role::Creator && is_new || is_named_in(&after.text))
                        && self.has_changed(&sent, &Snapshot::failed(""), &after).await
                }
            };
            if is_change {
                changes.push(Change {
                    planned,
                    sent,
                    after,
                    is_own,
                    needs_response: before.is_none(),
                });
            }
        }
        Ok((exchange, changes))
    }

    fn note_global_read(&mut self, reader: &str, result: &Snapshot) {
        if !result.has_failed {
            self.known.survey.unreadable.remove(reader);
            return;
        }
        *self.known.failures.entry(reader.into()).or_default() +=
            usize::from(self.known.survey.shows_state());
        // A tool's refusals are reported when it is tried.
        if reader.starts_with(RESOURCE) && !reader.contains('{') {
            self.known.survey.unreadable.insert(reader.into(), result.text.clone());
        }
    }

    /// Compares two results of a read, apart from the tokens that a third one changes again.
    async fn has_changed(&mut self, read: &Call, before: &Snapshot, after: &Snapshot) -> bool {
        if before.text == after.text {
            return false;
        }
        if self.known.confirmations.get(&read.tool) >= Some(&CONFIRMATIONS) {
            return true;
        }
        sleep(PAUSE).await;
        let again = Snapshot::read(&mut self.agent, read).await;
        if after.text == again.text {
            *self.known.confirmations.entry(read.tool.clone()).or_default() += 1;
        }
        if words::are_permuted(&after.text, &again.text) {
            return after.text == again.text || !words::are_permuted(&before.text, &after.text);
        }
        let [old, new, newer] =
            [before, after, &again].map(|one| words::tokens(&one.text).collect::<Vec<_>>());
        let mentions = |snapshot: &Snapshot| CallId::mentioned_in(&snapshot.text);
        if new.len() != newer.len() || mentions(after) != mentions(&again) {
            self.known.unstable.insert(read.tool.clone());
            return false;
        }
        !mentions(after).is_empty()
            && (old.len() != new.len()
                || (0..new.len()).any(|at| new[at] == newer[at] && old[at] != new[at]))
    }

    /// Sends a call again. A read has to change each time, because a single change could be the expiry
    /// of another record.
    pub(super) async fn repeat(&mut self, exchange: &Exchange, changes: &[Change]) -> Repeat {
        let mut reads: Vec<_> = changes
            .iter()
            .map(|change| (&change.sent, change.after.clone(), Repeat::Adds))
            .collect();
        for _ in 0..REPEATS {
            if reads.is_empty() || self.send(exchange.clone()).await.is_err() {
                return Repeat::Harmless;
            }
            sleep(PAUSE).await;
            for (read, earlier, repeat) in std::mem::take(&mut reads) {
                let later = Snapshot::read(&mut self.agent, read).await;
                let [old, new] = [&earlier, &later].map(|one| words::timeless_tokens(&one.text));
                if old != new && self.has_changed(read, &earlier, &later).await {
                    let repeat = if new.len() > old.len() { repeat } else { Repeat::Changes };
                    reads.push((read, later, repeat));
                }
            }
        }
        reads.into_iter().map(|(.., repeat)| repeat).max().unwrap_or(Repeat::Harmless)
    }
}

/// Whether a call has at most added entries to a list, and has no list of its own to add several.
fn is_one_effect(call: &Call, before: Option<&Snapshot>, after: &Snapshot) -> bool {
    let list = |snapshot: &Snapshot| {
        Response { structured: Value::Null, text: plain(&snapshot.content) }.list()
    };
    // The list of effects reports a refusal itself.
    if after.has_failed {
        return true;
    }
    let Some((before, after)) = before.and_then(list).zip(list(after)) else { return false };
    before.iter().all(|effect| after.contains(effect))
        && (before.len() == after.len() || !call.arguments.0.values().any(Value::is_array))
}
