//! Durability: syncs, crashes and restores from backups.
//!
//! A file's data is durable once the file is synced, and a name once its directory is. Both keep an
//! undo record for a crash. The record that a sync discards is exactly the one needed to restore a
//! backup from before that sync.

use std::collections::BTreeMap;
use std::ops::Range;
use std::rc::Rc;

use libc::{O_CREAT, O_TRUNC, O_WRONLY};

use super::content::UndoRecord;
use super::guarantee::Progress;
use super::node::{Attributes, Kind, Name};
use super::{Files, Inode, ROOT};

/// A sync, and the durable state that it replaced.
#[derive(Debug)]
pub(super) struct Synced {
    at_ns: u64,
    inode: Inode,
    attributes: Attributes,
    earlier: Undo,
}

#[derive(Debug)]
enum Undo {
    Content(UndoRecord),
    Names(BTreeMap<Name, Option<Inode>>),
}

impl Files {
    /// Makes a file's data or a directory's entries durable. `at_ns` is on the clock of
    /// [`restore_backup`](Self::restore_backup).
    pub(crate) fn sync(&mut self, inode: Inode, at_ns: u64) {
        self.sync_range(inode, &(0..usize::MAX), at_ns);
    }

    /// Of a file's data, makes only the pages that overlap `range` durable.
    pub(crate) fn sync_range(&mut self, inode: Inode, range: &Range<usize>, at_ns: u64) {
        let stamp = self.next_stamp();
        let mut synced = vec![inode];
        while let Some(inode) = synced.pop() {
            let Some(node) = self.nodes.get_mut(&inode) else { continue };
            let attributes = std::mem::replace(&mut node.synced, node.attributes);
            self.committed = self.committed.max(node.journaled);
            let earlier = match &mut node.kind {
                Kind::File(file) if file.is_dirty() => {
                    if file.is_resized() {
                        self.committed = stamp;
                    }
                    Rc::make_mut(file).sync_range(range).map(Undo::Content)
                }
                Kind::Directory(directory) => {
                    synced.append(&mut directory.synced_with);
                    let names = std::mem::take(&mut directory.unsynced);
                    (!names.is_empty()).then_some(Undo::Names(names))
                }
                _ => None,
            };
            if matches!(earlier, Some(Undo::Names(_))) {
                self.retire_names(inode);
            }
            match (earlier, &mut self.history) {
                (Some(earlier), Some(history)) => {
                    history.push(Synced { at_ns, inode, attributes, earlier });
                }
                (Some(Undo::Names(names)), None) => self.forget_earlier(names.into_values()),
                _ => {}
            }
        }
    }

    /// Whether a file has more than one unsynced change.
    pub(crate) fn has_several_changes(&self, inode: Inode) -> bool {
        self.content(inode).is_ok_and(|file| file.stamps().nth(1).is_some())
    }

    /// Whether a sync of this file has data to write.
    pub(crate) fn has_dirty_pages(&self, inode: Inode) -> bool {
        let progress = Progress::at(self.world_ns, self.committed);
        self.content(inode).is_ok_and(|file| file.has_dirty_pages(progress))
    }

    /// Marks a file's dirty pages clean without writing them. They stay readable while it is open.
    pub(crate) fn drop_dirty_pages(&mut self, inode: Inode) {
        let (stamp, progress) = (self.next_stamp(), Progress::at(self.world_ns, self.committed));
        if let Kind::File(file) = &mut self.node_mut(inode).kind {
            Rc::make_mut(file).drop_dirty_pages(stamp, progress);
        }
    }

    pub(crate) fn sync_all(&mut self, at_ns: u64) {
        for inode in self.nodes.keys().copied().collect::<Vec<_>>() {
            self.write_back(inode);
            self.sync(inode, at_ns);
        }
    }

    /// Closes all files and discards all unsynced changes, as a power loss does.
    pub(crate) fn lose_unsynced(&mut self) {
        self.close_all();
        let changes = std::mem::take(&mut self.journal);
        self.release(changes);
        let all: Vec<_> = self.nodes.keys().copied().collect();
        // Keep every inode alive until all names are restored.
        for node in self.nodes.values_mut() {
            node.earlier_names += 1;
        }
        for inode in &all {
            let node = self.node_mut(*inode);
            node.attributes = node.synced;
            match &mut node.kind {
                Kind::File(file) if file.is_dirty() => Rc::make_mut(file).lose_unsynced(),
                Kind::Directory(directory) => {
                    directory.synced_with.clear();
                    for (name, synced) in std::mem::take(&mut directory.unsynced) {
                        self.set_name(*inode, name, synced);
                        self.forget_earlier([synced]);
                    }
                }
                _ => {}
            }
        }
        self.forget_earlier(all.into_iter().map(Some));
    }

