//! Text timelines: the relevant events of a run and the faults between them.
//!
//! Each host has a column that shows whether it was active, frozen or down.

mod selection;

use std::fmt::Write;

use holdover_events::resource::ResourceId;
use holdover_events::text::one_line;

use super::page::{Ink, Page};
use super::transcript::Transcript;
use crate::fault::{DiskFault, FOR_EVER_US, Fault, GoneFault};
use crate::run::{Finding, Run};
use crate::world::nanoseconds;

/// The most entries shown. The last ones are kept, because they lead to the failure.
const ROWS_MAX: usize = 60;

/// The symbol of a line of output.
const OUTPUT: char = '>';

/// The symbol of a request.
const REQUEST: char = 'r';

/// The most host columns that fit.
const LANES_MAX: usize = 12;

/// The least width of a time.
const TIME_MIN: usize = 10;

/// Longer host names are truncated.
const NAME_MAX: usize = 14;

/// Formats the events relevant to the finding, or all events if the run passed. `evidence` holds the
/// indices of the events to mark as [evidence](crate::rule::Rules::grounds).
pub fn of(run: &Run, evidence: &[usize], page: Page) -> String {
    let transcript = Transcript::default();
    let rows = Rows { run, evidence, transcript: &transcript };
    latest(&rows, rows.all(Finding::explanation), page)
}

/// Like [`of`], for a report that states the finding elsewhere: the last line names only the rule. A timeline
/// with requests or output takes about `lines_max` lines.
pub(super) fn in_report(
    run: &Run,
    evidence: &[usize],
    transcript: &Transcript,
    page: Page,
    lines_max: usize,
) -> String {
    let rows = Rows { run, evidence, transcript };
    match &transcript.conversation {
        Some(conversation) => selection::fitted(&rows, conversation, page, lines_max),
        None => latest(&rows, rows.all(rule_name), page),
    }
}

fn rule_name(finding: &Finding) -> String {
    one_line(finding.class())
}

fn latest(all: &Rows<'_>, mut rows: Vec<Row<'_>>, page: Page) -> String {
    let hidden = rows.drain(..rows.len().saturating_sub(ROWS_MAX)).count();
    let note = if hidden > 0 { format!("  ... {hidden} earlier entries\n") } else { String::new() };
    render(all, &rows, &note, page)
}

/// `note` follows the legend.
fn render(all: &Rows<'_>, shown: &[Row<'_>], note: &str, page: Page) -> String {
    let lanes = Lanes::of(all, shown);
    let names = shown.iter().map(|row| one_line(row.name).chars().count().min(NAME_MAX));
    let last = shown.last().map_or(0, |row| format!("{:.3}", milliseconds(row.at_ns)).len());
    let layout =
        Layout { page, lanes: &lanes, time: last.max(TIME_MIN), name: names.max().unwrap_or(0) };

    let mut text = lanes.legend(shown, page) + note;
    let mut previous = None;
    for row in shown {
        // Omit the name on consecutive entries of one host.
        let is_same = previous == Some(row.name) && row.ink != Some(Ink::Fault);
        let name = if is_same { "" } else { row.name };
        text.push_str(&layout.row(row, name));
        previous = Some(row.name);
    }
    text
}

/// One line of a timeline.
struct Row<'a> {
    at_ns: u64,
    /// The number of earlier events, which orders entries with the same time.
    after_events: u64,
    name: &'a str,
    /// The hosts whose columns are marked.
    hosts: Vec<&'a str>,
    mark: char,
    what: String,
    ink: Option<Ink>,
}

/// Turns the events and faults of a run into lines.
struct Rows<'a> {
    run: &'a Run,
    evidence: &'a [usize],
    transcript: &'a Transcript,
}

