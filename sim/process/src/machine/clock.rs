//! A host's clocks, which programs read from a shared page without a system call.
//!
//! Each reading takes a microsecond, so that a loop that polls the clock ends. The host can
//! therefore be slightly ahead of the world, and waits for it before it sends or prints anything.

use std::fs::File;
use std::io;
use std::ops::Range;
use std::os::unix::fs::FileExt as _;
use std::path::Path;
use std::sync::atomic::Ordering::Relaxed;

use holdover_engine::world::guest::Clocks;
use nix::errno::Errno;

use super::clock_page::ClockPage;
use crate::arch::vdso::{self, DATA};
use crate::arch::{self, PAGE_BYTES_MIN, SERVED_CLOCKS};
use crate::sandbox::View;
use crate::tracee::Tracee;

pub(crate) const SECOND_NS: u64 = 1_000_000_000;

/// The simulated duration of a clock reading, and of a system call that involves another thread or host.
pub(crate) const STEP_NS: u64 = 1_000;

/// After this many readings in a row, one becomes a system call, so that other threads can run.
const READINGS_PER_TRAP: u64 = 100;

/// The handlers refuse to change it, because truncation would crash the supervisor.
pub(crate) const FILE: &str = "/dev/.holdover";

/// The file has three parts of equal size: the clocks at [`DATA`], code, and scratch space.
const FILE_BYTES: u64 = 3 * PAGE_BYTES_MIN;

/// All code is written before a program maps it, because aarch64 does not keep its instruction cache coherent.
const CLOCK_CODE: u64 = DATA + PAGE_BYTES_MIN;
pub(crate) const BATCH_CODE: u64 = CLOCK_CODE + PAGE_BYTES_MIN / 2;

/// Room for the arguments of substituted system calls. A Go stack has none.
pub(crate) const SCRATCH: u64 = CLOCK_CODE + PAGE_BYTES_MIN;
pub(crate) const SCRATCH_BYTES: usize = PAGE_BYTES_MIN as usize;

/// The addresses at which every program has mapped the file.
pub(crate) fn supervisor_pages() -> Range<u64> {
    DATA..DATA + FILE_BYTES.next_multiple_of(arch::page_bytes())
}

/// A reading of one of the host's clocks.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Deadline {
    pub(crate) clock: i32,
    pub(crate) at_ns: u64,
}

pub(crate) struct Clock {
    page: ClockPage,
    /// The monotonic time as the program has seen it.
    now_ns: u64,
    /// The readings at the world's current instant.
    world: Clocks,
    /// The time that the program has spent running, which serves as its CPU time.
    pub(crate) busy_ns: u64,
}

impl Clock {
    pub(crate) fn new(view: &View, world: Clocks) -> io::Result<Self> {
        let entry = view.entry(Path::new(FILE))?;
        let mut options = File::options();
        let page = options.read(true).write(true).create(true).truncate(true).open(&entry)?;
        page.write_all_at(&[0; FILE_BYTES as usize], 0)?;
        page.write_all_at(&vdso::STUBS, CLOCK_CODE - DATA)?;
        page.write_all_at(&arch::image::BATCH_LOOP, BATCH_CODE - DATA)?;
        Ok(Self { page: ClockPage::map(&page)?, now_ns: world.monotonic_ns, world, busy_ns: 0 })
    }

    pub(crate) fn follow(&mut self, world: Clocks) {
        self.world = world;
        self.now_ns = self.now_ns.max(world.monotonic_ns);
    }

    pub(crate) fn now_ns(&self) -> u64 {
        self.now_ns
    }

    pub(crate) fn lead_ns(&self) -> u64 {
        self.now_ns - self.world.monotonic_ns
    }

    pub(crate) fn spend(&mut self, duration_ns: u64) {
        self.now_ns += duration_ns;
        self.busy_ns += duration_ns;
    }

    /// Jumps to the readings of an image.
    pub(crate) fn resume_at(&mut self, now_ns: u64, busy_ns: u64) {
        (self.now_ns, self.busy_ns) = (now_ns, busy_ns);
    }

