//! Strategies for ordering racing packets.
//!
//! Many bugs need a particular order of packets from different hosts. Independent latencies rarely
//! produce the unusual orders, so each plan selects a strategy. All preserve the order within a
//! link.

mod priority;
mod race;
mod uniform;

use std::fmt;

use serde::{Deserialize, Serialize};

use super::link::{Link, LinkProfile};
use crate::random::Seed;

/// The strategy for ordering packets that race to the same host.
#[derive(
    Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default, Serialize, Deserialize,
)]
#[serde(rename_all = "kebab-case", deny_unknown_fields)]
pub enum Order {
    /// Samples each packet's latency independently.
    #[default]
    Uniform,
    /// Gives each link a priority, and demotes a link at a few random moments: probabilistic
    /// concurrency testing, PCT (Burckhardt et al., ASPLOS 2010), with links in place of threads
    /// (Ozkan et al., OOPSLA 2018).
    Priority {
        /// The bug depth: the number of demotions plus one.
        depth: u32,
    },
    /// Samples each packet's rank among those in flight to the same host: partial order sampling,
    /// POS (Yuan et al., CAV 2018).
    Race,
}

impl Order {
    /// Returns `true` for the default strategy, which saved plans omit.
    pub fn is_uniform(&self) -> bool {
        *self == Self::Uniform
    }

    pub(super) fn strategy(self, seed: Seed) -> Box<dyn Strategy> {
        match self {
            Self::Uniform => Box::new(uniform::Uniform::new(seed)),
            Self::Priority { depth } => Box::new(priority::Priority::new(seed, depth)),
            Self::Race => Box::new(race::Race::new(seed)),
        }
    }
}

impl fmt::Display for Order {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Uniform => f.write_str("independent latencies"),
            Self::Priority { depth } => write!(f, "latencies by priority, depth {depth}"),
            Self::Race => f.write_str("latencies by rank among racing packets"),
        }
    }
}

/// A packet that enters its link.
#[derive(Clone, Copy)]
pub(super) struct Sent {
    pub(super) at_ns: u64,
    /// The indices of the two hosts.
    pub(super) from: usize,
    pub(super) to: usize,
}

/// A distribution of packet latencies.
pub(super) trait Strategy {
    /// Samples the latency of a packet.
    fn latency_ns(&mut self, sent: Sent, link: &mut Link, profile: LinkProfile) -> u64;
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_delay_does_not_spread_to_other_links() {
        let profile = LinkProfile { latency_us_min: 1_000, latency_us_max: 11_000 };
        for order in [Order::Uniform, Order::Priority { depth: 1 }, Order::Race] {
            let mut strategy = order.strategy(Seed(1));
            let (mut delayed, mut healthy) = (Link::default(), Link::default());
            delayed.extra_ns = 50_000_000_000;
            for at_ns in (0..100).map(|number| number * 1_000_000) {
                strategy.latency_ns(Sent { at_ns, from: 0, to: 2 }, &mut delayed, profile);
                let sent = Sent { at_ns, from: 1, to: 2 };
                let latency_us = strategy.latency_ns(sent, &mut healthy, profile) / 1_000;
                assert!((1_000..=11_000).contains(&latency_us), "{order}: {latency_us} us");
            }
        }
    }
}
