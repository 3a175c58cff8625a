//! The requests of the clients, and which of two runs correspond.

use std::cell::LazyCell;
use std::sync::Arc;

use holdover_standin::words;
use holdover_wire::Request;

use super::message::Message;
use crate::text::{Words, has_digit};

/// An HTTP/1 request of a client to a server, with its credentials in clear.
#[derive(Clone)]
pub struct Exchange {
    /// Its index among the run's operations.
    pub call: usize,
    pub client: Arc<str>,
    /// The server's role, and its name with the port.
    pub role: Arc<str>,
    pub address: String,
    pub label: Arc<Request>,
    pub request: Message,
    /// The response that the server sent, whether or not it arrived.
    pub response: Option<Message>,
    /// Whether the client has received a response, other than a server's error.
    pub is_settled: bool,
    /// Whether holdover has sent it again for its client.
    pub is_retry: bool,
}

impl Exchange {
    pub(super) fn success(&self) -> Option<&Message> {
        self.response.as_ref().filter(|response| response.head.status < 400)
    }

    fn shares_site(&self, other: &Self) -> bool {
        (&self.client, &self.role, &self.label) == (&other.client, &other.role, &other.label)
    }

    pub(super) fn repeats(&self, other: &Self) -> bool {
        self.shares_site(other)
            && self.request.head.target == other.request.head.target
            && self.request.body == other.request.body
    }

    /// The number of words that only one of two requests has, apart from ids. `None` unless they share their site.
    fn distance(&self, other: &Self) -> Option<usize> {
        self.shares_site(other).then(|| {
            (&self.words() ^ &other.words()).iter().filter(|word| !has_digit(word)).count()
        })
    }

    fn words(&self) -> Words {
        let body = String::from_utf8_lossy(&self.request.body);
        words::tokens(&self.request.head.target)
            .chain(words::tokens(&body))
            .map(Into::into)
            .collect()
    }
}

/// For each exchange of the `model`, the index of the same one in a run, if that has sent it.
///
/// A run may skip requests, repeat them and poll more often. So a write matches the one at its site that shares the most words,
/// and a read matches by its place among the distinct reads that follow the same write.
pub(super) fn counterparts(model: &[Exchange], own: &[Exchange]) -> Vec<Option<usize>> {
    let mut found = vec![None; model.len()];
    let words: Vec<_> = model.iter().map(Exchange::words).collect();
    let mut latest = 0;
    for (index, write) in own.iter().enumerate().filter(|(_, one)| one.label.writes) {
        let previous = previous_write(own, index);
        let is_first_attempt = |first: usize| {
            (write.is_retry || previous == Some(first))
                && !own[first].is_settled
                && write.repeats(&own[first])
        };
        let free: Vec<_> = (0..model.len())
            .filter(|at| found[*at].is_none() && model[*at].shares_site(write))
            .collect();
        // The next test may start with the request at which the last one has failed. Only what follows shows that.
        let next = LazyCell::new(|| next_other_write(own, index));
        let distance = |at: usize| {
            let both = next.zip(next_other_write(model, at));
            both.and_then(|(own, usual)| own.distance(usual)).unwrap_or(usize::MAX)
        };
        let starts_anew = |at: usize| {
            if write.is_retry || next.is_none() {
                return false;
            }
            let own = distance(at);
            own > 0 && free.iter().any(|other| distance(*other) < own)
        };
        let repeated = found.iter_mut().enumerate().find_map(|(at, first)| {
            first.as_mut().filter(|first| is_first_attempt(**first) && !starts_anew(at))
        });
        if let Some(first) = repeated {
            if write.success().is_some() || own[*first].success().is_none() {
                *first = index;
            }
            continue;
        }
        let own_words = write.words();
        let best = free
            .into_iter()
            .min_by_key(|at| (words[*at].symmetric_difference(&own_words).count(), *at < latest));
        if let Some(best) = best.filter(|_| !write.is_retry) {
            found[best] = Some(index);
            latest = best;
        }
    }
    let own_reads = distinct_reads(own);
    for (write, read) in distinct_reads(model) {
        let Some(write) = write.map_or(Some(None), |write| found[write].map(Some)) else {
            continue;
        };
        let alike = own_reads.iter().find(|(own_write, index)| {
            *own_write == write
                && own[*index].shares_site(&model[read])
                && !found.contains(&Some(*index))
        });
        found[read] = alike.map(|(_, index)| *index);
    }
    found
}

/// The next write of an exchange's client that does not repeat it.
fn next_other_write(all: &[Exchange], index: usize) -> Option<&Exchange> {
    let own = &all[index];
    all[index..]
        .iter()
        .find(|other| other.label.writes && other.client == own.client && !other.repeats(own))
}

fn previous_write(all: &[Exchange], index: usize) -> Option<usize> {
    all[..index].iter().rposition(|other| other.label.writes && other.client == all[index].client)
}

/// The index of each read that is no repetition, after that of the write before it.
fn distinct_reads(all: &[Exchange]) -> Vec<(Option<usize>, usize)> {
    let mut reads = Vec::<(Option<usize>, usize)>::new();
    for (index, read) in all.iter().enumerate().filter(|(_, one)| !one.label.writes) {
        let write = previous_write(all, index);
        if !reads.iter().any(|(other, first)| *other == write && read.repeats(&all[*first])) {
            reads.push((write, index));
        }
    }
    reads
}
