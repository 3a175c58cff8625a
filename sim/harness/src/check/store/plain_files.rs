//! Follows the plain files of the hosts on their simulated disks, which the run cannot notice.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

use holdover_history::changes::{FileEdit, FileFollower, FileOrigin};
use holdover_history::state::FilePath;
use holdover_history::stored_text;

use crate::database::Database;
use crate::world::{DiskFiles, World};

/// A look at a file's path costs as much as this many at its number.
const PATH_LOOKS: usize = 32;

/// The files of each host. `None` until they are followed.
#[derive(Clone, Default)]
pub(crate) struct PlainFiles(Rc<RefCell<Option<BTreeMap<String, HostFiles>>>>);

#[derive(Default)]
struct HostFiles {
    follower: FileFollower,
    paths: BTreeSet<Vec<u8>>,
    /// The number of the disk's first change that no look has seen.
    next_change: u64,
}

impl PlainFiles {
    pub(super) fn watch(&self, world: &mut World, owners: Vec<Database>) {
        let all = Rc::clone(&self.0);
        all.replace(Some(BTreeMap::new()));
        world.tap_disks(move |host, at_ns, disk| {
            if let Some(store) = owners.iter().find(|store| store.is_on(host))
                && let Some(all) = &mut *all.borrow_mut()
            {
                all.entry(host.into()).or_default().look(&store.project, at_ns, disk);
            }
        });
    }

    /// `None` if the files of a host were not followed, or have changed too much.
    pub(super) fn edits(&self, host: &str) -> Option<Vec<FileEdit>> {
        match self.0.borrow().as_ref()?.get(host) {
            Some(files) => files.follower.edits().map(Vec::from),
            None => Some(Vec::new()),
        }
    }
}

impl HostFiles {
    fn look(&mut self, project: &str, at_ns: u64, disk: &DiskFiles<'_>) {
        let Self { follower, paths, next_change } = self;
        if follower.has_given_up() {
            return;
        }
        let mut note = |path: &[u8], content, origin| {
            let path = stored_text::of_name(path);
            let file = FilePath::new(&path, project);
            if file.is_left_out() || file.is_of_system(|path| disk.read(path.as_bytes())) {
                follower.forget(&path);
            } else {
                follower.note(&path, content, origin);
            }
        };
        if let Some(path) = disk.adopted {
            // A removal may follow before the next look.
            paths.insert(path.into());
            return note(path, disk.read(path), FileOrigin::Prepared);
        }
        let origin = |path: &[u8], is_old: bool| {
            if is_old && disk.may_have_lost {
                return FileOrigin::Lost { at_ns };
            }
            let thread = if let [thread] = disk.writers(path)[..] { Some(thread) } else { None };
            FileOrigin::Written { at_ns, thread }
        };
        let first_new = *next_change;
        let since = if disk.may_have_lost { 0 } else { first_new };
        let file_count = disk.for_each_file(since, &mut |path, content, change| {
            paths.insert(path.into());
            note(path, Some(content), origin(path, change < first_new));
            *next_change = (change + 1).max(*next_change);
        });
        let mut look_count = file_count;
        // A file that is gone has no number, and neither has an empty one that the disk has adopted.
        if file_count != paths.len() {
            let mut gone = std::mem::take(paths);
            disk.for_each_file(0, &mut |path, content, _| {
                paths.insert(gone.take(path).unwrap_or_else(|| {
                    note(path, Some(content), origin(path, false));
                    path.into()
                }));
            });
            for path in gone {
                note(&path, None, origin(&path, true));
            }
            look_count *= PATH_LOOKS;
        }
        follower.count_looks(look_count);
    }
}
