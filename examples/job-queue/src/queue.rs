//! The queue service: job assignments and the outbox.
//!
//! Both share one journal, so a single write completes a job and adds its invoice to the outbox.

use std::collections::BTreeMap;
use std::io;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use holdover::time::Instant;
use holdover::world::fail_stop;
use serde::{Deserialize, Serialize};
use tokio::sync::{Mutex, Notify};

use crate::Form;
use crate::journal::Journal;
use crate::protocol::{ask_until_answered, serve};

/// The visibility timeout, counted from when a job is taken or from its last heartbeat.
pub const HIDDEN_FOR: Duration = Duration::from_secs(15);

/// The delay before the service restarts after a disk error.
const RESTARTS_AFTER: Duration = Duration::from_secs(1);

/// An invoice to render and mail.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub struct Job {
    /// The invoice number, chosen by the client.
    pub invoice: u64,
    /// The number of pages.
    pub pages: u32,
}

/// A handle to one delivery of a job. The worker includes it in later requests.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Receipt {
    /// The job's invoice number.
    pub invoice: u64,
    /// The number of deliveries, including this one.
    pub attempt: u32,
}

/// A request to the queue.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum Request {
    /// Adds a job, unless it already exists.
    Enqueue(Job),
    /// Takes a job for the named worker.
    Take(String),
    /// Extends a job's visibility timeout.
    Extend(Receipt),
    /// Completes a job with its result.
    Complete(Receipt, String),
    /// Counts the invoices that have not been mailed.
    CountOpen,
}

/// A response from the queue.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum Answer {
    /// The request succeeded.
    Done,
    /// Another worker holds the job or has completed it.
    Refused,
    /// A job to work on.
    Taken(Job, Receipt),
    /// No job is available.
    Nothing,
    /// The number of invoices that have not been mailed.
    Open(usize),
}

/// A mail in the outbox. The provider deduplicates mails by id.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Mail {
    /// The position in the outbox.
    pub id: u64,
    /// The invoice number.
    pub invoice: u64,
    /// The rendered invoice.
    pub text: String,
}

/// An event that the service emits.
#[derive(Debug, Serialize)]
#[expect(missing_docs, reason = "they are called what they are")]
pub enum Event {
    /// A worker took a job.
    Taken { worker: String, receipt: Receipt },
    /// A worker completed a job.
    Completed(Receipt),
    /// A worker's result was rejected because the job had been reassigned.
    RefusedLate(Receipt),
}

/// A state change, as stored in the journal.
#[derive(Serialize, Deserialize)]
enum Change {
    Enqueued(Job),
    Taken(Receipt),
    Completed(Receipt, Mail),
    Mailed(u64),
}

struct Queue {
    form: Form,
    journal: Journal<Change>,
    jobs: BTreeMap<u64, Entry>,
    outbox: BTreeMap<u64, Mail>,
    /// The number of mails created so far.
    mails: u64,
    has_mail: Arc<Notify>,
}

struct Entry {
    job: Job,
    attempt: u32,
    hidden_until: Instant,
    /// The attempt that completed the job, if any.
    done_by: Option<u32>,
}

/// Runs the service, with its journal in an existing directory, and sends mails to a provider.
///
/// # Errors
///
/// Fails if it cannot listen.
pub async fn run(form: Form, port: u16, directory: &Path, provider: &str) -> io::Result<()> {
    let queue = match Queue::open(form, directory) {
        Ok(queue) => Arc::new(Mutex::new(queue)),
        Err(_) => match fail_stop(RESTARTS_AFTER).await {},
    };
    tokio::spawn(send_mails(Arc::clone(&queue), provider.to_owned()));
    let answer = move |request| {
        let queue = Arc::clone(&queue);
        async move { queue.lock().await.answer(request).await }
    };
    serve(port, answer).await
}

