//! Follows the growth of a server's own log on the simulated disk, which the run cannot notice.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::rc::Rc;

use bytes::Bytes;
use holdover_history::changes::{AppendedFile, Appends};

use crate::database::Database;
use crate::world::World;

/// How to recognise the files of one kind of log.
#[derive(Clone, Copy)]
pub(super) struct LogKind {
    /// Their first bytes.
    pub(super) magic: &'static [u8],
    pub(super) has_name: fn(&[u8]) -> bool,
}

type AppendsByPath = BTreeMap<Vec<u8>, Appends>;

/// The files of each host.
#[derive(Clone, Default)]
pub(super) struct LogFiles(Rc<RefCell<BTreeMap<String, AppendsByPath>>>);

impl LogFiles {
    pub(super) fn watch(&self, world: &mut World, owners: Vec<Database>, kind: LogKind) {
        let all = Rc::clone(&self.0);
        world.tap_disks(move |host, at_ns, disk| {
            if !owners.iter().any(|database| database.is_on(host)) {
                return;
            }
            let mut all = all.borrow_mut();
            let files = all.entry(host.into()).or_default();
            let length = |path: &[u8]| disk.read(path).map_or(0, <[u8]>::len);
            if let Some(path) = disk.adopted {
                if (kind.has_name)(path) {
                    files.entry(path.into()).or_default().note(length(path), None);
                }
                return;
            }
            for path in disk.starting_with(kind.magic) {
                if (kind.has_name)(&path) {
                    files.entry(path).or_default();
                }
            }
            for (path, appends) in files {
                appends.note(length(path), Some(at_ns));
            }
        });
    }

    pub(super) fn exist(&self, host: &str) -> bool {
        self.0.borrow().get(host).is_some_and(|files| !files.is_empty())
    }

    /// Those of a host, by their paths.
    pub(super) fn read(&self, world: &World, host: &str) -> BTreeMap<Vec<u8>, AppendedFile> {
        let all = self.0.borrow();
        let files = all.get(host).into_iter().flatten().filter_map(|(path, appends)| {
            let bytes =
                world.read_disk(host, |disk| disk.read(path).map(Bytes::copy_from_slice))?;
            Some((path.clone(), AppendedFile { bytes, appends: appends.clone() }))
        });
        files.collect()
    }
}