    fn offset_ns(&self, clock: i32) -> u64 {
        let reading_ns = match clock {
            libc::CLOCK_REALTIME
            | libc::CLOCK_REALTIME_COARSE
            | libc::CLOCK_REALTIME_ALARM
            | libc::CLOCK_TAI => self.world.wall_ns,
            libc::CLOCK_BOOTTIME | libc::CLOCK_BOOTTIME_ALARM => self.world.boot_ns,
            _ => self.world.monotonic_ns,
        };
        reading_ns.wrapping_sub(self.world.monotonic_ns)
    }

    pub(crate) fn wall_ns(&self) -> u64 {
        self.now_ns.wrapping_add(self.offset_ns(libc::CLOCK_REALTIME))
    }

    pub(crate) fn read_ns(&self, clock: i32) -> nix::Result<u64> {
        match clock {
            ..0 | libc::CLOCK_PROCESS_CPUTIME_ID | libc::CLOCK_THREAD_CPUTIME_ID => {
                Ok(self.busy_ns)
            }
            ..32 if SERVED_CLOCKS >> clock & 1 == 1 => {
                Ok(self.now_ns.wrapping_add(self.offset_ns(clock)))
            }
            _ => Err(Errno::EINVAL),
        }
    }

    pub(crate) fn after(&self, duration_ns: u64) -> Deadline {
        Deadline { clock: libc::CLOCK_MONOTONIC, at_ns: self.now_ns.saturating_add(duration_ns) }
    }

    pub(crate) fn remaining_ns(&self, deadline: Deadline) -> u64 {
        deadline.at_ns.saturating_sub(self.now_ns.wrapping_add(self.offset_ns(deadline.clock)))
    }

    /// Updates the page before a thread runs.
    pub(crate) fn publish(&self, reading_ns: u64) {
        let [now, readings, offsets @ .., step] = self.page.words();
        step.store(reading_ns, Relaxed);
        now.store(self.now_ns, Relaxed);
        readings.store(READINGS_PER_TRAP, Relaxed);
        for (offset, clock) in offsets.iter().zip(0..) {
            offset.store(self.offset_ns(clock), Relaxed);
        }
    }

    /// Accounts for the readings that the thread has taken since [`publish`](Self::publish). Returns
    /// whether there were any.
    pub(crate) fn collect(&mut self, reading_ns: u64) -> bool {
        let spent_ns = self.page.words()[0].load(Relaxed).saturating_sub(self.now_ns);
        self.spend(spent_ns.min(READINGS_PER_TRAP * reading_ns));
        spent_ns > 0
    }
}

/// Takes over the clocks and the processor's settings of a program that has not run yet.
pub(crate) fn install_in_program(tracee: &mut Tracee, vdso: u64) -> nix::Result<()> {
    let call_site = install(tracee, vdso)?;
    arch::processor::prepare_program(tracee, call_site)
}

/// Maps the page into a process, and points its vDSO there. Returns the address of a call instruction.
pub(crate) fn install(tracee: &mut Tracee, vdso: u64) -> nix::Result<u64> {
    let instruction = vdso::redirect(tracee.memory(), vdso, CLOCK_CODE)?;
    let path = tracee.registers.stack_pointer() - 256;
    tracee.memory().write_array(path, format!("{FILE}\0").as_bytes())?;
    let arguments = [libc::AT_FDCWD as u64, path, libc::O_RDWR as u64];
    let file = tracee.execute_at(instruction, libc::SYS_openat, &arguments)?;
    let protection = (libc::PROT_READ | libc::PROT_WRITE | libc::PROT_EXEC) as u64;
    let flags = (libc::MAP_SHARED | libc::MAP_FIXED_NOREPLACE) as u64;
    tracee.execute_at(
        instruction,
        libc::SYS_mmap,
        &[DATA, FILE_BYTES, protection, flags, file, 0],
    )?;
    tracee.execute_at(instruction, libc::SYS_close, &[file]).map(|_| instruction)
}
