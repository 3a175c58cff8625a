//! A system under test: what it consists of, what is asked of it, what has to hold.
//!
//! For the first five minutes a closure is enough: [`system`] adds the hosts and the clients to a
//! [`World`], and a [sweep](crate::sweep::Sweep) does the rest.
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
//!         // Without the timeout it would wait for ever for a server that has crashed.
//!         while !matches!(timeout(Duration::from_secs(1), greeted()).await, Ok(Ok(heard)) if heard == "hello") {}
//!     });
//! })
//! .sweep()
//! .runs(20)
//! .assert_holds();
//! ```
//!
//! Whoever wants another workload in each run implements [`System`]: a type of works and three functions,
//! and everything else has a default.

mod any;
mod closure;
mod environment;
mod probe;
mod safeguard;

use std::fmt::Debug;
use std::time::Duration;

use proptest::strategy::{Strategy, ValueTree};
use proptest::test_runner::{Config, RngAlgorithm, TestRng, TestRunner};
use rand_core::Rng as _;
use serde::Serialize;
use serde::de::DeserializeOwned;

pub use any::AnySystem;
pub use closure::{Closure, system};
pub use environment::{Environment, Promise};
pub use safeguard::Safeguard;

use crate::random::Seed;
use crate::row::Row;
use crate::rule::Rules;
use crate::situation::Situation;
use crate::world::World;

/// How long after everything has healed everything has to be settled, if a system does not say.
const SETTLES_WITHIN: Duration = Duration::from_secs(60);

