//! Bounded capture of programs' standard output and standard error.

use std::collections::{BTreeMap, VecDeque};

use super::excerpt::shortened;
use crate::world::Sight;
use crate::world::guest::OutputLine;

/// The most lines kept per host. The last ones lead to the failure.
const LINES_MAX: usize = 1_000;

const CHARS_MAX: usize = 500;

#[derive(Clone)]
pub(crate) struct PrintedLine {
    pub(crate) at_ns: u64,
    /// The number of earlier events, which orders entries with the same time.
    pub(crate) after_events: u64,
    pub(crate) host: String,
    pub(crate) text: String,
    pub(super) is_error: bool,
}

impl PrintedLine {
    pub(crate) fn shortened(&self, chars_max: usize) -> String {
        shortened(&self.text, chars_max)
    }
}

#[derive(Default)]
pub(crate) struct Output {
    /// For each host, the number of dropped lines and the rest with their positions.
    hosts: BTreeMap<String, (u64, VecDeque<(u64, PrintedLine)>)>,
    lines: u64,
    events: u64,
    /// The time and host of the latest observation, if it was a line.
    latest: Option<(u64, String)>,
}

impl Output {
    pub(crate) fn observe(&mut self, sight: &Sight<'_>) {
        let previous = self.latest.take();
        match *sight {
            Sight::Event(record) => {
                self.events += 1;
                // A line that became an event appears as that event.
                if let Some((_, host)) = previous
                    .filter(|(at_ns, host)| (*at_ns, &**host) == (record.at_ns, &*record.host))
                    && let Some((_, lines)) = self.hosts.get_mut(&host)
                    && lines.back().is_some_and(|(_, line)| line.text.contains("event"))
                {
                    lines.pop_back();
                }
            }
            Sight::Shown { at_ns, host, what } => {
                if let Some(line) =
                    what.downcast_ref::<OutputLine>().filter(|line| !line.text.trim().is_empty())
                {
                    self.add(at_ns, host, line);
                }
            }
            _ => {}
        }
    }

    fn add(&mut self, at_ns: u64, host: &str, line: &OutputLine) {
        let text = shortened(line.text.trim_end(), CHARS_MAX);
        let (dropped, lines) = self.hosts.entry(host.into()).or_default();
        if lines.len() == LINES_MAX {
            lines.pop_front();
            *dropped += 1;
        }
        let (after_events, is_error) = (self.events, line.is_error);
        lines.push_back((
            self.lines,
            PrintedLine { at_ns, after_events, host: host.into(), text, is_error },
        ));
        self.lines += 1;
        self.latest = Some((at_ns, host.into()));
    }

    /// The lines in order. A note takes the place of each host's dropped lines.
    pub(crate) fn into_lines(self) -> Vec<PrintedLine> {
        let mut all = Vec::new();
        for (dropped, mut lines) in self.hosts.into_values() {
            if let (1.., Some((_, first))) = (dropped, lines.front_mut()) {
                first.text = format!("({} earlier lines omitted)", dropped + 1);
            }
            all.extend(lines);
        }
        all.sort_by_key(|(position, _)| *position);
        all.into_iter().map(|(_, line)| line).collect()
    }
}