/// Sends the mails in the outbox, one at a time.
async fn send_mails(queue: Arc<Mutex<Queue>>, provider: String) {
    let has_mail = Arc::clone(&queue.lock().await.has_mail);
    loop {
        let next = queue.lock().await.outbox.values().next().cloned();
        if let Some(mail) = next {
            let () = ask_until_answered(&provider, &mail).await;
            queue.lock().await.change(Change::Mailed(mail.id)).await;
        } else {
            has_mail.notified().await;
        }
    }
}

impl Queue {
    fn open(form: Form, directory: &Path) -> io::Result<Self> {
        let (journal, changes) = Journal::open(directory)?;
        let (jobs, outbox, has_mail) = Default::default();
        let mut queue = Self { form, journal, jobs, outbox, mails: 0, has_mail };
        for change in changes {
            queue.apply(change);
        }
        Ok(queue)
    }

    async fn answer(&mut self, request: Request) -> Answer {
        match request {
            Request::Enqueue(job) => {
                if !self.jobs.contains_key(&job.invoice) {
                    self.change(Change::Enqueued(job)).await;
                }
                Answer::Done
            }
            Request::Take(worker) => {
                let now = Instant::now();
                let is_free = |entry: &&Entry| entry.done_by.is_none() && entry.hidden_until <= now;
                let Some(&Entry { job, attempt, .. }) = self.jobs.values().find(is_free) else {
                    return Answer::Nothing;
                };
                let receipt = Receipt { invoice: job.invoice, attempt: attempt + 1 };
                self.change(Change::Taken(receipt)).await;
                holdover::emit(Event::Taken { worker, receipt });
                Answer::Taken(job, receipt)
            }
            Request::Extend(receipt) => match self.jobs.get_mut(&receipt.invoice) {
                Some(entry) if entry.done_by.is_none() && entry.attempt == receipt.attempt => {
                    entry.hidden_until = Instant::now() + HIDDEN_FOR;
                    Answer::Done
                }
                _ => Answer::Refused,
            },
            Request::Complete(receipt, text) => {
                let Some(entry) = self.jobs.get(&receipt.invoice) else { return Answer::Refused };
                if entry.done_by == Some(receipt.attempt) {
                    return Answer::Done; // A retry after a lost response.
                }
                if self.form != Form::CompletesByJob && entry.attempt != receipt.attempt {
                    holdover::emit(Event::RefusedLate(receipt));
                    return Answer::Refused;
                }
                let mail = Mail { id: self.mails, invoice: receipt.invoice, text };
                self.change(Change::Completed(receipt, mail)).await;
                holdover::emit(Event::Completed(receipt));
                Answer::Done
            }
            Request::CountOpen => {
                let open = self.jobs.values().filter(|entry| entry.done_by.is_none()).count();
                Answer::Open(open + self.outbox.len())
            }
        }
    }

    /// Persists and applies a change. After a disk error, the state of the journal is unknown, so
    /// the service restarts and rereads it.
    async fn change(&mut self, change: Change) {
        if self.journal.append(&change).is_err() {
            fail_stop(RESTARTS_AFTER).await;
        }
        self.apply(change);
    }

    fn apply(&mut self, change: Change) {
        match change {
            Change::Enqueued(job) => {
                let entry = Entry { job, attempt: 0, hidden_until: Instant::now(), done_by: None };
                self.jobs.insert(job.invoice, entry);
            }
            Change::Taken(Receipt { invoice, attempt }) => {
                if let Some(entry) = self.jobs.get_mut(&invoice) {
                    entry.attempt = attempt;
                    entry.hidden_until = Instant::now() + HIDDEN_FOR;
                }
            }
            Change::Completed(Receipt { invoice, attempt }, mail) => {
                if let Some(entry) = self.jobs.get_mut(&invoice) {
                    entry.done_by = Some(attempt);
                }
                self.mails = mail.id + 1;
                self.outbox.insert(mail.id, mail);
                self.has_mail.notify_one();
            }
            Change::Mailed(id) => {
                self.outbox.remove(&id);
            }
        }
    }
}
