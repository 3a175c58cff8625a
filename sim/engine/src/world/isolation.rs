//! Hosts whose closures run in processes of their own. `holdover-process` provides the processes.

use std::fmt::Debug;
use std::future::pending;
use std::panic;
use std::process::exit;
use std::rc::Rc;

use serde::de::DeserializeOwned;
use tokio::runtime::{Builder, LocalOptions};
use tracing::Dispatch;

use super::channel::CHANNEL;
pub use super::channel::{Channel, TRUE};
use super::guest::Guest;
use super::{Ended, World, context, listener, request};

/// The main function of an isolated host. It does not return.
pub type Main = Rc<dyn Fn()>;

pub(super) type Isolator = Box<dyn Fn(&str, Main) -> Box<dyn Guest>>;

impl World {
    /// Runs each host that is added from now on as the guest that `isolator` creates.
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
        let Some(isolator) = &self.isolator else {
            panic!("`{name}` blocks, so it needs its own process: add `.isolated()` to the system")
        };
        self.set_guest(self.machines.len() - 1, isolator(name, Rc::new(main)));
    }

    /// Moves the newest host into a process of its own, if the world is isolated.
    pub(super) fn apply_isolation(&mut self, name: &str) {
        let host = self.machines.len() - 1;
        let Some(isolator) = &self.isolator else { return };
        let boot = Rc::clone(&self.machines[host].boot);
        let guest = isolator(
            name,
            Rc::new(move || {
                let runtime =
                    Builder::new_current_thread().enable_all().build_local(LocalOptions::default());
                runtime.expect("a new process can create a runtime").block_on(async {
                    boot().await;
                    pending::<()>().await;
                });
            }),
        );
        self.set_guest(host, guest);
    }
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
