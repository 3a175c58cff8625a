//! Ranking of a run's entries by how much they explain.
//!
//! The evidence, the nearest faults and their episodes come first. Any other entry earns points for
//! writing, for naming a value of the evidence, and for happening during a fault. Distance in time breaks
//! ties.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;

use super::episode::distance_ns;
use super::noise::{Purpose, Speaker};
use super::routine::Habit;
use super::series::{has_effect, has_same_outcome};
use super::{Conversation, effect_ns};
use crate::rule::clues::{Clues, essential};
use crate::run::{Finding, Run, is_inspector};
use crate::stand_in::DefaultRule;
use crate::stand_in::sender::call_of;

/// The score of an entry that every report shows.
const ESSENTIAL: i32 = 100;

/// The score of an entry that precedes all that only have points.
const IMPORTANT: i32 = 50;

/// A series of this many calls is a poll.
pub(crate) const POLLS_MIN: usize = 3;

/// The most lines of output per host.
const OUTPUT_LINES_MAX: usize = 8;

/// The most downtimes per host: the last ones.
const DOWNTIMES_MAX: usize = 2;

/// A row of a timeline, by its index among its kind.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) enum Entry {
    Call(usize),
    Fault(usize),
    Output(usize),
    Event(usize),
    /// The start of a downtime.
    Exit(usize),
    /// The end of a downtime.
    Restart(usize),
}

impl Entry {
    pub(crate) fn call(self) -> Option<usize> {
        if let Self::Call(index) = self { Some(index) } else { None }
    }
}

pub(crate) struct Ranked {
    pub(crate) entry: Entry,
    pub(crate) is_essential: bool,
    /// The number of equal events or lines that it stands for, and the time of the last one.
    pub(crate) count: Option<(usize, u64)>,
}

/// The scores that are being collected.
struct Ranking<'a> {
    conversation: &'a Conversation,
    run: &'a Run,
    clues: &'a Clues,
    /// The periods of the nearest faults, and the instants of the evidence.
    anchors_ns: Vec<RangeInclusive<u64>>,
    /// The time of the first evidence or nearby fault, or 0 if there is neither.
    start_ns: u64,
    entries: BTreeMap<Entry, Score>,
}

/// An event or a line of output.
struct Line {
    entry: Entry,
    at_ns: u64,
    points: i32,
    /// The text by which repeats are recognised. `None` if it must keep its own row.
    text: Option<String>,
}

struct Score {
    points: i32,
    distance_ns: u64,
    count: Option<(usize, u64)>,
}

impl Conversation {
    /// The points of a call, regardless of its time. `targets` are the tables or keys of interest.
    pub(super) fn weight(&self, index: usize, clues: &Clues, targets: &BTreeSet<&str>) -> i32 {
        let call = &self.calls[index];
        let previous = self.series.previous(index).map(|previous| &self.calls[previous]);
        let is_poll = self.repeats(self.first_of_series(index)).len() + 1 >= POLLS_MIN;
        let is_new = previous.is_some_and(|previous| !has_same_outcome(previous, call));
        let points = [
            (has_effect(call), 2),
            (call.request.writes, 1),
            (clues.occur_in(&call.data), 2),
            (targets.contains(&*call.request.target), 3),
            (is_new, 1),
            (self.has_failed(index), 3),
            (self.is_disturbed(call), 3),
            (is_poll, if is_new { -2 } else { -4 }),
            (call.request.is_setup, -4),
        ];
        points.iter().filter(|(applies, _)| *applies).map(|(_, points)| points).sum()
    }

    /// `faults` are ordered by their distance from the evidence.
    pub(super) fn rank(
        &self,
        run: &Run,
        evidence: &[usize],
        faults: &[usize],
        clues: &Clues,
        servers: &[String],
    ) -> Vec<Ranked> {
        let mut anchors_ns: Vec<_> =
            self.episodes.iter().map(|episode| episode.period_ns.clone()).collect();
        anchors_ns.extend(
            essential(evidence).map(|index| run.records[index].at_ns).map(|at_ns| at_ns..=at_ns),
        );
        let start_ns = anchors_ns.iter().map(|anchor_ns| *anchor_ns.start()).min().unwrap_or(0);
        if evidence.is_empty() {
            anchors_ns.push(self.end_ns..=self.end_ns);
        }
        let mut ranking = Ranking {
            conversation: self,
            run,
            clues,
            anchors_ns,
            start_ns,
            entries: BTreeMap::new(),
        };
        ranking.add_faults(faults);
        ranking.add_events(evidence);
        ranking.add_calls(evidence);
        ranking.add_output(servers);
        ranking.add_downtimes();
        let mut entries: Vec<_> = ranking.entries.into_iter().collect();
        entries.sort_by_key(|(_, score)| (Reverse(score.points), score.distance_ns));
        let ranked = |(entry, Score { points, count, .. })| Ranked {
            entry,
            is_essential: points >= ESSENTIAL,
            count,
        };
        entries.into_iter().map(ranked).collect()
    }
}

