//! Directory order, inode numbers and file times.

use std::process::Command;

use crate::linux::assert_conforms;
use crate::support::{PYTHON, Scene, python, require};

#[test]
fn a_changed_directory_has_a_seeded_order_that_outlasts_a_power_loss() {
    require!(PYTHON);
    let script = "import os, sys, time
if os.path.exists('/spool'): print(*os.listdir('/spool'), sep=''); sys.exit()
os.mkdir('/spool')
for name in 'abcdefghijklmnop': open(f'/spool/{name}', 'w')
os.sync(); print(*os.listdir('/spool'), sep=''); time.sleep(9)";
    let [one, again, other] = [1, 1, 2].map(|seed| {
        let mut scene = Scene::new(seed);
        scene.world.program_client("a", python(script));
        let lines = scene.fault_at(1, "crash = { host = 'a', restart_after_us = 0 }").lines();
        assert_eq!(lines[0][2..], lines[1][2..]);
        assert_eq!(lines[0][2..].len(), 16);
        lines
    });
    assert_eq!(one, again);
    assert_ne!(one, other);
}

#[test]
fn a_long_listing_has_each_name_once_while_names_are_removed() {
    require!(PYTHON);
    let directory = tempfile::tempdir().unwrap();
    for index in 0..400 {
        std::fs::write(directory.path().join(format!("{index:0200}")), "").unwrap();
    }
    let script = "import os, sys
os.mkdir('new'); os.fsync(os.open('.', 0))  # A sync ends the start-up.
for index in range(400): open(f'new/{index:0200}', 'w')
print(all(entry.inode() == os.stat(entry).st_ino for entry in os.scandir('new')))
for path in 'new', sys.argv[1]:
    print(len([os.unlink(entry) for entry in os.scandir(path)]), os.listdir(path))";
    let mut seeded = Scene::booting(1, Some(1), None);
    let project = tempfile::tempdir().unwrap();
    seeded
        .world
        .program_client("a", python(script).arg(directory.path()).current_dir(project.path()));
    assert_eq!(seeded.lines(), ["0 True", "0 400 []", "0 400 []"]);
    assert_conforms(Command::new(PYTHON).args(["-S", "-c", script]).arg(directory.path()));
}

#[test]
fn an_inode_number_is_reused_once_its_file_is_gone() {
    require!(PYTHON);
    let script = "import ctypes, os
def create(name): open(name, 'w').write('x'); return os.stat(name).st_ino
first = create('/a'); os.unlink('/a'); print(create('/a') == first)
create('/b'); os.rename('/b', '/a'); print(create('/b') == first)
held = os.open('/b', 0); os.unlink('/b'); print(create('/b') == first)
mapped = create('/c'); file = os.open('/c', 0); ctypes.CDLL(None).mmap(0, 1, 1, 2, file, 0); os.close(file)
os.unlink('/c'); print(create('/c') == mapped)";
    assert_eq!(Scene::of(python(script)).lines(), ["0 True", "0 True", "0 False", "0 False"]);
}

#[test]
fn changes_within_a_tick_share_a_time_unless_it_was_read() {
    require!(PYTHON);
    let script = "import os, time
a, b = (os.open(name, os.O_CREAT | os.O_WRONLY) for name in ('/a', '/b'))
time.sleep(0.1 - time.time() % 0.004); os.write(a, b'x'); os.write(b, b'x')
before = os.stat(a).st_mtime_ns; print(before == os.stat(b).st_mtime_ns)
os.write(a, b'x'); print(os.stat(a).st_mtime_ns > before)";
    assert_eq!(Scene::of(python(script)).lines(), ["0 True", "0 True"]);
}

#[test]
fn an_unchanged_directory_is_ordered_by_the_boot_seed_alone() {
    require!(PYTHON);
    let script = "import os
print(*(f'{entry.name}{entry.inode()}' for entry in os.scandir()))";
    let cases = [(Some(1), false), (Some(1), true), (Some(2), false), (None, false), (None, true)];
    let [one, reversed, other, unseeded, unseeded_reversed] =
        cases.map(|(boot_seed, is_reversed)| {
            // A tmpfs lists by age, so the real orders differ.
            let directory = tempfile::tempdir_in("/dev/shm").unwrap();
            let mut names: Vec<_> = ('a'..='p').map(String::from).collect();
            if is_reversed {
                names.reverse();
            }
            for name in names {
                std::fs::write(directory.path().join(name), "").unwrap();
            }
            let mut scene = Scene::booting(u64::from(is_reversed), boot_seed, None);
            scene.world.program_client("a", python(script).current_dir(directory.path()));
            scene.lines()
        });
    assert_eq!(one[0].split(' ').count(), 17);
    assert_eq!(one, reversed);
    assert_eq!(unseeded, unseeded_reversed);
    assert_ne!(one, other);
}

#[test]
fn the_temporary_directory_lists_the_machines_files_only_for_a_program_that_names_one() {
    require!(PYTHON);
    let foreign = tempfile::NamedTempFile::new_in("/tmp").unwrap();
    let script = format!(
        "import os, time
print(os.listdir('/tmp'), os.path.exists({:?}))
open('/tmp/holdover-own', 'w'); os.sync(); print(os.listdir('/tmp')); time.sleep(2)",
        foreign.path()
    );
    let crash = "crash = { host = 'a', restart_after_us = 0 }";
    let own = "['holdover-own']";
    let expected =
        ["0 [] True".into(), format!("0 {own}"), format!("1 {own} True"), format!("1 {own}")];
    assert_eq!(Scene::of(python(&script)).fault_at(1, crash).lines(), expected);

    let script = "import os, sys; print(os.path.basename(sys.argv[1]) in os.listdir('/tmp'))";
    assert_eq!(Scene::of(python(script).arg(foreign.path())).lines(), ["0 True"]);
}

#[test]
fn a_descriptor_and_a_path_show_the_same_owner() {
    require!(PYTHON);
    let script = "import os
file = open('/new', 'w')
for status in os.stat('/new'), os.fstat(file.fileno()): print(status.st_uid == os.getuid(), status.st_gid == os.getgid())";
    assert_eq!(Scene::of(python(script)).lines(), ["0 True True"; 2]);
}

#[test]
fn repeated_lookups_follow_changes_of_names_and_permissions() {
    require!(PYTHON);
    let script = "import errno, os
def size(name):
    try: return os.stat('/d/' + name).st_size
    except OSError as error: return errno.errorcode[error.errno]
def fill(name, text): os.makedirs(name); open(name + '/f', 'w').write(text)
fill('/d/a', '1'); os.chdir('/d'); os.symlink('a', 'now'); os.symlink('/d/a/f', 'a/link')
print(*map(size, ['a/f', 'a/f', 'a/link', 'a/f/', 'a/none', 'now/f']))
os.rename('a', 'b'); fill('a', '22'); print(size('a/f'), size('now/f'))
os.unlink('now'); os.symlink('b', 'now'); print(size('now/f'), size('a/f'))
os.chmod('a', 0); print({size('a/f'), size('a/f')} == {2 if os.access('a/f', os.F_OK) else 'EACCES'})";
    assert_eq!(
        Scene::of(python(script)).lines(),
        ["0 1 1 1 ENOTDIR ENOENT 1", "0 2 2", "0 1 2", "0 True"]
    );
}
