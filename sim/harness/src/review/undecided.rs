//! The words for what a check could not decide, and for what a sweep could not check.

use holdover_history::outcome::Gap;
use holdover_history::rules::Doubt;

/// What must be true for the run to be right. It follows a host and a request or a table.
pub(super) fn doubt(doubt: Doubt) -> &'static str {
    match doubt {
        Doubt::Update => "repeated, which is right only if it sets a state",
        Doubt::NoEffect => "repeated, which is right only if it changes nothing",
        Doubt::Reversal => "right only if it takes the earlier effect back",
        Doubt::OtherEffect => "an extra one, which is right only if it is meant, as an apology is",
        Doubt::Notice => "right only if it may accompany the other effect",
        Doubt::Bookkeeping | Doubt::Rows => "right only if it may differ after a fault",
        Doubt::Race | Doubt::RaceResult => "right only if it may end like this after a race",
        Doubt::Recorded => "right only if a failed attempt may leave it like this",
        Doubt::Uncompensated => "right only if the effect may stay without the rest of its work",
        Doubt::Missing => {
            "missing, which is right only if its work has failed, is cancelled or follows later"
        }
        Doubt::OtherResponse => {
            "not done, which is right only if the unusual response reports that"
        }
        Doubt::OtherCall => "right only if another call may change how often it is sent",
        Doubt::UntriedOrder => "right only if an order of the calls that was not tried explains it",
        Doubt::Substitute => "missing, which is right only if another request takes its place",
        Doubt::LateWrite => "right only if a replaced worker may change it",
        Doubt::SharedId => "two have one id, which is right only if they are one intent",
        Doubt::NewId => "sent again with a new id, which is right only if that is harmless",
        Doubt::NewResult => "one id has two results, which is right only if one had no effect",
        Doubt::ChangedPayload => "not refused if it has a used id and another payload",
        Doubt::RefusedRetry => "its retry is refused, so its sender never gets the result",
        Doubt::StartUp => "sent again at each start, which is right only if it is no work",
        Doubt::LastingRefusal => "its retry still gets a conflict after a day",
        Doubt::EachHost => "right only if each of these hosts is meant to send it",
        Doubt::Unrecorded | Doubt::Lagging => "lags behind an effect that has landed",
    }
}

/// Continues "with".
pub(crate) fn gap_name(gap: Gap, host: &str, subject: &str) -> String {
    match gap {
        Gap::LateWrite => format!("an unseen change by {host} after a stall at `{subject}`"),
        Gap::NoSuccessor => format!("a stall of {host} in which nobody took its job over"),
        Gap::FailedTakeover => format!("a takeover from {host} that could not be completed"),
        Gap::NoWitness => format!("no witness for {subject}"),
        Gap::MissingReceipt(kind) => format!("a missing receipt `{kind}` for {subject}"),
        Gap::NeedsServer => format!("{subject} at {host}"),
        Gap::NoRequest => format!("no request to {host}"),
        Gap::SurvivingState => "state that outlives a run".into(),
        Gap::FailingTest => format!("the failing test {subject}"),
        Gap::FailedReading => format!("a failed reading of {}", unread_data(host, subject)),
        Gap::UnreadStore => format!("writes to {host}, whose data is not read"),
        Gap::InProcess => format!("in-process work of {host}"),
        Gap::NoAcceptedWebhook => format!("no accepted webhook of {host}"),
        Gap::SerialServer => format!("a race without overlap on {host}"),
        Gap::UnpaidCheckout => format!("an unpaid Checkout Session of {host}"),
    }
}

/// Continues "To close the gap,".
pub(super) fn remedy(gap: Gap) -> &'static str {
    match gap {
        Gap::LateWrite => "let holdover read the data that the worker changes",
        Gap::NoSuccessor => "run a second worker, and whatever gives it an abandoned job",
        Gap::FailedTakeover => "remove the reason that the note about this stall gives",
        Gap::NoWitness => "remove the reason that the report gives for this rule",
        Gap::MissingReceipt(_) => "log that receipt, also after a restart",
        Gap::NeedsServer => "run a real server in place of the stand-in",
        Gap::NoRequest => "let a test cause such a request, or remove the stand-in",
        Gap::SurvivingState => "isolate the hosts",
        Gap::FailingTest => "make that test pass alone, or leave it out",
        Gap::FailedReading => "let holdover read it, or `ignore` it",
        Gap::UnreadStore => "declare the host as a store, or `ignore` all of its data",
        Gap::InProcess => "let the client call a server that does this work",
        Gap::NoAcceptedWebhook => "correct the endpoint's URL and secret",
        Gap::SerialServer => "give that server several threads or replicas",
        Gap::UnpaidCheckout => "let a client receive the URL of the payment page",
    }
}

/// Names the data of a failed reading. The state of the fault-free runs has no host.
pub(crate) fn unread_data(host: &str, subject: &str) -> String {
    match (host, subject) {
        ("", _) => "the state of the fault-free runs".into(),
        (_, "") => format!("the data of {host}"),
        _ => format!("`{subject}` on {host}"),
    }
}