impl Ranking<'_> {
    /// Adds an entry that spans a period, or raises its score.
    fn add(&mut self, entry: Entry, period_ns: RangeInclusive<u64>, points: i32) -> &mut Score {
        let gap_ns = |anchor_ns: &RangeInclusive<u64>| {
            distance_ns(anchor_ns, *period_ns.start())
                .min(distance_ns(&period_ns, *anchor_ns.start()))
        };
        let distance_ns = self.anchors_ns.iter().map(gap_ns).min().unwrap_or(0);
        let points = points + if distance_ns == 0 { 2 } else { 0 };
        let score = self.entries.entry(entry).or_insert(Score { points, distance_ns, count: None });
        score.points = score.points.max(points);
        score
    }

    fn add_call(&mut self, index: usize, points: i32) {
        let first_ns = effect_ns(&self.conversation.calls[index]);
        let last_ns = self.conversation.count(index).map_or(first_ns, |(_, last_ns)| last_ns);
        self.add(Entry::Call(index), first_ns..=last_ns, points);
    }

    fn add_faults(&mut self, nearest: &[usize]) {
        let episodes = self.conversation.episodes.len();
        for (place, index) in nearest.iter().enumerate() {
            let at_ns = self.run.faults_fired[*index].at_ns;
            let points = if place < episodes {
                ESSENTIAL
            } else if place < 2 * episodes {
                IMPORTANT
            } else {
                6
            };
            self.add(Entry::Fault(*index), at_ns..=at_ns, points);
        }
    }

    fn add_events(&mut self, evidence: &[usize]) {
        let subject = self.run.finding.as_ref().and_then(Finding::subject);
        let essential: Vec<_> = essential(evidence).collect();
        let mut by_host = BTreeMap::<_, Vec<_>>::new();
        for (index, record) in self.run.records.iter().enumerate() {
            let text = record.event.to_string();
            let is_evidence = evidence.binary_search(&index).is_ok();
            let write = call_of(record, &self.conversation.calls);
            if !is_evidence && write.is_some_and(|call| self.is_routine(call)) {
                continue;
            }
            let known = record.event.known();
            let points = if essential.contains(&index) {
                ESSENTIAL
            } else if !is_evidence
                && subject.zip(known).is_some_and(|(subject, event)| !subject.concerns(event))
            {
                continue;
            } else if is_evidence || self.clues.is_empty() || self.clues.occur_in(text.as_bytes()) {
                9
            } else {
                5
            };
            let line = Line {
                entry: Entry::Event(index),
                at_ns: record.at_ns,
                points,
                text: (!is_evidence).then_some(text),
            };
            by_host.entry(&record.host).or_default().push(line);
        }
        for lines in by_host.values() {
            self.add_lines(lines);
        }
    }

    /// Adds the lines of one host. The first of a series of equal lines stands for all of them.
    fn add_lines(&mut self, lines: &[Line]) {
        for series in lines.chunk_by(|one, next| one.text.is_some() && one.text == next.text) {
            // A line that occurs twice may be the duplicate that the reader is looking for.
            let count = series
                .last()
                .filter(|_| series.len() >= POLLS_MIN)
                .map(|last| (series.len(), last.at_ns));
            for line in &series[..if count.is_some() { 1 } else { series.len() }] {
                self.add(line.entry, line.at_ns..=line.at_ns, line.points).count = count;
            }
        }
    }

    /// Whether a call is left out, because it would have occurred anyway.
    fn is_routine(&self, index: usize) -> bool {
        let call = &self.conversation.calls[index];
        // A poll may be the evidence of another rule, or show what a stuck host waits for.
        let rule =
            self.run.finding.as_ref().and_then(|finding| DefaultRule::named(finding.class()));
        match self.conversation.routine.habit(index) {
            Some(Habit::Heartbeat) if rule.is_some() => true,
            Some(_) => call.sent_ns < self.start_ns && !self.clues.occur_in(&call.data),
            None => false,
        }
    }

    fn add_calls(&mut self, evidence: &[usize]) {
        let conversation = self.conversation;
        let (calls, episodes) = (&conversation.calls, &conversation.episodes);
        let targets = conversation.targets(episodes.iter().flat_map(super::Episode::calls));
        // Clients probe for optional features when they connect, and ignore the errors.
        let work = calls.iter().filter(|call| call.request.is_work());
        let working: BTreeSet<_> = work.map(|call| call.connection).collect();
        for (index, call) in calls.iter().enumerate() {
            let is_probe = call.request.is_setup && working.contains(&call.connection);
            let is_notable =
                (conversation.has_failed(index) && !is_probe) || conversation.is_disturbed(call);
            // The requests of a rule's command matter only if that command has failed.
            let points = if is_inspector(&call.client) && !evidence.is_empty() { -4 } else { 0 };
            if conversation.first_of_series(index) == index
                && ((call.request.is_work() && !self.is_routine(index)) || is_notable)
                && !conversation.is_routine_wait(index)
            {
                self.add_call(index, points + conversation.weight(index, self.clues, &targets));
            }
        }
        for (place, episode) in episodes.iter().enumerate() {
            for index in episode.calls() {
                self.add_call(index, if place == 0 { ESSENTIAL } else { IMPORTANT });
            }
        }
        for index in &conversation.causes {
            self.add_call(*index, ESSENTIAL);
        }
    }

    fn add_output(&mut self, servers: &[String]) {
        let conversation = self.conversation;
        let mut by_host = BTreeMap::<_, Vec<_>>::new();
        for (index, line) in conversation.output.iter().enumerate() {
            by_host.entry(&*line.host).or_default().push((index, line));
        }
        for (host, lines) in by_host {
            let speaker = Speaker::of(host, conversation, self.run, servers);
            let lines = lines.into_iter().map(|(index, line)| (index, line, speaker.purpose(line)));
            let lines: Vec<_> =
                lines.filter(|(.., purpose)| *purpose != Purpose::Housekeeping).collect();
            let is_blamed =
                self.run.finding.as_ref().is_some_and(|finding| finding.host() == Some(host));
            let lines = lines.iter().enumerate().map(|(place, (index, line, purpose))| {
                let points = match purpose {
                    Purpose::Trouble => 6,
                    Purpose::Startup if !is_blamed => -4,
                    _ if place + 2 >= lines.len() => 3,
                    _ => 2,
                };
                let points = points + if self.clues.occur_in(line.text.as_bytes()) { 2 } else { 0 };
                // A timestamp or a counter does not make a line new.
                let text = line.text.replace(|c: char| c.is_ascii_digit(), "");
                let text = if *purpose == Purpose::Trouble { text } else { line.text.clone() };
                Line { entry: Entry::Output(*index), at_ns: line.at_ns, points, text: Some(text) }
            });
            let lines: Vec<_> = lines.collect();
            self.add_lines(&lines);
            let added = lines.iter().map(|line| line.entry);
            let mut added: Vec<_> =
                added.filter(|entry| self.entries.contains_key(entry)).collect();
            added.sort_by_key(|entry| {
                (
                    Reverse(self.entries[entry].points),
                    self.entries[entry].distance_ns,
                    Reverse(*entry),
                )
            });
            for entry in added.iter().skip(OUTPUT_LINES_MAX) {
                self.entries.remove(entry);
            }
        }
    }

    fn add_downtimes(&mut self) {
        let mut counts = BTreeMap::<_, usize>::new();
        for (index, downtime) in self.conversation.downtimes.iter().enumerate().rev() {
            let is_client =
                self.run.hosts.iter().any(|host| host.name == downtime.host && host.is_client);
            let count = counts.entry(&downtime.host).or_default();
            if (is_client && downtime.up_ns.is_none()) || *count == DOWNTIMES_MAX {
                continue;
            }
            *count += 1;
            // A fault's row already says that the host stops.
            let is_injected =
                self.run.faults_fired.iter().any(|fired| fired.at_ns == downtime.down_ns);
            if downtime.status.is_some() || !is_injected {
                self.add(Entry::Exit(index), downtime.down_ns..=downtime.down_ns, 8);
            }
            if let Some(up_ns) = downtime.up_ns {
                self.add(Entry::Restart(index), up_ns..=up_ns, 7);
            }
        }
    }
}
