//! Tries guesses at a tool's arguments until one changes the state.

use std::collections::BTreeSet;

use super::Explorer;
use super::observation::Change;
use crate::call::Call;
use crate::link::{Exchange, Link};
use crate::placeholder::CallId;
use crate::session::RequestError;
use crate::survey::findings::Usage;
use crate::survey::guess::{Offer, Overlay, apply};
use crate::tool::{Role, Tool};
use crate::words;

/// The number of guesses for one tool, and of those that may succeed without a visible effect.
const GUESSES_MAX: usize = 24;
const IDLE_GUESSES_MAX: usize = 12;

/// A large server's tool gets this many once it has failed after a response of its API.
const GUESSES_AT_API_MAX: usize = 3;

const LINKED_READS_MAX: usize = 3;

impl Explorer {
    /// Records the first guess that changes the state, or else the first that succeeds.
    pub(super) async fn try_tool(&mut self, simplest: &Call, is_generated: bool) {
        let (name, mut role) = (simplest.tool.clone(), self.role(&simplest.tool));
        let is_reading =
            self.known.survey.usages.iter().any(|usage| usage.shown_by.contains(&name));
        if !is_generated && self.listing.tool(&name).and_then(Tool::read_only_hint) != Some(true) {
            role = if role == Role::Reader && !is_reading { Role::Unknown } else { role };
        } else if is_reading {
            role = Role::Reader;
        }
        let is_known_reader =
            is_reading || self.listing.tool(&name).and_then(Tool::read_only_hint) == Some(true);
        let guesses = match self.listing.tool(&name).filter(|_| is_generated) {
            Some(tool) => self
                .guesser(tool, simplest)
                .calls(&[&self.known.offers[..], &self.known.existing].concat()),
            None => vec![Overlay::new()],
        };
        let (mut best, mut refusal, mut successes) = (None, None, 0);
        for (index, overlay) in guesses.into_iter().take(GUESSES_MAX).enumerate() {
            let has_reached_api =
                self.catalogue.is_large && self.known.survey.guesses.contains_key(&name);
            if has_reached_api && index >= GUESSES_AT_API_MAX {
                break;
            }
            let call = apply(&overlay, simplest);
            let is_linked = !Link::all_in(&call).is_empty();
            if is_known_reader {
                match self.perform_with_sources(&call).await {
                    Ok(mut all) => {
                        best = all.pop().map(|exchange| (overlay, call, exchange, Vec::new()));
                    }
                    Err(RequestError::Refused(_, why)) => {
                        refusal = refusal.or(Some(why));
                        continue;
                    }
                    Err(RequestError::Unanswered(why)) => refusal = Some(why),
                }
                break;
            }
            // Most guesses are refused, which shows without any read.
            if is_linked
                && (index > 0 || role == Role::Reader)
                && let Err(RequestError::Refused(_, why)) = self.perform_with_sources(&call).await
            {
                refusal = refusal.or(Some(why));
                continue;
            }
            // A deletion shows in the reads of its record.
            let is_new = successes < 2 && !(is_linked && role == Role::Deleter);
            let new_readers = (is_new || !self.known.survey.shows_state()).then_some(Role::Reader);
            let mut result = self.observe(&call, role, new_readers).await;
            if let Ok((exchange, changes)) = &mut result {
                self.confirm(&call, role, exchange, changes).await;
            }
            let is_idle = result.as_ref().is_ok_and(|(exchange, changes)| {
                changes.is_empty() && !self.has_written_outside(exchange.id)
            });
            if is_idle && role != Role::Reader && successes < 2 && self.needs_unknown_readers() {
                result = self.observe(&call, role, Some(Role::Unknown)).await.or(result);
                if let Ok((_, changes)) = &mut result {
                    // Some of those tools are writers, which have changed the known reads.
                    changes.retain(|change| self.role(&change.sent.tool) == Role::Unknown);
                }
            }
            match result {
                Ok((exchange, changes)) => {
                    let is_final = !changes.is_empty()
                        || role == Role::Reader
                        || self.has_written_outside(exchange.id);
                    if is_final || best.is_none() {
                        best = Some((overlay, call, exchange, changes));
                    }
                    successes += 1;
                    let limit =
                        if role == Role::Deleter { IDLE_GUESSES_MAX } else { IDLE_GUESSES_MAX / 2 };
                    if is_final || successes == limit {
                        break;
                    }
                }
                Err(RequestError::Refused(_, why)) => refusal = refusal.or(Some(why)),
                // Each further attempt would cost a timeout and a new connection.
                Err(RequestError::Unanswered(why)) => {
                    refusal = Some(why);
                    break;
                }
            }
        }
        let Some((overlay, call, exchange, changes)) = best else {
            self.known.survey.refusals.insert(name, (role, refusal.unwrap_or_default()));
            return;
        };
        self.known.survey.refusals.remove(&name);
        self.add_usage(call, role, is_generated.then_some(overlay), &exchange, changes).await;
    }

