//! Code as it is, on the hosts of a simulation. With one line in a test,
//!
//! ```text
//! use holdover_unchanged as _;
//! ```
//!
//! the sockets and timers of tokio and of `std`, files, `Instant::now`, `SystemTime::now`, threads, the order of hash maps,
//! and what crates such as `rand` and `uuid` draw are those of the simulated host on which they are asked for, and the same
//! in each run of a seed. So a service can be tried with [holdover] as it runs in production, with the crates that it uses:
//! axum, hyper, tonic, reqwest, redis, tokio-postgres, `SQLite` and others have tests of their own in this crate.
//!
//! # How
//!
//! The standard library, and whoever else asks the operating system, does so by functions of libc. This
//! crate defines functions of the same names. What is linked into the program is taken before what is in a
//! shared library, so these are called. They ask the world of the calling thread; where there is none, or
//! where it does not know, the real function is called.
//!
//! | called | on a host |
//! | --- | --- |
//! | `clock_gettime`, `gettimeofday`, `time` | its clocks, with their drifts and steps; what they say of the processor's time stays real |
//! | `nanosleep`, `clock_nanosleep` | the thread sleeps for that long; the whole host, if it is the one of its runtime |
//! | `pthread_create`, `pthread_join`, `sched_yield`, `futex`, `pthread_mutex_lock`, `pthread_cond_wait` and their kin | threads take turns, see below |
//! | `sched_getaffinity`, `sysconf` | there are two processors |
//! | `getrandom`, `getentropy` | from the seed |
//! | `epoll_wait`, `poll`, `eventfd` and their kin | what a runtime waits for; so the world knows until when it has nothing to do, and a host with timers of tokio's own costs no more than one with those of `holdover::time` |
//! | `socket`, `connect`, `send`, `recv` and their kin | TCP, UDP and sockets of Unix, on the network of the world, with all its faults; others are refused, which is a finding |
//! | `getaddrinfo`, `gethostname` | the names of the hosts |
//! | `open`, `read`, `write`, `fsync`, `stat`, `rename`, `readdir` and their kin | files, folders and links on the disk of the host, with all its faults; whoever asks is root |
//! | the same for what the host does not have, but every system: `/usr`, `/proc`, certificates, time zones, and what `World::share` adds | read on this machine, and never written |
//! | `/dev/urandom`, `/dev/random` | from the seed |
//! | `flock`, and locks by `fcntl` | of the host |
//! | `mmap` of a file | memory that is written back when somebody looks at the file, and at `msync` and `munmap`; a part of it cannot be unmapped |
//! | `copy_file_range`, `sendfile`, `splice` from or to a file | fail so that the caller copies by himself, as `std` does |
//! | `statfs`, `statvfs`; attributes (`getxattr`) | fail with `ENOSYS`; with `EOPNOTSUPP` |
//! | `fopen`, `tmpfile`, `mkstemp`, `mkdtemp`, `mkfifo`, `inotify_init` | refused; `fopen` reads what is read on this machine |
//! | `fork`, `posix_spawn`, `execve`, `system`, `popen` and their kin, so `std::process::Command` | refused |
//! | `wait` and its kin | there are no children |
//! | `sigaction`, `signal` | heard and forgotten, because no signal reaches a host: who waits for `ctrl_c` beside his work just works |
//! | `pause`, `sigwait`, `signalfd` and their kin | nothing ever comes |
//! | `kill`, `raise`, `alarm`, `setitimer` | refused, but for `SIGABRT` and what else a thread does to itself: that ends the process, as `abort` does, and its handlers are real |
//! | `exit` | ends the process of all hosts, as a failure that names the host |
//! | `syscall` | the same answers as by name; what leaves the simulation, such as `io_uring_setup`, is refused, and all else passed on |
//!
//! What is *refused* fails, and is a finding (`all-is-simulated`) that says which function of the host's code has asked
//! for what. It has the file and line, too, if the program is built with `CARGO_PROFILE_DEV_DEBUG=line-tables-only`.
//!
//! All that is not in the table is *passed on* to this machine. That is harmless for what changes nothing outside, but it
//! may be another answer in each run: `getpid`, `gettid`, `getrusage`, the environment. Some of it is missing here:
//! `select`, `dup2`, `recvmmsg` and `sendmmsg` fail for the descriptors of a host, and a `pipe` is real, so who waits at one
//! holds up the run.
//!
//! Tokio draws whom a `select!` without `biased` asks first by itself, from a number that goes up with each runtime of the
//! process, so that cannot be had here. With `--cfg tokio_unstable` it comes from the seed for the runtime of each host (see
//! [`holdover::world`](holdover_engine::world)); runtimes that code on a host makes by itself take `Builder::rng_seed`.
//!
//! On Linux with glibc. Elsewhere the crate is empty, and all is as without it. What libc does within itself
//! (`glob`, `nftw`, `scandir`, `execl`) and system calls that are made without it are not caught: the crate `rustix`, and
//! so `tempfile`, makes its own unless it is built with `use-libc`.
//!
//! # Threads
//!
//! `spawn_blocking`, `std::thread`, and what has threads of its own (a tokio runtime with several, a pool of rayon's)
//! work on a host. One of them runs at a time, and keeps its turn until it waits: for a lock, a channel, a socket,
//! another thread, a time, or because it yields. Whose turn is next, the seed says. So threads meet in many orders, and
//! what breaks in one of them replays; but a race is only seen if somebody waits in the middle of it.
//!
//! * The thread of the host's own runtime can wait for the others; then the whole host stands still, and nothing
//!   reaches it. Where that cannot end, or a thread turns in a loop without ever waiting, a sweep says that the run
//!   hangs.
//! * When a host crashes, and when a run is over, its threads can come to their own end: a runtime's pool does, so does
//!   who sleeps, and who reads from a channel that is closed. Who has not ended after a few turns never runs again. That
//!   costs some 20 KiB each, and with 30,000 such threads in a process it is a finding.
//! * Nobody outside of a world can wake a thread of a host. So a pool that all the process has in common, as rayon's
//!   global one, belongs to the host that was first to use it, and ends with that: give each host one of its own.
//! * A `ThreadId` is another one in each run.
//! * Of pthreads, `pthread_rwlock_*`, barriers and semaphores are the real ones: who waits there for another thread of
//!   the host hangs.
//!
//! # What is called
//!
//! With `HOLDOVER_SYSCALLS=1` a program says when it ends what code on each host has called, how often the world has
//! answered, and how often the call was passed on to the machine:
//!
//! ```text
//! HOLDOVER_SYSCALLS=1 cargo test --test shop
//! ```
//!
//! What is called by its number counts as what is called by name, and as `syscall` if it is passed on. Locks of `std` are
//! a `futex` when somebody has to wait or to be woken. Not counted are `sync`,
//! `rewinddir`, `seekdir` and `exit`. Runs are the same with it.
//!
//! This is the one place of the repository with `unsafe` code.

#![cfg(all(target_os = "linux", target_env = "gnu"))]

mod address;
mod block;
mod call;
mod clock;
mod count;
mod descriptor;
mod file;
mod futex;
mod lock;
mod name;
mod option;
mod process;
mod processor;
mod random;
mod real;
mod signal;
mod socket;
mod stand_in;
mod syscall;
mod thread;
mod wait;