impl<'a> Rows<'a> {
    /// The faults, and the events that concern the finding.
    fn all(&self, label: fn(&Finding) -> String) -> Vec<Row<'a>> {
        let subject = self.run.finding.as_ref().and_then(Finding::subject);
        let events = (0..self.run.records.len()).filter(|index| {
            // Only built-in events have a known subject.
            let known = self.run.records[*index].event.known();
            subject.zip(known).is_none_or(|(subject, event)| subject.concerns(event))
                || self.evidence.contains(index)
        });
        let faults = (0..self.run.faults_fired.len())
            .filter(|index| !self.transcript.staging.contains(index));
        let faults = faults.map(|index| self.fault(index));
        // The sort is stable, so a fault stays before the event that followed it.
        let mut rows: Vec<_> = faults.chain(events.map(|index| self.event(index))).collect();
        rows.sort_by_key(|row| (row.at_ns, row.after_events));
        rows.extend(self.finding(label));
        rows
    }

    fn event(&self, index: usize) -> Row<'a> {
        let (record, is_evidence) = (&self.run.records[index], self.evidence.contains(&index));
        let subject = self.run.finding.as_ref().and_then(Finding::subject);
        // A timeline about one resource abbreviates its name.
        let about = subject.and_then(|subject| subject.resource.as_ref()).map(ResourceId::as_str);
        Row {
            at_ns: record.at_ns,
            after_events: record.sequence,
            name: &record.host,
            hosts: vec![&*record.host],
            mark: if is_evidence { '*' } else { 'o' },
            what: match about.filter(|_| record.event.known().is_some()) {
                Some(about) => shortened(&record.event.to_string(), about),
                None => record.event.to_string(),
            },
            ink: is_evidence.then_some(Ink::Evidence),
        }
    }

    fn fault(&self, index: usize) -> Row<'a> {
        let fired = &self.run.faults_fired[index];
        let mut what = fired.fault.to_string();
        if let Some(position) = self.transcript.position(fired) {
            let _ = write!(what, " {position}");
        }
        if let Some((_, line)) = self.transcript.location(index) {
            let _ = write!(what, " ({line})");
        }
        Row {
            at_ns: fired.at_ns,
            after_events: fired.after_events,
            name: "FAULT",
            hosts: fired.fault.hosts(),
            mark: 'x',
            what,
            ink: Some(Ink::Fault),
        }
    }

    fn finding(&self, label: fn(&Finding) -> String) -> Option<Row<'a>> {
        self.run.finding.as_ref().map(|finding| Row {
            at_ns: nanoseconds(self.run.simulated),
            after_events: u64::MAX,
            name: "BROKEN",
            hosts: finding.host().into_iter().collect(),
            mark: '!',
            what: label(finding),
            ink: Some(Ink::Finding),
        })
    }
}

/// Abbreviates a resource's path in `text` to its last segment.
pub(super) fn shortened(text: &str, resource: &str) -> String {
    match resource.rsplit_once('/') {
        Some((_, last)) => text.replace(resource, &format!(".../{last}")),
        None => text.to_owned(),
    }
}

/// A column for each host that appears in the timeline.
struct Lanes<'a> {
    hosts: Vec<&'a str>,
    /// The host, start, end and symbol of each outage.
    spans: Vec<(&'a str, u64, u64, char)>,
}