    /// Starts to record the history that [`restore_backup`](Self::restore_backup) needs.
    pub(crate) fn keep_history(&mut self) {
        self.history.get_or_insert_default();
    }

    /// Restores the state that was durable just before `before_ns`. The result is itself durable,
    /// and part of the history.
    pub(crate) fn restore_backup(&mut self, before_ns: u64, at_ns: u64) {
        self.lose_unsynced();
        // The history keeps alive the inodes that are rebound here.
        let history = self.history.take().unwrap_or_default();
        for synced in history.iter().rev().take_while(|synced| synced.at_ns >= before_ns) {
            let Some(node) = self.nodes.get_mut(&synced.inode) else { continue };
            match (&synced.earlier, &mut node.kind) {
                (Undo::Content(earlier), Kind::File(content)) => {
                    Rc::make_mut(content).undo(earlier);
                }
                (Undo::Names(names), _) => {
                    for (name, inode) in names {
                        self.bind(synced.inode, name.clone(), *inode);
                    }
                }
                _ => unreachable!("an inode never changes its type"),
            }
            self.node_mut(synced.inode).attributes = synced.attributes;
        }
        self.history = Some(history);
        self.sync_all(at_ns);
    }

    /// Creates a durable directory and any missing parents.
    pub(crate) fn put_directory(&mut self, path: &[u8], permissions: u32, at_ns: u64) {
        self.make_directories(path, permissions);
        self.sync_all(at_ns);
    }

    fn make_directories(&mut self, path: &[u8], permissions: u32) {
        let ends = path.iter().enumerate().skip(1).filter(|(_, byte)| **byte == b'/');
        for (end, _) in ends {
            let _may_exist = self.make_directory(ROOT, &path[..end], 0o755);
        }
        let _may_exist = self.make_directory(ROOT, path, permissions);
    }

    /// Creates a durable file and any missing parents.
    pub(crate) fn put(&mut self, path: &[u8], content: &[u8], at_ns: u64) {
        if let Some(end) = path.iter().rposition(|byte| *byte == b'/').filter(|end| *end > 0) {
            self.make_directories(&path[..end], 0o755);
        }
        let file = self.open(ROOT, path, O_WRONLY | O_CREAT | O_TRUNC, 0o644);
        let file = file.expect("the path can be opened as a file");
        self.write(file, 0, content).expect("the content is within the size limit");
        self.close(file);
        self.sync_all(at_ns);
    }

    /// Releases inodes whose earlier names a crash can no longer restore.
    pub(super) fn forget_earlier(&mut self, inodes: impl IntoIterator<Item = Option<Inode>>) {
        for inode in inodes.into_iter().flatten() {
            self.node_mut(inode).earlier_names -= 1;
            self.forget_unused(inode);
        }
    }

    /// Frees an inode that is not open, has no name and cannot regain one.
    pub(super) fn forget_unused(&mut self, inode: Inode) {
        let node = self.node(inode);
        if inode == ROOT || node.names > 0 || node.earlier_names > 0 || node.opened > 0 {
            return;
        }
        let node = self.nodes.remove(&inode).expect("the inode exists");
        if let Kind::Directory(directory) = node.kind {
            for inode in directory.entries.into_values() {
                self.node_mut(inode).names -= 1;
                self.forget_unused(inode);
            }
            self.forget_earlier(directory.unsynced.into_values());
        }
    }
}

#[cfg(test)]
mod tests {
    use libc::O_RDONLY;
    use proptest::prelude::*;

    use super::super::property_config;
    use super::*;

    /// A model of the disk that simply copies everything.
    #[derive(Clone, Default)]
    struct Model {
        files: Vec<Versions<Vec<u8>>>,
        directories: Vec<Versions<BTreeMap<String, Item>>>,
        /// The pairs of directories with an unsynced move between them.
        moved: Vec<[usize; 2]>,
    }

    #[derive(Clone, Default)]
    struct Versions<T> {
        now: T,
        synced: T,
    }

