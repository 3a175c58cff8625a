//! Hosts whose closures run in processes of their own. `holdover-process` provides the processes.

use std::collections::BTreeSet;
use std::fmt::Debug;
use std::future::pending;
use std::panic;
use std::pin::Pin;
use std::process::exit;
use std::rc::Rc;

use serde::de::DeserializeOwned;
use tokio::runtime::{Builder, LocalOptions};
use tracing::Dispatch;

use super::channel::CHANNEL;
pub use super::channel::{Channel, TRUE};
use super::guest::Guest;
use super::process::Boot;
use super::{Ended, World, context, listener, request};

/// The main function of an isolated host. It does not return.
pub type Main = Rc<dyn Fn()>;

pub(super) type Isolator = Box<dyn Fn(&str, Main) -> Option<Box<dyn Guest>>>;

impl World {
    /// Keeps the Rust hosts that are added from now on in the test's process, even if their statics change its runs. A
    /// test may need this if it shares a `static` with its hosts.
    pub fn without_isolation(&mut self) {
        self.allows_isolation = false;
    }

    /// The user's hosts that run in this process, unless they have to.
    #[doc(hidden)]
    pub fn isolable_hosts(&self) -> BTreeSet<String> {
        if self.allows_isolation {
            self.in_process_hosts().into_iter().collect()
        } else {
            BTreeSet::new()
        }
    }

    /// Whether a watched host has started, and has neither changed memory that it captures nor emitted an event that
    /// cannot leave its process.
    #[doc(hidden)]
    pub fn is_self_contained(&self, name: &str) -> bool {
        let hosts = &self.core.borrow().hosts;
        hosts
            .iter()
            .any(|host| *host.name == *name && host.lifecycle.needs_test_process == Some(false))
    }

    /// Runs each host that is added from now on as the guest that `isolator` creates, if it creates one.
    #[doc(hidden)]
    pub fn set_isolator(&mut self, isolator: Isolator) {
        self.isolator = Some(isolator);
        self.core.borrow_mut().settings.decoders.add_strings();
    }

    /// Registers an event type, so that rules and situations can read it from isolated hosts.
    ///
    /// Built-in events and strings need no registration. Reading any other unregistered type fails
    /// the run. In-process hosts are not affected.
    pub fn event<E: DeserializeOwned + Debug + Send + Sync + 'static>(&mut self) {
        self.core.borrow_mut().settings.decoders.add::<E>();
    }

    /// Adds an isolated host that runs a blocking function, such as a `#[tokio::main]` one.
    ///
    /// The process exits when `main` returns, and its [restart policy](Self::restart_policy) applies.
    /// Without an explicit policy, an error breaks the rule `host-succeeds`.
    ///
    /// # Panics
    ///
    /// Panics if the name is taken or the system is not isolated.
    pub fn blocking_host<R: Ended>(&mut self, name: &str, main: impl Fn() -> R + 'static) {
        self.host(name, pending);
        self.set_blocking_main(name, move || {
            let error = main().error();
            error.as_deref().map(request::host_fails);
            exit(error.is_some().into())
        });
    }

    /// Adds an isolated [client](Self::client) that runs a blocking function.
    ///
    /// # Panics
    ///
    /// Panics if the name is taken or the system is not isolated.
    pub fn blocking_client<R: Ended>(&mut self, name: &str, main: impl Fn() -> R + 'static) {
        self.client(name, pending::<()>);
        self.set_blocking_main(name, move || {
            let Some(error) = main().error() else { exit(0) };
            request::client_returns(Some(error));
            exit(1)
        });
    }

    fn set_blocking_main(&mut self, name: &str, main: impl Fn() + 'static) {
        let guest = self.isolator.as_ref().and_then(|isolator| isolator(name, Rc::new(main)));
        let Some(guest) = guest else {
            panic!("`{name}` blocks, so it needs its own process: add `.isolated()` to the system")
        };
        self.set_guest(self.machines.len() - 1, guest);
    }

    /// Moves the newest host into a process of its own, if the world is isolated.
    pub(super) fn apply_isolation(&mut self, name: &str) {
        let host = self.machines.len() - 1;
        let Some(isolator) = self.isolator.as_ref().filter(|_| self.allows_isolation) else {
            return;
        };
        let boot = Rc::clone(&self.machines[host].boot);
        let guest = isolator(
            name,
            Rc::new(move || {
                let runtime =
                    Builder::new_current_thread().enable_all().build_local(LocalOptions::default());
                runtime.expect("a new process can create a runtime").block_on(async {
                    call_watched(&boot).await;
                    pending::<()>().await;
                });
            }),
        );
        if let Some(guest) = guest {
            self.set_guest(host, guest);
        }
    }
}

/// Creates the main task of an isolated host, and reports whether that has changed captured memory.
fn call_watched(boot: &Boot) -> Pin<Box<dyn Future<Output = ()>>> {
    let channel = CHANNEL.get().expect("an isolated host has a channel");
    let mut main = None;
    channel.changes_captures(&mut || main = Some(boot())).map(request::note_boot);
    main.expect("the channel calls the closure")
}

/// Makes this process an isolated host, and runs it.
///
/// `replace_subscriber` exchanges `tracing`'s global subscriber, and returns the previous one.
pub fn run(
    main: &dyn Fn(),
    channel: &'static dyn Channel,
    replace_subscriber: fn(Dispatch) -> Option<Dispatch>,
) {
    CHANNEL.get_or_init(|| channel);
    PanicReporter::install();
    listener::listen_globally(replace_subscriber);
    if panic::catch_unwind(panic::AssertUnwindSafe(main)).is_err() {
        request::panicked("the main function unwound without calling the panic hook".into());
    }
}

/// The panic hook. It reinstalls itself if the host's code replaces it, as error reporters do.
struct PanicReporter;

impl PanicReporter {
    fn install() {
        let reporter = Self;
        panic::set_hook(Box::new(move |info| {
            let _owned = &reporter;
            request::panicked(context::describe_panic(info));
        }));
    }
}

impl Drop for PanicReporter {
    fn drop(&mut self) {
        Self::install();
    }
}
