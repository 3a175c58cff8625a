//! Recognises the keys in which a job queue keeps its own books.
//!
//! Attempts, workers and statistics differ there after any fault, while the jobs' results are elsewhere. A name that an
//! application might choose too, such as `schedule`, counts only beside a key that marks its library.

use std::collections::BTreeSet;

use super::record::{Omission, Record, Source};

/// The starts of keys that only a library uses.
const NAMESPACES: &str = "_kombu. arq: asynq: bq: bull: celery-task dramatiq: horizon: huey. redbeat: resque: rq: saq: \
    {hangfire}:";

/// Sidekiq has no namespace. A name that ends in a separator is the start of its keys.
const SIDEKIQ_KEYS: &str = "dead processes queue: queues retry schedule stat:";
const CELERY_KEYS: &str = "unacked unacked_index unacked_mutex";

/// The keys that show a library even behind a prefix of the application, as in `shop_horizon:recent_jobs`.
const MARKS: &str = "_kombu.binding. celery-task-meta- dramatiq:__ horizon:completed_jobs horizon:masters \
    horizon:pending_jobs horizon:recent_jobs horizon:supervisors resque:queues resque:workers rq:queues rq:workers \
    stat:processed";

/// Leaves out the keys of the queues among `records`.
pub(super) fn omit_bookkeeping(records: &mut [Record]) {
    let marks: Vec<_> = MARKS.split_whitespace().collect();
    let mut prefixes = BTreeSet::from([String::new()]);
    for Record { name, .. } in records.iter().filter(|record| record.source == Source::Key) {
        for (at, _) in name.match_indices(|letter: char| letter.is_ascii_punctuation()) {
            let (prefix, rest) = name.split_at(at + 1);
            if marks.iter().any(|mark| rest.starts_with(mark)) {
                prefixes.insert(prefix.into());
            }
        }
    }
    // The widest namespace names the collection.
    for prefix in prefixes.iter().rev() {
        omit_below(prefix, records);
    }
}

fn omit_below(prefix: &str, records: &mut [Record]) {
    let keys = records.iter().filter(|record| record.source == Source::Key);
    let keys: BTreeSet<_> = keys.filter_map(|record| record.name.strip_prefix(prefix)).collect();
    let mut starts: Vec<_> = NAMESPACES.split_whitespace().map(String::from).collect();
    let mut names = BTreeSet::new();
    if keys.contains("processes") || keys.contains("queues") && keys.contains("stat:processed") {
        let (own_starts, own_names): (Vec<_>, Vec<_>) =
            SIDEKIQ_KEYS.split(' ').map(String::from).partition(|name| name.ends_with(':'));
        starts.extend(own_starts);
        names.extend(own_names);
    }
    for key in &keys {
        if let Some(queue) = key.strip_prefix("_kombu.binding.") {
            names.extend(CELERY_KEYS.split(' ').chain([queue]).map(String::from));
        }
        // BullMQ's namespace can be changed.
        if let Some(queue) = key.strip_suffix(":meta")
            && ["id", "events"].iter().all(|end| keys.contains(&*format!("{queue}:{end}")))
        {
            starts.push(format!("{queue}:"));
        }
    }
    for record in records.iter_mut().filter(|record| record.source == Source::Key) {
        let Some(name) = record.name.strip_prefix(prefix) else { continue };
        let start = starts.iter().find(|start| name.starts_with(*start));
        if let Some(start) = start {
            record.pattern = format!("{prefix}{start}*");
        }
        if start.is_some() || names.contains(name) {
            record.omission = Some(Omission::Queue);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn compared(keys: &str) -> String {
        let key = |name| Record::new(Source::Key, &"redis".into(), name);
        let mut records: Vec<_> = keys.split(' ').map(key).collect();
        omit_bookkeeping(&mut records);
        records.retain(|record| record.omission.is_none());
        records.into_iter().map(|record| record.name).collect::<Vec<_>>().join(" ")
    }

    #[test]
    fn a_common_name_needs_the_mark_of_its_library() {
        assert_eq!(compared("schedule stat:goals mail"), "schedule stat:goals mail");
        assert_eq!(compared("schedule stat:failed processes user:1"), "user:1");
        assert_eq!(compared("_kombu.binding.mail mail unacked mailbox"), "mailbox");
        assert_eq!(compared("a:q:meta a:q:id a:q:events a:q:7 a:user:meta"), "a:user:meta");
    }

    #[test]
    fn a_library_may_have_the_prefix_of_its_application() {
        assert_eq!(
            compared("shop_horizon:recent_jobs shop_horizon:job:Ship shop_order"),
            "shop_order"
        );
        assert_eq!(compared("a:stat:processed a:queues a:retry a:user retry"), "a:user retry");
        assert_eq!(compared("a__kombu.binding.mail a_mail a_unacked a_user"), "a_user");
        assert_eq!(compared("event_horizon:7 farm:bull:7"), "event_horizon:7 farm:bull:7");
    }
}
