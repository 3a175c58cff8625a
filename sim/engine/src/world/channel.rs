//! The connection from an isolated host's process to its world.

use std::collections::BTreeMap;
use std::sync::{Mutex, OnceLock, PoisonError};
use std::task::Waker;
use std::thread;

use serde::Serialize;
use serde::de::DeserializeOwned;

/// The services of the process in which an isolated host runs.
pub trait Channel: Sync {
    /// Passes a request to `Kernel::serve`, and returns the response.
    fn call(&self, request: &[u8]) -> Vec<u8>;

    /// Blocks the calling thread until the response to `request` is [`TRUE`].
    fn wait(&self, request: &[u8]);

    /// Keeps `SIGTERM` from ending the process.
    fn handle_sigterm(&self);

    /// Calls the host's closure, and tells whether that has changed the memory which it captures. `None` if the
    /// process does not watch for that.
    fn changes_captures(&self, boot: &mut dyn FnMut()) -> Option<bool>;
}

/// The encoding of the response `true`.
pub const TRUE: &[u8] = &[1];

/// Set only in the process of an isolated host.
pub(super) static CHANNEL: OnceLock<&dyn Channel> = OnceLock::new();

/// Whether this process is an isolated host.
pub(crate) fn is_isolated() -> bool {
    CHANNEL.get().is_some()
}

fn encode(request: &impl Serialize) -> Vec<u8> {
    postcard::to_vec(request).expect("a request is plain data")
}

pub(super) fn call<R: DeserializeOwned>(request: &impl Serialize) -> Option<R> {
    let response = CHANNEL.get()?.call(&encode(request));
    Some(postcard::from_bytes(&response).expect("both ends run the same code"))
}

/// Wakes a task once the response to `request` is `true`. A thread does the waiting, so that this works
/// on any executor.
pub(super) fn wake_when(request: &impl Serialize, waker: &Waker) {
    static WAITING: Mutex<BTreeMap<Vec<u8>, Vec<Waker>>> = Mutex::new(BTreeMap::new());
    let lock = || WAITING.lock().unwrap_or_else(PoisonError::into_inner);
    let (channel, request) = (CHANNEL.get().expect("the host is isolated"), encode(request));
    let mut waiting = lock();
    let wakers = waiting.entry(request.clone()).or_insert_with(|| {
        thread::spawn(move || {
            channel.wait(&request);
            let wakers = lock().remove(&request);
            wakers.into_iter().flatten().for_each(Waker::wake);
        });
        Vec::new()
    });
    if !wakers.iter().any(|known| known.will_wake(waker)) {
        wakers.push(waker.clone());
    }
}
