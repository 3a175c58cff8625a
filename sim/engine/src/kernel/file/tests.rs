//! The exact sets of states that a power loss can leave, under each filesystem.

use std::collections::BTreeSet;

use libc::{O_CREAT, O_TRUNC, O_WRONLY};
use proptest::prelude::*;

use super::Filesystem::{Ext4, Posix};
use super::*;
use crate::random::Seed;

const SECOND_NS: u64 = 1_000_000_000;

fn open(files: &mut Files, path: &str) -> Inode {
    files.open(ROOT, path.as_bytes(), O_WRONLY | O_CREAT, 0o644).unwrap()
}

fn replace(files: &mut Files, path: &str, content: &[u8]) -> io::Result<()> {
    let file = files.open(ROOT, path.as_bytes(), O_WRONLY | O_CREAT | O_TRUNC, 0o644)?;
    files.write(file, 0, content)?;
    files.close(file);
    Ok(())
}

fn rename(files: &mut Files, old: &str, new: &str) -> io::Result<()> {
    files.rename((ROOT, old.as_bytes()), (ROOT, new.as_bytes()), false)
}

/// A file's content, with `0` for a zero byte; `-` if it is missing and `/` for a directory.
fn show(files: &Files, path: &str) -> String {
    let Ok(inode) = files.find(ROOT, path.as_bytes(), true) else { return "-".into() };
    let mut bytes = vec![0; usize::try_from(files.stat(inode).length).unwrap()];
    let read = files.read(inode, 0, &mut bytes);
    read.map_or("/".into(), |_| String::from_utf8(bytes).unwrap().replace('\0', "0"))
}

fn random(seed: u64) -> Survivors {
    Survivors::Random(Box::new(Seed(seed).stream("test")))
}

/// Every state of `paths` after `program` and a power loss. `/a` starts out as `old`.
fn states(filesystem: Filesystem, paths: &[&str], program: impl Fn(&mut Files)) -> Vec<String> {
    let state = |survivors| {
        let mut files = Files::default();
        files.put(b"/a", b"old", 0);
        program(&mut files);
        files.lose_power(filesystem, survivors, files.world_ns);
        // The result is durable.
        files.lose_unsynced();
        paths.iter().map(|path| show(&files, path)).collect::<Vec<_>>().join(" ")
    };
    let fixed = [Survivors::Nothing, Survivors::Metadata, Survivors::Everything];
    let states: BTreeSet<_> = fixed.into_iter().chain((0..300).map(random)).map(state).collect();
    states.into_iter().collect()
}

proptest! {
    #![proptest_config(property_config(200))]

    /// The model is a copy of the whole file. A step writes, resizes or syncs a page.
    #[test]
    fn a_sync_of_a_range_makes_only_its_pages_durable(
        steps in prop::collection::vec((0..4_u8, 0..3 * content::PAGE, 1..2 * content::PAGE), 1..20),
    ) {
        let mut file = cache::CachedFile::default();
        let (mut present, mut durable) = (Vec::new(), Vec::new());
        let mut shortest = usize::MAX;
        for ((kind, offset, length), number) in steps.into_iter().zip(1_u8..) {
            match kind {
                0 => {
                    file.set_length(guarantee::Stamp::default(), offset);
                    present.resize(offset, 0);
                    shortest = shortest.min(offset);
                }
                1 => {
                    file.sync_range(&(offset..offset + 1));
                    durable.truncate(std::mem::replace(&mut shortest, usize::MAX));
                    let start = offset - offset % content::PAGE;
                    let end = present.len().min(start + content::PAGE);
                    durable.resize(durable.len().max(end), 0);
                    if start < end {
                        durable[start..end].copy_from_slice(&present[start..end]);
                    }
                }
                _ => {
                    file.write(guarantee::Stamp::default(), offset, &vec![number; length]);
                    present.resize(present.len().max(offset + length), 0);
                    present[offset..offset + length].fill(number);
                }
            }
            prop_assert_eq!(file.bytes(), &present);
        }
        file.lose_unsynced();
        // A hole at the end of the file need not survive.
        let data = |bytes: &[u8]| bytes[..bytes.iter().rposition(|byte| *byte != 0).map_or(0, |last| last + 1)].to_vec();
        prop_assert_eq!(data(file.bytes()), data(&durable));
    }
}

#[test]
fn replacing_by_truncation_can_leave_an_empty_file() {
    let program = |files: &mut Files| replace(files, "/a", b"new").unwrap();
    assert_eq!(states(Posix, &["/a"], program), ["", "000", "new", "old"]);
    assert_eq!(states(Ext4, &["/a"], program), ["", "new", "old"]);
}

