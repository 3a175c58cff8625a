//! Programs that cannot run end with a finding that says why.

use std::time::Duration;

use holdover_process::{Limits, Program};

use crate::support::{Scene, compile_c, require, shell};

fn server(program: Program) -> Scene {
    let mut scene = Scene::new(1);
    scene.world.program("a", program);
    scene
}

#[test]
fn a_bad_description_is_named() {
    require!();
    for (program, expected) in [
        (Program::new("no-such-program"), "`no-such-program`: it was not found in PATH"),
        (Program::new("./no-such-program"), "`./no-such-program`: No such file"),
        (Program::new("./Cargo.toml"), "Permission denied"),
        (shell("").current_dir("/no/such/directory"), "/no/such/directory"),
        (shell("\0"), "NUL"),
        (shell("").mount(".", "/../data"), "without `..`"),
        (shell("").after("nobody"), "nobody"),
        (shell("").after("a"), "wait for each other"),
    ] {
        server(program).assert_breaks("host-starts", &[expected]);
    }
}

#[test]
fn a_program_that_fails_or_is_never_ready_shows_its_last_lines() {
    require!();
    server(shell("echo loading; sleep 99").ready_on_port(80))
        .assert_breaks("host-starts", &["listen on port 80", "loading"]);
    server(shell("printf 'bad flag' >&2").ready_on_line("up"))
        .assert_breaks("host-starts", &["print \"up\"", "bad flag"]);
    server(shell("echo oops; kill -SEGV $$")).assert_breaks("host-succeeds", &["SIGSEGV", "oops"]);
    Scene::of(shell("echo oops; exit 3")).assert_breaks("client-succeeds", &["status 3", "oops"]);
}

#[test]
fn each_limit_is_enforced() {
    require!();
    let mut limits = Limits::default();
    (limits.threads, limits.output_bytes, limits.disk_bytes, limits.system_calls) =
        (8, 10_000, 4 << 20, 3000);
    for (script, limit) in [
        ("while :; do sleep 9 & done", "`threads`"),
        ("yes", "`output_bytes`"),
        ("cat /dev/zero > /big", "`disk_bytes`"),
        ("yes > /dev/null", "`system_calls`"),
    ] {
        server(shell(script).limits(limits)).assert_breaks("within-limits", &[limit]);
    }
    assert_eq!(
        Scene::of(shell("seq 999 > /small; wc -l < /small").limits(limits)).lines(),
        ["0 999"]
    );
}

#[test]
fn an_unknown_system_call_is_a_finding() {
    require!("cc");
    let directory = tempfile::tempdir().unwrap();
    let program = compile_c(directory.path(), "#include <sys/msg.h>\nint main() { msgget(0, 0); }");
    server(Program::new(program)).assert_breaks("all-is-simulated", &["`msgget`"]);
}

#[test]
fn a_probe_of_an_optional_system_call_gets_its_usual_error() {
    require!("cc");
    let directory = tempfile::tempdir().unwrap();
    let source = r#"
#include <errno.h>
#include <stdio.h>
#include <sys/syscall.h>
#include <unistd.h>
int fails(long number, int error) { return syscall(number, 0, 0, 0, 0, 0) == -1 && errno == error; }
int main() {
    printf("%d%d%d%d\n", fails(SYS_name_to_handle_at, EOPNOTSUPP), fails(SYS_ptrace, EPERM), fails(SYS_seccomp, ENOSYS), fails(500, ENOSYS));
}"#;
    assert_eq!(Scene::of(Program::new(compile_c(directory.path(), source))).lines(), ["0 1111"]);
}

#[test]
fn a_spin_is_rescued_unless_it_counts() {
    require!("cc");
    let directory = tempfile::tempdir().unwrap();
    let source = r#"
        #include <pthread.h>
        #include <stdio.h>
        #include <unistd.h>
        #ifdef __aarch64__
        #define COUNT "ldr x9, %0; add x9, x9, 1; str x9, %0; mov x9, 0" : "+m"(count) :: "x9"
        #else
        #define COUNT "incq %0; cmp %%eax, %%eax" : "+m"(count) :: "cc"
        #endif
        volatile int done; long count;
        void *finish(void *none) { usleep(3000); done = 1; return none; }
        int main(int arguments, char **_) {
            pthread_t thread; pthread_create(&thread, 0, finish, 0);
            while (!done) if (arguments > 1) __asm__ volatile(COUNT);
            puts("done");
        }"#;
    let program = Program::new(compile_c(directory.path(), source));
    assert_eq!(Scene::of(program.clone()).lines(), ["0 done"]);
    let mut limits = Limits::default();
    limits.computation = Duration::from_millis(300);
    Scene::of(program.arg("count").limits(limits))
        .assert_breaks("program-yields", &["`computation`"]);
}

#[test]
fn a_thread_that_polls_under_a_lock_lets_the_others_take_it() {
    require!("cc");
    let source = r#"
        #include <pthread.h>
        #include <stdio.h>
        #include <unistd.h>
        pthread_mutex_t mutex; pthread_spinlock_t spin; int spins, done;
        #define LOCK (spins ? pthread_spin_lock(&spin) : pthread_mutex_lock(&mutex))
        #define UNLOCK (spins ? pthread_spin_unlock(&spin) : pthread_mutex_unlock(&mutex))
        void *finish(void *none) { usleep(1000); LOCK; done = 1; UNLOCK; return none; }
        int main(int arguments, char **_) {
            spins = arguments > 1; pthread_spin_init(&spin, 0);
            pthread_t thread; pthread_create(&thread, 0, finish, 0);
            for (LOCK; !done; LOCK) UNLOCK;
            puts("done");
        }"#;
    let directory = tempfile::tempdir().unwrap();
    let mutex = Program::new(compile_c(directory.path(), source));
    for (seed, program) in [(0, mutex.clone()), (2, mutex.clone()), (0, mutex.arg("spin"))] {
        let run = || {
            let mut scene = Scene::new(seed);
            scene.world.program_client("a", program.clone());
            let _ = scene.world.run_until_clients_end(Duration::from_millis(500));
            scene.output.take()
        };
        let printed = run();
        assert_eq!(printed.len(), 1, "seed {seed}");
        assert_eq!(run(), printed);
    }
}

#[test]
fn spinning_threads_that_are_awaited_in_turn_do_not_multiply_their_delays() {
    require!("cc");
    let source = r#"
        #include <pthread.h>
        #include <stdio.h>
        #include <unistd.h>
        volatile long turn;
        void *answer(void *own) { while (turn != (long) own); turn = 0; return 0; }
        int main() {
            pthread_t thread;
            for (long each = 1; each <= 12; each++) pthread_create(&thread, 0, answer, (void *) each);
            for (long each = 1; each <= 12; each++) for (turn = each; turn;) usleep(1000);
            puts("done");
        }"#;
    let directory = tempfile::tempdir().unwrap();
    assert_eq!(Scene::of(Program::new(compile_c(directory.path(), source))).lines(), ["0 done"]);
}
