//! Sampling each packet's rank among the packets that race with it.
//!
//! Yuan, Yang and Gu, *Partial Order Aware Concurrency Sampling* (CAV 2018): random priorities
//! for events instead of threads, drawn anew for those that raced with the event that was
//! executed, so that every order of racing events has a fair chance however often other
//! things happen in between.
//!
//! Two packets race if they are in flight from different hosts to the same one. An in-flight packet
//! cannot be rescheduled here, so the rank is sampled on sending: uniformly, as far as the link's
//! order and the latency range allow. A packet that a fault has delayed beyond that range is no
//! rival, or the delay would spread to healthy links.

use std::collections::BTreeMap;

use rand_chacha::ChaCha8Rng;

use super::{LinkProfile, Sent, Strategy};
use crate::random::{Seed, between};
use crate::world::link::Link;

/// Ranking can put a packet some nanoseconds past the latency range.
const OVERSHOOT_NS: u64 = 1_000;

pub(super) struct Race {
    random: ChaCha8Rng,
    /// The arrival time and sender of each in-flight packet, by receiver.
    in_flight: BTreeMap<usize, Vec<(u64, usize)>>,
    /// A reusable buffer for the arrival times of a packet's rivals.
    racing: Vec<u64>,
}

impl Race {
    pub(super) fn new(seed: Seed) -> Self {
        Self { random: seed.stream("order: race"), in_flight: BTreeMap::new(), racing: Vec::new() }
    }
}

impl Strategy for Race {
    fn latency_ns(&mut self, sent: Sent, link: &mut Link, profile: LinkProfile) -> u64 {
        let earliest_ns = sent.at_ns + profile.latency_us_min.saturating_mul(1_000);
        let latest_ns = sent.at_ns + profile.latency_us_max.saturating_mul(1_000) + OVERSHOOT_NS;
        let Self { random, in_flight, racing } = self;
        let in_flight = in_flight.entry(sent.to).or_default();
        in_flight.retain(|(at_ns, _)| *at_ns > sent.at_ns);
        racing.clear();
        racing.extend(
            in_flight
                .iter()
                .filter(|(at_ns, from)| {
                    *from != sent.from && earliest_ns < *at_ns && *at_ns < latest_ns
                })
                .map(|(at_ns, _)| *at_ns),
        );
        racing.sort_unstable();
        let drawn_ns = sent.at_ns + profile.draw_ns(random);
        let rank = between(random, 0, racing.len() as u64);
        let rank = usize::try_from(rank).expect("the rank is at most the number of packets");
        let after_ns = rank.checked_sub(1).map_or(earliest_ns, |before| racing[before] + 1);
        let at_ns = match racing.get(rank) {
            Some(before_ns) if *before_ns <= after_ns => after_ns,
            Some(before_ns) => between(random, after_ns, before_ns - 1),
            None => after_ns.max(drawn_ns),
        };
        // The wait for the link's order is not part of the latency, or an active delay would be
        // added twice.
        let latency_ns = at_ns - sent.at_ns;
        let arrives_ns = link.in_order_ns(link.arrive_ns(sent.at_ns, latency_ns));
        in_flight.push((arrives_ns, sent.from));
        latency_ns
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Three packets go to one host, so far apart that uniform latencies would rarely let the last
    /// overtake the first. No order may be rare.
    #[test]
    fn every_order_of_racing_packets_occurs() {
        let profile = LinkProfile { latency_us_min: 1_000, latency_us_max: 11_000 };
        let mut orders = BTreeMap::new();
        for seed in 0..600 {
            let mut order = Race::new(Seed(seed));
            let mut arrivals: Vec<_> = (0..3)
                .map(|from| {
                    let at_ns = from as u64 * 100_000;
                    let sent = Sent { at_ns, from, to: 9 };
                    (at_ns + order.latency_ns(sent, &mut Link::default(), profile), from)
                })
                .collect();
            assert!(
                arrivals.iter().all(|(at_ns, from)| at_ns - *from as u64 * 100_000 >= 1_000_000)
            );
            arrivals.sort_unstable();
            let order: Vec<_> = arrivals.into_iter().map(|(_, from)| from).collect();
            *orders.entry(order).or_insert(0) += 1;
        }
        assert_eq!(orders.len(), 6, "{orders:?}");
        assert!(orders.values().all(|count| *count > 40), "{orders:?}");
    }

    #[test]
    fn packets_of_one_link_do_not_race() {
        let profile = LinkProfile { latency_us_min: 1_000, latency_us_max: 11_000 };
        let mut order = Race::new(Seed(1));
        let mut link = Link::default();
        let mut last_ns = 0;
        for number in 0..100 {
            let sent = Sent { at_ns: number * 1_000, from: 0, to: 1 };
            let latency_ns = order.latency_ns(sent, &mut link, profile);
            let at_ns = link.arrive_in_order_ns(sent.at_ns, latency_ns);
            assert!(at_ns >= last_ns);
            last_ns = at_ns;
        }
    }

    #[test]
    fn a_delay_is_the_same_for_every_packet() {
        let profile = LinkProfile { latency_us_min: 1_000, latency_us_max: 11_000 };
        let mut order = Race::new(Seed(1));
        let mut link = Link::default();
        link.extra_ns = 1_000_000_000;
        for number in 0..100 {
            let sent = Sent { at_ns: number * 1_000, from: 0, to: 1 };
            let latency_ns = order.latency_ns(sent, &mut link, profile);
            let at_ns = link.arrive_in_order_ns(sent.at_ns, latency_ns);
            assert!(at_ns <= sent.at_ns + 1_011_000_000, "packet {number} arrives at {at_ns} ns");
        }
    }
}
