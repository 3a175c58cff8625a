//! What a request does to a store's data, whatever its protocol. Checks read this instead of its text.

use std::collections::BTreeSet;
use std::sync::Arc;

/// The way in which an access changes its collection.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Default, Debug)]
pub enum Change {
    /// It is a query. A function that the query calls may still write.
    Read,
    /// It adds rows. An upsert also has the fields that it sets instead.
    Add,
    /// It changes existing rows.
    Set,
    /// It removes rows.
    Delete,
    /// It empties or drops whole collections.
    Clear,
    /// It may do anything, as a procedure does.
    #[default]
    Unknown,
}

impl Change {
    /// Whether it changes rows of the collection that it names. Any other write may change any collection.
    pub fn is_direct(self) -> bool {
        match self {
            Self::Add | Self::Set | Self::Delete => true,
            Self::Read | Self::Clear | Self::Unknown => false,
        }
    }
}

/// A request to a store, or a change to its file, without any value.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Access {
    /// The role of the host that has the data.
    pub store: Arc<str>,
    /// The table, collection or function that it addresses. Empty if that is not known.
    pub collection: String,
    /// What it does there.
    pub change: Change,
    /// The fields that it may set in existing rows, as far as its codec knows them.
    pub fields: Vec<String>,
    /// Every name in it, in lower case. A collection with such a name may be read, as in a join.
    pub mentions: BTreeSet<String>,
}

impl Access {
    /// Whether it takes the next number of a sequence.
    pub fn draws_number(&self) -> bool {
        self.mentions.contains("nextval")
    }

    /// Whether it is a query that locks its rows, or takes an advisory lock.
    pub fn locks(&self) -> bool {
        let has = |name: &str| self.mentions.contains(name);
        let is_advisory = |name: &String| {
            name.starts_with("pg_") && name.contains("advisory") && name.ends_with("_lock")
        };
        self.change == Change::Read
            && (has("for") && has("update")
                || has("get_lock")
                || self.mentions.iter().any(is_advisory))
    }
}

/// The names and keywords in a request's shape.
pub(crate) fn names(shape: &str) -> impl Iterator<Item = &str> {
    let parts = shape.split(|letter: char| !letter.is_alphanumeric() && letter != '_');
    parts.filter(|part| !part.is_empty())
}
