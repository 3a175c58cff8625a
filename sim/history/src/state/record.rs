//! One answer, key or file, as it was read.

use std::sync::Arc;

use bytes::Bytes;
use serde::{Deserialize, Serialize};

use super::leaves::{self, Leaf, pattern};
use crate::changes::change::Version;
use crate::stored_text;

/// The most keys of a server, members of a key, or files of a host.
pub const RECORDS_MAX: usize = 20_000;

/// The path of the field that says whether a record exists. For a read, it has the status.
pub const PRESENCE: &str = "";

/// A longer member of a sorted set is a document, rather than the name of its score.
const MEMBER_BYTES_MAX: usize = 64;

/// The place from which a record comes. Reports prefer the earlier ones.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Source {
    Read,
    Key,
    File,
}

/// The reason why a record or a field is not compared.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Omission {
    Ignored,
    Varies,
    /// Time alone changes it.
    Drifts,
    /// The reads change it, as they do a count of views.
    ChangedByReads,
    TooLarge,
    TooMany,
    Expires,
    Queue,
    /// Another server has become the primary.
    Failover,
    /// It has the type of a module of Redis.
    UnknownType,
    Log,
    Temporary,
    /// The read makes its server write.
    ChangesState,
    /// The read is a stream, or does not use HTTP/1.
    Unrepeatable,
    Unanswered,
    Unauthorized,
    /// It is binary, and differs among fault-free runs.
    Opaque,
    /// The answer, or the one that has the read's id, cannot be decoded.
    Undecoded,
    /// The read gets this status instead of data, even without faults.
    Fails(u16),
}

impl Omission {
    /// Whether such a record is read all the same. It is no direct evidence, but may be a part of an outcome.
    pub(crate) fn has_content(self) -> bool {
        matches!(self, Self::Queue | Self::Expires)
    }
}

/// The value of a key.
pub enum Content {
    String(Bytes),
    Hash(Vec<[Bytes; 2]>),
    /// A list or a set.
    Members(Vec<Bytes>),
    /// Each member of a sorted set, and its score.
    Scores(Vec<[Bytes; 2]>),
    /// The fields of all entries of a stream.
    Entries(Vec<[Bytes; 2]>),
}

/// Whether a path in a key leads to the members of a list, a set or a stream, to their scores, or to a hash's fields that
/// are named by ids.
pub(crate) fn is_of_member(path: &str) -> bool {
    path.starts_with("[]") || path.starts_with("score.") || path.contains('*')
}

/// One answer, key or file.
#[derive(Clone, Debug)]
pub struct Record {
    pub source: Source,
    /// The role of the host that has it.
    pub role: Arc<str>,
    /// The request line, the key or the path. It may have a credential.
    pub name: String,
    /// The name of its collection.
    pub pattern: String,
    /// Tells apart the reads of one route, and the databases of one server.
    pub variant: usize,
    pub leaves: Vec<Leaf>,
    pub omission: Option<Omission>,
    /// For a read, the roles of the stores and the collections that its server has used.
    pub origins: Vec<(Arc<str>, String)>,
    /// Whether a read gets the same answer without its credentials, if that was tried.
    pub is_public: Option<bool>,
    /// The status of a read that should have got data, and has not.
    pub(super) failed_status: Option<u16>,
    /// The number of slashes at the start of a file's path that only say where the project is.
    pub(super) project_depth: usize,
    /// The start of a file.
    pub(super) bytes: Bytes,
    /// The time until a key expires.
    pub(super) ttl_ns: Option<u64>,
}

impl Record {
    /// A record without any content.
    pub fn new(source: Source, role: &Arc<str>, name: &str) -> Self {
        Self {
            source,
            role: Arc::clone(role),
            name: name.into(),
            pattern: pattern(name),
            variant: 0,
            leaves: Vec::new(),
            omission: None,
            origins: Vec::new(),
            is_public: None,
            failed_status: None,
            project_depth: 0,
            bytes: Bytes::new(),
            ttl_ns: None,
        }
    }

    #[must_use]
    pub fn omitted(self, omission: Omission) -> Self {
        Self { omission: Some(omission), ..self }
    }

    /// A key with this time to live.
    #[must_use]
    pub fn expiring(self, ttl_ms: u64) -> Self {
        Self { ttl_ns: Some(ttl_ms.saturating_mul(1_000_000)), ..self.omitted(Omission::Expires) }
    }

    pub fn into_version(self) -> Version {
        let mut version = Version::new();
        for Leaf { path, value, .. } in self.leaves {
            version.entry(path).or_default().push(value);
        }
        for values in version.values_mut() {
            values.sort();
        }
        version
    }

    pub fn of_key(role: &Arc<str>, name: &str, content: &Content) -> Self {
        let mut all = vec![Leaf::new(PRESENCE, "exists")];
        let path = |field: &Bytes| pattern(&stored_text::of_name(field));
        match content {
            Content::String(value) => leaves::add_value("value", value, &mut all),
            Content::Hash(fields) => {
                for [field, value] in fields {
                    leaves::add_value(&path(field), value, &mut all);
                }
            }
            Content::Members(members) => {
                for member in members {
                    leaves::add_value("[]", member, &mut all);
                }
            }
            Content::Scores(members) => {
                for [member, score] in members {
                    leaves::add_value("[]", member, &mut all);
                    let is_name = member.len() <= MEMBER_BYTES_MAX && !member.starts_with(b"{");
                    let name = if is_name { path(member) } else { "*".into() };
                    leaves::add_value(&format!("score.{name}"), score, &mut all);
                }
            }
            Content::Entries(fields) => {
                for [field, value] in fields {
                    leaves::add_value(&format!("[].{}", path(field)), value, &mut all);
                }
            }
        }
        Self { leaves: all, ..Self::new(Source::Key, role, name) }
    }
}
