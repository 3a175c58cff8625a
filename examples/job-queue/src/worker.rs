//! The worker. It takes a job, renders the invoice and submits it, while a background task sends
//! heartbeats.

use std::time::Duration;

use holdover::point;
use holdover::time::{sleep, timeout};

use crate::Form;
use crate::protocol::{ask, ask_until_answered};
use crate::queue::{Answer, HIDDEN_FOR, Job, Receipt, Request};

/// The polling interval when the queue is empty.
const LOOKS_AGAIN_AFTER: Duration = Duration::from_secs(5);

/// The heartbeat interval, short enough to tolerate two lost heartbeats.
const BEATS_EVERY: Duration = Duration::from_secs(HIDDEN_FOR.as_secs() / 5);

/// The time to render one page.
const PAGE_TAKES: Duration = Duration::from_secs(1);

/// The job timeout, longer than any invoice needs.
const STUCK_AFTER: Duration = Duration::from_secs(60);

/// Processes jobs from a queue indefinitely.
pub async fn run(form: Form, name: &str, queue: &str) {
    loop {
        match ask(queue, &Request::Take(name.into())).await {
            Ok(Answer::Taken(job, receipt)) => work(form, queue, job, receipt).await,
            _ => sleep(LOOKS_AGAIN_AFTER).await,
        }
    }
}

async fn work(form: Form, queue: &str, job: Job, receipt: Receipt) {
    let heartbeat = tokio::spawn(beat(queue.to_owned(), receipt));
    let limit = if form == Form::BeatsForever { Duration::MAX } else { STUCK_AFTER };
    if let Ok(invoice) = timeout(limit, render(job)).await {
        // A refusal needs no handling: another worker now holds the job.
        let _: Answer = ask_until_answered(queue, &Request::Complete(receipt, invoice)).await;
    }
    heartbeat.abort();
}

/// Extends a job's visibility timeout until the queue refuses.
async fn beat(queue: String, receipt: Receipt) {
    loop {
        sleep(BEATS_EVERY).await;
        if let Ok(Answer::Refused) = ask(&queue, &Request::Extend(receipt)).await {
            return;
        }
    }
}

async fn render(job: Job) -> String {
    for _ in 0..job.pages {
        point("rendering").await;
        sleep(PAGE_TAKES).await;
    }
    format!("invoice {}, {} pages", job.invoice, job.pages)
}
