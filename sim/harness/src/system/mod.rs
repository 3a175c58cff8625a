//! The system under test: its hosts, workload, rules and fault model.
//!
//! The simplest definition is a closure, passed to [`system`], that adds hosts and clients to a
//! [`World`]. To generate a different workload for each run, implement [`System`].
//!
//! ```
//! use std::time::Duration;
//!
//! use holdover::net::{TcpListener, TcpStream};
//! use holdover::time::timeout;
//! use tokio::io::{AsyncReadExt, AsyncWriteExt};
//!
//! async fn greeted() -> std::io::Result<String> {
//!     let mut heard = String::new();
//!     TcpStream::connect("server:80").await?.read_to_string(&mut heard).await?;
//!     Ok(heard)
//! }
//!
//! holdover::system("greeting", |world| {
//!     world.host("server", || async {
//!         let listener = TcpListener::bind("0.0.0.0:80").await.unwrap();
//!         while let Ok((mut stream, _)) = listener.accept().await {
//!             let _ = stream.write_all(b"hello").await;
//!         }
//!     });
//!     world.client("client", || async {
//!         // Without the timeout the client would wait forever for a crashed server.
//!         while !matches!(timeout(Duration::from_secs(1), greeted()).await, Ok(Ok(heard)) if heard == "hello") {}
//!     });
//! })
//! .sweep()
//! .runs(20)
//! .assert_holds();
//! ```

mod any;
pub(crate) mod boots;
mod builder;
pub(crate) mod calibrations;
pub(crate) mod chores;
pub(crate) mod design_verdict;
#[doc(hidden)]
pub mod env_file;
mod environment;
pub(crate) mod horizon;
mod memo;
#[doc(hidden)]
pub mod private_values;
mod probe;
mod proxy_model;
mod read_back;
pub(crate) mod references;
mod repeated_requests;
pub(crate) mod roster;
mod scope;
mod stores;
mod suite;
pub(crate) mod webhooks;

use std::fmt::Debug;
use std::time::Duration;

use proptest::strategy::{Strategy, ValueTree};
use proptest::test_runner::{Config, RngAlgorithm, TestRng, TestRunner};
use rand_core::Rng as _;
use serde::Serialize;
use serde::de::DeserializeOwned;

pub(crate) use any::isolation;
pub use any::{AnySystem, Safeguard};
#[doc(hidden)]
pub use boots::Boots;
/// The earlier name of [`SystemBuilder`].
#[doc(no_inline)]
pub use builder::SystemBuilder as Closure;
pub use builder::{SystemBuilder, system};
pub use environment::{Environment, Promise};
#[doc(hidden)]
pub use memo::Memo;
pub use read_back::InvalidRead;
pub use scope::Depth;
pub(crate) use scope::Scope;

use crate::database::Database;
use crate::random::Seed;
use crate::row::Row;
use crate::rule::{KnownFailure, Rules};
use crate::situation::Situation;
use crate::stand_in::StandIn;
use crate::world::World;

/// The default time that clients have to finish after all faults have healed.
const SETTLES_WITHIN: Duration = Duration::from_secs(60);

