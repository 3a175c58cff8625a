//! A stand-in for the third-party mail provider.

use std::collections::BTreeSet;
use std::sync::{Arc, Mutex};

use example_job_queue::protocol::serve;
use example_job_queue::queue::Mail;

/// A mail has reached the customer.
#[derive(Debug, serde::Serialize)]
pub(crate) struct Mailed {
    pub(crate) invoice: u64,
}

/// Delivers mails, deduplicating them by id.
pub(crate) async fn run(port: u16) {
    let delivered = Arc::new(Mutex::new(BTreeSet::new()));
    let deliver = move |mail: Mail| {
        if delivered.lock().expect("no handler panics").insert(mail.id) {
            holdover::emit(Mailed { invoice: mail.invoice });
        }
        async {}
    };
    serve(port, deliver).await.expect("the port is free");
}
