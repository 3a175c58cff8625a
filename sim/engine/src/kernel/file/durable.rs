//! Durability: syncs, crashes and restores from backups.
//!
//! A file's data is durable once the file is synced, and a name once its directory is. Both keep an
//! undo record for a crash. The record that a sync discards is exactly the one needed to restore a
//! backup from before that sync.

use std::collections::BTreeMap;
use std::ops::Range;
use std::rc::Rc;

use libc::{O_CREAT, O_TRUNC, O_WRONLY};

use super::content::Earlier;
use super::guarantee::Progress;
use super::node::{Attributes, Kind, Name};
use super::{Files, Inode, ROOT};

/// A sync, and the durable state that it replaced.
#[derive(Debug)]
pub(super) struct Synced {
    at_ns: u64,
    inode: Inode,
    attributes: Attributes,
    earlier: Was,
}

#[derive(Debug)]
enum Was {
    Content(Earlier),
    Names(BTreeMap<Name, Option<Inode>>),
}

impl Files {
    /// Makes a file's data or a directory's entries durable. `at_ns` is on the clock of
    /// [`go_back`](Self::go_back).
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
                    Rc::make_mut(file).sync_range(range).map(Was::Content)
                }
                Kind::Folder(folder) => {
                    synced.append(&mut folder.synced_with);
                    let names = std::mem::take(&mut folder.unsynced);
                    (!names.is_empty()).then_some(Was::Names(names))
                }
                _ => None,
            };
            if matches!(earlier, Some(Was::Names(_))) {
                self.retire_names(inode);
            }
            match (earlier, &mut self.history) {
                (Some(earlier), Some(history)) => {
                    history.push(Synced { at_ns, inode, attributes, earlier });
                }
                (Some(Was::Names(names)), None) => self.forget_earlier(names.into_values()),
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
                Kind::Folder(folder) => {
                    folder.synced_with.clear();
                    for (name, synced) in std::mem::take(&mut folder.unsynced) {
                        self.set_name(*inode, name, synced);
                        self.forget_earlier([synced]);
                    }
                }
                _ => {}
            }
        }
        self.forget_earlier(all.into_iter().map(Some));
    }

    /// Starts to record the history that [`go_back`](Self::go_back) needs.
    pub(crate) fn keep_history(&mut self) {
        self.history.get_or_insert_default();
    }

    /// Restores the state that was durable just before `before_ns`. The result is itself durable,
    /// and part of the history.
    pub(crate) fn go_back(&mut self, before_ns: u64, at_ns: u64) {
        self.lose_unsynced();
        // The history keeps alive the inodes that are rebound here.
        let history = self.history.take().unwrap_or_default();
        for synced in history.iter().rev().take_while(|synced| synced.at_ns >= before_ns) {
            let Some(node) = self.nodes.get_mut(&synced.inode) else { continue };
            match (&synced.earlier, &mut node.kind) {
                (Was::Content(earlier), Kind::File(content)) => {
                    Rc::make_mut(content).put_back(earlier);
                }
                (Was::Names(names), _) => {
                    for (name, inode) in names {
                        self.bind(synced.inode, name.clone(), *inode);
                    }
                }
                _ => unreachable!("a file stays a file"),
            }
            self.node_mut(synced.inode).attributes = synced.attributes;
        }
        self.history = Some(history);
        self.sync_all(at_ns);
    }

    /// Creates a durable directory and any missing parents.
    pub(crate) fn put_folder(&mut self, path: &[u8], permissions: u32, at_ns: u64) {
        self.make_folders(path, permissions);
        self.sync_all(at_ns);
    }

    fn make_folders(&mut self, path: &[u8], permissions: u32) {
        let ends = path.iter().enumerate().skip(1).filter(|(_, byte)| **byte == b'/');
        for (end, _) in ends {
            let _is_there = self.make_folder(ROOT, &path[..end], 0o755);
        }
        let _is_there = self.make_folder(ROOT, path, permissions);
    }

    /// Creates a durable file and any missing parents.
    pub(crate) fn put(&mut self, path: &[u8], content: &[u8], at_ns: u64) {
        if let Some(end) = path.iter().rposition(|byte| *byte == b'/').filter(|end| *end > 0) {
            self.make_folders(&path[..end], 0o755);
        }
        let file = self.open(ROOT, path, O_WRONLY | O_CREAT | O_TRUNC, 0o644);
        let file = file.expect("nothing else is there");
        self.write(file, 0, content).expect("it fits on a disk");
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
        let node = self.nodes.remove(&inode).expect("it was just there");
        if let Kind::Folder(folder) = node.kind {
            for inode in folder.entries.into_values() {
                self.node_mut(inode).names -= 1;
                self.forget_unused(inode);
            }
            self.forget_earlier(folder.unsynced.into_values());
        }
    }
}

