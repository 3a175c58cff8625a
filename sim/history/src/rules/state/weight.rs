//! Decides whether a difference in the state is direct evidence.
//!
//! A name may turn a failure into a doubt. It never makes a run pass.

use std::collections::BTreeSet;

use holdover_standin::words;

use super::{Circumstances, StateBreach, StateViolation, repetition};
use crate::baseline::Baseline;
use crate::comparison::replace_words;
use crate::diff::gaps::is_chosen;
use crate::diff::quotes::may_be_id;
use crate::history::History;
use crate::operation::{HostKind, Operation};
use crate::rows::suggests_log;
use crate::rules::inputs::ChangedInputs;
use crate::rules::superseded::Versions;
use crate::state::writes::Writes;
use crate::state::{
    CollectionId, Difference, FieldDifference, PRESENCE, SIZE, Source, State, Value,
};
use crate::text::{Words, has_digit};

/// The words in the names of values that describe how work was done.
const BOOKKEEPING: &str = "attempt attempts tries retry retries deliveries version revision rev etag epoch generation fence \
    fencing token lease seq sequence offset cursor duration elapsed latency took ms age uptime ttl worker leader pid host \
    hostname stat stats metrics requests hits misses cached errors failures restarts boots";

/// How grave a difference is.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Weight {
    /// See [`Doubt::Recorded`](crate::rules::Doubt::Recorded).
    Recorded,
    Doubt,
    Failure,
}

pub(crate) fn is_bookkeeping(path: &str) -> bool {
    words::has_any(path.rsplit('.').next().unwrap_or_default(), BOOKKEEPING)
}

fn keys_of(fields: &[FieldDifference]) -> BTreeSet<&[u8]> {
    fields.iter().flat_map(FieldDifference::values).map(|value| value.record.as_bytes()).collect()
}

/// What is known about a run and one reference.
pub(super) struct Scale<'a> {
    pub(super) run: &'a History,
    pub(super) reference: &'a History,
    pub(super) states: [&'a State; 2],
    pub(super) baseline: &'a Baseline,
    pub(super) circumstances: Circumstances,
    pub(super) writes: &'a Writes,
    /// The words that the run's clients have sent.
    pub(super) sent: Words,
    pub(super) inputs: ChangedInputs,
}

