//! A host's clocks, which programs read from a shared page without a system call.
//!
//! Each reading takes a microsecond, so that a loop that polls the clock ends. The host can
//! therefore be slightly ahead of the world, and waits for it before it sends or prints anything.

use std::arch::global_asm;
use std::ffi::CStr;
use std::fs::File;
use std::io;
use std::ops::Range;
use std::os::unix::fs::FileExt as _;
use std::path::Path;
use std::sync::LazyLock;
use std::sync::atomic::Ordering::Relaxed;

use holdover_engine::world::guest::Clocks;
use nix::errno::Errno;
use nix::sys::ptrace;

use super::clock_page::ClockPage;
use crate::sandbox::View;
use crate::tracee::Tracee;

pub(crate) const SECOND_NS: u64 = 1_000_000_000;

/// The simulated duration of a clock reading, and of a system call that involves another thread or host.
pub(crate) const STEP_NS: u64 = 1_000;

/// After this many readings in a row, one becomes a system call, so that other threads can run.
const READINGS_PER_TRAP: u64 = 100;

/// The handlers refuse to change it, because truncation would crash the supervisor.
pub(crate) const FILE: &str = "/dev/.holdover";
pub(crate) const PAGE_BYTES: u64 = 4096;

/// The lowest address that Linux distributions allow. It holds the monotonic time, the remaining
/// readings, an offset for each clock id, and the duration of a reading.
const DATA: u64 = 0x1_0000;
const CODE: u64 = DATA + PAGE_BYTES;

/// A page for the arguments of substituted system calls. A Go stack has no room for them.
pub(crate) const SCRATCH: u64 = CODE + PAGE_BYTES;

/// All three pages, which every program has mapped.
pub(crate) const SUPERVISOR_PAGES: Range<u64> = DATA..SCRATCH + PAGE_BYTES;

/// The clock ids that the page serves: all up to `CLOCK_TAI` that do not measure CPU time.
const SERVED_CLOCKS: u32 = 0b1011_1111_0011;
const STUB_BYTES: usize = 128;

/// The vDSO functions, in the order of their replacements below.
const REPLACED: [&CStr; 4] =
    [c"__vdso_clock_gettime", c"__vdso_gettimeofday", c"__vdso_time", c"__vdso_getrandom"];

global_asm!(
    ".pushsection .rodata.holdover_clock, \"a\"",
    ".balign {stub}; .globl holdover_clock_stubs; holdover_clock_stubs:",
    "mov ${clock_gettime}, %eax; mov %edi, %edi; cmp $11, %edi; ja 9f; mov ${served}, %ecx; bt %edi, %ecx; jnc 9f",
    "decq {data}+8; js 9f; mov {data}+112, %rax; add %rax, {data}; mov {data}, %rax; add {data}+16(,%rdi,8), %rax",
    "xor %edx, %edx; mov $1000000000, %ecx; div %rcx; mov %rax, (%rsi); mov %rdx, 8(%rsi); xor %eax, %eax; ret",
    ".balign {stub}",
    "mov ${gettimeofday}, %eax; test %rsi, %rsi; jnz 9f; test %rdi, %rdi; jz 9f",
    "decq {data}+8; js 9f; mov {data}+112, %rax; add %rax, {data}; mov {data}, %rax; add {data}+16, %rax",
    "xor %edx, %edx; mov $1000, %ecx; div %rcx; xor %edx, %edx; mov $1000000, %ecx; div %rcx",
    "mov %rax, (%rdi); mov %rdx, 8(%rdi); xor %eax, %eax; ret",
    ".balign {stub}",
    "mov ${time}, %eax; jmp 9f",
    ".balign {stub}",
    // A state size of -1 asks whether the function is available.
    "mov ${getrandom}, %eax; cmp $-1, %r8; jne 9f; mov $-{enosys}, %rax; ret",
    "9: syscall; ret",
    ".balign {stub}",
    ".popsection",
    stub = const STUB_BYTES,
    data = const DATA,
    served = const SERVED_CLOCKS,
    clock_gettime = const libc::SYS_clock_gettime,
    gettimeofday = const libc::SYS_gettimeofday,
    time = const libc::SYS_time,
    getrandom = const libc::SYS_getrandom,
    enosys = const libc::ENOSYS,
    options(att_syntax),
);

unsafe extern "C" {
    safe static holdover_clock_stubs: [u8; STUB_BYTES * REPLACED.len()];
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
        page.write_all_at(&[0; 3 * PAGE_BYTES as usize], 0)?;
        page.write_all_at(&holdover_clock_stubs, CODE - DATA)?;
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

/// The offset of a function in the vDSO, which is the same in every process.
fn vdso_offset(name: &CStr) -> Option<u64> {
    // SAFETY: looks up a symbol in a library that is already loaded.
    unsafe {
        let library =
            libc::dlopen(c"linux-vdso.so.1".as_ptr(), libc::RTLD_LAZY | libc::RTLD_NOLOAD);
        (libc::dlsym(library, name.as_ptr()) as u64)
            .checked_sub(libc::getauxval(libc::AT_SYSINFO_EHDR))
    }
}

/// Maps the page into a new program, and points its vDSO there.
pub(crate) fn install(tracee: &mut Tracee, vdso: u64) -> nix::Result<()> {
    /// `mov $0, %eax; jmp *%rax` and `mov $0, %eax; syscall; ret`, with the operand in bytes 1 to 4.
    const JUMP: u64 = 0x90e0_ff00_0000_00b8;
    const SYSCALL: u64 = 0xc305_0f00_0000_00b8;
    static OFFSETS: LazyLock<([Option<u64>; 4], Option<u64>)> =
        LazyLock::new(|| (REPLACED.map(vdso_offset), vdso_offset(c"__vdso_getcpu")));
    let overwrite = |address: u64, code: u64, operand: u64| {
        ptrace::write(tracee.id, address as ptrace::AddressType, (code | operand << 8) as i64)
    };
    for (offset, stub) in OFFSETS.0.iter().zip((CODE..).step_by(STUB_BYTES)) {
        offset.map(|offset| overwrite(vdso + offset, JUMP, stub)).transpose()?;
    }
    let getcpu = vdso + OFFSETS.1.ok_or(Errno::ENOSYS)?;
    overwrite(getcpu, SYSCALL, libc::SYS_getcpu as u64)?;
    let (instruction, path) = (getcpu + 5, tracee.registers.rsp - 256);
    tracee.memory().write_array(path, format!("{FILE}\0").as_bytes())?;
    let file = tracee.execute_at(instruction, libc::SYS_open, &[path, libc::O_RDWR as u64])?;
    let protection = (libc::PROT_READ | libc::PROT_WRITE | libc::PROT_EXEC) as u64;
    let flags = (libc::MAP_SHARED | libc::MAP_FIXED_NOREPLACE) as u64;
    tracee.execute_at(
        instruction,
        libc::SYS_mmap,
        &[DATA, 3 * PAGE_BYTES, protection, flags, file, 0],
    )?;
    tracee.execute_at(instruction, libc::SYS_close, &[file]).map(drop)
}