    #[derive(Clone, Copy, Debug)]
    enum Item {
        File(usize),
        Directory(usize),
    }

    type Tree = BTreeMap<String, Option<Vec<u8>>>;

    impl Model {
        fn directory(&self, path: &str) -> usize {
            let names = path.split('/').filter(|name| !name.is_empty());
            names.fold(0, |directory, name| match self.directories[directory].now[name] {
                Item::Directory(directory) => directory,
                Item::File(_) => unreachable!("the disk resolved this path"),
            })
        }

        fn resolve<'a>(&self, path: &'a str) -> (usize, &'a str) {
            let (directory, name) = path.rsplit_once('/').unwrap();
            (self.directory(directory), name)
        }

        fn write(&mut self, path: &str, content: &[u8]) {
            let (directory, name) = self.resolve(path);
            let new = self.files.len();
            let item =
                *self.directories[directory].now.entry(name.into()).or_insert(Item::File(new));
            let Item::File(file) = item else {
                unreachable!("the disk rejects writes to directories")
            };
            if file == new {
                self.files.push(Versions::default());
            }
            self.files[file].now = content.to_vec();
        }

        fn make_directory(&mut self, path: &str) {
            let (directory, name) = self.resolve(path);
            let new = self.directories.len();
            self.directories.push(Versions::default());
            self.directories[directory].now.insert(name.into(), Item::Directory(new));
        }

        fn rename(&mut self, old: &str, new: &str) {
            let ((from, old), (to, new)) = (self.resolve(old), self.resolve(new));
            let item = self.directories[from].now.remove(old).unwrap();
            self.directories[to].now.insert(new.into(), item);
            self.moved.push([from, to]);
        }

        fn remove(&mut self, path: &str) {
            let (directory, name) = self.resolve(path);
            self.directories[directory].now.remove(name);
        }

        fn sync(&mut self, path: &str) {
            let item = match path {
                "/" => Item::Directory(0),
                path => {
                    let (directory, name) = self.resolve(path);
                    self.directories[directory].now[name]
                }
            };
            match item {
                Item::File(file) => self.files[file].synced = self.files[file].now.clone(),
                Item::Directory(directory) => self.sync_directory(directory),
            }
        }

        fn sync_directory(&mut self, directory: usize) {
            self.directories[directory].synced = self.directories[directory].now.clone();
            let (together, others) =
                self.moved.iter().partition(|moved| moved.contains(&directory));
            self.moved = others;
            for directory in Vec::<[usize; 2]>::into_iter(together).flatten() {
                self.sync_directory(directory);
            }
        }

        /// The tree that a crash leaves.
        fn synced(&self) -> Tree {
            let mut tree = Tree::new();
            let mut directories = vec![(String::new(), 0)];
            while let Some((path, directory)) = directories.pop() {
                for (name, item) in &self.directories[directory].synced {
                    let path = format!("{path}/{name}");
                    tree.insert(
                        path.clone(),
                        match item {
                            Item::File(file) => Some(self.files[*file].synced.clone()),
                            Item::Directory(_) => None,
                        },
                    );
                    if let Item::Directory(directory) = item {
                        directories.push((path, *directory));
                    }
                }
            }
            tree
        }

