//! Random sequences of calls on files, folders and links. `std` and `holdover::fs` on a simulated host give the same
//! answers as `std` on this machine, errors included.

#![cfg(all(target_os = "linux", target_env = "gnu"))]

use std::cell::RefCell;
use std::ffi::OsString;
use std::fmt::Debug;
use std::io::{self, ErrorKind};
use std::path::Path;
use std::rc::Rc;
use std::time::Duration;

use holdover::random::Seed;
use holdover::world::{RunEnd, World, WorldConfig};
use holdover_unchanged as _;
use proptest::prelude::*;
use proptest::test_runner::{Config, RngSeed};

/// Which call, on which of the paths or open files, and with which number.
type Call = (u8, usize, usize, u16);

const PATHS: [&str; 21] = [
    "a", "b", "c", "a/a", "a/b", "b/a", "a/a/a", "a/c", "a/", "b/", "a/.", "./b", "a/..", "a/../b",
    "c/a", "a/b/", "c/", "", ".", "..", "b/b",
];
const TARGETS: [&str; 6] = ["a", "b", "a/a", "../case/b", "c", "a/"];

/// Defines `answers`, which makes these calls in a folder, by `std` or by what stands for it.
macro_rules! answers_by {
    ($name:ident: $fs:path, $symlink:path) => {
        mod $name {
            use std::fs::Permissions;
            use std::io::{Read as _, Seek as _, SeekFrom, Write as _};
            use std::os::unix::fs::{FileExt as _, MetadataExt as _, PermissionsExt as _};

            use $fs as fs;
            use $symlink as symlink;

            use super::*;

            pub(super) fn answers(calls: &[Call], folder: &Path) -> Vec<String> {
                let mut open = Vec::new();
                let mut answers = Vec::new();
                for &(kind, one, other, number) in calls {
                    let answer = if kind < 25 {
                        Some(on_path(kind, &mut open, folder, (one, other), number))
                    } else if open.is_empty() {
                        None
                    } else {
                        let place = one % open.len();
                        Some(on_file(kind, &mut open, place, number))
                    };
                    answers.extend(answer.map(|(call, answer)| format!("{call}: {answer}")));
                }
                answers
            }

            fn on_path(
                kind: u8,
                open: &mut Vec<fs::File>,
                folder: &Path,
                (one, other): (usize, usize),
                number: u16,
            ) -> (String, String) {
                let (name, target) = (PATHS[one % PATHS.len()], PATHS[other % PATHS.len()]);
                let (path, to) = (folder.join(name), folder.join(target));
                let is = |bit: u16| number >> bit & 1 == 1;
                match kind {
                    0..=5 => {
                        let mut options = fs::OpenOptions::new();
                        options.read(is(0)).write(is(1)).append(is(2) && is(3));
                        options.truncate(is(4) && is(5)).create(is(6)).create_new(is(7) && is(8));
                        let answer = said(options.open(&path).map(|file| open.push(file)));
                        (format!("open({name}, {:b})", number % 512), answer)
                    }
                    6 | 7 => (format!("create_dir({name})"), said(fs::create_dir(path))),
                    8 => (format!("create_dir_all({name})"), said(fs::create_dir_all(path))),
                    9 => (format!("remove_file({name})"), said(fs::remove_file(path))),
                    10 => (format!("remove_dir({name})"), said(fs::remove_dir(path))),
                    11 if is(0) && is(1) && !name.contains('.') && !name.is_empty() => {
                        (format!("remove_dir_all({name})"), said(fs::remove_dir_all(path)))
                    }
                    11..=13 => {
                        let has_slash = [&path, &to]
                            .iter()
                            .any(|path| path.as_os_str().as_encoded_bytes().ends_with(b"/"));
                        let renamed = fs::rename(path, to).map_err(|error| match error.kind() {
                            // Kernels check a trailing slash and a target above the source in either order.
                            ErrorKind::DirectoryNotEmpty
                                if has_slash && !is_directory(folder, name) =>
                            {
                                io::Error::from_raw_os_error(libc::ENOTDIR)
                            }
                            _ => error,
                        });
                        (format!("rename({name}, {target})"), said(renamed))
                    }
                    14 => (format!("hard_link({name}, {target})"), said(fs::hard_link(path, to))),
                    15 => {
                        let target = TARGETS[other % TARGETS.len()];
                        (format!("symlink({target}, {name})"), said(symlink(target, path)))
                    }
                    16 => (format!("read_link({name})"), said(fs::read_link(path))),
                    17 => {
                        let real = fs::canonicalize(path);
                        let within = |path: std::path::PathBuf| {
                            path.strip_prefix(folder).map(Path::to_owned).ok()
                        };
                        (format!("canonicalize({name})"), said(real.map(within)))
                    }
                    18 => (format!("metadata({name})"), said(fs::metadata(path).map(facts))),
                    19 => {
                        let known = fs::symlink_metadata(path).map(facts);
                        (format!("symlink_metadata({name})"), said(known))
                    }
                    20 => (format!("read_dir({name})"), said(entries(&path))),
                    21 => (format!("read({name})"), said(fs::read(path))),
                    22 => {
                        let written = fs::write(path, bytes(number));
                        (format!("write({name}, {number})"), said(written))
                    }
                    23 => (format!("copy({name}, {target})"), said(fs::copy(path, to))),
                    _ => {
                        // Whoever may do everything is kept from nothing; others would be.
                        let mode = Permissions::from_mode(0o700 | u32::from(number % 0o100));
                        let set = fs::set_permissions(path, mode);
                        (format!("set_permissions({name})"), said(set))
                    }
                }
            }

            fn is_directory(folder: &Path, name: &str) -> bool {
                fs::symlink_metadata(folder.join(name.trim_end_matches('/')))
                    .is_ok_and(|known| known.is_dir())
            }

            fn on_file(
                kind: u8,
                open: &mut Vec<fs::File>,
                place: usize,
                number: u16,
            ) -> (String, String) {
                let offset = u64::from(number % 9_000);
                let back = i64::from(number % 400) - 200;
                let file = &mut open[place];
                let (call, answer) = match kind {
                    25 | 26 => (format!("write({number})"), said(file.write(&bytes(number)))),
                    27 => {
                        let mut buffer = bytes(number);
                        let read = file.read(&mut buffer);
                        let read = read.map(|length| buffer[..length].to_vec());
                        (format!("read({number})"), said(read))
                    }
                    28 => {
                        let written = file.write_at(&bytes(number), offset);
                        (format!("write_at({number}, {offset})"), said(written))
                    }
                    29 => {
                        let mut buffer = bytes(number);
                        let read = file.read_at(&mut buffer, offset);
                        let read = read.map(|length| buffer[..length].to_vec());
                        (format!("read_at({number}, {offset})"), said(read))
                    }
                    30 => (
                        format!("seek(start + {offset})"),
                        said(file.seek(SeekFrom::Start(offset))),
                    ),
                    31 => (format!("seek({back})"), said(file.seek(SeekFrom::Current(back)))),
                    // Where a folder ends is up to a file system.
                    32 if file.metadata().unwrap().is_dir() => ("seek(end)".into(), String::new()),
                    32 => (format!("seek(end + {back})"), said(file.seek(SeekFrom::End(back)))),
                    33 => (format!("set_len({offset})"), said(file.set_len(offset))),
                    34 => ("metadata()".into(), said(file.metadata().map(facts))),
                    35 => ("sync_all()".into(), said(file.sync_all())),
                    36 => {
                        let other = file.try_clone();
                        open.extend(other.ok());
                        ("try_clone()".into(), String::new())
                    }
                    _ => {
                        open.remove(place);
                        ("close()".into(), String::new())
                    }
                };
                (format!("{call} of {place}"), answer)
            }

            fn entries(path: &Path) -> io::Result<Vec<(OsString, impl Debug)>> {
                let mut entries = Vec::new();
                for entry in fs::read_dir(path)? {
                    let entry = entry?;
                    assert_eq!(entry.file_type()?, entry.metadata()?.file_type());
                    entries.push((entry.file_name(), facts(entry.metadata()?)));
                }
                entries.sort_by(|one, other| one.0.cmp(&other.0));
                Ok(entries)
            }

            /// How large a folder is, and how many links it has, is up to a file system.
            fn facts(known: fs::Metadata) -> impl Debug {
                let of_file = (!known.is_dir()).then(|| (known.len(), known.nlink()));
                (format!("{:o}", known.mode()), of_file)
            }
        }
    };
}