impl<'a> Lanes<'a> {
    fn of(Rows { run, transcript, .. }: &Rows<'a>, shown: &[Row<'a>]) -> Self {
        let has_part = |name: &str| shown.iter().any(|row| row.hosts.contains(&name));
        let hosts: Vec<_> = run.hosts.iter().map(|host| &*host.name).collect();
        let mut hosts: Vec<_> = hosts.into_iter().filter(|name| has_part(name)).collect();
        if hosts.len() > LANES_MAX {
            hosts.clear();
        }
        let spans = run.faults_fired.iter().enumerate().filter_map(|(index, fired)| {
            let (host, for_us, mark) = span(&fired.fault)?;
            let mut until_ns = fired.at_ns.saturating_add(for_us.saturating_mul(1_000));
            // An experiment ends its own faults.
            if transcript.staging.contains(&index) {
                until_ns = until_ns.min(transcript.fault_ends_ns[index]);
            }
            Some((host, fired.at_ns, until_ns, mark))
        });
        Self { hosts, spans: spans.collect() }
    }

    /// Names the columns and the symbols in use.
    fn legend(&self, shown: &[Row<'_>], page: Page) -> String {
        if self.hosts.len() < 2 {
            return String::new();
        }
        let drawn: String = shown.iter().map(|row| self.at(row)).collect();
        let marks = [
            ('*', "evidence"),
            ('x', "fault"),
            (REQUEST, "request"),
            (OUTPUT, "output"),
            ('=', "frozen"),
            (' ', "down"),
        ];
        let seen = marks.iter().filter(|(mark, _)| drawn.contains(*mark));
        let seen = seen.map(|(mark, meaning)| match mark {
            ' ' => format!("; blank: {meaning}"),
            mark => format!("; {mark} {meaning}"),
        });
        let marks: String = seen.collect();
        let legend = format!("columns: {}{marks}", one_line(&self.hosts.join(", ")));
        let lines = page.paragraph("  ", &legend);
        lines.lines().map(|line| page.ink(Ink::Frame, line) + "\n").collect()
    }

    /// The symbols of one line.
    fn at(&self, row: &Row<'_>) -> String {
        let mark = |host: &&str| {
            if row.hosts.contains(host) {
                return row.mark;
            }
            let mut spans = self.spans.iter().filter(|(target, from_ns, until_ns, _)| {
                target == host && (*from_ns..*until_ns).contains(&row.at_ns)
            });
            spans.next().map_or('.', |(.., mark)| *mark)
        };
        self.hosts.iter().map(mark).collect()
    }
}

/// The host that a fault stops, the duration and the symbol.
fn span(fault: &Fault) -> Option<(&str, u64, char)> {
    match fault {
        Fault::Freeze { host, for_us } | Fault::Suspend { host, for_us } => {
            Some((host, *for_us, '='))
        }
        Fault::Crash { host, restart_after_us: for_us }
        | Fault::Kill { host, restart_after_us: for_us }
        | Fault::Disk(
            DiskFault::Tear { host, restart_after_us: for_us, .. }
            | DiskFault::PowerLoss { host, restart_after_us: for_us, .. }
            | DiskFault::Restore { host, restart_after_us: for_us, .. },
        ) => Some((host, *for_us, ' ')),
        Fault::Gone(GoneFault::Freeze { host }) => Some((host, FOR_EVER_US, '=')),
        Fault::Gone(GoneFault::Crash { host }) => Some((host, FOR_EVER_US, ' ')),
        _ => None,
    }
}

/// The column widths of a timeline.
struct Layout<'a> {
    page: Page,
    lanes: &'a Lanes<'a>,
    time: usize,
    name: usize,
}

impl Layout<'_> {
    fn row(&self, row: &Row<'_>, name: &str) -> String {
        let Self { page, lanes, time, name: width } = self;
        let time = format!("  {:>time$.3} ms  ", milliseconds(row.at_ns));
        let drawn = lanes.at(row);
        let gap = if drawn.is_empty() { "" } else { "  " };
        let name: String = one_line(name).chars().take(NAME_MAX).collect();
        let before = time.len() + lanes.hosts.len() + gap.len() + width + 2;
        let columns = page.columns.saturating_sub(before).max(20);
        let what = Page { columns, ..*page }.paragraph("", &row.what);
        let ink = |text: &str| match row.ink {
            Some(ink) if !text.is_empty() => page.ink(ink, text),
            _ => text.to_owned(),
        };
        let mut text = String::new();
        for (index, line) in what.lines().enumerate() {
            if index == 0 {
                let (time, drawn) = (page.ink(Ink::Frame, &time), ink(&drawn));
                let name = ink(&format!("{name:width$}"));
                let _ = writeln!(text, "{time}{drawn}{gap}{name}  {}", ink(line));
            } else {
                let _ = writeln!(text, "{:before$}{}", "", ink(line));
            }
        }
        text
    }
}

#[allow(clippy::cast_precision_loss, reason = "a run is far shorter than 2^53 ns")]
fn milliseconds(at_ns: u64) -> f64 {
    at_ns as f64 / 1e6
}

