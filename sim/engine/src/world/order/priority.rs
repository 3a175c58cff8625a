//! Link priorities that last for a whole run, except for a few demotions.
//!
//! Burckhardt, Kothari, Musuvathi and Nagarakatte, *A Randomized Scheduler with Probabilistic
//! Guarantees of Finding Bugs* (ASPLOS 2010): give every thread a random priority, always run
//! the highest, and lower a priority at d - 1 random moments; a bug that needs d ordering
//! decisions is then found with a probability that has a lower bound. Ozkan et al., *Randomized
//! Testing of Distributed Systems with Probabilistic Guarantees* (OOPSLA 2018), do this with
//! chains of messages.
//!
//! Here the chains are links. A simulated network cannot hold a message for as long as others
//! exist, so a lower priority means a longer latency. The papers' bound does not carry over, but
//! each run still has few, consistent orders.

use rand_chacha::ChaCha8Rng;

use super::{LinkProfile, Sent, Strategy};
use crate::random::{Seed, between};
use crate::world::link::Link;

/// The number of packets over which demotions are spread. The reference system sends about this
/// many to finish its tasks.
const PACKETS: u64 = 400;

/// Each demotion adds the maximum latency divided by this. A much longer delay would be a fault in
/// itself, because timeouts are chosen for the latency profile.
const DEMOTION_DIVISOR: u64 = 8;

pub(super) struct Priority {
    random: ChaCha8Rng,
    seed: Seed,
    sent: u64,
    /// The packet numbers at which the sending link is demoted, latest first.
    demotions: Vec<u64>,
    /// The demoted links, slowest last.
    demoted: Vec<(usize, usize)>,
}

impl Priority {
    pub(super) fn new(seed: Seed, depth: u32) -> Self {
        let mut random = seed.stream("order: priority");
        let mut demotions: Vec<_> = (1..depth).map(|_| between(&mut random, 1, PACKETS)).collect();
        demotions.sort_unstable_by(|a, b| b.cmp(a));
        Self { random, seed, sent: 0, demotions, demoted: Vec::new() }
    }
}

impl Strategy for Priority {
    fn latency_ns(&mut self, sent: Sent, link: &mut Link, profile: LinkProfile) -> u64 {
        let ends = (sent.from, sent.to);
        self.sent += 1;
        while self.demotions.last().is_some_and(|demotion| *demotion <= self.sent) {
            self.demotions.pop();
            self.demoted.retain(|demoted| *demoted != ends);
            self.demoted.push(ends);
        }
        let slowest_ns = profile.latency_us_max.saturating_mul(1_000);
        if let Some(rank) = self.demoted.iter().position(|demoted| *demoted == ends) {
            return slowest_ns.saturating_add(slowest_ns / DEMOTION_DIVISOR * (1 + rank as u64));
        }
        // The first value of the link's own stream is its priority for the whole run.
        let stream = || self.seed.stream(&format!("order: priority {ends:?}"));
        let mut of_link = link.latencies.get_or_insert_with(stream).clone();
        // Jitter, so that packets sent at one instant do not arrive at one instant.
        profile.draw_ns(&mut of_link).saturating_add(between(&mut self.random, 0, 999))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const PROFILE: LinkProfile = LinkProfile { latency_us_min: 1_000, latency_us_max: 9_000 };

    fn latencies_us(seed: u64, depth: u32, links: &[(usize, usize)]) -> Vec<u64> {
        let mut order = Priority::new(Seed(seed), depth);
        let mut states: Vec<_> = links.iter().map(|_| Link::default()).collect();
        let mut latencies = Vec::new();
        for _ in 0..PACKETS {
            for ((from, to), link) in links.iter().zip(&mut states) {
                let sent = Sent { at_ns: 0, from: *from, to: *to };
                latencies.push(order.latency_ns(sent, link, PROFILE) / 1_000);
            }
        }
        latencies
    }

    #[test]
    fn depth_one_keeps_every_links_priority() {
        for seed in 0..50 {
            let latencies = latencies_us(seed, 1, &[(0, 1), (1, 0), (2, 0)]);
            let first = latencies[..3].to_vec();
            assert!(latencies.chunks(3).all(|chunk| chunk == first), "seed {seed}");
            assert!(latencies.iter().all(|us| (1_000..=9_000).contains(us)));
        }
    }

    #[test]
    fn each_further_depth_demotes_a_link() {
        for seed in 0..50 {
            let latencies = latencies_us(seed, 3, &[(0, 1), (1, 0), (2, 0)]);
            let demoted = latencies.iter().filter(|us| **us > 9_000).count();
            assert!(demoted > 0, "seed {seed}");
            let slowest = latencies.iter().max().unwrap();
            assert!([10_125, 11_250].contains(slowest), "seed {seed}: {slowest}");
        }
    }
}