/// A system under test with a generated workload.
///
/// Implement [`name`](Self::name), [`work`](Self::work) and [`build`](Self::build). The other
/// methods have defaults.
///
/// ```
/// use holdover::prelude::*;
///
/// /// A client that counts upwards.
/// struct Counter;
///
/// #[derive(Debug, serde::Serialize)]
/// struct Counted(u32);
///
/// impl System for Counter {
///     /// The number to count to.
///     type Work = u32;
///
///     fn name(&self) -> String {
///         "counter".into()
///     }
///
///     fn work(&self) -> impl Strategy<Value = u32> {
///         1..20_u32
///     }
///
///     fn build(&self, world: &mut World, work: &u32) {
///         let to = *work;
///         world.client("child", move || async move {
///             for number in 1..=to {
///                 point("before-next").await;
///                 holdover::emit(Counted(number));
///             }
///         });
///     }
///
///     fn rules(&self, _: &u32) -> Rules {
///         let upward = Rule::new("upward", "Each number follows the last.", 0);
///         Rules::none().with(upward.on(|last, Counted(number)| {
///             *last += 1;
///             holds(number == last, || format!("{number} instead of {last}"))
///         }))
///     }
/// }
///
/// Sweep::new(Counter).runs(60).assert_holds();
/// ```
pub trait System: Send + Sync + 'static {
    /// The workload of one run. It is saved with a failing plan and shrunk towards shorter lists,
    /// smaller numbers and earlier enum variants.
    type Work: Serialize + DeserializeOwned + Debug;

    /// The name used in reports and file names.
    fn name(&self) -> String;

    /// The strategy that generates workloads.
    ///
    /// Mutation and shrinking can produce any value of the type, even outside the strategy's range.
    /// Reject invalid ones in [`admit`](Self::admit).
    fn work(&self) -> impl Strategy<Value = Self::Work>;

    /// Adds the hosts and clients that run this workload.
    fn build(&self, world: &mut World, work: &Self::Work);

    /// The rules to check, in addition to the built-in checks.
    fn rules(&self, _work: &Self::Work) -> Rules {
        Rules::none()
    }

    /// The stand-ins for outside APIs. Each run gets their hosts after [`build`](Self::build), and their rules.
    fn stand_ins(&self) -> Vec<StandIn> {
        Vec::new()
    }

    /// The hosts whose rows must end as they do without faults. Each brings its rules. A preset is among them even if
    /// it is not listed. See [`SystemBuilder::database`].
    fn databases(&self, _work: &Self::Work) -> Vec<Database> {
        Vec::new()
    }

    /// The hosts whose accepted writes are the result of the system's work. See [`SystemBuilder::destination`].
    fn destinations(&self) -> Vec<String> {
        Vec::new()
    }

    /// Whether a sweep starts with the core faults of decoded requests. See [`SystemBuilder::without_core_faults`].
    fn has_core_faults(&self) -> bool {
        true
    }

    /// Whether runs look for late retries, if the system says so itself. See [`SystemBuilder::look_ahead`].
    fn looks_ahead(&self) -> Option<bool> {
        None
    }

    /// The failures that reports list, but that do not fail a run.
    fn known_failures(&self) -> Vec<KnownFailure> {
        Vec::new()
    }

    /// The coverage goals that a sweep counts.
    fn situations(&self) -> Vec<Situation> {
        Vec::new()
    }

    /// The fault model.
    fn environment(&self) -> Environment {
        Environment::default()
    }

    /// The rows of the acceptance table.
    fn acceptance(&self) -> Vec<Row> {
        Vec::new()
    }

    /// Variants of this system, each with one added safeguard, simplest first.
    ///
    /// A failure report replays the plan on each variant and names the first that passes.
    ///
    /// ```
    /// # use holdover::prelude::*;
    /// # use holdover_harness::report::explanation;
    /// # use holdover::sweep::Shown;
    /// use holdover::system::Safeguard;
    ///
    /// struct Shop { is_locked: bool }
    ///
    /// impl System for Shop {
    ///     fn build(&self, world: &mut World, _: &()) {
    ///         let is_locked = self.is_locked;
    ///         world.client("thief", move || async move { ensure!("safe", is_locked, "it is empty") });
    ///     }
    ///     fn safeguards(&self) -> Vec<Safeguard> {
    ///         vec![Safeguard::new("a lock", Shop { is_locked: true })]
    ///     }
    /// #   type Work = ();
    /// #   fn name(&self) -> String { "shop".into() }
    /// #   fn work(&self) -> impl Strategy<Value = ()> { Just(()) }
    ///     // ..
    /// }
    /// let sweep = Sweep::new(Shop { is_locked: false });
    /// let told = explanation::of(&sweep.system, &Shown::of_seed(&sweep, Seed(0)));
    /// assert_eq!(told.last().unwrap(), "With a lock the same run holds.");
    /// ```
    fn safeguards(&self) -> Vec<Safeguard> {
        Vec::new()
    }

    /// Markdown to append to the acceptance report.
    fn about(&self) -> Option<String> {
        None
    }

    /// The simulated time that clients have to finish after all faults have healed. The default is
    /// 60 seconds, which is raised to at least five minutes if a host is a program.
    fn settles_within(&self) -> Duration {
        SETTLES_WITHIN
    }

    /// Whether [`settles_within`](Self::settles_within) also applies to programs. Override this to
    /// give them exactly 60 seconds.
    fn has_settle_timeout(&self) -> bool {
        self.settles_within() != SETTLES_WITHIN
    }

    /// Whether the work continues after the clients have finished, as with a queue of jobs. Faults then reach
    /// the jobs too, and a run lasts until they heal. This is implied if a client is a program. A system with a
    /// program, a stand-in or a store also has jobs if a server writes after the clients of a fault-free run.
    fn has_background_jobs(&self, _work: &Self::Work) -> bool {
        false
    }

    /// Whether a fault-free run may show that the work continues. See [`SystemBuilder::without_background_jobs`].
    fn detects_background_jobs(&self) -> bool {
        true
    }

    /// Validates a workload, which may have been mutated, shrunk or edited manually.
    ///
    /// # Errors
    ///
    /// Returns the reason why the workload is invalid.
    fn admit(&self, _work: &Self::Work) -> Result<(), String> {
        Ok(())
    }

    /// The workload fields that shrinking must not change, such as the configuration under test.
    fn fixed(&self) -> &[&str] {
        &[]
    }

    /// Updates a saved workload before it runs as a regression test, for example by replacing its
    /// configuration with the current one.
    fn renew(&self, _work: &mut Self::Work) {}

    /// Describes the workload for reports. With `None`, reports list its fields.
    fn tell(&self, _work: &Self::Work) -> Option<String> {
        None
    }

    /// Generates the workload of a seed. Override this to use an existing generator instead of a
    /// strategy.
    ///
    /// # Panics
    ///
    /// Panics if the strategy rejects too many values.
    fn draw(&self, seed: Seed) -> Self::Work {
        self.work()
            .new_tree(&mut self.runner(seed))
            .map_or_else(|why| self.cannot(&why), |tree| tree.current())
    }

    /// The simplest workload. The search runs it without faults to discover where faults can be
    /// injected.
    ///
    /// # Panics
    ///
    /// Panics if the strategy rejects too many values.
    fn simplest(&self) -> Self::Work {
        let tree = self.work().new_tree(&mut self.runner(Seed(0)));
        let mut tree = tree.unwrap_or_else(|why| self.cannot(&why));
        // Every simplification is accepted, so `complicate` is never needed.
        while tree.simplify() {}
        tree.current()
    }

    /// The workloads that every sweep must run besides the [simplest](Self::simplest). For a system
    /// file, they are the simplest workload at each further start time.
    #[doc(hidden)]
    fn variants(&self) -> Vec<Self::Work> {
        Vec::new()
    }

    /// Workloads that do not depend on each other, such as the tests of a suite. This is `each` in a system file.
    ///
    /// If there are any, a sweep uses them instead of [`work`](Self::work). It runs each once without faults, and
    /// tries the faults of a site in the cheapest one that reaches it. A workload whose client fails without faults,
    /// or that reaches no server, is named and left out.
    fn independent_workloads(&self) -> Vec<Self::Work> {
        Vec::new()
    }

    /// Runs each host in a process of its own. See [`SystemBuilder::isolated`].
    ///
    /// Register the event types that rules read with [`World::event`], in [`build`](Self::build).
    fn isolated(self) -> AnySystem
    where
        Self: Sized,
    {
        AnySystem::from(self).isolated()
    }

    /// Lets runs with different seeds share the start-ups of their programs, so that a sweep can
    /// restore most of them from boot images. System files always do this.
    ///
    /// Blocks of seeds then draw the same random values until a program's first socket or file change,
    /// programs start on a grid in simulated time, and default restart policies back off. This changes
    /// the runs, including those of saved plans.
    fn shared_boots(self) -> AnySystem
    where
        Self: Sized,
    {
        AnySystem::from(self).shared_boots()
    }

    /// Whether a system file defines the system. Messages then name its keys, not Rust items.
    /// Its workload has the optional fields `start_time` and `test`.
    #[doc(hidden)]
    fn is_from_file(&self) -> bool {
        false
    }

    /// Whether a retry may still finish the workload after [`settles_within`](Self::settles_within), in a run that
    /// looks ahead. A time that the user has chosen is final.
    #[doc(hidden)]
    fn allows_late_recovery(&self) -> bool {
        !self.has_settle_timeout()
    }

    /// Whether the clients are MCP agents. They retry, read the state and check ids by rules of their own.
    #[doc(hidden)]
    fn has_agents(&self) -> bool {
        false
    }

    /// A proptest runner seeded from `seed`.
    #[doc(hidden)]
    fn runner(&self, seed: Seed) -> TestRunner {
        let mut key = [0; 32];
        seed.stream("work").fill_bytes(&mut key);
        let random = TestRng::from_seed(RngAlgorithm::ChaCha, &key);
        TestRunner::new_with_rng(Config::default(), random)
    }

    #[doc(hidden)]
    fn cannot(&self, why: &proptest::test_runner::Reason) -> ! {
        panic!(
            "the strategy of `{}` generates no workload: {why}; construct valid values \
             instead of filtering for them",
            self.name()
        )
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::search::quiet;

    #[derive(Debug, Serialize, serde::Deserialize)]
    struct Order {
        currency: String,
        loaves: u32,
    }

    struct Shop;

    impl System for Shop {
        type Work = Order;

        fn name(&self) -> String {
            "shop".into()
        }

        fn work(&self) -> impl Strategy<Value = Order> {
            (3..9_u32).prop_map(|loaves| Order { currency: "euro".into(), loaves })
        }

        fn build(&self, _: &mut World, _: &Order) {}

        fn fixed(&self) -> &[&str] {
            &["currency"]
        }
    }

    #[test]
    fn the_simplest_workload_is_fully_shrunk() {
        assert_eq!(Shop.simplest().loaves, 3);
    }

    #[test]
    fn fixed_fields_are_left_out_of_reports() {
        let shop = AnySystem::from(Shop);
        let text = shop.tell(&quiet(shop.simplest()));
        assert!(text.contains("loaves: 3") && !text.contains("currency"), "{text}");
    }
}
