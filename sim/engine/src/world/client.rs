//! Clients: hosts whose main task is the workload. A run can wait for them to end.

use std::fmt;
use std::future::Future;
use std::process::ExitCode;
use std::time::Duration;

use super::engine::Core;
use super::host::{Host, Workload};
use super::{HostOptions, RunEnd, World, nanoseconds, request};

/// A return type of a client's main task: `()`, a `Result` or an `ExitCode`.
///
/// ```
/// # use std::time::Duration;
/// # use holdover::{prelude::*, time::sleep, world::{RunEnd, WorldConfig}};
/// # let mut world = World::new(Seed(1), WorldConfig::default());
/// # use holdover::world::Ended;
/// struct Rung(u32); // The number of rings.
/// impl Ended for Rung {
///     fn error(self) -> Option<String> {
///         (self.0 < 3).then(|| format!("the bell was rung {} times instead of 3", self.0))
///     }
/// }
///
/// world.client("ringer", || async { Rung(2) });
/// let end = world.run_for(Duration::from_secs(3));
/// assert!(matches!(end, RunEnd::Broken { host, .. } if host == "ringer"));
/// ```
#[diagnostic::on_unimplemented(
    message = "a client must return `()` or `Result<(), E>` where `E: Display`"
)]
pub trait Ended {
    /// Returns the error message, if the task failed.
    fn error(self) -> Option<String>;
}

impl Ended for () {
    fn error(self) -> Option<String> {
        None
    }
}

/// A block that ends in `panic!` or `exit` has this type.
impl Ended for ! {
    fn error(self) -> Option<String> {
        self
    }
}

impl Ended for ExitCode {
    fn error(self) -> Option<String> {
        let status = (1..=u8::MAX).find(|status| self == Self::from(*status))?;
        Some(format!("exit status {status}"))
    }
}

impl<E: fmt::Display> Ended for Result<(), E> {
    fn error(self) -> Option<String> {
        // The alternate format includes the causes of errors such as anyhow's.
        self.err().map(|error| format!("{error:#}"))
    }
}

/// The rule that a client breaks when it returns an error.
#[doc(hidden)]
pub const CLIENT_SUCCEEDS: &str = "client-succeeds";

/// The rule that a host breaks when its main task returns an error.
#[doc(hidden)]
pub const HOST_SUCCEEDS: &str = "host-succeeds";

