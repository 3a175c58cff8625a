//! Follows the plain files of the hosts on their simulated disks, which the run cannot notice.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::rc::Rc;

use holdover_history::changes::{FileEdit, FileFollower, FileOrigin};
use holdover_history::state::FilePath;
use holdover_history::stored_text;

use crate::database::Database;
use crate::world::{DiskFiles, World};

/// The files of each host. `None` until they are followed.
#[derive(Clone, Default)]
pub(crate) struct PlainFiles(Rc<RefCell<Option<BTreeMap<String, HostFiles>>>>);

#[derive(Default)]
struct HostFiles {
    follower: FileFollower,
    /// By path.
    seen: BTreeMap<Vec<u8>, Seen>,
    look_count: u64,
    /// The greatest [`Seen::change`] so far.
    last_change: u64,
}

struct Seen {
    /// The number of the file's last change.
    change: u64,
    /// The latest look that has found it.
    look: u64,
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
        let Self { follower, seen, look_count, last_change } = self;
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
            seen.insert(path.into(), Seen { change: 0, look: *look_count });
            return note(path, disk.read(path), FileOrigin::Prepared);
        }
        *look_count += 1;
        let origin = |path: &[u8], is_old: bool| {
            if is_old && disk.may_have_lost {
                return FileOrigin::Lost { at_ns };
            }
            let thread = if let [thread] = disk.writers(path)[..] { Some(thread) } else { None };
            FileOrigin::Written { at_ns, thread }
        };
        let known_change = *last_change;
        disk.for_each_file(|path, content, change| {
            let own = Seen { change, look: *look_count };
            let earlier = match seen.get_mut(path) {
                Some(known) => Some(std::mem::replace(known, own)),
                None => seen.insert(path.into(), own),
            };
            if disk.may_have_lost || earlier.is_none_or(|earlier| earlier.change != change) {
                note(path, Some(content), origin(path, change <= known_change));
            }
            *last_change = change.max(*last_change);
        });
        for (path, _) in seen.extract_if(.., |_, file| file.look != *look_count) {
            note(&path, None, origin(&path, true));
        }
        follower.count_looks(seen.len());
    }
}
