//! The simulated owners of files.

use std::collections::BTreeMap;
use std::ffi::OsStr;
use std::os::unix::ffi::OsStrExt as _;
use std::path::{Path, PathBuf};

/// A user id and a group id.
pub(crate) type Owner = (u32, u32);

/// Owners by paths without links.
#[derive(Clone, Debug, Default)]
pub(crate) struct OwnerTable(BTreeMap<PathBuf, Owner>);

impl OwnerTable {
    /// The name of a table's file in an entry of the cache.
    pub(crate) const FILE: &str = "owners";

    pub(crate) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub(crate) fn get(&self, path: &Path) -> Option<Owner> {
        self.0.get(path).copied()
    }

    /// The owner of the path, or else of its nearest ancestor that has one.
    pub(crate) fn inherited(&self, path: &Path) -> Option<Owner> {
        path.ancestors().find_map(|above| self.get(above))
    }

    pub(crate) fn set(&mut self, path: PathBuf, owner: Owner) {
        self.0.insert(path, owner);
    }

    /// The entries at and below a path.
    pub(crate) fn below(&self, top: &Path) -> Vec<(PathBuf, Owner)> {
        let later = self.0.range(top.to_owned()..);
        let below = later.take_while(|(path, _)| path.starts_with(top));
        below.map(|(path, owner)| (path.clone(), *owner)).collect()
    }

    pub(super) fn remove(&mut self, path: &Path) {
        self.0.remove(path);
    }

    pub(crate) fn encode(&self) -> Vec<u8> {
        let record = |(path, (user, group)): (&PathBuf, &Owner)| {
            [format!("{user} {group} ").as_bytes(), path.as_os_str().as_bytes(), &[0]].concat()
        };
        self.0.iter().flat_map(record).collect()
    }

    pub(crate) fn decode(bytes: &[u8]) -> Self {
        let parse = |record: &[u8]| {
            let mut fields = record.splitn(3, |byte| *byte == b' ');
            let mut id = || str::from_utf8(fields.next()?).ok()?.parse().ok();
            let owner = (id()?, id()?);
            Some((PathBuf::from(OsStr::from_bytes(fields.next()?)), owner))
        };
        Self(bytes.split(|byte| *byte == 0).filter_map(parse).collect())
    }
}