#[cfg(test)]
mod tests {

    use super::*;
    use crate::fault::{PlannedFault, Trigger};
    use crate::report::timeline;
    use crate::run::run;
    use crate::search::quiet;
    use crate::system::AnySystem;

    #[derive(Debug, serde::Serialize)]
    struct Sold(u64);

    /// The timeline of three sales, with a fault at the second, and one bystander.
    fn timeline_with(fault: Fault, page: Page) -> String {
        let system = AnySystem::from(crate::system("shop", |world| {
            world.client("buyer", || async {
                for number in 1..=3 {
                    holdover_engine::emit(Sold(number));
                    crate::time::sleep(std::time::Duration::from_millis(5)).await;
                }
            });
            world.client("guard", || async {
                crate::time::sleep(std::time::Duration::from_millis(7)).await;
                holdover_engine::emit(
                    "all is as it has to be in a shop that is open on a day like this one",
                );
            });
        }));
        let mut plan = quiet(system.simplest());
        let trigger = Trigger::Event { kind: "sold".into(), nth: 2, host: None };
        plan.faults.push(PlannedFault { trigger, fault });
        of(&run(&system, &plan).unwrap(), &[0], page)
    }

    #[test]
    fn a_fault_appears_after_its_triggering_event() {
        let timeline =
            timeline_with(Fault::ClockStep { host: "buyer".into(), by_us: 1 }, Page::default());
        let place = |part| timeline.find(part).unwrap_or_else(|| panic!("{part}: {timeline}"));
        assert!(
            place("Sold(2)") < place("FAULT") && place("FAULT") < place("Sold(3)"),
            "{timeline}"
        );
    }

    #[test]
    fn lanes_mark_frozen_hosts() {
        let freeze = Fault::Freeze { host: "buyer".into(), for_us: 9_000 };
        let timeline = timeline_with(freeze, Page::default());
        let lanes: Vec<_> = timeline.lines().skip(1).map(|line| &line[17..19]).collect();
        assert_eq!(lanes, ["*.", "o.", "x.", "=o", "o."], "{timeline}");
    }

    #[test]
    fn no_line_is_wider_than_the_page_and_text_stays_in_its_column() {
        let freeze = || Fault::Freeze { host: "buyer".into(), for_us: 9_000 };
        let plain = timeline_with(freeze(), Page { columns: 60, has_colours: false });
        assert!(plain.lines().all(|line| line.chars().count() <= 60), "{plain}");
        let text = plain.lines().find_map(|line| line.find("\"all")).unwrap();
        let next = plain.lines().skip_while(|line| !line.contains("\"all")).nth(1).unwrap();
        assert_eq!(next.find(|c: char| c != ' '), Some(text), "{plain}");
        let coloured = timeline_with(freeze(), Page { columns: 60, has_colours: true });
        assert!(coloured.contains("\u{1b}[33m"), "a fault has its colour: {coloured}");
    }

    #[test]
    fn an_event_is_one_line() -> Result<(), crate::plan::PlanError> {
        #[derive(Debug, serde::Serialize)]
        struct Sold {
            loaves: u32,
        }
        let shop = crate::system("shop", |world| {
            world.client("buyer", || async { holdover_engine::emit(Sold { loaves: 2 }) });
        });
        let run = run(&shop.into(), &quiet(().into()))?;
        let text = timeline::of(&run, &[], Page::default());
        assert_eq!(text, "       0.000 ms  o  buyer  Sold { loaves: 2 }\n");
        Ok(())
    }

    #[test]
    fn a_standalone_timeline_states_the_finding() -> Result<(), crate::plan::PlanError> {
        let closed = crate::system("shop", |world| {
            world.client("buyer", || async {
                holdover_engine::ensure!("open", false, "it is closed");
            });
        });
        let run = run(&closed.into(), &quiet(().into()))?;
        let timeline = timeline::of(&run, &[], Page::default());
        assert!(timeline.ends_with("BROKEN  on buyer: it is closed\n"));
        Ok(())
    }
}