impl World {
    /// Adds a [host](Self::host) whose main task returns a `Result`, so that it can use `?`.
    ///
    /// An error breaks the rule `host-succeeds`. After `Ok`, the tasks that the host spawned keep
    /// running. With a [restart policy](Self::restart_policy), the process exits instead in both
    /// cases.
    ///
    /// # Panics
    ///
    /// Panics if the name is taken.
    // `host` itself cannot accept both: callers rely on it to infer `()`, as in `pending().await`.
    pub fn try_host<F>(&mut self, name: &str, boot: impl Fn() -> F + 'static)
    where
        F: Future + 'static,
        F::Output: Ended,
    {
        self.host(name, move || {
            let main = boot();
            async move {
                if let Some(error) = main.await.error() {
                    request::host_fails(&error);
                }
            }
        });
    }

    /// Adds a client: a host whose main task is the workload. An error or a panic fails the run.
    ///
    /// A crashed client starts over when it reboots. By default, sweeps do not crash clients.
    ///
    /// ```
    /// # use std::time::Duration;
    /// # use holdover::{prelude::*, time::sleep, world::{RunEnd, WorldConfig}};
    /// # let mut world = World::new(Seed(1), WorldConfig::default());
    /// world.client("ringer", || async { Err("the rope is torn") });
    /// let end = world.run_for(Duration::from_secs(3));
    /// let RunEnd::Broken { host, explanation, .. } = end else { panic!("expected a violation") };
    /// assert_eq!(host, "ringer");
    /// assert_eq!(explanation, "the client returned an error: the rope is torn");
    /// ```
    ///
    /// # Panics
    ///
    /// Panics if the name is taken.
    pub fn client<F>(&mut self, name: &str, work: impl Fn() -> F + 'static)
    where
        F: Future + 'static,
        F::Output: Ended,
    {
        self.client_with(name, HostOptions::default(), work);
    }

    /// Like [`client`](Self::client), with options.
    ///
    /// # Panics
    ///
    /// Panics if the name is taken.
    pub fn client_with<F>(
        &mut self,
        name: &str,
        options: HostOptions,
        work: impl Fn() -> F + 'static,
    ) where
        F: Future + 'static,
        F::Output: Ended,
    {
        self.host_with(name, options, move || {
            let main = work();
            async move {
                request::client_returns(main.await.error());
            }
        });
        let core = &mut *self.core.borrow_mut();
        core.hosts.last_mut().expect("the host was just added").client = Some(Workload::Busy);
    }

    /// Adds a client that is [off](Self::host_off) and has nothing to do until it is switched on.
    #[doc(hidden)]
    pub fn client_off<F>(&mut self, name: &str, work: impl Fn() -> F + 'static)
    where
        F: Future + 'static,
        F::Output: Ended,
    {
        self.client(name, work);
        self.start_switched_off();
    }

    /// Lets the run continue after the failure of each assertion whose name `accepts` selects.
    #[doc(hidden)]
    pub fn accept_assertions(&mut self, accepts: impl Fn(&str) -> bool + 'static) {
        self.core.borrow_mut().ending.accepts = Some(Box::new(accepts));
    }

    /// The host whose main task has ended the run with an error, because it has no restart policy.
    #[doc(hidden)]
    pub fn unsupervised_failure(&self) -> Option<String> {
        let core = self.core.borrow();
        let host = core.hosts.iter().find(|host| host.lifecycle.has_failed_unsupervised)?;
        Some(host.name.to_string())
    }

    /// Returns the names of the clients that have not finished.
    pub fn busy_clients(&self) -> Vec<String> {
        let core = self.core.borrow();
        let busy = core.hosts.iter().filter(|host| host.is_busy_client());
        busy.map(|host| host.name.to_string()).collect()
    }

    /// Runs until all clients have finished, or until `at` since the start.
    ///
    /// Returns [`RunEnd::Stopped`] once no client is left, which may be immediately.
    ///
    /// ```
    /// # use std::time::Duration;
    /// # use holdover::{prelude::*, time::sleep, world::{RunEnd, WorldConfig}};
    /// # let mut world = World::new(Seed(1), WorldConfig::default());
    /// for (name, seconds) in [("anna", 2), ("ben", 5)] {
    ///     world.client(name, move || sleep(Duration::from_secs(seconds)));
    /// }
    /// assert_eq!(world.run_until_clients_end(Duration::from_secs(3)), RunEnd::Deadline);
    /// assert_eq!(world.run_until_clients_end(Duration::from_secs(60)), RunEnd::Stopped);
    /// assert_eq!(world.now(), Duration::from_secs(5));
    /// ```
    pub fn run_until_clients_end(&mut self, at: Duration) -> RunEnd {
        if self.busy_clients().is_empty() {
            return RunEnd::Stopped;
        }
        self.core.borrow_mut().ending.with_clients = true;
        let end = self.run_until_ns(nanoseconds(at));
        self.core.borrow_mut().ending.with_clients = false;
        end
    }

    /// Like [`run_until_clients_end`](Self::run_until_clients_end), but a failure is that of a rule's command.
    #[doc(hidden)]
    pub fn run_until_command_ends(&mut self, at: Duration) -> RunEnd {
        self.core.borrow_mut().ending.awaits_command = true;
        let end = self.run_until_clients_end(at);
        self.core.borrow_mut().ending.awaits_command = false;
        end
    }
}

impl Host {
    pub(super) fn is_busy_client(&self) -> bool {
        self.client == Some(Workload::Busy) && !self.is_off
    }
}

impl Core {
    pub(super) fn host_fails(&mut self, host: usize, error: &str) {
        if self.hosts[host].lifecycle.policy.is_some() {
            if !self.hosts[host].is_down() {
                self.hosts[host].lifecycle.main_error = Some(error.into());
            }
            self.exit(host, 1);
        } else {
            if self.accepts_violation(host) {
                self.hosts[host].lifecycle.has_failed_unsupervised = true;
            }
            self.task_fails(
                host,
                HOST_SUCCEEDS,
                format!("the main task returned an error: {error}"),
            );
        }
    }

    pub(super) fn client_returns(&mut self, host: usize, error: Option<String>) {
        let lifecycle = &self.hosts[host].lifecycle;
        let is_retried =
            error.is_some() && lifecycle.policy.is_some_and(|policy| policy.restarts(1));
        if is_retried || lifecycle.sigterm.grace.is_some() {
            self.exit(host, 1);
        } else {
            self.client_ends(host, error);
        }
    }

    pub(super) fn client_ends(&mut self, host: usize, error: Option<String>) {
        if self.hosts[host].is_down() {
            return; // The rest of a poll in which the host crashed.
        }
        if self.tolerates(host) {
            self.hosts[host].lifecycle.has_failed |= error.is_some();
        } else if let Some(error) = error {
            let subject = if self.ending.awaits_command { "command" } else { "client" };
            return self.task_fails(
                host,
                CLIENT_SUCCEEDS,
                format!("the {subject} returned an error: {error}"),
            );
        }
        self.hosts[host].client = Some(Workload::Done);
        self.set_ready(host);
        if self.ending.with_clients && !self.has_busy_client() {
            self.ending.stopped = true;
            self.interrupt(host);
        }
    }

    fn task_fails(&mut self, host: usize, rule: &str, mut explanation: String) {
        if self.hosts[host].has_dialled_loopback {
            explanation += "; note that localhost is the simulated host: servers on the real machine are unreachable";
        }
        self.report_violation(host, rule, explanation);
    }

    pub(super) fn has_busy_client(&self) -> bool {
        self.hosts.iter().any(Host::is_busy_client)
    }

    pub(super) fn fail_assertion(&mut self, host: usize, name: &str, explanation: String) {
        if self.accepts_violation(host) && !self.ending.is_accepted(name) {
            self.report_violation(host, name, explanation);
        }
    }

    /// Records a violation. Only the first one is kept.
    pub(super) fn report_violation(&mut self, host: usize, rule: &str, explanation: String) {
        if self.accepts_violation(host) {
            let (name, rule) = (self.hosts[host].name.to_string(), rule.to_owned());
            self.ending.broken = Some(RunEnd::Broken { host: name, rule, explanation });
            self.interrupt(host);
        }
    }

    /// Whether a violation on this host would be recorded.
    pub(super) fn accepts_violation(&self, host: usize) -> bool {
        !self.hosts[host].is_down() && !self.ending.is_due()
    }
}
