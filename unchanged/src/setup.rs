//! Registration with the engine when the program starts.

use holdover_engine::random::Seed;
use holdover_engine::world::machine;

use crate::{count, parking, trap, uuid_v7};

extern "C" fn register() {
    machine::is_asked_from_now_on();
    machine::set_thread_hooks(prepare_thread, trap::disable);
    count::begin();
    // SAFETY: `main` has not started any thread yet.
    unsafe { uuid_v7::redirect() };
}

fn prepare_thread(seed: Option<Seed>) -> bool {
    // `fastrand`, which tempfile and retry libraries use, would seed itself from the thread's id.
    // A spawned thread cannot be seeded here: asking for its id before `std` has set it up aborts.
    if let Some(seed) = seed {
        fastrand::seed(seed.0);
    }
    parking::register_thread();
    trap::enable()
}

/// The loader calls each function in this section before `main`.
// SAFETY: the section holds pointers to functions of this type, and `register` only sets flags, redirects a function
// and reads the environment, which glibc has set up by then.
#[used]
#[unsafe(link_section = ".init_array")]
static REGISTER: extern "C" fn() = register;
