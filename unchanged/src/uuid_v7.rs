//! `Uuid::now_v7`, with a context for each simulated process.
//!
//! The `uuid` crate keeps the latest time and a counter in a private static, and never lets that time go back. In one
//! process for all hosts and runs, ids would carry the time of an earlier run and count on from its last id. No libc
//! call shows or resets that state, so the function itself is redirected to one that passes another context.
//!
//! This assumes that Cargo gives the user's code and this crate one copy of `uuid`, and that the function is not inlined
//! into its callers, as only link-time optimisation does. Otherwise a sweep reports that its runs differ.

use std::ptr;
use std::sync::Mutex;

use holdover_engine::world::machine;
use libc::{PROT_EXEC, PROT_READ, PROT_WRITE};
use uuid::{ContextV7, Timestamp, Uuid};

const PAGE_BYTES: usize = 4_096;

/// The opcode and the length of `jmp rel32`.
const JUMP: u8 = 0xE9;
const JUMP_BYTES: usize = 5;

fn now_v7() -> Uuid {
    /// For code outside the simulation, and for an isolated host, whose statics are its own.
    static OF_REAL_PROCESS: Mutex<ContextV7> = Mutex::new(ContextV7::new());
    let of_host = machine::process_state(|| Mutex::new(ContextV7::new()));
    Uuid::new_v7(Timestamp::now(of_host.as_deref().unwrap_or(&OF_REAL_PROCESS)))
}

/// Makes `Uuid::now_v7` jump to [`now_v7`], unless the system forbids writing to code.
///
/// # Safety
///
/// No other thread may be in `Uuid::now_v7`.
pub(crate) unsafe fn redirect() {
    let [from, to] = [Uuid::now_v7 as fn() -> Uuid, now_v7].map(|function| function as usize);
    let Ok(distance) = i32::try_from(to.wrapping_sub(from + JUMP_BYTES).cast_signed()) else {
        return;
    };
    let mut jump = [JUMP; JUMP_BYTES];
    jump[1..].copy_from_slice(&distance.to_le_bytes());
    let entry = ptr::with_exposed_provenance_mut::<[u8; JUMP_BYTES]>(from);
    let first_page = ptr::with_exposed_provenance_mut(from - from % PAGE_BYTES);
    let length = from % PAGE_BYTES + JUMP_BYTES;
    // SAFETY: the function makes several calls, so it is longer than the jump, and nothing is executing it. Its replacement
    // has the same signature. The pages stay executable, because they may also hold this code.
    unsafe {
        // An isolated host runs the constructors again, in a fork that already has the jump.
        if entry.read_volatile() == jump {
            return;
        }
        if libc::mprotect(first_page, length, PROT_READ | PROT_WRITE | PROT_EXEC) == 0 {
            entry.write_volatile(jump);
            libc::mprotect(first_page, length, PROT_READ | PROT_EXEC);
        }
    }
}
