//! Runs unmodified Rust code on holdover's simulated hosts. Add one line to a test:
//!
//! ```text
//! use holdover_unchanged as _;
//! ```
//!
//! Sockets, timers, files, clocks, threads, hash order and randomness then belong to the calling host, and are the same
//! in every run of a seed. This covers `std`, tokio and the crates built on them: axum, hyper, tonic, reqwest, redis,
//! tokio-postgres and `SQLite` are among those tested.
//!
//! The crate needs x86-64 Linux with glibc. Elsewhere it fails every run that has an in-process host. All hosts share
//! one process, including its statics. `docs/reference/limitations.md` lists the consequences, and
//! `docs/reference/system-calls.md` the unsupported calls.
//!
//! # Interposition
//!
//! The crate defines functions with the names of libc's, which the linker prefers to those of a shared library. On a
//! host they call the simulated kernel. Anywhere else they call libc.
//!
//! | Calls | On a host |
//! | --- | --- |
//! | `clock_gettime`, `gettimeofday`, `time`, the `rdtsc` instruction | The host's clocks, with their drift and steps. After 10,000 calls at one instant, reading costs time, so polling loops end. |
//! | `nanosleep`, `clock_nanosleep`, `sleep`, `usleep` | The thread sleeps in simulated time. If it is the runtime's thread, the whole host pauses. |
//! | `pthread_create`, `pthread_join`, `sched_yield`, `futex`, pthread mutexes and condition variables | One thread runs at a time, until it blocks or yields. The seed picks the next one. |
//! | `sched_getaffinity`, `sysconf` | Two processors |
//! | `getpid` | A different id for each host and boot |
//! | `getrandom`, `getentropy`, `/dev/urandom`, `/dev/random`, the `fastrand` crate in tasks | Derived from the seed |
//! | `Uuid::now_v7` | Its latest time and its counter belong to the host's process. The crate redirects this function before `main`. |
//! | `epoll_wait`, `poll`, `eventfd` and related calls | The engine learns the runtime's next deadline, so idle time is skipped. |
//! | `socket`, `connect`, `send`, `recv` and related calls | TCP, UDP and Unix sockets on the simulated network |
//! | `getaddrinfo`, `gethostname` | The names of the hosts |
//! | `open`, `read`, `write`, `fsync`, `stat`, `rename`, `readdir`, `mmap`, file locks and related calls | The host's disk. A shared path that the host lacks is read from the real machine. |
//! | `wait` and related calls | There are no children. |
//! | `syscall`, and raw system calls such as `rustix` makes | The same as the named function |
//!
//! # Containment
//!
//! Host code may read shared paths and write to standard output and error. A call that would change the real machine
//! fails and produces an `all-is-simulated` finding that names the call and its caller, with file and line if the test
//! has debug information. This includes writing to a real file or socket that the test passed to a host.
//!
//! On Linux 5.11 and later, the kernel also traps every system call that bypasses these functions. Each is simulated,
//! allowed because it is known to be harmless, or refused. This guards against accidents, not against hostile code.
//!
//! Rules, observers and the log file of the test's `tracing` subscriber are exempt. Host code can use the real machine
//! on purpose inside [`aside`](holdover_engine::world::machine::aside).
//!
//! # Environment variables
//!
//! * `HOLDOVER_SYSCALLS=1` prints, when the process exits, how often each host's calls were simulated or passed on. It
//!   does not change the runs. Contended `std` locks count as `futex`. `sync`, `rewinddir`, `seekdir` and `exit` are not
//!   counted.
//! * `HOLDOVER_TRAPS=off` turns off the traps for raw system calls and `rdtsc`, for tools such as Valgrind. In GDB, use
//!   `handle SIGSYS SIGSEGV nostop noprint` instead.

cfg_if::cfg_if! {
    if #[cfg(all(target_os = "linux", target_env = "gnu", target_arch = "x86_64"))] {
        mod address;
        mod block;
        mod call;
        mod clock;
        mod contention;
        mod count;
        mod descriptor;
        mod file;
        mod futex;
        mod guard;
        mod lock;
        mod name;
        mod option;
        mod parking;
        mod process;
        mod processor;
        mod random;
        mod real;
        mod runnable;
        mod setup;
        mod signal;
        mod socket;
        mod stand_in;
        mod syscall;
        mod thread;
        mod trap;
        mod uuid_v7;
        mod wait;
    } else {
        mod unsupported;
    }
}
