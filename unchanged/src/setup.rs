//! Registration with the engine when the program starts.

use holdover_engine::world::machine;

use crate::{count, parking, trap};

extern "C" fn register() {
    machine::is_asked_from_now_on();
    machine::set_thread_hooks(prepare_thread, trap::disable);
    count::begin();
}

fn prepare_thread() -> bool {
    parking::register_thread();
    trap::enable()
}

/// The loader calls each function in this section before `main`.
// SAFETY: the section holds pointers to functions of this type, and `register` only sets flags and reads the
// environment, which glibc has set up by then.
#[used]
#[unsafe(link_section = ".init_array")]
static REGISTER: extern "C" fn() = register;
