//! Background tasks, boxed so that tokio's task machinery is instantiated only once.

use std::pin::Pin;

use tokio::task::spawn_local;

/// Starts a task that ends with its host.
pub(super) fn start(task: impl Future<Output = ()> + 'static) {
    let task: Pin<Box<dyn Future<Output = ()>>> = Box::pin(task);
    spawn_local(task);
}
