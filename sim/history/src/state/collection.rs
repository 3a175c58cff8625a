//! The records of one moment, grouped into collections and fields.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use bytes::Bytes;
use holdover_standin::words;
use serde::de::IgnoredAny;

use super::leaves::Leaf;
use super::queues;
use super::record::{Omission, PRESENCE, Record, Source};
use crate::changes::{FileLog, KeyLog};
use crate::comparison::{hide_replicas, latest_time_s, mask_times, unix_s};
use crate::rows::days::day_at;
use crate::text::ASSUMED_STATES;

/// The name of a collection in any run of a workload.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct CollectionId {
    pub source: Source,
    pub role: Arc<str>,
    pub pattern: String,
    /// See [`Record::variant`].
    pub variant: usize,
    /// Keys and files that are left out have a collection of their own, so that they hide no other.
    apart: Option<Omission>,
    /// See [`Record::project_depth`].
    project_depth: usize,
}

impl CollectionId {
    /// The reason why its keys or files are no direct evidence in any run.
    pub(crate) fn apart(&self) -> Option<Omission> {
        self.apart
    }

    /// The name of a field, which for a plain value or a member is that of the collection.
    pub(crate) fn name_of<'a>(&'a self, path: &'a str) -> &'a str {
        if matches!(path, "value" | "[]" | "lines[]") { self.local(&self.pattern) } else { path }
    }

    /// Its pattern or the name of one of its records, without the project's directory.
    pub(crate) fn local<'a>(&self, name: &'a str) -> &'a str {
        name.splitn(self.project_depth + 1, '/').last().unwrap_or(name)
    }
}

/// One value of a field.
#[derive(Clone, Debug)]
pub struct Value {
    /// The name of its record.
    pub record: Arc<str>,
    pub text: String,
    /// Its text without times and the numbers of replicas.
    pub(crate) timeless: String,
    /// The time that it is, if it is nothing else.
    pub(crate) time_s: Option<i64>,
    /// The number of the latest day within its text, unless it is a time or a document.
    pub(crate) quoted_day: Option<i64>,
    /// Whether it is a JSON object or array, whose leaves are values too.
    pub(crate) is_document: bool,
    /// Whether it says that some work has failed for good, or waits for a person.
    pub(crate) is_failure: bool,
    /// Whether the user has declared that.
    pub(crate) is_declared: bool,
}

impl Value {
    /// `now_s` is near the clocks of the run, and `replicas` are its interchangeable hosts.
    pub(crate) fn new(record: &Arc<str>, text: String, now_s: i64, replicas: &[String]) -> Self {
        let timeless = mask_times(&hide_replicas(&text, replicas), now_s);
        let time_s = if timeless == "*" { unix_s(&text) } else { None };
        let is_document =
            text.starts_with(['{', '[']) && serde_json::from_str::<IgnoredAny>(&text).is_ok();
        let is_prose = timeless != "*" && timeless != text && !is_document;
        let quoted_day = if is_prose { latest_time_s(&text, now_s).map(day_at) } else { None };
        let record = Arc::clone(record);
        Self {
            record,
            text,
            timeless,
            time_s,
            quoted_day,
            is_document,
            is_failure: false,
            is_declared: false,
        }
    }

    pub(crate) fn is_empty(&self) -> bool {
        matches!(&*self.text, "" | "null")
    }

    pub(crate) fn number(&self) -> Option<f64> {
        self.timeless.parse().ok().filter(|number: &f64| number.is_finite())
    }
}

#[derive(Clone, Default)]
pub(crate) struct Collection {
    /// See [`Record::is_public`].
    pub(crate) is_public: Option<bool>,
    pub(crate) omission: Option<Omission>,
    /// See [`Record::failed_status`].
    pub(crate) failed_status: Option<u16>,
    pub(crate) fields: BTreeMap<String, Vec<Value>>,
    /// See [`Record::origins`].
    pub(crate) origins: Vec<(Arc<str>, String)>,
    /// The start of each file, by its path.
    pub(super) files: BTreeMap<Arc<str>, Bytes>,
    /// The [`Record::ttl_ns`] of each key that has one.
    pub(crate) ttls_ns: BTreeMap<Arc<str>, u64>,
}