#[cfg(test)]
mod tests {
    use libc::O_RDONLY;
    use proptest::prelude::*;

    use super::super::tries;
    use super::*;

    /// A model of the disk that simply copies everything.
    #[derive(Clone, Default)]
    struct Copies {
        files: Vec<Twice<Vec<u8>>>,
        folders: Vec<Twice<BTreeMap<String, Item>>>,
        /// The pairs of directories with an unsynced move between them.
        moved: Vec<[usize; 2]>,
    }

    #[derive(Clone, Default)]
    struct Twice<T> {
        now: T,
        synced: T,
    }

    #[derive(Clone, Copy, Debug)]
    enum Item {
        File(usize),
        Folder(usize),
    }

    type Tree = BTreeMap<String, Option<Vec<u8>>>;

    impl Copies {
        fn folder(&self, path: &str) -> usize {
            let names = path.split('/').filter(|name| !name.is_empty());
            names.fold(0, |folder, name| match self.folders[folder].now[name] {
                Item::Folder(folder) => folder,
                Item::File(_) => unreachable!("the disk has found a folder there"),
            })
        }

        fn place<'a>(&self, path: &'a str) -> (usize, &'a str) {
            let (folder, name) = path.rsplit_once('/').unwrap();
            (self.folder(folder), name)
        }

        fn write(&mut self, path: &str, content: &[u8]) {
            let (folder, name) = self.place(path);
            let new = self.files.len();
            let item = *self.folders[folder].now.entry(name.into()).or_insert(Item::File(new));
            let Item::File(file) = item else { unreachable!("folders are not written to") };
            if file == new {
                self.files.push(Twice::default());
            }
            self.files[file].now = content.to_vec();
        }

        fn make_folder(&mut self, path: &str) {
            let (folder, name) = self.place(path);
            let new = self.folders.len();
            self.folders.push(Twice::default());
            self.folders[folder].now.insert(name.into(), Item::Folder(new));
        }

        fn rename(&mut self, old: &str, new: &str) {
            let ((from, old), (to, new)) = (self.place(old), self.place(new));
            let item = self.folders[from].now.remove(old).unwrap();
            self.folders[to].now.insert(new.into(), item);
            self.moved.push([from, to]);
        }

        fn remove(&mut self, path: &str) {
            let (folder, name) = self.place(path);
            self.folders[folder].now.remove(name);
        }

        fn sync(&mut self, path: &str) {
            let item = match path {
                "/" => Item::Folder(0),
                path => {
                    let (folder, name) = self.place(path);
                    self.folders[folder].now[name]
                }
            };
            match item {
                Item::File(file) => self.files[file].synced = self.files[file].now.clone(),
                Item::Folder(folder) => self.sync_folder(folder),
            }
        }

        fn sync_folder(&mut self, folder: usize) {
            self.folders[folder].synced = self.folders[folder].now.clone();
            let (together, others) = self.moved.iter().partition(|moved| moved.contains(&folder));
            self.moved = others;
            for folder in Vec::<[usize; 2]>::into_iter(together).flatten() {
                self.sync_folder(folder);
            }
        }