answers_by!(std_fs: std::fs, std::os::unix::fs::symlink);
answers_by!(holdover_fs: holdover::fs, holdover::fs::symlink);

fn bytes(number: u16) -> Vec<u8> {
    vec![u8::try_from(number % 251).unwrap(); usize::from(number % 6_000)]
}

fn said<T: Debug>(answer: io::Result<T>) -> String {
    match answer {
        Ok(answer) => format!("{answer:?}"),
        // Some of these come from `std`, which has words of its own for them.
        Err(error) if error.kind() == ErrorKind::InvalidInput => "refused".into(),
        Err(error) => error.to_string(),
    }
}

/// What code on a host gives.
fn on_a_host<T: Default + 'static>(code: impl Fn() -> T + 'static) -> T {
    let given = Rc::new(RefCell::new(None));
    let room = Rc::clone(&given);
    let mut world = World::new(Seed(1), WorldConfig::default());
    world.client("host", move || {
        room.replace(Some(code()));
        std::future::ready(())
    });
    assert_eq!(world.run_until_clients_end(Duration::from_secs(1)), RunEnd::Stopped);
    given.take().expect("the code has come to its end")
}

fn tries() -> Config {
    let cases = if std::env::var_os("HOLDOVER_LONG").is_some() { 20_000 } else { 300 };
    Config { cases, rng_seed: RngSeed::Fixed(0), failure_persistence: None, ..Config::default() }
}

proptest! {
    #![proptest_config(tries())]

    #[test]
    fn a_simulated_disk_answers_like_a_real_one(
        calls in prop::collection::vec((0..38_u8, 0..100_usize, 0..100_usize, 0..u16::MAX), 1..60),
    ) {
        // SAFETY: the call takes no pointer. Hosts always have this mask.
        unsafe { libc::umask(0o022) };
        let machine = tempfile::tempdir().unwrap();
        let case = machine.path().canonicalize().unwrap().join("top/case");
        std::fs::create_dir_all(&case).unwrap();
        let real = std_fs::answers(&calls, &case);

        let simulated = on_a_host(move || {
            let folders = ["/tmp/std/case", "/tmp/holdover/case"].map(Path::new);
            for folder in folders {
                std::fs::create_dir_all(folder).unwrap();
            }
            [std_fs::answers(&calls, folders[0]), holdover_fs::answers(&calls, folders[1])]
        });
        for (name, answers) in ["std", "holdover"].into_iter().zip(simulated) {
            for (number, (answer, expected)) in answers.iter().zip(&real).enumerate() {
                prop_assert_eq!(answer, expected, "{} after {:#?}", name, &real[..number]);
            }
            prop_assert_eq!(answers.len(), real.len());
        }
    }
}
