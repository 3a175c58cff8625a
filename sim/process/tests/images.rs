//! Boot images and reused sandboxes change nothing that a program or the world can observe.
//!
//! The programs end their start-ups with a sync.

use std::collections::BTreeSet;
use std::fs;
use std::io::Write as _;
use std::time::Duration;

use holdover_engine::world::{RestartPolicy, RunEnd};
use holdover_process::{BootCache, Limits, Program, Starts};

use crate::support::{PYTHON, Scene, python, require, shell};

type Output = Vec<(u64, String, String)>;

/// Runs a world in which `program` is the client `a`, under boot seed 0.
fn run(
    seed: u64,
    cache: Option<&BootCache>,
    program: &Program,
    prepare: &dyn Fn(Scene) -> Scene,
) -> ([u8; 32], Output) {
    let mut scene = Scene::booting(seed, Some(0), cache);
    scene.world.program_client("a", program.clone());
    scene.world.restart_policy("a", RestartPolicy::on_failure());
    let mut scene = prepare(scene);
    let end = scene.world.run_until_clients_end(Duration::from_secs(60));
    assert_eq!(end, RunEnd::Stopped, "{:#?}", scene.output.borrow());
    (scene.world.digest(), scene.output.take())
}

/// Checks that three seeds give the same results with and without a cache. Returns the last output.
fn compare(program: &Program) -> (Starts, Vec<String>) {
    let (cache, mut lines) = (BootCache::default(), Vec::new());
    for seed in 0..3 {
        let booted = run(seed, None, program, &|scene| scene);
        assert_eq!(run(seed, Some(&cache), program, &|scene| scene), booted, "seed {seed}");
        lines = booted.1.into_iter().map(|(.., text)| text).collect();
    }
    (cache.starts().remove(0), lines)
}

#[track_caller]
fn assert_restores(program: &Program) -> Vec<String> {
    let (starts, lines) = compare(program);
    assert_eq!((starts.booted, starts.restored, starts.obstacle), (1, 2, None));
    lines
}

#[test]
fn a_restored_process_has_all_its_state() {
    require!(PYTHON);
    let lines = assert_restores(&Program::new(PYTHON).args(["-S", "tests/images/state.py"]));
    assert_eq!(lines.first().unwrap(), "starting");
    assert_eq!(lines.last().unwrap(), "the worker woke up");
}

#[test]
fn several_processes_with_epoll_are_restored() {
    require!(PYTHON);
    assert_restores(&python(
        "import os, select; p = select.epoll(); p.register(1)
if os.fork(): os.wait(); os._exit(0)
os.fsync(os.open('.', 0))",
    ));
}

#[test]
fn a_deep_working_directory_is_no_change() {
    require!(PYTHON);
    let root = tempfile::tempdir().unwrap();
    let directory = root.path().join("a/".repeat(20));
    fs::create_dir_all(&directory).unwrap();
    assert_restores(&python("import os; os.fsync(os.open('.', 0))").current_dir(directory));
}

#[test]
fn a_launcher_that_executes_the_program_is_skipped() {
    require!(PYTHON);
    let script = format!(
        r#"cd /usr; export SEEN=$(cat /etc/hostname 2>/dev/null); exec {PYTHON} -S -c "
import os; os.fsync(os.open('.', 0))
print(os.getcwd(), os.environ['SEEN'], os.path.samefile('/proc/self/exe', '{PYTHON}'))
print(open('/proc/self/cmdline').read()[:20], os.getpid(), os.popen('echo \$\$').read())""#
    );
    assert_eq!(assert_restores(&shell(&script))[0], "/usr a True");
}