    async fn add_usage(
        &mut self,
        call: Call,
        role: Role,
        overlay: Option<Overlay>,
        exchange: &Exchange,
        changes: Vec<Change>,
    ) {
        let mut usage = Usage {
            call,
            role,
            overlay,
            outside_writes: BTreeSet::new(),
            repeated_writes: BTreeSet::new(),
            is_deferred: false,
            contender: None,
            key_argument: None,
            variations: Vec::new(),
            shown_by: changes.iter().map(|change| change.sent.tool.clone()).collect(),
            shows_own_string: changes.iter().any(|change| {
                !change.needs_response
                    && CallId::mentioned_in(&change.after.text).contains(&exchange.id)
            }),
            repeat: self.repeat(exchange, &changes).await,
        };
        if !matches!(role, Role::Reader | Role::Deleter) {
            self.known.offers.extend(Offer::of_exchange(exchange));
        }
        self.adopt_reads(&usage.call.tool, changes);
        self.vary(&mut usage).await;
        self.known.survey.usages.push(usage);
    }

    /// Drops the changes that a timer or an expiry may have caused, unless another call repeats them.
    async fn confirm(
        &mut self,
        planned: &Call,
        role: Role,
        exchange: &Exchange,
        changes: &mut Vec<Change>,
    ) {
        let is_related = |change: &Change| {
            change.planned != change.sent
                || CallId::mentioned_in(&change.after.text).contains(&exchange.id)
        };
        // A call with constant arguments may have nothing left to change.
        let is_doubtful =
            role == Role::Reader || *planned != exchange.call && !changes.iter().any(is_related);
        if is_doubtful && !changes.is_empty() {
            let readers = changes.iter().filter_map(|change| self.listing.tool(&change.sent.tool));
            let unknown = readers.map(Tool::role).find(|role| *role == Role::Unknown);
            if let Ok((_, again)) = self.observe(planned, role, unknown).await {
                changes.retain(|change| again.iter().any(|other| other.planned == change.planned));
            }
        }
    }

    /// Whether the tools that are known to read are too few to rely on.
    fn needs_unknown_readers(&self) -> bool {
        let mut readers = self.known.survey.usages.iter().flat_map(|usage| &usage.shown_by);
        !self.known.survey.shows_state()
            || readers.any(|name| {
                self.listing.tool(name).is_some_and(|tool| tool.role() == Role::Unknown)
            })
    }

    /// Tries other generated arguments, which also shows more responses to `own-answer`.
    async fn vary(&mut self, usage: &mut Usage) {
        let Some(overlay) = &usage.overlay else { return };
        for sample in
            self.catalogue.samples.get(&usage.call.tool).cloned().into_iter().flatten().skip(1)
        {
            let call = apply(overlay, &sample);
            if call != usage.call && !usage.variations.contains(&call) {
                match self.perform_with_sources(&call).await {
                    Ok(_) => usage.variations.push(call),
                    Err(RequestError::Refused(..)) => {}
                    Err(RequestError::Unanswered(_)) => return,
                }
            }
        }
    }

    /// Keeps the global reads, and the few linked ones that show most.
    fn adopt_reads(&mut self, tool: &str, changes: Vec<Change>) {
        let (mut own, others): (Vec<_>, Vec<_>) =
            changes.into_iter().partition(|change| change.is_own);
        for Change { planned, .. } in others {
            if Link::all_in(&planned).is_empty()
                && !self.known.survey.global_reads.contains(&planned)
            {
                self.known.survey.global_reads.push(planned);
            }
        }
        // File times and the like change in more ways than the contents do.
        let rank = |change: &Change| {
            let text = &change.after.text;
            (change.after.has_failed, !CallId::is_any_in(text) && words::clock_colons(text) > 1)
        };
        let best = own.iter().map(rank).min();
        own.retain(|change| Some(rank(change)) == best);
        own.sort_by_key(|change| !CallId::is_any_in(&change.after.text));
        let reads = self.known.survey.linked_reads.entry(tool.into()).or_default();
        for Change { planned, .. } in own.into_iter().take(LINKED_READS_MAX) {
            if !reads.contains(&planned) {
                reads.push(planned);
            }
        }
    }
}
