//! Random sequences of file system calls give the same results, errors included, through `std` and `holdover::fs` on a
//! simulated host as through `std` on the real machine.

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

/// A call's kind, two indexes of paths or open files, and a numeric argument.
type Call = (u8, usize, usize, u16);

const PATHS: [&str; 21] = [
    "a", "b", "c", "a/a", "a/b", "b/a", "a/a/a", "a/c", "a/", "b/", "a/.", "./b", "a/..", "a/../b",
    "c/a", "a/b/", "c/", "", ".", "..", "b/b",
];
const TARGETS: [&str; 6] = ["a", "b", "a/a", "../case/b", "c", "a/"];

/// Defines a module whose `results` makes calls in a directory, through the given `fs` module.
macro_rules! define_results {
    ($name:ident: $fs:path, $symlink:path) => {
        mod $name {
            use std::fs::Permissions;
            use std::io::{Read as _, Seek as _, SeekFrom, Write as _};
            use std::os::unix::fs::{FileExt as _, MetadataExt as _, PermissionsExt as _};

            use $fs as fs;
            use $symlink as symlink;

            use super::*;

            pub(super) fn results(calls: &[Call], directory: &Path) -> Vec<String> {
                let mut open = Vec::new();
                let mut results = Vec::new();
                for &(kind, one, other, number) in calls {
                    let result = if kind < 25 {
                        Some(on_path(kind, &mut open, directory, (one, other), number))
                    } else if open.is_empty() {
                        None
                    } else {
                        let index = one % open.len();
                        Some(on_file(kind, &mut open, index, number))
                    };
                    results.extend(result.map(|(call, result)| format!("{call}: {result}")));
                }
                results
            }

            fn on_path(
                kind: u8,
                open: &mut Vec<fs::File>,
                directory: &Path,
                (one, other): (usize, usize),
                number: u16,
            ) -> (String, String) {
                let (name, target) = (PATHS[one % PATHS.len()], PATHS[other % PATHS.len()]);
                let (path, to) = (directory.join(name), directory.join(target));
                let is = |bit: u16| number >> bit & 1 == 1;
                match kind {
                    0..=5 => {
                        let mut options = fs::OpenOptions::new();
                        options.read(is(0)).write(is(1)).append(is(2) && is(3));
                        options.truncate(is(4) && is(5)).create(is(6)).create_new(is(7) && is(8));
                        let result = describe(options.open(&path).map(|file| open.push(file)));
                        (format!("open({name}, {:b})", number % 512), result)
                    }
                    6 | 7 => (format!("create_dir({name})"), describe(fs::create_dir(path))),
                    8 => (format!("create_dir_all({name})"), describe(fs::create_dir_all(path))),
                    9 => (format!("remove_file({name})"), describe(fs::remove_file(path))),
                    10 => (format!("remove_dir({name})"), describe(fs::remove_dir(path))),
                    11 if is(0) && is(1) && !name.contains('.') && !name.is_empty() => {
                        (format!("remove_dir_all({name})"), describe(fs::remove_dir_all(path)))
                    }
                    11..=13 => {
                        let has_slash = [&path, &to]
                            .iter()
                            .any(|path| path.as_os_str().as_encoded_bytes().ends_with(b"/"));
                        let renamed = fs::rename(path, to).map_err(|error| match error.kind() {
                            // Kernels check a trailing slash and a target above the source in either order.
                            ErrorKind::DirectoryNotEmpty
                                if has_slash && !is_directory(directory, name) =>
                            {
                                io::Error::from_raw_os_error(libc::ENOTDIR)
                            }
                            _ => error,
                        });
                        (format!("rename({name}, {target})"), describe(renamed))
                    }
                    14 => {
                        (format!("hard_link({name}, {target})"), describe(fs::hard_link(path, to)))
                    }
                    15 => {
                        let target = TARGETS[other % TARGETS.len()];
                        (format!("symlink({target}, {name})"), describe(symlink(target, path)))
                    }
                    16 => (format!("read_link({name})"), describe(fs::read_link(path))),
                    17 => {
                        let real = fs::canonicalize(path);
                        let within = |path: std::path::PathBuf| {
                            path.strip_prefix(directory).map(Path::to_owned).ok()
                        };
                        (format!("canonicalize({name})"), describe(real.map(within)))
                    }
                    18 => (format!("metadata({name})"), describe(fs::metadata(path).map(summary))),
                    19 => {
                        let metadata = fs::symlink_metadata(path).map(summary);
                        (format!("symlink_metadata({name})"), describe(metadata))
                    }
                    20 => (format!("read_dir({name})"), describe(entries(&path))),
                    21 => (format!("read({name})"), describe(fs::read(path))),
                    22 => {
                        let written = fs::write(path, bytes(number));
                        (format!("write({name}, {number})"), describe(written))
                    }
                    23 => (format!("copy({name}, {target})"), describe(fs::copy(path, to))),
                    _ => {
                        // The owner keeps every permission, because hosts run as root and the real process may not.
                        let mode = Permissions::from_mode(0o700 | u32::from(number % 0o100));
                        let set = fs::set_permissions(path, mode);
                        (format!("set_permissions({name})"), describe(set))
                    }
                }
            }

            fn is_directory(directory: &Path, name: &str) -> bool {
                fs::symlink_metadata(directory.join(name.trim_end_matches('/')))
                    .is_ok_and(|metadata| metadata.is_dir())
            }

            fn on_file(
                kind: u8,
                open: &mut Vec<fs::File>,
                index: usize,
                number: u16,
            ) -> (String, String) {
                let offset = u64::from(number % 9_000);
                let back = i64::from(number % 400) - 200;
                let file = &mut open[index];
                let (call, result) = match kind {
                    25 | 26 => (format!("write({number})"), describe(file.write(&bytes(number)))),
                    27 => {
                        let mut buffer = bytes(number);
                        let read = file.read(&mut buffer);
                        let read = read.map(|length| buffer[..length].to_vec());
                        (format!("read({number})"), describe(read))
                    }
                    28 => {
                        let written = file.write_at(&bytes(number), offset);
                        (format!("write_at({number}, {offset})"), describe(written))
                    }
                    29 => {
                        let mut buffer = bytes(number);
                        let read = file.read_at(&mut buffer, offset);
                        let read = read.map(|length| buffer[..length].to_vec());
                        (format!("read_at({number}, {offset})"), describe(read))
                    }
                    30 => (
                        format!("seek(start + {offset})"),
                        describe(file.seek(SeekFrom::Start(offset))),
                    ),
                    31 => (format!("seek({back})"), describe(file.seek(SeekFrom::Current(back)))),
                    // The end of a directory depends on the file system.
                    32 if file.metadata().unwrap().is_dir() => ("seek(end)".into(), String::new()),
                    32 => (format!("seek(end + {back})"), describe(file.seek(SeekFrom::End(back)))),
                    33 => (format!("set_len({offset})"), describe(file.set_len(offset))),
                    34 => ("metadata()".into(), describe(file.metadata().map(summary))),
                    35 => ("sync_all()".into(), describe(file.sync_all())),
                    36 => {
                        let other = file.try_clone();
                        open.extend(other.ok());
                        ("try_clone()".into(), String::new())
                    }
                    _ => {
                        open.remove(index);
                        ("close()".into(), String::new())
                    }
                };
                (format!("{call} of {index}"), result)
            }

            fn entries(path: &Path) -> io::Result<Vec<(OsString, impl Debug)>> {
                let mut entries = Vec::new();
                for entry in fs::read_dir(path)? {
                    let entry = entry?;
                    assert_eq!(entry.file_type()?, entry.metadata()?.file_type());
                    entries.push((entry.file_name(), summary(entry.metadata()?)));
                }
                entries.sort_by(|one, other| one.0.cmp(&other.0));
                Ok(entries)
            }

            /// A directory's size and link count depend on the file system.
            fn summary(metadata: fs::Metadata) -> impl Debug {
                let of_file = (!metadata.is_dir()).then(|| (metadata.len(), metadata.nlink()));
                (format!("{:o}", metadata.mode()), of_file)
            }
        }
    };
}

