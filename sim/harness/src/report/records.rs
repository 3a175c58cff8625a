//! The words of a summary for the reads, keys and files that were compared or left out.

use holdover_history::state::read_back::READS_MAX;
use holdover_history::state::{BYTES_MAX, Omission, RECORDS_MAX, Source};

pub(super) fn plural(source: Source) -> &'static str {
    match source {
        Source::Read => "answers",
        Source::Key => "keys",
        Source::File => "files",
    }
}

pub(super) fn reason(omission: Omission) -> String {
    let text = match omission {
        Omission::TooLarge => {
            return format!("the limit is {} MiB or {RECORDS_MAX} members", BYTES_MAX >> 20);
        }
        Omission::TooMany => return format!("the limit is {READS_MAX} reads"),
        Omission::Fails(status) => {
            return format!("the read gets the status {status} even without faults");
        }
        Omission::Opaque => "that is binary data which varies without faults",
        Omission::Undecoded => {
            "the answer, or the one with its id, has an unknown encoding or is damaged"
        }
        Omission::Ignored => "the settings leave that data out",
        Omission::Varies => "the values vary without faults",
        Omission::Drifts => "time alone changes the values",
        Omission::ChangedByReads => "reading changes the values",
        Omission::Expires => "such keys expire",
        Omission::Queue => "that is a job queue's own bookkeeping",
        Omission::UnknownType => "the type belongs to a module",
        Omission::Failover => "the replication had changed, as after a failover",
        Omission::Log => "that looks like a log",
        Omission::Temporary => "such files are temporary",
        Omission::ChangesState => "such a read makes its server write",
        Omission::Unrepeatable => "such a read is a stream, or does not use HTTP/1",
        Omission::Unanswered => "the read got no answer when it was sent again",
        Omission::Unauthorized => {
            "the read was refused or redirected when it was sent again, as after a logout"
        }
    };
    text.into()
}

/// Whether the user would expect the data to be compared.
pub(super) fn is_warning(omission: Omission) -> bool {
    matches!(
        omission,
        Omission::TooLarge
            | Omission::TooMany
            | Omission::Unanswered
            | Omission::Unauthorized
            | Omission::Opaque
            | Omission::Undecoded
            | Omission::Fails(_)
    )
}
