//! A simulated world: hosts, the network between them, and time.
//!
//! See [`holdover_engine::world`] for an introduction, and for the sources of nondeterminism that the simulator
//! controls.

#[doc(inline)]
pub use holdover_engine::world::{
    ByHand, Capacity, Ended, Filesystem, FiredFault, HostFacts, HostOptions, LinkProfile, Moment,
    Order, Record, RestartPolicy, RunEnd, Sight, SightKind, TlsTerminator, UnknownHost, What,
    World, WorldConfig, broken, by_hand, connections, emit, emit_together, exit, fail_stop,
    heard_by, host_name, lookup, random, show, sigterm, since_start,
};

/// The programs that a host can run.
pub mod guest {
    #[doc(inline)]
    pub use holdover_engine::world::guest::IntoGuest;
}

/// Access to the real machine from inside a host.
pub mod machine {
    #[doc(inline)]
    pub use holdover_engine::world::machine::aside;
}
