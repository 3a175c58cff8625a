//! A lossless, append-only JSON Lines file of numbered receipts.
//!
//! Receipts are queued for a writer thread. Logging blocks while the queue is full. Failed writes
//! are reported and retried until they succeed.
//!
//! ```
//! use holdover_receipts::file::ReceiptFile;
//! use holdover_receipts::receipt;
//! use tracing_subscriber::layer::SubscriberExt as _;
//!
//! # let directory = tempfile::tempdir()?;
//! # let path = directory.path().join("receipts.jsonl");
//! let receipts = ReceiptFile::of("payments-1").open(&path)?;
//! let subscriber = tracing_subscriber::registry().with(receipts.layer());
//! tracing::subscriber::with_default(subscriber, || {
//!     receipt!(TakeoverComplete { resource: "routes/eu", worker: "B", epoch: 42 });
//! });
//! receipts.sync()?; // The receipt now survives a power loss.
//!
//! let written = std::fs::read_to_string(&path)?;
//! assert!(written.starts_with(r#"{"holdover":1,"number":1,"host":"payments-1","#));
//! assert!(written.ends_with("\"event\":\"takeover-complete\",\"resource\":\"routes/eu\",\"worker\":\"B\",\"epoch\":42}\n"));
//! # Ok::<(), std::io::Error>(())
//! ```

mod layer;
mod log;
mod tail;
mod writer;

use std::io;
use std::path::Path;
use std::sync::Arc;
use std::thread;

pub use layer::ReceiptLayer;
use log::Log;
use writer::Queue;

/// Options for a receipt file. See the [module](self).
pub struct Options {
    host: String,
    rotated_at_bytes: u64,
    queue_bytes_max: usize,
    tell: Box<dyn Fn(&io::Error) + Send>,
}

impl Options {
    /// Sets the size at which the file is rotated (default: 256 MiB). The file may exceed it by the
    /// contents of the queue. `receipts.jsonl` is then renamed after its last number, as in
    /// `receipts.00000000000000004711.jsonl`, and never changed again.
    #[must_use]
    pub fn rotated_at_bytes(self, rotated_at_bytes: u64) -> Self {
        Self { rotated_at_bytes, ..self }
    }

    /// Sets the queue size at which logging blocks (default: 1 MiB).
    #[must_use]
    pub fn queue_bytes_max(self, queue_bytes_max: usize) -> Self {
        Self { queue_bytes_max, ..self }
    }

    /// Sets the handler for disk errors, which must not log receipts. By default, errors go to
    /// standard error.
    #[must_use]
    pub fn on_error(self, tell: impl Fn(&io::Error) + Send + 'static) -> Self {
        Self { tell: Box::new(tell), ..self }
    }

    /// Creates the file or appends to it. Numbering continues, even after a line truncated by a
    /// crash. That line is kept so that an audit reports it.
    ///
    /// # Errors
    ///
    /// Fails if the file is inaccessible, is in use by another process, or does not contain
    /// receipts.
    pub fn open(self, path: impl AsRef<Path>) -> io::Result<ReceiptFile> {
        let path = path.as_ref();
        let (log, next_number) = Log::open(path, self.rotated_at_bytes)?;
        let queue = Arc::new(Queue::new(next_number, self.queue_bytes_max));
        let (writes, tell) = (Arc::clone(&queue), self.tell);
        thread::Builder::new()
            .name("holdover-receipts".into())
            .spawn(move || writer::run(&writes, log, &*tell))?;
        Ok(ReceiptFile { queue: Arc::new(Open(queue)), host: self.host.into() })
    }
}

/// An open receipt file. Dropping it syncs all receipts or reports the failure. Its
/// [layer](Self::layer) keeps working afterwards.
pub struct ReceiptFile {
    queue: Arc<Open>,
    host: Arc<str>,
}

/// Stops the writer when the last handle is dropped.
struct Open(Arc<Queue>);

impl Drop for Open {
    fn drop(&mut self) {
        self.0.close();
    }
}

impl ReceiptFile {
    /// Starts the options for a host's file. The name must identify one process or pod at a time.
    pub fn of(host: &str) -> Options {
        Options {
            host: host.to_owned(),
            rotated_at_bytes: 256 << 20,
            queue_bytes_max: 1 << 20,
            tell: Box::new(|error| eprintln!("holdover-receipts: {error}")),
        }
    }

    /// Returns a `tracing-subscriber` layer that writes to this file.
    pub fn layer(&self) -> ReceiptLayer {
        ReceiptLayer::new(Arc::clone(&self.queue), Arc::clone(&self.host))
    }

    /// Blocks until all receipts logged so far are durable.
    ///
    /// # Errors
    ///
    /// Fails on a disk error. The receipts are retried, and may or may not be durable. After a
    /// failed sync, every later call fails too.
    pub fn sync(&self) -> io::Result<()> {
        self.queue.0.sync()
    }
}

impl Drop for ReceiptFile {
    fn drop(&mut self) {
        // The writer has already reported any failure.
        let _ = self.sync();
    }
}
