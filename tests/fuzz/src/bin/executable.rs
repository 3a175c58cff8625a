//! An ELF file in which the supervisor looks for `rdrand`.

#![no_main]
#![allow(dead_code, reason = "the module is private to the supervisor")]

use std::io::Write as _;
use std::sync::atomic::{AtomicU64, Ordering};

#[path = "../../../../sim/process/src/arch/x86_64"]
mod arch {
    pub(crate) mod random_opcode;
}
#[path = "../../../../sim/process/src/rdrand/scan.rs"]
mod scan;

libfuzzer_sys::fuzz_target!(|data: &[u8]| {
    static FILES: AtomicU64 = AtomicU64::new(0);
    let mut file = tempfile::tempfile().unwrap();
    file.write_all(data).unwrap();
    // Temporary files reuse inode numbers, which would hit the cache.
    let mut status = nix::sys::stat::fstat(&file).unwrap();
    status.st_ino = FILES.fetch_add(1, Ordering::Relaxed);
    for offset in scan::cached(&status, || Ok(file)) {
        assert!(data[offset as usize..].starts_with(&[0x0f, 0xc7]), "only an opcode is patched");
    }
});
