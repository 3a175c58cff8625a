//! The instructions and the kernel's conventions that only aarch64 has.

use std::time::Duration;

use holdover_process::{BootCache, Limits, Program, isolate};
use tempfile::TempDir;

use crate::support::{Scene, compile_c, require};

const PRELUDE: &str = r#"
    #include <pthread.h>
    #include <signal.h>
    #include <stdio.h>
    #include <sys/auxv.h>
    #include <sys/socket.h>
    #include <sys/syscall.h>
    #include <unistd.h>
    #define READ(name) ({ long value; __asm__ volatile("mrs %0, " #name : "=r"(value) :: "cc"); value; })
    pthread_t thread;
"#;

fn build(source: &str) -> (TempDir, Program) {
    let directory = tempfile::tempdir().unwrap();
    let program = Program::new(compile_c(directory.path(), &format!("{PRELUDE}{source}")));
    (directory, program)
}

fn lines(program: &Program, mut scene: Scene) -> Vec<String> {
    scene.world.program_client("a", program.clone());
    scene.lines()
}

/// Asserts that a booted program and a restored one print `expected`.
fn assert_survives_image(program: &Program, expected: &str) {
    let cache = BootCache::default();
    for cache in [None, Some(&cache), Some(&cache)] {
        assert_eq!(lines(program, Scene::booting(1, Some(7), cache)), [expected]);
    }
    assert_eq!(cache.starts()[0].restored, 1);
}

#[test]
fn the_counter_follows_simulated_time() {
    require!("cc");
    let (_directory, program) = build(
        r#"int main() {
            long start = READ(cntvct_el0);
            socket(AF_INET, SOCK_STREAM, 0); sleep(100);
            printf("%ld s\n", (READ(cntvct_el0) - start) / READ(cntfrq_el0));
        }"#,
    );
    assert_survives_image(&program, "100 100 s");
}

#[test]
fn random_registers_are_hidden_and_draw_from_the_seed() {
    require!("cc");
    let (_directory, program) = build(
        r#"int main() { printf("%lx\n%lx\n%lx\n", getauxval(AT_HWCAP2), READ(s3_3_c2_c4_0), READ(s3_3_c2_c4_1)); }"#,
    );
    let [one, again, other] = [1, 1, 2].map(|seed| lines(&program, Scene::new(seed)));
    assert_eq!(one, again);
    assert!(one[0] == "0 0" && one[1] != other[1] && one[2] != other[2], "{one:?}");
}

#[test]
fn an_isolated_host_has_simulated_time_and_random_registers() {
    require!();
    let [one, again, other] = [1, 1, 2].map(|seed| {
        let mut scene = Scene::new(seed);
        isolate(&mut scene.world, Limits::default());
        scene.world.client("a", || async {
            tokio::time::sleep(Duration::from_secs(100)).await;
            let (random, counter): (u64, u64);
            // SAFETY: the supervisor emulates both instructions on every processor.
            unsafe { std::arch::asm!("mrs {}, s3_3_c2_c4_0; mrs {}, cntvct_el0", out(reg) random, out(reg) counter) };
            nix::unistd::write(std::io::stdout(), format!("{random}\n{counter}\n").as_bytes()).unwrap();
        });
        scene.lines()
    });
    assert_eq!(one, again);
    assert!(one[0].starts_with("100 ") && one[0] != other[0], "{one:?}");
}

#[test]
fn an_image_keeps_signed_pointers_and_all_registers() {
    require!("cc");
    // The supervisor runs `wait4` in the thread, which then rests where the kernel hides x7.
    let (_directory, program) = build(
        r#"volatile int done; __thread int own;
        void *poll(void *none) {
            long kept, vector;
            own = 5;
            __asm__ volatile(
                "mov x7, 77; dup v9.2d, x7; 1: mov x0, -1; mov x1, 0; mov x2, 1; mov x3, 0; mov x8, %3; svc 0\n"
                "ldr w0, %2; cbz w0, 1b; mov %0, x7; mov %1, v9.d[1]"
                : "=r"(kept), "=r"(vector) : "m"(done), "i"(SYS_wait4) : "x0", "x1", "x2", "x3", "x7", "x8", "v9", "memory");
            printf("%ld %ld %d\n", kept, vector, own);
            return none;
        }
        __attribute__((target("branch-protection=pac-ret"))) int main() {
            pthread_create(&thread, 0, poll, 0); usleep(20);
            socket(AF_INET, SOCK_DGRAM, 0); sync();
            done = 1; pthread_join(thread, 0);
        }"#,
    );
    assert_survives_image(&program, "0 77 77 5");
}

#[test]
fn a_restarted_call_keeps_its_first_argument() {
    require!("cc");
    let (_directory, program) = build(
        r#"int ends[2]; char text[3];
        void fill(int signal) { write(ends[1], "ok", 2); }
        int main() { pipe(ends); signal(SIGALRM, fill); alarm(2); read(ends[0], text, 2); puts(text); }"#,
    );
    assert_eq!(Scene::of(program).lines(), ["2 ok"]);
}

#[test]
fn a_loop_of_exclusive_stores_spins_only_if_it_changes_nothing() {
    require!("cc");
    let (_directory, program) = build(
        r#"volatile int done; long count;
        void *finish(void *none) { usleep(3000); done = 1; return none; }
        int main(int arguments, char **_) {
            pthread_create(&thread, 0, finish, 0);
            while (!done)
                __asm__ volatile("1: ldxr x9, %0; add x9, x9, %1; stxr w10, x9, %0; cbnz w10, 1b; mov x9, 0"
                                 : "+Q"(count) : "r"(arguments - 1L) : "x9", "x10");
            printf("%ld\n", count);
        }"#,
    );
    assert_eq!(Scene::of(program.clone()).lines(), ["0 0"]);
    let mut limits = Limits::default();
    limits.computation = Duration::from_secs(1);
    Scene::of(program.arg("count").limits(limits))
        .assert_breaks("program-yields", &["`computation`"]);
}
