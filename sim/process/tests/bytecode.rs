//! Python modules without `.pyc` files are compiled once, outside the run.

use std::fs::{self, File};
use std::path::Path;
use std::time::UNIX_EPOCH;

use holdover_engine::random::Seed;
use holdover_process::{BootCache, Program};
use tempfile::tempdir;

use crate::support::{PYTHON, Scene, python, require, this_test};

/// Prints a line whenever the program itself compiles `library.py`.
const WATCH: &str = "import sys
sys.addaudithook(lambda event, a: event == 'compile' and 'library' in str(a[1]) and print('compiled'))";

/// The addresses of new objects reveal any difference in how a module was loaded.
const LIBRARY: &str = "def f(): return {None, 'a'}\nprint([id(object()), id([]), id(f.__code__)])";

fn importer(directory: &Path, script: &str) -> Program {
    python(&format!("{WATCH}\n{script}")).current_dir(directory)
}

fn lines(program: Program, boot_seed: Option<u64>) -> Vec<String> {
    let mut scene = Scene::of(program);
    if let Some(seed) = boot_seed {
        scene.world.set_boot_seed(Seed(seed));
    }
    scene.lines()
}

#[test]
fn only_a_world_with_a_boot_seed_gets_bytecode() {
    require!(PYTHON);
    let project = tempdir().unwrap();
    fs::write(project.path().join("library.py"), "def f(): pass").unwrap();
    let script = "import library, os
print(library.f.__code__.co_filename == library.__file__, os.listdir())";
    let (program, listing) = (importer(project.path(), script), "0 True ['library.py']");
    assert_eq!(lines(program.clone(), None), ["0 compiled", listing]);
    assert_eq!(lines(program, Some(1)), [listing]);
    assert_eq!(fs::read_dir(project.path()).unwrap().count(), 1);
}

#[test]
fn bytecode_follows_the_source_and_the_options() {
    require!(PYTHON);
    let project = tempdir().unwrap();
    let (source, program) =
        (project.path().join("library.py"), importer(project.path(), "import library"));
    // The user's own file is outdated from the start.
    fs::write(&source, "pass").unwrap();
    let mut compile = std::process::Command::new(PYTHON);
    assert!(compile.args(["-Im", "py_compile"]).arg(&source).status().unwrap().success());
    for version in 1..=2 {
        fs::write(&source, format!("print({version}, __debug__)")).unwrap();
        File::open(&source).unwrap().set_modified(UNIX_EPOCH).unwrap();
        assert_eq!(lines(program.clone(), Some(1)), [format!("0 {version} True")]);
    }
    assert_eq!(lines(program.env("PYTHONOPTIMIZE", "1"), Some(1)), ["0 2 False"]);
    let script = "with open('library.py', 'w') as file: file.write('print(3)')\nimport library";
    assert_eq!(lines(importer(project.path(), script), Some(1)), ["0 3"]);
}

#[test]
fn the_program_meets_errors_and_warnings_itself() {
    require!(PYTHON);
    let project = tempdir().unwrap();
    let script = "try: import library\nexcept SyntaxError as error: print(repr(error))";
    for (source, expected) in [("def f(:", "SyntaxError"), ("x = 1\nx is 1", "SyntaxWarning")] {
        fs::write(project.path().join("library.py"), source).unwrap();
        let output = lines(importer(project.path(), script), Some(1)).concat();
        assert!(output.contains(expected) && output.contains("library.py"), "{output}");
    }
}

#[test]
fn compiling_runs_no_code_of_the_project() {
    require!(PYTHON);
    let project = tempdir().unwrap();
    let code = format!("open('{}/ran', 'w')", project.path().display());
    for name in ["library.py", "sitecustomize.py", "signal.py"] {
        fs::write(project.path().join(name), &code).unwrap();
    }
    let program = importer(project.path(), "import library").env("PYTHONPATH", project.path());
    assert_eq!(lines(program, Some(1)), [""; 0]);
    assert!(!project.path().join("ran").exists());
}

#[test]
fn imports_do_not_end_a_start_up_and_continue_after_a_restore() {
    require!(PYTHON);
    let project = tempdir().unwrap();
    for name in ["library.py", "late_library.py"] {
        fs::write(project.path().join(name), LIBRARY).unwrap();
    }
    let script = "import library, _socket, _thread, os, time
print(os.urandom(8).hex())
_thread.start_new_thread(lambda: (time.sleep(1), __import__('late_library')), ())
_socket.socket(); time.sleep(2)";
    let run = |seed, cache| {
        let mut scene = Scene::booting(seed, Some(0), cache);
        scene.world.program_client("a", importer(project.path(), script));
        scene.lines()
    };
    let cache = BootCache::default();
    let (imaged, restored) = (run(1, Some(&cache)), run(2, Some(&cache)));
    assert_eq!(cache.starts()[0].restored, 1);
    assert_eq!(restored, run(2, None));
    assert_eq!((restored.len(), &restored[1]), (3, &imaged[1]), "{restored:?}");
}

#[test]
fn the_state_of_the_cache_does_not_change_a_run() {
    require!(PYTHON);
    if let Some(project) = std::env::var_os("ROLE") {
        return println!(
            "\nrun: {:?}",
            lines(importer(project.as_ref(), "import library"), Some(1))
        );
    }
    let (project, cache) = (tempdir().unwrap(), tempdir().unwrap());
    fs::write(project.path().join("library.py"), LIBRARY).unwrap();
    let run = |cache: &Path| {
        let mut test = this_test(project.path().to_str().unwrap());
        let output = test.env("HOLDOVER_CACHE", cache).output().unwrap();
        let output = String::from_utf8(output.stdout).unwrap();
        output.lines().find(|line| line.starts_with("run: ")).expect(&output).to_owned()
    };
    let directory = cache.path().join("bytecode");
    let entries = || fs::read_dir(&directory).unwrap().map(|entry| entry.unwrap().path());
    let times =
        || entries().map(|path| path.metadata().unwrap().modified().unwrap()).collect::<Vec<_>>();

    // An old, sparse entry that exceeds the size limit.
    let large = directory.join("0".repeat(64));
    fs::create_dir(&directory).unwrap();
    File::create(&large).unwrap().set_len(300 << 20).unwrap();
    let cold = run(cache.path());
    assert!(!cold.contains("compiled") && !large.exists() && entries().count() > 0, "{cold}");

    for path in entries() {
        File::open(path).unwrap().set_modified(UNIX_EPOCH).unwrap();
    }
    assert_eq!(run(cache.path()), cold);
    assert!(times().iter().all(|time| *time == UNIX_EPOCH), "a warm run compiles nothing");

    for path in entries() {
        File::options().write(true).open(path).unwrap().set_len(60).unwrap();
    }
    assert_eq!(run(cache.path()), cold);
    assert!(!times().contains(&UNIX_EPOCH), "damaged entries are replaced");
    assert_eq!(run(Path::new("/dev/null/unusable")), cold);
}