impl Collection {
    /// Whether its keys expire, but only after the day for which a run looks ahead.
    pub(super) fn expires_late(&self) -> bool {
        const DAY_NS: u64 = 86_400_000_000_000;
        self.omission == Some(Omission::Expires) && self.ttls_ns.values().min() > Some(&DAY_NS)
    }

    pub(crate) fn values(&self, path: &str) -> &[Value] {
        self.fields.get(path).map_or(&[], Vec::as_slice)
    }

    /// The words of its names, paths and values.
    pub(crate) fn words(&self, id: &CollectionId) -> impl Iterator<Item = &str> {
        let names = self.values(PRESENCE).iter().map(|value| id.local(&value.record));
        let names = names.chain(self.fields.keys().map(String::as_str));
        let content = self.fields.iter().filter(|(path, _)| *path != PRESENCE);
        let values = content.flat_map(|(_, values)| values);
        // A single digit occurs everywhere.
        let values = values.flat_map(|value| words::tokens(&value.timeless));
        names.flat_map(words::tokens).chain(values.filter(|word| word.len() > 1))
    }
}

/// The answers, keys and files of a run.
#[derive(Clone, Default)]
pub struct State {
    pub(crate) collections: BTreeMap<CollectionId, Collection>,
    /// The hosts whose keys or files could not be read.
    pub unread: BTreeSet<(Source, Arc<str>)>,
    /// Keys are compared only if these are the same. After a failover, the former primary lacks the later writes.
    pub redis_replicas: Vec<String>,
    /// Whether some Redis server was read, although it may have no key.
    pub has_redis: bool,
    /// The logs of those servers.
    pub key_logs: Vec<Arc<KeyLog>>,
    /// The logs of the hosts whose files were read.
    pub file_logs: Vec<Arc<FileLog>>,
    /// A second reading, which shows what the reads themselves change. Only one reference of a workload has it.
    pub repeated: Option<Box<State>>,
}

impl State {
    /// `now_s` is near the clocks of the run, and `replicas` are its interchangeable hosts.
    pub fn new(mut records: Vec<Record>, now_s: i64, replicas: &[String]) -> Self {
        queues::omit_bookkeeping(&mut records);
        let mut state = Self::default();
        for mut record in records {
            let name = Arc::<str>::from(&*record.name);
            let id = CollectionId {
                source: record.source,
                role: Arc::clone(&record.role),
                pattern: std::mem::take(&mut record.pattern),
                variant: record.variant,
                apart: if record.source == Source::Read { None } else { record.omission },
                project_depth: record.project_depth,
            };
            let collection = state.collections.entry(id).or_default();
            collection.omission = record.omission;
            collection.is_public = record.is_public;
            collection.failed_status = record.failed_status;
            collection.origins.append(&mut record.origins);
            if let Some(ttl_ns) = record.ttl_ns {
                collection.ttls_ns.insert(Arc::clone(&name), ttl_ns);
            }
            if record.source == Source::File {
                // It does not matter how many replicas have a file.
                match collection.files.insert(Arc::clone(&name), record.bytes.clone()) {
                    Some(other) if other == record.bytes => continue,
                    Some(_) => record.leaves.retain(|leaf| leaf.path != PRESENCE),
                    None => {}
                }
            }
            for leaf in std::mem::take(&mut record.leaves) {
                let is_failure = records_failure(&record, &leaf);
                let Leaf { path, value: text, is_declared, .. } = leaf;
                let value =
                    Value { is_failure, is_declared, ..Value::new(&name, text, now_s, replicas) };
                collection.fields.entry(path).or_default().push(value);
            }
        }
        state
    }

