//! The live log of a run: each host's output, exits and restarts, and the faults.

use holdover_events::text::one_line;

use super::page::{Ink, Page};
use crate::evidence::Secrets;
use crate::fault::{Fault, PlannedFault};
use crate::plan::Plan;
use crate::run::is_inspector;
use crate::run::staged::{is_race, is_takeover};
use crate::wire::Labels;
use crate::world::guest::OutputLine;
use crate::world::{ProcessExit, Sight, WorkloadEnded, World};

const FAULT: &str = "FAULT";

/// Calls `print` with each line of the log while `world` runs `plan`.
pub fn attach(world: &mut World, plan: &Plan, page: Page, print: impl FnMut(String) + 'static) {
    let names = world.hosts().into_iter().map(|host| host.name.chars().count());
    let mut stream = Stream {
        print: Box::new(print),
        page,
        width: names.fold(FAULT.len(), usize::max),
        faults: plan.faults.clone(),
        is_race: is_race(plan),
        is_takeover: is_takeover(plan),
        programs: world.programs(),
        secrets: world.secrets(),
        exited: None,
        stopped: None,
    };
    world.watch(move |sight| stream.observe(sight));
}

struct Stream {
    print: Box<dyn FnMut(String)>,
    page: Page,
    /// The width of the hosts' names.
    width: usize,
    faults: Vec<PlannedFault>,
    /// The delays that stage a race are left out.
    is_race: bool,
    /// The pauses that stage a takeover show only as changes of their hosts.
    is_takeover: bool,
    programs: Vec<String>,
    secrets: Secrets,
    /// The host whose exit was the last observation.
    exited: Option<String>,
    /// A stop is seen before the fault that caused it, but reads better after it.
    stopped: Option<(u64, String)>,
}

impl Stream {
    fn observe(&mut self, sight: &Sight<'_>) {
        if let Sight::Struck { at_ns, fault } = *sight
            && !(self.is_race && matches!(fault, Fault::Late { .. } | Fault::Disk(_)))
            && (!self.is_takeover || self.faults.iter().any(|planned| planned.fault == *fault))
        {
            self.line(at_ns, FAULT, 'x', &self.with_position(fault), Some(Ink::Fault));
        }
        self.flush();
        let exited = self.exited.take();
        match *sight {
            Sight::Shown { at_ns, host, what } => {
                if let Some(OutputLine { text, .. }) = what.downcast_ref() {
                    self.line(at_ns, host, '|', text.trim_end(), None);
                } else if let Some(ProcessExit(status)) = what.downcast_ref() {
                    self.change(at_ns, host, &format!("exited with status {status}"));
                    self.exited = Some(host.into());
                } else if what.is::<WorkloadEnded>() {
                    let reason = if self.is_takeover {
                        "ends here, before the replaced worker resumes"
                    } else {
                        "ends here, and holdover sends the requests of the race"
                    };
                    self.change(at_ns, host, reason);
                    self.exited = Some(host.into());
                }
            }
            // A program's events are among its lines.
            Sight::Event(record) if !self.is_program(&record.host) => {
                let mut event = record.event.clone();
                event.mask(&self.secrets);
                self.line(record.at_ns, &record.host, '|', &event.to_string(), None);
            }
            Sight::Down { at_ns, host } if exited.as_deref() != Some(host) => {
                self.stopped = Some((at_ns, host.into()));
            }
            Sight::Up { at_ns, host } => self.change(at_ns, host, "restarts"),
            Sight::Struck { at_ns, fault: Fault::Freeze { host, .. } } if self.is_takeover => {
                self.change(at_ns, host, "is frozen");
            }
            Sight::Ended { at_ns, fault: Fault::Freeze { host, .. } } if self.is_takeover => {
                self.change(at_ns, host, "resumes");
            }
            // Their restart says it.
            Sight::Ended { fault: Fault::Kill { .. } | Fault::Crash { .. }, .. } => {}
            Sight::Ended { at_ns, fault } if self.faults.iter().any(|one| one.fault == *fault) => {
                self.line(at_ns, FAULT, 'x', &format!("over: {fault}"), Some(Ink::Fault));
            }
            _ => {}
        }
    }

    fn is_program(&self, host: &str) -> bool {
        self.programs.iter().any(|program| program == host)
            || is_inspector(host) && !self.programs.is_empty()
    }

    /// Adds the fault's site, unless the plan has the same fault twice.
    fn with_position(&self, fault: &Fault) -> String {
        let mut planned = self.faults.iter().filter(|one| one.fault == *fault);
        let only = planned.next().filter(|_| planned.next().is_none());
        let position = only.and_then(|planned| Labels::default().position(planned));
        position.map_or_else(|| fault.to_string(), |position| format!("{fault} {position}"))
    }

    fn flush(&mut self) {
        if let Some((at_ns, host)) = self.stopped.take() {
            self.change(at_ns, &host, "stopped");
        }
    }

    fn change(&mut self, at_ns: u64, host: &str, text: &str) {
        self.line(at_ns, host, '-', text, Some(Ink::Frame));
    }

    fn line(&mut self, at_ns: u64, name: &str, mark: char, text: &str, ink: Option<Ink>) {
        let seconds = std::time::Duration::from_nanos(at_ns).as_secs_f64();
        let time = self.page.ink(Ink::Frame, format_args!("{seconds:8.3} s"));
        let rest = one_line(format!("{name:0$} {mark} {text}", self.width).trim_end());
        let rest = ink.map_or_else(|| rest.clone(), |ink| self.page.ink(ink, &rest));
        (self.print)(format!("{time}  {rest}"));
    }
}

impl Drop for Stream {
    fn drop(&mut self) {
        self.flush();
    }
}