#[test]
fn only_ext4_orders_data_before_a_rename_and_only_if_it_replaces_a_file() {
    let publish = |path| {
        move |files: &mut Files| {
            replace(files, "/tmp", b"new").unwrap();
            rename(files, "/tmp", path).unwrap();
        }
    };
    assert_eq!(states(Posix, &["/a"], publish("/a")), ["", "000", "new", "old"]);
    assert_eq!(states(Ext4, &["/a"], publish("/a")), ["new", "old"]);
    assert_eq!(states(Ext4, &["/b"], publish("/b")), ["", "-", "new"]);
}

#[test]
fn only_ext4_orders_changes_to_different_names() {
    let program = |files: &mut Files| {
        files.make_directory(ROOT, b"/b", 0o755).unwrap();
        files.remove_file(ROOT, b"/a").unwrap();
    };
    assert_eq!(states(Posix, &["/a", "/b"], program), ["- -", "- /", "old -", "old /"]);
    assert_eq!(states(Ext4, &["/a", "/b"], program), ["- /", "old -", "old /"]);
}

#[test]
fn a_move_into_a_new_directory_never_loses_the_file() {
    let program = |files: &mut Files| {
        files.make_directory(ROOT, b"/b", 0o755).unwrap();
        rename(files, "/a", "/b/a").unwrap();
    };
    assert_eq!(states(Posix, &["/a", "/b/a"], program), ["- old", "old -"]);
}

#[test]
fn only_ext4_orders_appended_data_before_the_length() {
    let program = |files: &mut Files| {
        let file = open(files, "/a");
        files.write(file, 3, b"x").unwrap();
        files.write(file, 4, b"y").unwrap();
    };
    assert_eq!(states(Posix, &["/a"], program), ["old", "old0", "old00", "oldx", "oldx0", "oldxy"]);
    assert_eq!(states(Ext4, &["/a"], program), ["old", "oldx", "oldxy"]);
}

#[test]
fn sectors_are_atomic_and_unordered() {
    let program = |files: &mut Files| {
        files.put(b"/a", &[b'a'; 2 * SECTOR], 0);
        let file = open(files, "/a");
        files.write(file, 0, &[b'b'; 2 * SECTOR]).unwrap();
        files.write(file, 0, &[b'c'; SECTOR]).unwrap();
    };
    let expected = ["aa", "ab", "ba", "bb", "ca", "cb"]
        .map(|sectors| sectors[..1].repeat(SECTOR) + &sectors[1..].repeat(SECTOR));
    assert_eq!(states(Posix, &["/a"], program), expected);
    assert_eq!(states(Ext4, &["/a"], program), expected);
}

#[test]
fn only_ext4_keeps_the_path_of_a_synced_file() {
    let program = |files: &mut Files| {
        files.make_directory(ROOT, b"/b", 0o755).unwrap();
        let file = open(files, "/b/a");
        files.write(file, 0, b"new").unwrap();
        files.sync(file, 0);
    };
    assert_eq!(states(Posix, &["/b/a"], program), ["-", "new"]);
    assert_eq!(states(Ext4, &["/b/a"], program), ["new"]);
}

#[test]
fn ext4_writes_back_names_after_5_seconds_and_data_after_40() {
    let after = |filesystem, seconds: u64| {
        states(filesystem, &["/b"], |files| {
            replace(files, "/b", b"new").unwrap();
            files.world_ns = seconds * SECOND_NS;
        })
    };
    assert_eq!(after(Ext4, 4), ["", "-", "new"]);
    assert_eq!(after(Ext4, 5), ["", "new"]);
    assert_eq!(after(Ext4, 39), ["", "new"]);
    assert_eq!(after(Ext4, 40), ["new"]);
    assert_eq!(after(Posix, 3_600), ["", "-", "000", "new"]);
}

#[test]
fn pages_of_a_failed_sync_are_lost_unless_they_are_written_again() {
    let retry = |then: &'static [u8]| {
        states(Posix, &["/a"], |files| {
            let file = open(files, "/a");
            files.write(file, 2, b"xy").unwrap();
            files.drop_dirty_pages(file);
            assert!(!files.has_dirty_pages(file));
            assert_eq!(show(files, "/a"), "olxy");
            files.write(file, 4, then).unwrap();
            files.sync(file, 0);
        })
    };
    assert_eq!(retry(b""), ["old0"]);
    assert_eq!(retry(b"z"), ["olxyz"]);
}