        fn crash(&mut self) {
            self.moved.clear();
            for file in &mut self.files {
                file.now = file.synced.clone();
            }
            for directory in &mut self.directories {
                directory.now = directory.synced.clone();
            }
        }
    }

    fn tree(files: &Files) -> Tree {
        let mut tree = Tree::new();
        let mut directories = vec![(String::new(), ROOT)];
        while let Some((path, directory)) = directories.pop() {
            for (name, inode, what) in files.entries(directory).unwrap() {
                let path = format!("{path}/{}", str::from_utf8(name).unwrap());
                let mut content = vec![0; usize::try_from(files.stat(inode).length).unwrap()];
                if what == super::super::Type::Folder {
                    directories.push((path.clone(), inode));
                    tree.insert(path, None);
                } else {
                    files.read(inode, 0, &mut content).unwrap();
                    tree.insert(path, Some(content));
                }
            }
        }
        tree
    }

    fn write(files: &mut Files, path: &str, content: &[u8]) -> std::io::Result<()> {
        let file = files.open(ROOT, path.as_bytes(), O_WRONLY | O_CREAT | O_TRUNC, 0o644)?;
        files.write(file, 0, content)?;
        files.close(file);
        Ok(())
    }

    fn sync(files: &mut Files, path: &str, at_ns: u64) -> std::io::Result<()> {
        let opened = files.open(ROOT, path.as_bytes(), O_RDONLY, 0)?;
        files.sync(opened, at_ns);
        files.close(opened);
        Ok(())
    }

    const PATHS: [&str; 7] = ["/a", "/b", "/c", "/a/a", "/a/b", "/b/a", "/a/a/a"];

    proptest! {
        #![proptest_config(property_config(200))]

        #[test]
        fn crashes_and_backups_restore_the_synced_state(
            steps in prop::collection::vec((0..10_u8, 0..PATHS.len(), 0..PATHS.len()), 1..80),
        ) {
            let mut files = Files::default();
            files.keep_history();
            let mut model = Model { directories: vec![Versions::default()], ..Model::default() };
            let mut backups = vec![Tree::new()];
            for (number, (kind, one, other)) in steps.into_iter().enumerate() {
                let (path, target, at_ns) = (PATHS[one], PATHS[other], number as u64 + 1);
                match kind {
                    0 | 1 => {
                        let content = format!("{number}");
                        if write(&mut files, path, content.as_bytes()).is_ok() {
                            model.write(path, content.as_bytes());
                        }
                    }
                    2 | 3 => {
                        if files.make_directory(ROOT, path.as_bytes(), 0o755).is_ok() {
                            model.make_directory(path);
                        }
                    }
                    4 | 5 => {
                        let moved = ((ROOT, path.as_bytes()), (ROOT, target.as_bytes()));
                        if path != target && files.rename(moved.0, moved.1, false).is_ok() {
                            model.rename(path, target);
                        }
                    }
                    6 => {
                        if files.remove_file(ROOT, path.as_bytes()).is_ok()
                            || files.remove_directory(ROOT, path.as_bytes()).is_ok()
                        {
                            model.remove(path);
                        }
                    }
                    7 | 8 => {
                        let path = if one < other { "/" } else { path };
                        if sync(&mut files, path, at_ns).is_ok() {
                            model.sync(path);
                        }
                    }
                    _ => {
                        files.lose_unsynced();
                        model.crash();
                        prop_assert_eq!(tree(&files), model.synced());
                    }
                }
                backups.push(model.synced());
            }
            // Restore backups in both directions, from the newest to the oldest and back.
            let last = backups.len() as u64;
            for (taken, at_ns) in [last, last / 2 + 1, last / 3 + 1, last / 2 + 1, 1, last].into_iter().zip(last..) {
                files.restore_backup(taken, at_ns);
                prop_assert_eq!(&tree(&files), &backups[usize::try_from(taken).unwrap() - 1]);
            }
            // A wipe leaves nothing behind.
            files.history = None;
            files.wipe(0);
            prop_assert!(tree(&files).is_empty());
        }
    }

    /// A moved file is in exactly one of the two directories, whichever was synced.
    #[test]
    fn a_move_between_directories_is_atomic() {
        for synced in ["/old", "/new"] {
            let mut files = Files::default();
            files.put_directory(b"/old", 0o755, 0);
            files.put_directory(b"/new", 0o755, 0);
            files.put(b"/old/log", b"paid 7", 0);
            files.rename((ROOT, b"/old/log"), (ROOT, b"/new/log"), false).unwrap();
            sync(&mut files, synced, 0).unwrap();
            files.lose_unsynced();
            let found = tree(&files).into_keys().collect::<Vec<_>>();
            assert_eq!(found, ["/new", "/new/log", "/old"], "{synced}");
        }
    }

    #[test]
    fn an_unlinked_file_is_freed_on_close() {
        let mut files = Files::default();
        let open = |files: &mut Files| files.open(ROOT, b"/a", O_RDONLY | O_CREAT, 0o644).unwrap();
        let file = open(&mut files);
        files.remove_file(ROOT, b"/a").unwrap();
        files.sync(ROOT, 0);
        assert!(files.has(file));
        files.close(file);
        assert!(!files.has(file));

        // A crash restores this name until its directory is synced.
        let file = open(&mut files);
        files.close(file);
        files.sync(ROOT, 0);
        files.remove_file(ROOT, b"/a").unwrap();
        assert!(files.has(file));
        files.sync(ROOT, 0);
        assert!(!files.has(file));
    }
}
