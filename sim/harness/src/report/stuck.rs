//! The state of each host at a liveness failure: the request, lock or poll that it is stuck on.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use super::locks::{self, Session};
use super::race::{call_with_outcome, code, list};
use crate::count::counted;
use crate::rule::Broken;
use crate::run::Run;
use crate::trace::conversation::{Conversation, POLLS_MIN, duration, effect_ns};
use crate::wire::{Boundary, Call, ConnectionId};
use crate::world::guest::SourceLine;
use crate::world::{HalfOpen, HostStatus, World, nanoseconds};

/// The most hosts described.
const HOSTS_MAX: usize = 6;

/// The most requests, polls, locks or source lines per host.
const DETAILS_MAX: usize = 2;

/// A request or transaction that is younger than this is merely in progress.
const AGE_NS_MIN: u64 = 1_000_000_000;

/// The world at the end of a run that did not settle.
pub(super) struct Standstill<'a> {
    conversation: &'a Conversation,
    now_ns: u64,
    hosts: Vec<HostStatus>,
    lines: BTreeMap<String, Vec<SourceLine>>,
    /// The sessions of each PostgreSQL server that has answered.
    sessions: BTreeMap<&'a str, Vec<Session>>,
}

impl<'a> Standstill<'a> {
    /// The world continues for a moment if it has a PostgreSQL server.
    pub(super) fn inspect(world: &mut World, conversation: &'a Conversation) -> Self {
        let (calls, hosts) = (&conversation.calls, world.host_statuses());
        let is_database =
            |host: &String| calls.iter().any(|call| *call.server == *host && call.is_to_database());
        let programs = world.guests().into_iter().filter(|host| !is_database(host));
        let lines = programs
            .map(|host| (world.source_lines(&host), host))
            .map(|(lines, host)| (host, lines))
            .collect();
        let now_ns = nanoseconds(world.now());
        let mut standstill = Self { conversation, now_ns, hosts, lines, sessions: BTreeMap::new() };
        let startups = calls.iter().filter(|call| {
            call.starts_session() && standstill.is_open(&call.server, call.connection)
        });
        let startups: BTreeMap<_, _> = startups.map(|call| (&*call.server, call)).collect();
        for (server, startup) in startups {
            standstill
                .sessions
                .extend(locks::sessions(world, startup).map(|sessions| (server, sessions)));
        }
        standstill
    }

    /// One line per host, and one per rule that is open besides the broken one.
    pub(super) fn describe(&self, run: &Run, open_rules: &[Broken]) -> Vec<String> {
        let described = self.hosts.iter().filter_map(|host| {
            let is_client =
                run.hosts.iter().any(|facts| facts.name == host.name && facts.is_client);
            let blocked =
                [self.unanswered(host), self.held_locks(host), self.half_open(host)].concat();
            let is_blocked = !blocked.is_empty();
            let facts =
                [blocked, self.polls(host), restarts(host, is_client), self.code(host)].concat();
            let line = format!("{} {}.", host.name, facts.join("; it "));
            (!facts.is_empty()).then_some((is_blocked, is_client, line))
        });
        let mut described: Vec<_> = described.collect();
        described.sort_by_key(|(is_blocked, is_client, _)| Reverse((*is_blocked, *is_client)));
        let more = described.len().saturating_sub(HOSTS_MAX);
        let mut lines: Vec<_> =
            described.into_iter().take(HOSTS_MAX).map(|(.., line)| line).collect();
        lines.extend((more > 0).then(|| format!("Not listed: {}.", counted(more, "more host"))));
        let broken = run.finding.as_ref().map(crate::run::Finding::class);
        let others = open_rules.iter().filter(|open| Some(&*open.rule) != broken).take(DETAILS_MAX);
        lines.extend(
            others.map(|open| format!("The rule `{}` is open: {}.", open.rule, open.explanation)),
        );
        lines
    }

    fn is_open(&self, host: &str, connection: ConnectionId) -> bool {
        let mut hosts = self.hosts.iter().filter(|status| status.name == host);
        hosts.any(|status| status.connections.iter().any(|open| open.id == connection))
    }

    fn age_ns(&self, call: &Call) -> u64 {
        self.now_ns.saturating_sub(call.sent_ns)
    }

