//! A command on a program's host, after the run has halted.

use std::ffi::OsString;
use std::time::Duration;

use holdover_engine::world::guest::{Kernel, Need, Visitable};
use nix::errno::Errno;

use super::ProgramHost;
use crate::launch::Visitor;
use crate::relay;
use crate::supervisor::Supervisor;

impl Visitable for ProgramHost {
    fn expect_command(&mut self, words: &[OsString]) {
        self.visitor = Some(Visitor { words: words.into(), streams: relay::streams() });
    }

    fn start_command(&mut self, kernel: &Kernel) -> Result<(), String> {
        let streams = self.visitor.as_ref().ok_or("no command was planned")?.streams;
        (self.has_failed, self.is_visited) = (false, true);
        let booted =
            self.power_on(kernel, |supervisor, _| Ok(supervisor.start_command(kernel, streams)));
        let started = booted.map_err(|reason| {
            format!("cannot boot the host of `{}`: {reason}", self.program.arguments[0].display())
        })?;
        started.map_err(|error| match error.raw_os_error().map(Errno::from_raw) {
            Some(Errno::ENOENT) => {
                self.cannot_run("it was not found; check its name and the host's PATH")
            }
            Some(errno) => self.cannot_run(errno.desc()),
            None => self.cannot_run(&error.to_string()),
        })
    }

    fn relay(&mut self, patience: Duration) -> Result<Need, String> {
        self.with_supervisor(|supervisor| supervisor.relay(patience))
            .map_err(|reason| self.cannot_run(&reason))
    }
}

impl ProgramHost {
    pub(super) fn run_command(&mut self, kernel: &Kernel) {
        let interface = self.program.interface;
        let run = |supervisor: &mut Supervisor| supervisor.run_command(kernel, interface);
        kernel.wake_at(self.with_supervisor(run));
    }

    fn with_supervisor<T>(&mut self, job: impl FnOnce(&mut Supervisor) -> T) -> T {
        let tracer = self.tracer.as_mut().expect("the command has started");
        tracer.run(|station| job(station.supervisor.as_mut().expect("no fault follows a halt")))
    }

    fn cannot_run(&self, reason: &str) -> String {
        let name = self.visitor.as_ref().and_then(|visitor| visitor.words.first());
        format!("cannot run `{}`: {reason}", name.cloned().unwrap_or_default().display())
    }
}
