//! The first line of output that differs between two runs. It often shows the stray value itself, long
//! before a packet or an event does.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use holdover_events::text::one_line;

use crate::run::Run;
use crate::world::guest::OutputLine;
use crate::world::{Sight, SightKind, Watches, World};

/// The characters that are shown on each side of the first one that differs.
const CONTEXT_CHARS: usize = 40;

/// Records the moments and the output of a run.
#[derive(Clone, Default)]
pub(in crate::sweep) struct Recorder(Arc<Mutex<Output>>);

/// A run with its trace and output.
pub(in crate::sweep) struct Recording {
    pub(in crate::sweep) run: Run,
    output: Output,
}

#[derive(Default)]
struct Output {
    /// Each host's lines with their times. Their secrets are already masked.
    lines: BTreeMap<String, Vec<(Duration, String)>>,
    programs: Vec<String>,
}

impl Recorder {
    pub(in crate::sweep) fn attach(&self, world: &mut World) {
        world.record_trace();
        self.output().programs = world.programs();
        let recorder = self.clone();
        world.watch_only(Watches::only(SightKind::Shown), move |sight| {
            if let Sight::Shown { at_ns, host, what } = *sight
                && let Some(OutputLine { text, .. }) = what.downcast_ref()
            {
                let line = (Duration::from_nanos(at_ns), text.clone());
                recorder.output().lines.entry(host.into()).or_default().push(line);
            }
        });
    }

    pub(in crate::sweep) fn finish(&self, run: Run) -> Recording {
        Recording { run, output: std::mem::take(&mut self.output()) }
    }

    fn output(&self) -> MutexGuard<'_, Output> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// A line that two runs printed differently.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct DifferingLine {
    pub(super) host: String,
    pub(super) at: Duration,
    /// Its number in the host's output, from 1.
    number: usize,
    /// The line in each run; `None` if the host had printed its last one.
    pub(super) texts: [Option<String>; 2],
    /// Whether the host printed the same lines in another order.
    pub(super) is_reordered: bool,
    pub(super) is_of_program: bool,
}

impl DifferingLine {
    /// Finds the earliest. Times are ignored, and so is the order of different hosts' lines.
    pub(super) fn between(one: &Recording, other: &Recording) -> Option<Self> {
        let outputs = [&one.output, &other.output];
        let hosts: BTreeSet<_> = outputs.iter().flat_map(|output| output.lines.keys()).collect();
        let first_of = |host: &String| {
            let both = outputs.map(|output| output.lines.get(host).map_or(&[][..], Vec::as_slice));
            let index = both[0].iter().zip(both[1]).take_while(|(a, b)| a.1 == b.1).count();
            let lines = both.map(|lines| lines.get(index));
            let sorted = both.map(|lines| {
                let mut texts: Vec<_> = lines.iter().map(|(_, text)| text).collect();
                texts.sort_unstable();
                texts
            });
            Some(Self {
                host: host.clone(),
                at: lines.iter().flatten().map(|(at, _)| *at).min()?,
                number: index + 1,
                texts: lines.map(|line| line.map(|(_, text)| text.clone())),
                is_reordered: sorted[0] == sorted[1],
                is_of_program: one.output.programs.contains(host),
            })
        };
        hosts.into_iter().filter_map(first_of).min_by_key(|line| line.at)
    }
}

impl fmt::Display for DifferingLine {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { host, at, number, texts, .. } = self;
        let [one, other] = texts.each_ref().map(|text| text.as_deref().unwrap_or_default());
        let same = one.chars().zip(other.chars()).take_while(|(a, b)| a == b).count();
        let [one, other] = texts.each_ref().map(|text| {
            text.as_deref().map_or_else(|| "(no more output)".into(), |text| excerpt(text, same))
        });
        let (host, seconds) = (one_line(host), at.as_secs_f64());
        write!(
            f,
            "the first output that differs is line {number} of {host}, at {seconds:.3} s\n  \
             one run:   {one}\n  other run: {other}"
        )
    }
}

/// The part of a line around the character at `index`.
fn excerpt(text: &str, index: usize) -> String {
    let start = index.saturating_sub(CONTEXT_CHARS);
    let part: String = text.chars().skip(start).take(2 * CONTEXT_CHARS).collect();
    let dots = |is_cut| if is_cut { "..." } else { "" };
    let has_more = text.chars().count() > start + 2 * CONTEXT_CHARS;
    one_line(&[dots(start > 0), &part, dots(has_more)].concat())
}