    /// The oldest unanswered call on each of a host's open connections.
    fn waiting_calls(&self, host: &HostStatus) -> impl Iterator<Item = &'a Call> {
        let mut connections: BTreeSet<_> = host.connections.iter().map(|open| open.id).collect();
        let mut is_overdue = move |(index, call): &(usize, &Call)| {
            let open = host.connections.iter().find(|open| open.id == call.connection);
            let is_hopeless = open.is_some_and(|open| open.half_open.is_some());
            *call.client == host.name
                && call.expects_response
                && call.received.is_none()
                && self.age_ns(call) >= AGE_NS_MIN
                && (is_hopeless || !self.conversation.is_routine_wait(*index))
                && connections.remove(&call.connection)
        };
        self.conversation
            .calls
            .iter()
            .enumerate()
            .filter(move |call| is_overdue(call))
            .map(|(_, call)| call)
    }

    fn unanswered(&self, host: &HostStatus) -> Vec<String> {
        let describe = |call: &Call| {
            let open = host.connections.iter().find(|open| open.id == call.connection);
            let cause = match open.and_then(|open| open.half_open) {
                Some(reason) => {
                    format!(", on a half-open connection that {}", cause(reason, &call.server))
                }
                None => self
                    .blockers(call)
                    .map_or_else(String::new, |hosts| format!(", behind a lock of {hosts}")),
            };
            let (age, Call { server, name, .. }) = (duration(self.age_ns(call)), call);
            format!("has waited {age} for {server} to answer `{name}`{cause}")
        };
        self.waiting_calls(host).take(DETAILS_MAX).map(describe).collect()
    }

    /// The hosts whose sessions block a statement.
    fn blockers(&self, call: &Call) -> Option<String> {
        let sessions = self.sessions.get(&*call.server)?;
        let own = sessions.iter().find(|session| session.client == call.connection.0)?;
        let blocking = sessions.iter().filter(|session| own.blockers.contains(&session.pid));
        let hosts =
            blocking.filter_map(|session| Some(&*self.last_call(&call.server, session)?.1.client));
        Some(list(hosts.collect::<BTreeSet<_>>())).filter(|hosts| !hosts.is_empty())
    }

    fn last_call(&self, server: &str, session: &Session) -> Option<(usize, &'a Call)> {
        let mut calls = self.conversation.calls.iter().enumerate();
        calls.rfind(|(_, call)| *call.server == *server && call.connection.0 == session.client)
    }

    /// The locks that a server holds for its clients. If it could not be asked, its open transactions.
    fn held_locks(&self, server: &HostStatus) -> Vec<String> {
        let calls = &self.conversation.calls;
        let holder = |index: usize, what: String| {
            let open = server.connections.iter().find(|open| open.id == calls[index].connection);
            let state = if open?.half_open.is_some() { "half-open " } else { "" };
            let (age, last) =
                (duration(self.age_ns(&calls[index])), call_with_outcome(self.conversation, index));
            Some(format!(
                "{what} for {}, whose {state}connection last sent {last} {age} ago",
                calls[index].client
            ))
        };
        if let Some(sessions) = self.sessions.get(&*server.name) {
            let holders = sessions
                .iter()
                .filter(|session| !session.locks.is_empty() && session.blockers.is_empty());
            let holders = holders.filter_map(|session| {
                holder(self.last_call(&server.name, session)?.0, format!("holds {}", session.locks))
            });
            return holders.take(DETAILS_MAX).collect();
        }
        let is_left_open = |index: &usize| {
            let (call, transaction) = (&calls[*index], self.conversation.transaction(*index));
            *call.server == server.name
                && transaction.last() == Some(index)
                && calls[transaction[0]].request.boundary == Some(Boundary::Begin)
                && matches!(call.request.boundary, None | Some(Boundary::Begin))
                && call.response.is_some()
                && self.age_ns(call) >= AGE_NS_MIN
        };
        let open = (0..calls.len()).filter(is_left_open);
        open.filter_map(|index| holder(index, "keeps a transaction open".into()))
            .take(DETAILS_MAX)
            .collect()
    }

    /// The half-open connections on which the host has no unanswered request.
    fn half_open(&self, host: &HostStatus) -> Vec<String> {
        let waiting: Vec<_> = self.waiting_calls(host).map(|call| call.connection).collect();
        let mut counts = BTreeMap::<_, usize>::new();
        for open in host.connections.iter().filter(|open| !waiting.contains(&open.id)) {
            if let Some(reason) = open.half_open {
                *counts.entry((&open.peer, reason)).or_default() += 1;
            }
        }
        let describe = |((peer, reason), count): ((&String, _), _)| {
            format!(
                "has {} with {peer} that {}",
                counted(count, "half-open connection"),
                cause(reason, peer)
            )
        };
        counts.into_iter().take(DETAILS_MAX).map(describe).collect()
    }

    /// The series of equal calls that last until the end, the longest first.
    fn polls(&self, host: &HostStatus) -> Vec<String> {
        let conversation = self.conversation;
        let polls = conversation.calls.iter().enumerate().filter_map(|(index, call)| {
            let (count, last_ns) = conversation.count(index)?;
            let period_ns = last_ns.saturating_sub(effect_ns(call)) / (count as u64 - 1);
            let is_current = self.now_ns.saturating_sub(last_ns) <= 4 * period_ns + AGE_NS_MIN;
            let has_failed = conversation.has_failed(index);
            let is_work = has_failed || call.request.is_work();
            (*call.client == host.name && count >= POLLS_MIN && is_current && is_work)
                .then_some((has_failed, count, index, period_ns))
        });
        let mut polls: Vec<_> = polls.collect();
        polls.sort_by_key(|(has_failed, count, ..)| Reverse((*has_failed, *count)));
        let describe = |(_, count, index, period_ns)| {
            let (poll, server) =
                (call_with_outcome(conversation, index), &conversation.calls[index].server);
            format!("has sent {poll} to {server} {count} times, every {}", duration(period_ns))
        };
        polls.into_iter().take(DETAILS_MAX).map(describe).collect()
    }

    fn code(&self, host: &HostStatus) -> Vec<String> {
        let lines = self.lines.get(&host.name).into_iter().flatten().take(DETAILS_MAX);
        let lines: Vec<_> = lines.map(code).collect();
        Vec::from_iter((!lines.is_empty()).then(|| format!("is at {}", lines.join(" and "))))
    }
}

fn restarts(host: &HostStatus, is_client: bool) -> Vec<String> {
    let restarts = usize::try_from(host.starts.saturating_sub(1)).unwrap_or(usize::MAX);
    let status =
        host.failed_status.map(|status| format!(", most recently after exit status {status}"));
    let facts = [
        (restarts > 0).then(|| {
            format!(
                "has restarted {}{}",
                if restarts == 1 { "once".into() } else { counted(restarts, "time") },
                status.unwrap_or_default()
            )
        }),
        (host.is_down && !is_client).then(|| "is down".into()),
    ];
    facts.into_iter().flatten().collect()
}

fn cause(reason: HalfOpen, peer: &str) -> String {
    match reason {
        HalfOpen::Forgotten => "a NAT has forgotten".into(),
        _ => format!("{peer} no longer knows"),
    }
}