        /// The tree that a crash leaves.
        fn synced(&self) -> Tree {
            let mut tree = Tree::new();
            let mut folders = vec![(String::new(), 0)];
            while let Some((path, folder)) = folders.pop() {
                for (name, item) in &self.folders[folder].synced {
                    let path = format!("{path}/{name}");
                    tree.insert(
                        path.clone(),
                        match item {
                            Item::File(file) => Some(self.files[*file].synced.clone()),
                            Item::Folder(_) => None,
                        },
                    );
                    if let Item::Folder(folder) = item {
                        folders.push((path, *folder));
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
            for folder in &mut self.folders {
                folder.now = folder.synced.clone();
            }
        }
    }

    fn tree(files: &Files) -> Tree {
        let mut tree = Tree::new();
        let mut folders = vec![(String::new(), ROOT)];
        while let Some((path, folder)) = folders.pop() {
            for (name, inode, what) in files.entries(folder).unwrap() {
                let path = format!("{path}/{}", str::from_utf8(name).unwrap());
                let mut content = vec![0; usize::try_from(files.stat(inode).length).unwrap()];
                if what == super::super::Type::Folder {
                    folders.push((path.clone(), inode));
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
        #![proptest_config(tries(200))]

        #[test]
        fn a_crash_and_each_backup_leave_what_was_synced(
            steps in prop::collection::vec((0..10_u8, 0..PATHS.len(), 0..PATHS.len()), 1..80),
        ) {
            let mut files = Files::new();
            files.keep_history();
            let mut copies = Copies { folders: vec![Twice::default()], ..Copies::default() };
            let mut backups = vec![Tree::new()];
            for (number, (kind, one, other)) in steps.into_iter().enumerate() {
                let (path, target, at_ns) = (PATHS[one], PATHS[other], number as u64 + 1);
                match kind {
                    0 | 1 => {
                        let content = format!("{number}");
                        if write(&mut files, path, content.as_bytes()).is_ok() {
                            copies.write(path, content.as_bytes());
                        }
                    }
                    2 | 3 => {
                        if files.make_folder(ROOT, path.as_bytes(), 0o755).is_ok() {
                            copies.make_folder(path);
                        }
                    }
                    4 | 5 => {
                        let moved = ((ROOT, path.as_bytes()), (ROOT, target.as_bytes()));
                        if path != target && files.rename(moved.0, moved.1, false).is_ok() {
                            copies.rename(path, target);
                        }
                    }
                    6 => {
                        if files.remove_file(ROOT, path.as_bytes()).is_ok()
                            || files.remove_folder(ROOT, path.as_bytes()).is_ok()
                        {
                            copies.remove(path);
                        }
                    }
                    7 | 8 => {
                        let path = if one < other { "/" } else { path };
                        if sync(&mut files, path, at_ns).is_ok() {
                            copies.sync(path);
                        }
                    }
                    _ => {
                        files.lose_unsynced();
                        copies.crash();
                        prop_assert_eq!(tree(&files), copies.synced());
                    }
                }
                backups.push(copies.synced());
            }
            // Restore backups in both directions, from the newest to the oldest and back.
            let last = backups.len() as u64;
            for (taken, at_ns) in [last, last / 2 + 1, last / 3 + 1, last / 2 + 1, 1, last].into_iter().zip(last..) {
                files.go_back(taken, at_ns);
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
    fn nothing_is_lost_between_two_folders() {
        for synced in ["/old", "/new"] {
            let mut files = Files::new();
            files.put_folder(b"/old", 0o755, 0);
            files.put_folder(b"/new", 0o755, 0);
            files.put(b"/old/log", b"paid 7", 0);
            files.rename((ROOT, b"/old/log"), (ROOT, b"/new/log"), false).unwrap();
            sync(&mut files, synced, 0).unwrap();
            files.lose_unsynced();
            let found = tree(&files).into_keys().collect::<Vec<_>>();
            assert_eq!(found, ["/new", "/new/log", "/old"], "{synced}");
        }
    }

    #[test]
    fn what_has_no_name_is_gone_when_it_is_closed() {
        let mut files = Files::new();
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