impl Scale<'_> {
    pub(super) fn weigh(&self, mut difference: Difference) -> StateViolation {
        let Difference { id, fields, is_torn, .. } = &mut difference;
        fields.sort_by_cached_key(|field| {
            (std::cmp::Reverse(self.of_field(id, field)), field.path != PRESENCE)
        });
        let is_error = |value: &Value| value.number().is_some_and(|status| status >= 500.0);
        let is_graphql_error = |field: &FieldDifference| {
            id.source == Source::Read && field.path == "errors[].message" && field.usual.is_empty()
        };
        let (breach, weight) = if *is_torn {
            (StateBreach::Torn, Weight::Failure)
        } else if fields[0].path == PRESENCE && fields[0].own.iter().any(is_error)
            || fields.iter().any(is_graphql_error)
        {
            (StateBreach::Unreadable, Weight::Doubt)
        } else if fields.iter().all(|field| field.usual.is_empty()) {
            self.of_additions(id, fields)
        } else {
            (self.breach(id, &fields[0]), self.of_field(id, &fields[0]))
        };
        let write = match breach {
            StateBreach::Repeated => self.writes.repeated,
            StateBreach::Unfinished => self.writes.lacking,
            _ => None,
        };
        let weight = weight.min(self.limit(&difference));
        StateViolation { difference, breach, weight, write }
    }

    fn breach(&self, id: &CollectionId, field: &FieldDifference) -> StateBreach {
        let is_missing_file = id.source == Source::File && field.path == PRESENCE;
        let is_amount = field.path != PRESENCE && field.numbers().is_some();
        if self.circumstances.is_race {
            StateBreach::Wrong
        } else if self.writes.lacking.is_some() || is_missing_file {
            StateBreach::Unfinished
        } else if self.writes.repeated.is_some() && is_amount {
            StateBreach::Repeated
        } else {
            StateBreach::Wrong
        }
    }

    fn is_from_client(&self, value: &Value) -> bool {
        let mut words = words::tokens(&value.timeless).peekable();
        words.peek().is_some() && words.all(|word| self.sent.contains(word))
    }

    fn mentions_client(&self, value: &Value) -> bool {
        words::tokens(&value.timeless).any(|word| word.len() > 1 && self.sent.contains(word))
    }

    /// Whether a client writes one of these keys, by itself or through the handler of its request.
    fn is_written_by_request(&self, fields: &[FieldDifference]) -> bool {
        let keys = keys_of(fields);
        [self.run, self.reference].into_iter().any(|history| {
            let requests = history.requests.iter().map(|request| &history.operations[request.call]);
            let calls =
                requests.flat_map(|request| history.handling(request).into_iter().chain([request]));
            calls
                .filter(|call| call.writes)
                .flat_map(Operation::sent_lines)
                .any(|line| keys.contains(line))
        })
    }

    /// Whether the reference writes one of these keys. A script also names the keys that it needs only after a failure.
    fn is_passed_through(&self, fields: &[FieldDifference]) -> bool {
        let keys = keys_of(fields);
        let commands = self.reference.operations.iter().filter(|call| {
            let is_script = call.request.as_ref().is_none_or(|request| request.target.is_empty());
            call.writes && !call.is_idle && !is_script
        });
        commands.flat_map(Operation::sent_lines).any(|line| keys.contains(line))
    }

    /// Whether a field has what a client had sent before the value that it should have.
    fn is_stale(&self, field: &FieldDifference) -> bool {
        let ([own], [usual]) = (&field.own[..], &field.usual[..]) else { return false };
        let [own, usual] =
            [own, usual].map(|value| words::tokens(&value.timeless).map(Into::into).collect());
        let versions = Versions { own, usual, is_about_record: &|_, _| true };
        versions.newer_request(self.run, self.reference).is_some()
    }

    /// Whether each value of a field differs only as the answer of a source does.
    fn is_input(&self, field: &FieldDifference) -> bool {
        field.own.iter().all(|own| {
            field.usual.iter().any(|usual| self.inputs.explain(&own.timeless, &usual.timeless))
        })
    }

    /// Whether an answer, or a key that was written as often as usual, has the id to which a gap has moved a row.
    fn may_quote_row(&self, id: &CollectionId, field: &FieldDifference) -> bool {
        let write_count = |history: &History, values: &[Value]| -> usize {
            values.iter().map(|value| history.writers_of_key(&value.record).len()).sum()
        };
        let is_written_as_usual = || {
            let count = write_count(self.run, &field.own);
            count > 0 && count == write_count(self.reference, &field.usual)
        };
        field.has_moved_ids && (id.source == Source::Read || is_written_as_usual())
    }

    /// The weight of a field, in a collection that has lost or changed some value.
    fn of_field(&self, id: &CollectionId, field: &FieldDifference) -> Weight {
        let name = id.name_of(&field.path);
        let is_changed = field.own.len() == field.usual.len();
        let is_amount = field.path != PRESENCE && field.numbers().is_some();
        let is_of_client = field.values().any(|value| self.mentions_client(value));
        let is_sum = is_amount && !field.values().all(|value| self.is_from_client(value));
        let is_page_text = field.path.starts_with('<');
        let is_number_in_text = is_changed && {
            let [own, usual] = [&field.own, &field.usual].map(|side| {
                side.iter().map(|value| replace_words(&value.text, has_digit)).collect::<Words>()
            });
            own == usual
        };
        let doubts = [
            is_bookkeeping(name),
            field.path == SIZE,
            is_changed && self.is_input(field),
            may_be_id(name)
                && is_changed
                && !is_chosen(field, self.run)
                && field.values().all(|value| !value.is_empty()),
            self.may_quote_row(id, field),
            // The references do not show whether it is random.
            is_changed
                && !is_amount
                && !is_of_client
                && self.baseline.layout.precision(id, &field.path).is_none(),
            // It may be a remark on an earlier attempt.
            field.usual.iter().all(Value::is_empty)
                && !is_of_client
                && self.writes.lacking.is_none(),
            field.usual.is_empty() && !field.is_copy,
            is_page_text && !is_of_client && !is_number_in_text,
            self.writes.may_be_reordered
                && !self.circumstances.is_race
                && !(is_sum && (self.writes.lacking.is_none() || self.writes.repeated.is_some()))
                && !self.is_stale(field),
            self.circumstances.has_clock_step && !is_sum,
        ];
        if doubts.contains(&true) { Weight::Doubt } else { Weight::Failure }
    }

    /// The result for a collection that has everything of the reference, and more.
    fn of_additions(&self, id: &CollectionId, fields: &[FieldDifference]) -> (StateBreach, Weight) {
        let Circumstances { is_race, counts_once, .. } = self.circumstances;
        let is_copy = fields.iter().any(|field| field.is_copy)
            && fields.iter().all(|field| {
                field.is_copy || may_be_id(&field.path) || is_bookkeeping(&field.path)
            });
        let has_record = fields.iter().any(|field| field.path == PRESENCE);
        let has_item = fields.iter().any(|field| field.path.contains("[]"));
        let is_of_client =
            fields.iter().flat_map(|field| &field.own).any(|value| self.mentions_client(value));
        let list =
            |field: &FieldDifference| field.path.split("[]").next().unwrap_or_default().to_owned();
        let may_be_log = suggests_log(id.local(&id.pattern))
            || fields.iter().all(|field| suggests_log(&list(field)));
        let is_known = self.states[1].collections.contains_key(id);
        let is_rest = self.run.has_failed_attempt() && !(is_copy && counts_once);
        // A job is still in the queue into which its request has put it, or in a list through which it passes without faults.
        if id.source == Source::Key
            && has_item
            && !is_known
            && !is_rest
            && !is_race
            && self.writes.lacking.is_some()
            && (self.is_written_by_request(fields)
                || is_of_client && self.is_passed_through(fields))
        {
            return (StateBreach::Unfinished, Weight::Failure);
        }
        let weight = match id.source {
            Source::File if has_record && is_copy => self.of_copy(id, fields),
            Source::File if has_record => Weight::Recorded,
            Source::Key if has_record && is_rest && is_copy => {
                let weight = self.of_copy(id, fields);
                if may_be_log { weight.min(Weight::Doubt) } else { weight }
            }
            Source::Key if has_record && (is_rest || !is_known && !is_of_client) => {
                Weight::Recorded
            }
            Source::Key | Source::File if !has_record && !has_item => Weight::Recorded,
            // The reader of a journal may skip its repeated lines.
            Source::File if fields[0].path.starts_with("lines") => Weight::Doubt,
            _ if may_be_log || !is_of_client && id.source != Source::Read => Weight::Doubt,
            _ if is_copy || is_race && is_known && is_of_client => Weight::Failure,
            _ => Weight::Doubt,
        };
        (if is_copy && !is_race { StateBreach::Repeated } else { StateBreach::Wrong }, weight)
    }

    /// The weight of a second, whole copy of a key or a file, which a failed attempt may have left.
    fn of_copy(&self, id: &CollectionId, fields: &[FieldDifference]) -> Weight {
        let weights = repetition::all(self.run).into_iter().map(|request| {
            let values = fields.iter().flat_map(|field| &field.own);
            let mut words = values.flat_map(|value| words::tokens(&value.timeless));
            let has_its_data = words.any(|word| word.len() > 1 && request.words.contains(word));
            match (id.source, request.is_served_twice) {
                (Source::Key, true) if has_its_data => Weight::Failure,
                // A server may store an upload before it looks at the key, and never refer to it.
                (_, true) => Weight::Doubt,
                (Source::Key, false) if has_its_data => Weight::Doubt,
                (_, false) => Weight::Recorded,
            }
        });
        weights.max().unwrap_or(Weight::Recorded)
    }

    /// Whether a read is now answered as it is without credentials. Either the session or its data is gone.
    fn may_be_logged_out(&self, id: &CollectionId) -> bool {
        let is_public = |state: &State| state.collections.get(id)?.is_public;
        let model =
            self.baseline.runs.first().and_then(|run| run.state.as_ref()?.repeated.as_deref());
        is_public(self.states[0]) == Some(true) && model.and_then(is_public) == Some(false)
    }

    /// The most that a collection can weigh. Any but a read's may be a server's own business.
    fn limit(&self, difference: &Difference) -> Weight {
        let id = &difference.id;
        let collections = || self.states.iter().filter_map(|state| state.collections.get(id));
        let is_of_client =
            || collections().flat_map(|own| own.words(id)).any(|word| self.sent.contains(word));
        let calls = || self.run.operations.iter();
        let is_certain = match id.source {
            Source::Read if self.may_be_logged_out(id) => false,
            // A count in a server's memory starts again with its process.
            Source::Read => {
                let is_reset = |field: &FieldDifference| {
                    field.path != PRESENCE
                        && field
                            .numbers()
                            .is_some_and(|pairs| pairs.iter().all(|[own, usual]| own < usual))
                        && !field.usual.iter().any(|value| self.mentions_client(value))
                };
                let mut servers = calls()
                    .filter_map(|call| call.peer.as_ref())
                    .filter(|peer| peer.role == id.role);
                !(difference.fields.iter().all(is_reset)
                    && collections().all(|one| one.origins.is_empty())
                    && servers.any(|server| self.run.has_stopped(&server.name, [0, u64::MAX])))
            }
            Source::Key => {
                is_of_client()
                    || self.circumstances.is_race
                    || self.is_written_by_request(&difference.fields)
            }
            Source::File => {
                // A server that only other servers call, such as a broker, repairs the files of its own format.
                let is_called_by = |kind: HostKind| {
                    calls().any(|call| {
                        call.host.kind == kind
                            && call.peer.as_ref().is_some_and(|peer| peer.role == id.role)
                    })
                };
                if is_called_by(HostKind::Server)
                    && !is_called_by(HostKind::Client)
                    && !is_of_client()
                {
                    return Weight::Recorded;
                }
                let has_replicas = self.run.replicas.iter().any(|name| name.starts_with(&*id.role));
                let is_missing = difference.fields[0].path == PRESENCE;
                difference.is_torn || is_missing || is_of_client() && !has_replicas
            }
        };
        if is_certain { Weight::Failure } else { Weight::Doubt }
    }
}
