//! Alarms, POSIX timers and timer descriptors, on simulated time.

use std::collections::BTreeMap;

use super::clock::{Clock, Deadline};
use super::task::{Serial, Tasks};

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum TimerId {
    Alarm { process: Serial },
    Posix { process: Serial, id: i32 },
    Descriptor { stand_in: u64 },
}

#[derive(Default)]
pub(crate) struct Timer {
    pub(crate) clock: i32,
    pub(crate) deadline: Option<Deadline>,
    pub(crate) interval_ns: u64,
    pub(crate) expirations: u64,
    pub(crate) notification: Option<Notification>,
}

/// The signal of a POSIX timer.
#[derive(Clone, Copy)]
pub(crate) struct Notification {
    pub(crate) signal: i32,
    pub(crate) value: u64,
    pub(crate) visible_thread: Option<i32>,
}

#[derive(Default)]
pub(crate) struct Timers(pub(crate) BTreeMap<TimerId, Timer>);

impl Timers {
    pub(crate) fn soonest_ns(&self, clock: &Clock) -> Option<u64> {
        self.0.values().filter_map(|timer| Some(clock.remaining_ns(timer.deadline?))).min()
    }

    /// Sends the signals that are due, and returns the stand-ins of expired descriptors.
    pub(crate) fn fire(&mut self, clock: &Clock, tasks: &mut Tasks) -> Vec<u64> {
        let mut expired = Vec::new();
        for (id, timer) in &mut self.0 {
            let Some(due) = timer.deadline.take_if(|due| clock.remaining_ns(*due) == 0) else {
                continue;
            };
            let late_ns = clock.read_ns(due.clock).unwrap_or(0).saturating_sub(due.at_ns);
            let periods = late_ns.checked_div(timer.interval_ns).map(|missed| missed + 1);
            timer.expirations += periods.unwrap_or(1);
            timer.deadline = periods.map(|periods| Deadline {
                at_ns: due.at_ns.saturating_add(periods.saturating_mul(timer.interval_ns)),
                ..due
            });
            match (*id, timer.notification) {
                (TimerId::Alarm { process }, _) => tasks.signal(process, libc::SIGALRM),
                (TimerId::Posix { process, id }, Some(notification)) => {
                    notification.send(tasks, process, id);
                }
                (TimerId::Posix { .. }, None) => {}
                (TimerId::Descriptor { stand_in }, _) => expired.push(stand_in),
            }
        }
        expired
    }

    /// Deletes the timers of a process. Its alarm survives `execve`.
    pub(crate) fn forget(&mut self, owner: Serial, keeps_alarm: bool) {
        self.0.retain(|id, _| match id {
            TimerId::Alarm { process } => keeps_alarm || *process != owner,
            TimerId::Posix { process, .. } => *process != owner,
            TimerId::Descriptor { .. } => true,
        });
    }
}

impl Notification {
    fn send(self, tasks: &mut Tasks, process: Serial, timer: i32) {
        let Some(target) = tasks.processes.get(&process).map(|process| process.id.as_raw()) else {
            return;
        };
        // A `siginfo_t`, whose union `libc` keeps private.
        let mut info = [0_u64; 16];
        info[..4].copy_from_slice(&[
            self.signal as u64,
            u64::from(libc::SI_TIMER as u32),
            timer as u64,
            self.value,
        ]);
        let thread =
            tasks.threads.values().find(|thread| Some(thread.visible_id) == self.visible_thread);
        // SAFETY: `info` has the size of a `siginfo_t`, and the ids are those of tracees.
        unsafe {
            match thread.map(|thread| thread.tracee.id.as_raw()) {
                Some(thread) => libc::syscall(
                    libc::SYS_rt_tgsigqueueinfo,
                    target,
                    thread,
                    self.signal,
                    &raw const info,
                ),
                None => {
                    libc::syscall(libc::SYS_rt_sigqueueinfo, target, self.signal, &raw const info)
                }
            }
        };
        tasks.alert_process(process);
    }
}
