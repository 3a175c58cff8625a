//! The thread that traces one host's processes.
//!
//! It has a descriptor table of its own. Otherwise a `fork` anywhere in the test would copy the
//! descriptors that it borrows from programs, and delay their closing by a real, varying time.
//! The kernel kills all tracees when the thread ends, for whatever reason.

use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};
use std::sync::{Arc, Condvar, Mutex, PoisonError};
use std::thread::{self, JoinHandle};
use std::{io, mem};

use nix::errno::Errno;
use nix::sched::{sched_getaffinity, sched_setaffinity};
use nix::unistd::Pid;

/// A thread that owns an `S` and runs closures on it, while the caller waits.
pub(crate) struct Tracer<S: 'static> {
    mailbox: Arc<Mailbox<S>>,
    thread: Option<JoinHandle<()>>,
}

struct Mailbox<S: 'static> {
    request: Mutex<Request<S>>,
    changed: Condvar,
}

enum Request<S: 'static> {
    None,
    Run(*mut dyn FnMut(&mut S)),
    End,
}

// SAFETY: the caller of `Tracer::run` is blocked while the other thread uses the closure, and the
// mutex orders their accesses.
unsafe impl<S> Send for Request<S> {}

impl<S> Mailbox<S> {
    fn post(&self, request: Request<S>) {
        *self.request.lock().unwrap_or_else(PoisonError::into_inner) = request;
        self.changed.notify_all();
    }

    fn wait_for<T>(&self, accept: impl Fn(&Request<S>) -> Option<T>) -> T {
        let mut request = self.request.lock().unwrap_or_else(PoisonError::into_inner);
        loop {
            if let Some(accepted) = accept(&request) {
                return accepted;
            }
            request = self.changed.wait(request).unwrap_or_else(PoisonError::into_inner);
        }
    }

    fn serve(&self, mut state: S) {
        while let Some(job) = self.wait_for(|request| match request {
            Request::None => None,
            Request::Run(job) => Some(Some(*job)),
            Request::End => Some(None),
        }) {
            // SAFETY: `Tracer::run` keeps the closure alive and untouched until the next line.
            unsafe { (*job)(&mut state) };
            self.post(Request::None);
        }
    }
}

impl<S: Default> Tracer<S> {
    pub(crate) fn spawn() -> io::Result<Self> {
        let mailbox =
            Arc::new(Mailbox { request: Mutex::new(Request::None), changed: Condvar::new() });
        let served = Arc::clone(&mailbox);
        let builder = thread::Builder::new().name("holdover-tracer".into());
        let thread = builder.spawn(move || served.serve(S::default()))?;
        let mut tracer = Self { mailbox, thread: Some(thread) };
        tracer.run(|_| {
            // SAFETY: both calls affect only this thread, which owns no descriptor yet.
            Errno::result(unsafe {
                // The libc interposer traps `rdtsc` on the world's thread, and threads inherit that.
                libc::prctl(libc::PR_SET_TSC, libc::PR_TSC_ENABLE);
                libc::syscall(libc::SYS_close_range, 3, u32::MAX, libc::CLOSE_RANGE_UNSHARE)
            })
        })?;
        Ok(tracer)
    }

    /// Binds the thread to the cores of the calling thread, as if that had spawned it.
    pub(crate) fn inherit_affinity(mut self) -> Self {
        if let Ok(cores) = sched_getaffinity(Pid::from_raw(0)) {
            let _ = self.run(|_| sched_setaffinity(Pid::from_raw(0), &cores));
        }
        self
    }

    /// Runs `job` on the thread. No descriptor may pass in or out, because the tables differ.
    pub(crate) fn run<R>(&mut self, job: impl FnOnce(&mut S) -> R) -> R {
        let (mut job, mut result) = (Some(job), None);
        let mut call = |state: &mut S| {
            result = job.take().map(|job| catch_unwind(AssertUnwindSafe(|| job(state))));
        };
        // SAFETY: only the lifetime changes, and this function waits until the closure has returned.
        let call = unsafe {
            mem::transmute::<&mut (dyn FnMut(&mut S) + '_), *mut (dyn FnMut(&mut S) + 'static)>(
                &mut call,
            )
        };
        self.mailbox.post(Request::Run(call));
        self.mailbox.wait_for(|request| matches!(request, Request::None).then_some(()));
        result.expect("the job has run").unwrap_or_else(|panic| resume_unwind(panic))
    }
}

impl<S> Drop for Tracer<S> {
    fn drop(&mut self) {
        self.mailbox.post(Request::End);
        if let Some(thread) = self.thread.take() {
            let _ = thread.join();
        }
    }
}
