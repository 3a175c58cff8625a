//! Sources of operation ids, unique and not.

use rand::RngExt as _;

use crate::fixtures::*;

fn must_collide(system: Closure) {
    system.sweep().runs(200).assert_finds("right-answer");
}

fn counter() -> impl Fn() -> String + Clone {
    let next = Arc::new(AtomicU64::new(0));
    move || next.fetch_add(1, SeqCst).to_string()
}

#[test]
fn a_counter_collides_after_a_restart() {
    must_collide(bookings("counter-restart", 1, counter));
}

#[test]
fn counters_of_two_workers_collide() {
    must_collide(bookings("counter-workers", 2, counter));
}

#[test]
fn timestamps_collide() {
    must_collide(bookings("timestamp", 2, || {
        || std::time::UNIX_EPOCH.elapsed().unwrap().as_millis().to_string()
    }));
}

#[test]
fn random_uuids_hold() {
    must_hold(bookings("uuid-v4", 2, || || uuid::Uuid::new_v4().to_string()));
}

#[test]
fn random_numbers_hold() {
    must_hold(bookings("rand", 2, || || rand::rng().random::<u128>().to_string()));
}