#[test]
fn a_test_for_ipv6_does_not_end_the_start_up() {
    require!(PYTHON);
    // The second socket is still open at the end of the start-up, and then has to work.
    let program = python(
        "import os, socket
with socket.socket(socket.AF_INET6) as probe: probe.bind(('::1', 0))
print(os.urandom(8).hex())
spare = os.open('/dev/null', 0); server = socket.socket(socket.AF_INET6); os.close(spare)
server.bind(('::1', 0)); server.listen()
socket.create_connection(server.getsockname()[:2]).send(b'works')
print(server.fileno(), server.accept()[0].recv(5))",
    );
    let lines = assert_restores(&program);
    assert_eq!(lines[1], "4 b'works'");
    assert_eq!(run(7, None, &program, &|scene| scene).1[0].2, lines[0]);
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn a_program_that_cannot_be_imaged_boots_and_the_reason_is_known() {
    require!(PYTHON);
    for (script, reason) in [
        ("os.fork() or os._exit(0); time.sleep(0.1)", "not waited for a child"),
        (
            "f = open('/etc/hosts'); fcntl.lockf(f, fcntl.LOCK_SH | fcntl.LOCK_NB)",
            "lock on `/etc/hosts`",
        ),
        ("r, w = os.pipe(); os.write(w, bytes(9000))", "unread data in a pipe"),
        ("a, b = _socket.socketpair(); a.send(b'x')", "`socket:"),
        ("signal.pthread_sigmask(0, [10]); signal.raise_signal(10)", "pending signal"),
    ] {
        let imports = "import _socket, fcntl, os, signal, time";
        let (starts, _) =
            compare(&python(&format!("{imports}\n{script}\nos.fsync(os.open('.', 0))")));
        assert_eq!((starts.booted, starts.restored), (3, 0), "{script}");
        assert!(starts.obstacle.as_ref().is_some_and(|text| text.contains(reason)), "{starts:?}");
    }
}

#[test]
fn faults_during_a_replayed_start_up_have_their_usual_effect() {
    require!(PYTHON);
    let program = python(
        "import _thread, os, signal, time
signal.signal(signal.SIGTERM, lambda *_: print('terminated'))
_thread.start_new_thread(lambda: (time.sleep(0.25), print('thread', time.time())), ())
for step in range(4): print(step, os.urandom(2).hex(), time.time()); time.sleep(0.1)
os.fsync(os.open('.', 0)); print(os.urandom(2).hex(), os.getpid())",
    );
    let cache = BootCache::default();
    let undisturbed = run(0, Some(&cache), &program, &|scene| scene);
    for fault in [
        "kill = { host = 'a', restart_after_us = 1000 }",
        "crash = { host = 'a', restart_after_us = 1000 }",
        "terminate = { host = 'a', grace_us = 5_000_000, restart_after_us = 1000 }",
        "freeze = { host = 'a', for_us = 200_000 }",
        "freeze-one = { host = 'a', unit = 'thread', nth = 2, for_us = 200_000 }",
        "clock-step = { host = 'a', by_us = 7 }",
        "clock-drift = { host = 'a', ppm = 90_000, for_us = 100_000 }",
    ] {
        let inject = |scene: Scene| scene.fault("at.at_us = 150_000", fault);
        let booted = run(0, None, &program, &inject);
        assert_ne!(booted.1, undisturbed.1, "{fault}");
        assert_eq!(run(0, Some(&cache), &program, &inject), booted, "{fault}");
    }
    let before = cache.starts()[0].restored;
    assert_eq!(run(0, Some(&cache), &program, &|scene| scene), undisturbed);
    assert_eq!(cache.starts()[0].restored, before + 1);
}

#[test]
fn a_freeze_of_an_earlier_process_does_not_affect_a_restored_one() {
    require!(PYTHON);
    let program = python(
        "import _thread, os, time
def work(name):
    for _ in range(40): time.sleep(0.00002); os.write(1, name)
for name in [b'a', b'b']: _thread.start_new_thread(work, (name,))
time.sleep(0.0001); [time.time() for _ in range(50)]
os.fsync(os.open('.', 0)); [time.sleep(0.1) for _ in range(30)]; print()",
    );
    let cache = BootCache::default();
    let inject = |scene: Scene| {
        let freeze = "freeze-one = { host = 'a', unit = 'thread', for_us = 1_500_000 }";
        scene.fault_at(1, freeze).fault_at(2, "kill = { host = 'a', restart_after_us = 1_000_000 }")
    };
    for seed in 0..4 {
        let booted = run(seed, None, &program, &inject);
        assert_eq!(run(seed, Some(&cache), &program, &inject), booted, "seed {seed}");
    }
    assert_eq!(cache.starts()[0].restored, 6);
}

#[test]
fn replicas_and_restarts_have_their_own_random_values_and_true_clocks() {
    require!(PYTHON);
    let program = python(
        "import os, random, time
early = os.urandom(8).hex(), random.random(), time.time(); os.fsync(os.open('.', 0))
print(*early, os.urandom(8).hex(), time.time() - early[2] < 0.01); time.sleep(1.5)",
    );
    let cache = BootCache::default();
    let values = |seed| {
        let (_, output) = run(seed, Some(&cache), &program, &|mut scene| {
            scene.world.program_client("b", program.clone());
            scene.fault_at(1, "kill = { host = 'a', restart_after_us = 500_000 }")
        });
        let words = |(.., line): (_, _, String)| line.split(' ').map(String::from).collect();
        output.into_iter().map(words).collect::<Vec<Vec<_>>>()
    };
    let (booted, restored) = (values(1), values(2));
    assert_eq!(cache.starts().iter().map(|starts| starts.restored).sum::<u64>(), 3);
    let distinct = |rows: &[Vec<String>], column: usize| {
        rows.iter().map(|row| &row[column]).collect::<BTreeSet<_>>().len()
    };
    assert_eq!([0, 1, 2, 3].map(|column| distinct(&restored, column)), [3, 3, 2, 3]);
    assert!(restored.iter().all(|row| row[4] == "True"), "{restored:?}");
    // After the start-up, the run's own seed decides.
    assert_eq!(distinct(&[booted, restored].concat(), 3), 6);
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn nothing_of_one_run_is_visible_in_the_next() {
    require!(PYTHON);
    let directory = tempfile::tempdir().unwrap();
    fs::write(directory.path().join("data"), "original").unwrap();
    let observe = "import ctypes, os, socket, time
libc, memory = ctypes.CDLL(None), bytearray(8)
listener = socket.create_server(('', 80)); os.fsync(os.open('.', 0))
print(memory, open('data').read(), os.stat('data').st_mode, os.get_blocking(1), libc.shmget(7, 0, 0))
print([sorted(os.listdir(path)) for path in ['.', '/run', '/dev/shm']], os.path.exists('/tmp/left-behind'))
print(sorted(name for name in os.listdir('/proc') if name.isdigit()))
print(repr(open('/proc/net/if_inet6').read()) if os.path.exists('/proc/net/if_inet6') else '')
memory[:] = os.urandom(8)";
    for trace in [
        "os.fork() or time.sleep(99)",
        "os.set_blocking(1, False)",
        "socket.if_nameindex()",
        "open('/tmp/left-behind', 'w')",
        "os.mkdir('/run/x'); open('/dev/shm/x', 'w')",
        "os.write(os.open('data', os.O_WRONLY), b'changed')",
        "os.chmod('data', 0o400)",
        "os.remove('data')",
        "libc.shmget(7, 4096, 0o1600)",
    ] {
        assert_restores(&python(&format!("{observe}\n{trace}")).current_dir(directory.path()));
    }
}

#[test]
fn an_isolated_host_in_kept_namespaces_has_its_own_closure_and_processes() {
    require!();
    let cache = BootCache::default();
    for seed in 0..4 {
        let [fresh, reused] = [None, Some(&cache)].map(|cache| {
            let mut scene = Scene::booting(seed, None, cache);
            holdover_process::isolate(&mut scene.world, Limits::default());
            scene.world.client("a", move || async move {
                let (id, link) = (std::process::id(), fs::read_link("/proc/self").unwrap());
                assert_eq!(link.to_str().unwrap(), id.to_string());
                let seen = (fs::exists("/run/x").unwrap(), fs::read_dir("/sys").unwrap().count());
                writeln!(std::io::stdout(), "{seed} {id} {seen:?}").unwrap();
                if seed == 2 {
                    fs::write("/run/x", "").unwrap();
                }
            });
            scene.lines()
        });
        assert!(fresh[0].starts_with(&format!("0 {seed} ")), "{fresh:?}");
        assert_eq!(reused, fresh);
    }
}

#[test]
fn a_restart_reads_the_files_of_its_predecessor() {
    require!(PYTHON);
    let program = python(
        "import os, time
print(os.path.exists('/tmp/state')); os.fsync(os.open('.', 0))
if os.urandom(1)[0] % 2: open('/tmp/state', 'w')
time.sleep(1.5)",
    );
    let (cache, mut seen) = (BootCache::default(), BTreeSet::new());
    let kill = |scene: Scene| scene.fault_at(1, "kill = { host = 'a', restart_after_us = 1000 }");
    for seed in 0..8 {
        let booted = run(seed, None, &program, &kill);
        assert_eq!(run(seed, Some(&cache), &program, &kill), booted, "seed {seed}");
        seen.insert(booted.1[1].2.clone());
    }
    assert_eq!(seen.len(), 2);
}

#[test]
fn images_stay_within_their_memory_limit() {
    require!(PYTHON);
    let program = |megabytes| {
        python(&format!("import os; b = b'x' * ({megabytes} << 20); os.fsync(os.open('.', 0))"))
    };
    let cache = BootCache::with_limit(30 << 20);
    for megabytes in [10, 11, 12, 40] {
        run(0, Some(&cache), &program(megabytes), &|scene| scene);
        assert!((10 << 20..=30 << 20).contains(&cache.image_bytes()), "{}", cache.image_bytes());
    }
    assert!(cache.starts()[0].obstacle.as_ref().unwrap().contains("exceed the limit"));
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn an_image_that_is_no_longer_used_is_dropped() {
    require!(PYTHON);
    let cache = BootCache::default();
    run(
        0,
        Some(&cache),
        &python("import os; b = b'x' * (20 << 20); os.fsync(os.open('.', 0))"),
        &|scene| scene,
    );
    let small = Program::new("/bin/true");
    for _ in 0..1024 {
        run(0, Some(&cache), &small, &|scene| scene);
    }
    assert!(cache.image_bytes() > 20 << 20);
    run(0, Some(&cache), &small.arg("another"), &|scene| scene);
    assert!(cache.image_bytes() < 1 << 20);
}

#[test]
fn a_failed_restore_falls_back_to_a_boot() {
    require!(PYTHON);
    // The limit moves the libraries, and a restore sets it only after `execve`.
    let script = format!(
        "ulimit -s 400000; exec {PYTHON} -S -c 'import os; print(1); os.fsync(os.open(os.curdir, 0)); print(2)'"
    );
    let (starts, lines) = compare(&shell(&script));
    assert_eq!((starts.booted, starts.restored, lines.len()), (3, 0, 2));
    assert!(starts.obstacle.unwrap().contains("different layout"));
}
