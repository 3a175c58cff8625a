//! Visits: a run halts at a chosen moment, and a command runs on one of its programs' hosts.
//!
//! Only the command moves the world. Time passes when it needs that, and a server runs once it has
//! been contacted.

mod halt;
mod standstill;
pub(super) mod state;

use std::ffi::OsString;
use std::mem;
use std::rc::Rc;
use std::sync::Arc;
use std::time::Duration;

use super::Kernel;
use crate::world::syscall::file::defer_delays;
use crate::world::{RunEnd, World};
use state::{At, Need, Stance};

/// The longest real wait between two polls of the command.
const POLL_INTERVAL_MAX: Duration = Duration::from_millis(50);

/// A guest that can run a command beside its program. Each error is a sentence for the user.
#[allow(clippy::missing_errors_doc, reason = "they are described above")]
pub trait Visitable {
    /// Receives the command before the program's first start. It must not change the run.
    fn expect_command(&mut self, words: &[OsString]);

    /// Starts the command. From now on, [`Guest::run`](super::Guest::run) runs it, and runs the
    /// program only if that is not [paused](Kernel::is_paused).
    fn start_command(&mut self, kernel: &Kernel) -> Result<(), String>;

    /// Copies data between the command's standard streams and those of this process. If there is
    /// none, waits for up to `patience` in real time.
    fn relay(&mut self, patience: Duration) -> Result<Need, String>;
}

impl World {
    /// Makes the run halt at a moment, for a command on host `name`. Call it before the run.
    ///
    /// # Errors
    ///
    /// Fails if the host is unknown or runs no program.
    #[doc(hidden)]
    pub fn plan_visit(&mut self, at: At, name: &str, command: &[OsString]) -> Result<(), String> {
        let host = self.visitable_host(name)?;
        self.visitable(host).expect_command(command);
        self.core.borrow_mut().ending.halt = Some(at);
        Ok(())
    }

    /// Runs the [planned](Self::plan_visit) command in a world that has halted, and returns its
    /// exit status. `announce` receives the stance of each host once the command can start.
    ///
    /// # Errors
    ///
    /// Fails if the command cannot start, or its output cannot be written.
    #[doc(hidden)]
    pub fn visit(
        &mut self,
        name: &str,
        announce: impl FnOnce(Vec<(String, Stance)>),
    ) -> Result<i32, String> {
        let host = self.visitable_host(name)?;
        let stances = self.stand_still(host);
        {
            let core = &mut *self.core.borrow_mut();
            if !mem::replace(&mut core.hosts[host].lifecycle.has_guest_process, true) {
                core.hosts[host].record_boot(core.now_ns);
            }
        }
        let kernel = Kernel { core: Rc::clone(&self.core), host, pulse: Arc::clone(&self.pulse) };
        kernel.call(defer_delays);
        self.visitable(host).start_command(&kernel)?;
        announce(stances);
        self.follow_command(host)
    }

    fn visitable_host(&mut self, name: &str) -> Result<usize, String> {
        let host = self.core.borrow().find_host(name).map_err(|unknown| unknown.to_string())?;
        if self.machines[host].guest.as_mut().is_some_and(|guest| guest.visitable().is_some()) {
            return Ok(host);
        }
        let mut programs = self.programs();
        programs.retain(|program| program != name);
        Err(if programs.is_empty() {
            format!("host `{name}` runs no program, and neither does any other host")
        } else {
            format!("host `{name}` runs no program; expected one of: {}", programs.join(", "))
        })
    }

    fn visitable(&mut self, host: usize) -> &mut dyn Visitable {
        let guest = self.machines[host].guest.as_mut();
        guest.and_then(|guest| guest.visitable()).expect("the host was checked")
    }

    fn follow_command(&mut self, host: usize) -> Result<i32, String> {
        let (mut need, mut unpaid) = (Need::Turn, Duration::ZERO);
        loop {
            let (until_next, until_quiet) = self.outlook();
            let (step, patience) = match need {
                Need::Nothing(status) => return Ok(status),
                Need::Turn => {
                    self.core.borrow_mut().mark_ready_unthrottled(host);
                    (Duration::ZERO, Duration::ZERO)
                }
                Need::Time => (until_next, Duration::ZERO),
                Need::Input if until_quiet.is_zero() => (Duration::ZERO, POLL_INTERVAL_MAX),
                Need::Input => (until_next.min(until_quiet), Duration::ZERO),
                // The wait may never end, as for a lock of a paused host. So time must not race.
                Need::Response => {
                    let step = until_next.min(POLL_INTERVAL_MAX);
                    unpaid += step;
                    (
                        step,
                        if unpaid < POLL_INTERVAL_MAX {
                            Duration::ZERO
                        } else {
                            mem::take(&mut unpaid)
                        },
                    )
                }
            };
            self.pass_time(step);
            need = self.visitable(host).relay(patience)?;
        }
    }

    /// The times until the next event, and until the visited host expects no more responses.
    fn outlook(&self) -> (Duration, Duration) {
        let core = self.core.borrow();
        let until = |at_ns: u64| Duration::from_nanos(at_ns.saturating_sub(core.now_ns));
        let quiet_ns = core.visit.as_ref().map_or(0, |visit| visit.exchanges_until_ns);
        (core.queue.next().map_or(POLL_INTERVAL_MAX, |batch| until(batch.at_ns)), until(quiet_ns))
    }

    /// Advances the world. Rules no longer apply, so a server that fails is merely down.
    fn pass_time(&mut self, duration: Duration) {
        match self.wait_for(duration) {
            RunEnd::Stuck { host } => {
                let core = &mut *self.core.borrow_mut();
                core.kill(core.host_of(&host));
            }
            RunEnd::Broken { .. } => self.end_failed_programs(),
            _ => {}
        }
    }
}