/// A system under test.
///
/// ```
/// use holdover::prelude::*;
///
/// /// A counter that somebody counts with.
/// struct Counter;
///
/// #[derive(Debug, serde::Serialize)]
/// struct Counted(u32);
///
/// impl System for Counter {
///     /// How far somebody counts.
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
    /// What is asked of the system in one run, as plain data. So it can be shown, saved and read
    /// again, and made small when the run fails: shorter lists, smaller numbers, earlier variants.
    type Work: Serialize + DeserializeOwned + Debug;

    /// What it is called in reports and files.
    ///
    /// ```
    /// # use holdover::prelude::*;
    /// # struct Shop;
    /// impl System for Shop {
    ///     fn name(&self) -> String {
    ///         "shop".into()
    ///     }
    /// #   type Work = u32;
    /// #   fn work(&self) -> impl Strategy<Value = u32> { 1..9_u32 }
    /// #   fn build(&self, world: &mut World, _: &u32) { world.client("buyer", || async {}); }
    ///     // ..
    /// }
    /// assert_eq!(holdover::system::AnySystem::from(Shop).name(), "shop");
    /// ```
    fn name(&self) -> String;

    /// From what the work of a run is drawn.
    ///
    /// A work may be changed afterwards, by the search and to make it small, within what its type allows:
    /// what must not happen is refused by [`admit`](Self::admit).
    ///
    /// ```
    /// # use holdover::prelude::*;
    /// # struct Shop;
    /// impl System for Shop {
    ///     type Work = u32;
    ///
    ///     /// How many loaves are bought.
    ///     fn work(&self) -> impl Strategy<Value = u32> {
    ///         1..9_u32
    ///     }
    /// #   fn name(&self) -> String { "shop".into() }
    /// #   fn build(&self, world: &mut World, _: &u32) { world.client("buyer", || async {}); }
    ///     // ..
    /// }
    /// assert!((0..20).all(|seed| (1..9).contains(&Shop.draw(Seed(seed)))));
    /// ```
    fn work(&self) -> impl Strategy<Value = Self::Work>;

    /// Puts hosts and clients into a world that are to do this work.
    ///
    /// ```
    /// # use holdover::prelude::*;
    /// # use holdover::world::WorldConfig;
    /// # struct Shop;
    /// impl System for Shop {
    ///     fn build(&self, world: &mut World, buyers: &u32) {
    ///         for number in 0..*buyers {
    ///             world.client(&format!("buyer-{number}"), || async {});
    ///         }
    ///     }
    /// #   type Work = u32;
    /// #   fn name(&self) -> String { "shop".into() }
    /// #   fn work(&self) -> impl Strategy<Value = u32> { 1..9_u32 }
    ///     // ..
    /// }
    /// # let mut world = World::new(Seed(0), WorldConfig::default());
    /// Shop.build(&mut world, &3);
    /// assert_eq!(world.hosts().len(), 3);
    /// ```
    fn build(&self, world: &mut World, work: &Self::Work);

    /// What has to hold, beside what always has to.
    ///
    /// ```
    /// # use holdover::prelude::*;
    /// # #[derive(Debug, serde::Serialize)] struct Sold(u32);
    /// # struct Shop;
    /// impl System for Shop {
    ///     fn rules(&self, &ordered: &u32) -> Rules {
    ///         Rule::new("enough", "There is as much as was ordered.", ())
    ///             .on(move |(), sold: &Sold| holds(sold.0 == ordered, || format!("{} loaves", sold.0)))
    ///             .into()
    ///     }
    /// #   type Work = u32;
    /// #   fn name(&self) -> String { "shop".into() }
    /// #   fn work(&self) -> impl Strategy<Value = u32> { 1..9_u32 }
    /// #   fn build(&self, world: &mut World, _: &u32) {
    /// #       world.client("buyer", || async { holdover::emit(Sold(1)) });
    /// #   }
    ///     // ..
    /// }
    /// let failure = Sweep::new(Shop).runs(10).first_failure().unwrap();
    /// assert_eq!(failure.finding.class(), "enough", "the till always sells one");
    /// ```
    fn rules(&self, _work: &Self::Work) -> Rules {
        Rules::none()
    }

    /// Named moments that are worth reaching.
    ///
    /// ```
    /// # use holdover::prelude::*;
    /// # struct Shop;
    /// impl System for Shop {
    ///     fn situations(&self) -> Vec<Situation> {
    ///         vec![situation!("till-down", "The till crashes.", Sight::Down { host: "till", .. })]
    ///     }
    /// #   type Work = u32;
    /// #   fn name(&self) -> String { "shop".into() }
    /// #   fn work(&self) -> impl Strategy<Value = u32> { 1..9_u32 }
    /// #   fn build(&self, world: &mut World, _: &u32) { world.client("buyer", || async {}); }
    ///     // ..
    /// }
    /// assert_eq!(Sweep::new(Shop).runs(5).run().unreached(), ["till-down"], "there is no till");
    /// ```
    fn situations(&self) -> Vec<Situation> {
        Vec::new()
    }

    /// What the environment is promised to do and not to do.
    ///
    /// ```
    /// # use holdover::prelude::*;
    /// # use holdover::fault::FaultKind;
    /// # struct Shop;
    /// impl System for Shop {
    ///     fn environment(&self) -> Environment {
    ///         Environment::default().only([FaultKind::Freeze])
    ///     }
    /// #   type Work = u32;
    /// #   fn name(&self) -> String { "shop".into() }
    /// #   fn work(&self) -> impl Strategy<Value = u32> { 1..9_u32 }
    /// #   fn build(&self, world: &mut World, _: &u32) { world.client("buyer", || async {}); }
    ///     // ..
    /// }
    /// let sweep = Sweep::new(Shop);
    /// let faults = (0..20).flat_map(|seed| sweep.plan(Seed(seed)).faults);
    /// assert!(faults.map(|planned| planned.fault.kind()).all(|kind| kind == FaultKind::Freeze));
    /// ```
    fn environment(&self) -> Environment {
        Environment::default()
    }

    /// The rows of its acceptance table.
    ///
    /// ```
    /// # use holdover::prelude::*;
    /// # use holdover::accept::{Acceptance, Status};
    /// # use holdover::row::Row;
    /// # struct Shop;
    /// impl System for Shop {
    ///     fn acceptance(&self) -> Vec<Row> {
    ///         let down = situation!("down", "The till crashes.", Sight::Down { host: "till", .. });
    ///         let up = situation!("up", "The till is back.", Sight::Up { host: "till", .. });
    ///         vec![Row::new("power-cut", "The till crashes", "It comes back", down, up)]
    ///     }
    /// #   type Work = u32;
    /// #   fn name(&self) -> String { "shop".into() }
    /// #   fn work(&self) -> impl Strategy<Value = u32> { 1..9_u32 }
    /// #   fn build(&self, world: &mut World, _: &u32) { world.client("buyer", || async {}); }
    ///     // ..
    /// }
    /// let table = Acceptance::new(Sweep::new(Shop)).seeds(3).run()?;
    /// assert_eq!(table.rows[0].status, Status::NotExercised, "there is no till");
    /// # Ok::<(), holdover::plan::PlanError>(())
    /// ```
    fn acceptance(&self) -> Vec<Row> {
        Vec::new()
    }

    /// The same system with one more safeguard each: a design that is stricter in one setting, an older
    /// or a newer form of the code. Whoever explains a failure runs its plan on each of them, and names the
    /// first with which it holds; so the simplest should come first.
    ///
    /// ```
    /// # use holdover::prelude::*;
    /// # use holdover::{report::explanation, sweep::Shown};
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

    /// What a review wants to know about the system beside its acceptance table, in Markdown.
    ///
    /// ```
    /// # use holdover::prelude::*;
    /// # use holdover::accept::Acceptance;
    /// # use holdover::report::accept::markdown;
    /// # struct Shop;
    /// impl System for Shop {
    ///     fn about(&self) -> Option<String> {
    ///         Some("## Opening hours\n\nNone on Sundays.\n".into())
    ///     }
    /// #   type Work = u32;
    /// #   fn name(&self) -> String { "shop".into() }
    /// #   fn work(&self) -> impl Strategy<Value = u32> { 1..9_u32 }
    /// #   fn build(&self, world: &mut World, _: &u32) { world.client("buyer", || async {}); }
    ///     // ..
    /// }
    /// let table = Acceptance::new(Sweep::new(Shop)).seeds(1).run()?;
    /// assert!(markdown(&table, &Default::default()).ends_with("None on Sundays.\n"));
    /// # Ok::<(), holdover::plan::PlanError>(())
    /// ```
    fn about(&self) -> Option<String> {
        None
    }

    /// Within which simulated time each client has to end once everything has healed.
    ///
    /// ```
    /// # use holdover::prelude::*;
    /// # use std::time::Duration;
    /// # struct Shop;
    /// impl System for Shop {
    ///     fn settles_within(&self) -> Duration {
    ///         Duration::from_secs(1)
    ///     }
    /// #   type Work = u32;
    /// #   fn name(&self) -> String { "shop".into() }
    /// #   fn work(&self) -> impl Strategy<Value = u32> { 1..9_u32 }
    /// #   fn build(&self, world: &mut World, _: &u32) { world.client("buyer", std::future::pending::<()>); }
    ///     // ..
    /// }
    /// // A buyer who never goes.
    /// let finding = Sweep::new(Shop).runs(1).first_failure().unwrap().finding;
    /// assert_eq!(finding.explanation(), "buyer had not ended 1 s after everything had healed");
    /// ```
    fn settles_within(&self) -> Duration {
        SETTLES_WITHIN
    }

    /// Whether this is work that it can be asked to do: what the types cannot exclude. An error says
    /// what is wrong with it. Work that was edited by hand or made small is asked about here.
    ///
    /// ```
    /// # use holdover::prelude::*;
    /// # use holdover::search::quiet;
    /// # use holdover::system::AnySystem;
    /// # struct Shop;
    /// impl System for Shop {
    ///     fn admit(&self, loaves: &u32) -> Result<(), String> {
    ///         holds(*loaves > 0, || "nobody buys nothing".into())
    ///     }
    /// #   type Work = u32;
    /// #   fn name(&self) -> String { "shop".into() }
    /// #   fn work(&self) -> impl Strategy<Value = u32> { 1..9_u32 }
    /// #   fn build(&self, world: &mut World, _: &u32) { world.client("buyer", || async {}); }
    ///     // ..
    /// }
    /// let shop = AnySystem::from(Shop);
    /// let error = shop.admits(&quiet(0.into())).unwrap_err();
    /// assert_eq!(error.to_string(), "not a work of `shop`: nobody buys nothing");
    /// ```
    ///
    /// # Errors
    ///
    /// When it cannot.
    fn admit(&self, _work: &Self::Work) -> Result<(), String> {
        Ok(())
    }

    /// The fields of the work that say what is tested, such as its configuration: they are never made
    /// simpler.
    ///
    /// ```
    /// # use holdover::prelude::*;
    /// # use holdover::search::quiet;
    /// # use holdover::system::AnySystem;
    /// # #[derive(Debug, serde::Serialize, serde::Deserialize)]
    /// struct Order { currency: String, loaves: u32 }
    /// # struct Shop;
    /// impl System for Shop {
    ///     fn fixed(&self) -> &[&str] {
    ///         &["currency"]
    ///     }
    /// #   type Work = Order;
    /// #   fn name(&self) -> String { "shop".into() }
    /// #   fn work(&self) -> impl Strategy<Value = Order> {
    /// #       (1..9_u32).prop_map(|loaves| Order { currency: "mark".into(), loaves })
    /// #   }
    /// #   fn build(&self, world: &mut World, _: &Order) { world.client("buyer", || async {}); }
    ///     // ..
    /// }
    /// let shop = AnySystem::from(Shop);
    /// let told = shop.tell(&quiet(shop.simplest()));
    /// assert!(told.contains("loaves: 1") && !told.contains("currency"), "it is the same for all");
    /// ```
    fn fixed(&self) -> &[&str] {
        &[]
    }

    /// Brings a work up to date that was saved once, so that what broke the system then is tried on what
    /// it is now: its configuration, if that is part of the work.
    ///
    /// ```
    /// # use holdover::prelude::*;
    /// # #[derive(Debug, serde::Serialize, serde::Deserialize)]
    /// struct Order { currency: String, loaves: u32 }
    /// # struct Shop;
    /// impl System for Shop {
    ///     fn renew(&self, order: &mut Order) {
    ///         order.currency = "euro".into();
    ///     }
    /// #   type Work = Order;
    /// #   fn name(&self) -> String { "shop".into() }
    /// #   fn work(&self) -> impl Strategy<Value = Order> {
    /// #       (1..9_u32).prop_map(|loaves| Order { currency: "mark".into(), loaves })
    /// #   }
    /// #   fn build(&self, world: &mut World, _: &Order) { world.client("buyer", || async {}); }
    ///     // ..
    /// }
    /// let mut saved = Order { currency: "mark".into(), loaves: 2 };
    /// Shop.renew(&mut saved);
    /// assert_eq!((&*saved.currency, saved.loaves), ("euro", 2));
    /// ```
    fn renew(&self, _work: &mut Self::Work) {}

    /// The work in a few lines, for people; `None` to have it told by its fields.
    ///
    /// ```
    /// # use holdover::prelude::*;
    /// # use holdover::search::quiet;
    /// # use holdover::system::AnySystem;
    /// # struct Shop;
    /// impl System for Shop {
    ///     fn tell(&self, loaves: &u32) -> Option<String> {
    ///         Some(format!("somebody buys {loaves} loaves"))
    ///     }
    /// #   type Work = u32;
    /// #   fn name(&self) -> String { "shop".into() }
    /// #   fn work(&self) -> impl Strategy<Value = u32> { 1..9_u32 }
    /// #   fn build(&self, world: &mut World, _: &u32) { world.client("buyer", || async {}); }
    ///     // ..
    /// }
    /// let told = AnySystem::from(Shop).tell(&quiet(7.into()));
    /// assert!(told.contains("somebody buys 7 loaves"));
    /// ```
    fn tell(&self, _work: &Self::Work) -> Option<String> {
        None
    }

    /// The work of a seed. Whoever has a generator already can do without a strategy here.
    ///
    /// ```
    /// # use holdover::prelude::*;
    /// # use holdover::random::between;
    /// # struct Shop;
    /// impl System for Shop {
    ///     fn draw(&self, seed: Seed) -> u32 {
    ///         // A generator that was there before.
    ///         2 * between(&mut seed.stream("loaves"), 1, 4) as u32
    ///     }
    /// #   type Work = u32;
    /// #   fn name(&self) -> String { "shop".into() }
    /// #   fn work(&self) -> impl Strategy<Value = u32> { 1..9_u32 }
    /// #   fn build(&self, world: &mut World, _: &u32) { world.client("buyer", || async {}); }
    ///     // ..
    /// }
    /// assert!((0..20).all(|seed| Shop.draw(Seed(seed)) % 2 == 0));
    /// ```
    ///
    /// # Panics
    ///
    /// When the strategy rejects too much to draw anything.
    fn draw(&self, seed: Seed) -> Self::Work {
        self.work()
            .new_tree(&mut self.runner(seed))
            .map_or_else(|why| self.cannot(&why), |tree| tree.current())
    }

    /// The simplest work that can be drawn. What happens when it is done tells a search at which
    /// moments something could go wrong.
    ///
    /// ```
    /// # use holdover::prelude::*;
    /// # struct Shop;
    /// impl System for Shop {
    ///     fn work(&self) -> impl Strategy<Value = u32> {
    ///         3..9_u32
    ///     }
    /// #   type Work = u32;
    /// #   fn name(&self) -> String { "shop".into() }
    /// #   fn build(&self, world: &mut World, _: &u32) { world.client("buyer", || async {}); }
    ///     // ..
    /// }
    /// assert_eq!(Shop.simplest(), 3);
    /// ```
    ///
    /// # Panics
    ///
    /// When the strategy rejects too much to draw anything.
    fn simplest(&self) -> Self::Work {
        let tree = self.work().new_tree(&mut self.runner(Seed(0)));
        let mut tree = tree.unwrap_or_else(|why| self.cannot(&why));
        // Whatever is simpler will do, so nothing is ever taken back.
        while tree.simplify() {}
        tree.current()
    }

    /// Draws from a seed what a strategy wants.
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
            "the strategy of `{}` draws no work: {why}; it rejects too much, so build what is wanted \
             instead of filtering for it",
            self.name()
        )
    }
}