    pub(crate) fn values(&self, id: &CollectionId, path: &str) -> &[Value] {
        self.collections.get(id).map_or(&[], |collection| collection.values(path))
    }

    /// Moves the keys or files with these names into another collection.
    pub(super) fn move_records(
        &mut self,
        names: &BTreeSet<&Arc<str>>,
        from: &CollectionId,
        to: &CollectionId,
    ) {
        let Some(mut source) = self.collections.remove(from) else { return };
        let target = self.collections.entry(to.clone()).or_default();
        target.files.extend(names.iter().filter_map(|name| source.files.remove_entry(*name)));
        source.fields.retain(|path, values| {
            for value in values.extract_if(.., |value| names.contains(&value.record)) {
                target.fields.entry(path.clone()).or_default().push(value);
            }
            !values.is_empty()
        });
        if !source.fields.is_empty() {
            self.collections.insert(from.clone(), source);
        }
    }

    /// Whether its files are empty, and only their lines in another state show that they are logs.
    pub(crate) fn is_empty_log(&self, id: &CollectionId, other: &Self) -> bool {
        let as_log = || CollectionId { apart: Some(Omission::Log), ..id.clone() };
        let is_empty = |collection: &Collection| collection.fields.len() == 1;
        self.collections.get(id).is_some_and(is_empty)
            && other.collections.get(id).is_none_or(is_empty)
            && other.collections.contains_key(&as_log())
    }

    /// Whether the content of a collection is known, even if that is nothing. A run may have had no id for a read.
    pub(crate) fn has_read(&self, id: &CollectionId) -> bool {
        match self.collections.get(id) {
            Some(collection) => collection.omission.is_none_or(Omission::has_content),
            None => {
                id.source != Source::Read
                    && !self.unread.contains(&(id.source, Arc::clone(&id.role)))
            }
        }
    }

    /// Whether a collection is no direct evidence.
    pub(crate) fn omits(&self, id: &CollectionId) -> bool {
        !self.has_read(id) || self.collections.get(id).is_some_and(|own| own.omission.is_some())
    }

    /// The records of a failure that another state lacks, each with its collection and path.
    pub(crate) fn new_failures(&self, usual: &Self) -> Vec<(&CollectionId, &str, &Value)> {
        let mut all = Vec::new();
        for (id, collection) in &self.collections {
            let fields = collection.fields.iter().map(|(path, values)| {
                let earlier: Vec<_> =
                    usual.values(id, path).iter().filter(|value| value.is_failure).collect();
                let mut failures: Vec<_> = values.iter().filter(|value| value.is_failure).collect();
                failures
                    .sort_by_key(|value| earlier.iter().any(|other| other.record == value.record));
                failures.truncate(failures.len().saturating_sub(earlier.len()));
                failures.into_iter().map(|value| (id, path.as_str(), value)).collect::<Vec<_>>()
            });
            // Each value of a dead letter says the same.
            let (members, others): (Vec<_>, Vec<_>) = fields
                .filter(|failures| !failures.is_empty())
                .partition(|failures| id.source == Source::Key && failures[0].1.starts_with("[]"));
            all.extend(
                others.into_iter().chain(members.into_iter().min_by_key(Vec::len)).flatten(),
            );
        }
        all
    }
}

/// Whether a leaf is a state of failure, or a member of a key such as `jobs:dead`.
fn records_failure(record: &Record, leaf: &Leaf) -> bool {
    let is_assumed = |word: &str| ASSUMED_STATES.iter().any(|one| one.eq_ignore_ascii_case(word));
    let is_member = record.source == Source::Key && leaf.path.starts_with("[]");
    // This is Celery's word for it.
    let is_of_queue = record.omission == Some(Omission::Queue) && leaf.value == "FAILURE";
    leaf.is_declared
        || is_assumed(&leaf.value)
        || is_of_queue
        || is_member && words::tokens(&record.name).any(is_assumed)
}