#[test]
fn a_program_that_never_syncs_uses_bounded_memory() {
    let mut files = Files::default();
    let file = open(&mut files, "/b");
    for round in 0..1_000 {
        replace(&mut files, "/tmp", round.to_string().as_bytes()).unwrap();
        rename(&mut files, "/tmp", "/a").unwrap();
        files.write(file, round, &[b'a' + u8::try_from(round % 26).unwrap(); 8_000]).unwrap();
    }
    assert!(files.nodes.len() < 200 && files.content(file).unwrap().stamps().count() < 200);
    let before = show(&files, "/b");
    files.lose_power(Ext4, Survivors::Nothing, 40 * SECOND_NS);
    assert_eq!((show(&files, "/a"), show(&files, "/b")), ("999".into(), before));
}

#[test]
fn a_dead_process_changes_nothing() {
    let mut files = Files::default();
    replace(&mut files, "/a", b"alive").unwrap();
    let snapshot = files.snapshot();
    replace(&mut files, "/a", b"dead").unwrap();
    rename(&mut files, "/a", "/b").unwrap();
    files.roll_back(snapshot);
    assert_eq!([show(&files, "/a"), show(&files, "/b")], ["alive", "-"]);
    files.lose_unsynced();
    assert_eq!(show(&files, "/a"), "-");
}

#[test]
fn an_adopted_file_survives_a_power_loss_a_restore_and_a_wipe() {
    let endings: [fn(&mut Files); 3] = [
        Files::lose_unsynced,
        |files| {
            files.sync_all(2);
            files.restore_backup(1, 3);
        },
        |files| {
            files.sync_all(2);
            files.wipe(3);
        },
    ];
    for ending in endings {
        let mut files = Files::default();
        files.put_directory(b"/tmp", 0o755, 0);
        files.keep_history();
        replace(&mut files, "/tmp/new", b"new").unwrap();
        files.adopt((ROOT, b"/tmp/db"), Type::Folder, 0o700, b"").unwrap();
        rename(&mut files, "/tmp/db", "/db").unwrap();
        files.adopt((ROOT, b"/db/a"), Type::File, 0o600, b"old").unwrap();
        files.adopt((ROOT, b"/db/link"), Type::Link, 0o777, b"a").unwrap();
        replace(&mut files, "/db/a", b"changed").unwrap();
        ending(&mut files);
        let found = ["/tmp/db/link", "/db", "/tmp/new"].map(|path| show(&files, path));
        assert_eq!(found, ["old", "-", "-"]);
    }
}

const PATHS: [&str; 6] = ["/a", "/b", "/c", "/a/a", "/a/b", "/b/a"];

proptest! {
    #![proptest_config(property_config(300))]

    #[test]
    fn ext4_leaves_a_past_tree_and_no_inode_leaks(
        steps in prop::collection::vec((0..12_u8, 0..PATHS.len(), 0..PATHS.len()), 1..80),
    ) {
        let mut files = Files::default();
        let tree = |files: &Files| PATHS.map(|path| files.find(ROOT, path.as_bytes(), true).ok());
        let contents = |files: &Files| PATHS.map(|path| show(files, path));
        let mut past = Vec::new();
        for (number, (kind, one, other)) in (0_u64..).zip(steps) {
            past.push(tree(&files));
            let path = PATHS[one].as_bytes();
            let _may_fail = match kind {
                0 | 1 => replace(&mut files, PATHS[one], number.to_string().as_bytes()),
                2 | 3 => files.make_directory(ROOT, path, 0o755),
                4..=6 => rename(&mut files, PATHS[one], PATHS[other]),
                7 => files.remove_file(ROOT, path).or_else(|_| files.remove_directory(ROOT, path)),
                8 | 9 => files.find(ROOT, path, true).map(|inode| files.sync(inode, 0)),
                _ => Ok(()),
            };
            if kind == 10 && one < 3 {
                files.lose_power(Ext4, random(number), files.world_ns);
                prop_assert!(std::mem::take(&mut past).contains(&tree(&files)));
            } else if kind == 10 {
                files.lose_power(Posix, random(number), files.world_ns);
            } else if kind == 11 && one == 0 {
                let before = contents(&files);
                files.world_ns += 40 * SECOND_NS;
                files.lose_power(Ext4, Survivors::Nothing, files.world_ns);
                prop_assert_eq!(contents(&files), before);
            }
        }
        files.wipe(0);
        prop_assert_eq!(files.nodes.len(), 1);
    }
}