define_results!(std_fs: std::fs, std::os::unix::fs::symlink);
define_results!(holdover_fs: holdover::fs, holdover::fs::symlink);

fn bytes(number: u16) -> Vec<u8> {
    vec![u8::try_from(number % 251).unwrap(); usize::from(number % 6_000)]
}

fn describe<T: Debug>(result: io::Result<T>) -> String {
    match result {
        Ok(result) => format!("{result:?}"),
        // Some of these come from `std` itself, with different messages.
        Err(error) if error.kind() == ErrorKind::InvalidInput => "refused".into(),
        Err(error) => error.to_string(),
    }
}

/// Runs `code` on a host and returns its result.
fn on_a_host<T: Default + 'static>(code: impl Fn() -> T + 'static) -> T {
    let returned = Rc::new(RefCell::new(None));
    let slot = Rc::clone(&returned);
    let mut world = World::new(Seed(1), WorldConfig::default());
    world.client("host", move || {
        slot.replace(Some(code()));
        std::future::ready(())
    });
    assert_eq!(world.run_until_clients_end(Duration::from_secs(1)), RunEnd::Stopped);
    returned.take().expect("the client has finished")
}

fn config() -> Config {
    let cases = if std::env::var_os("HOLDOVER_LONG").is_some() { 20_000 } else { 300 };
    Config { cases, rng_seed: RngSeed::Fixed(0), failure_persistence: None, ..Config::default() }
}

proptest! {
    #![proptest_config(config())]

    #[test]
    fn a_simulated_disk_behaves_like_a_real_one(
        calls in prop::collection::vec((0..38_u8, 0..100_usize, 0..100_usize, 0..u16::MAX), 1..60),
    ) {
        // SAFETY: the call takes no pointer. Hosts always have this mask.
        unsafe { libc::umask(0o022) };
        let machine = tempfile::tempdir().unwrap();
        let case = machine.path().canonicalize().unwrap().join("top/case");
        std::fs::create_dir_all(&case).unwrap();
        let real = std_fs::results(&calls, &case);

        let simulated = on_a_host(move || {
            let directories = ["/tmp/std/case", "/tmp/holdover/case"].map(Path::new);
            for directory in directories {
                std::fs::create_dir_all(directory).unwrap();
            }
            [std_fs::results(&calls, directories[0]), holdover_fs::results(&calls, directories[1])]
        });
        for (name, results) in ["std", "holdover"].into_iter().zip(simulated) {
            for (number, (result, expected)) in results.iter().zip(&real).enumerate() {
                prop_assert_eq!(result, expected, "{} after {:#?}", name, &real[..number]);
            }
            prop_assert_eq!(results.len(), real.len());
        }
    }
}
