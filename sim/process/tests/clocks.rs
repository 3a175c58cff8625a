//! The cost and the values of clock readings in a loop.

use holdover_process::Program;

use crate::support::{Scene, compile_c, require};

#[test]
#[cfg(target_arch = "x86_64")]
fn the_time_stamp_counter_has_seeded_jitter() {
    require!("cc");
    // Jitter entropy rejects a sample whose first, second or third difference is zero.
    let source = r#"
        #include <stdio.h>
        #include <x86intrin.h>
        int main() {
            long start = __rdtsc(), last = start, first = 0, second = 0, stuck = 0, sum = 0;
            for (int i = 0; i < 20000; i++) {
                long now = __rdtsc(), step = now - last;
                if (step <= 0) return 1;
                stuck += step == first || step - first == second;
                second = step - first; first = step; last = now; sum += now % 1000;
            }
            printf("%d %ld ms\n%ld\n", stuck < 500, (last - start + 500000) / 1000000, sum);
        }"#;
    let directory = tempfile::tempdir().unwrap();
    let program = Program::new(compile_c(directory.path(), source));
    let [one, again, other] = [1, 1, 2].map(|seed| {
        let mut scene = Scene::new(seed);
        scene.world.program_client("a", program.clone());
        scene.lines()
    });
    assert_eq!(one[0], "0 1 20 ms");
    assert_eq!(one, again);
    assert_ne!(one, other);
}

#[test]
#[cfg(target_arch = "x86_64")]
fn time_passes_faster_only_for_a_thread_that_spins_on_the_time_stamp_counter() {
    require!("cc");
    // The first loop counts only on the stack, as AWS-LC does. The second is that of OpenBLAS.
    let source = r#"
        #include <pthread.h>
        #include <stdio.h>
        #include <x86intrin.h>
        int spins;
        void *work(void *unused) {
            unsigned start = __rdtsc();
            for (volatile int i = 0; i < 2000; i++) __asm__ volatile("rdtsc" ::: "rax", "rdx");
            printf("%d ms\n", ((unsigned)__rdtsc() - start + 500000) / 1000000);
            __asm__ volatile("1: incl %0; rdtsc; sub %1, %%eax; cmp $0x10000000, %%eax; jbe 1b"
                             : "+m"(spins) : "c"(start) : "rax", "rdx");
            printf("%d\n", spins < 1000);
            return unused;
        }
        int main() { pthread_t worker; pthread_create(&worker, 0, work, 0); pthread_join(worker, 0); }"#;
    let directory = tempfile::tempdir().unwrap();
    let program = Program::new(compile_c(directory.path(), source));
    assert_eq!(Scene::of(program).lines(), ["0 2 ms", "0 1"]);
}

#[test]
fn a_reading_takes_a_microsecond_and_a_long_busy_wait_still_ends() {
    require!("cc");
    let source = r#"
        #include <stdio.h>
        #include <time.h>
        double now() { struct timespec t; clock_gettime(CLOCK_MONOTONIC, &t); return t.tv_sec + t.tv_nsec / 1e9; }
        int main() {
            double start = now();
            for (int i = 0; i < 500000; i++) now();
            printf("%.2f\n", now() - start); fflush(0);
            while (now() < start + 30.5);
            puts("waited");
        }"#;
    let directory = tempfile::tempdir().unwrap();
    let program = Program::new(compile_c(directory.path(), source));
    assert_eq!(Scene::of(program).lines(), ["0 0.50", "30 waited"]);
}

#[test]
fn the_benchmark_of_dotnet_ends_after_few_rounds() {
    require!("cc");
    let source = r#"
        #define _GNU_SOURCE
        #include <sched.h>
        #include <stdio.h>
        #include <time.h>
        long now() { struct timespec t; clock_gettime(CLOCK_MONOTONIC, &t); return t.tv_sec * 1000000000 + t.tv_nsec; }
        int measure(int count, int (*operation)()) {
            for (long took = 0; took <= 1000 && count < 9999; ) {
                count *= 2; took = now();
                for (int i = 0; i < count; i++) operation();
                took = now() - took;
            }
            return count;
        }
        int nothing() { return 0; }
        int main() { int first = measure(8, sched_getcpu); printf("%d %d\n", first, measure(first / 4, nothing)); }"#;
    let directory = tempfile::tempdir().unwrap();
    let program = Program::new(compile_c(directory.path(), source));
    assert_eq!(Scene::of(program).lines(), ["0 64 32"]);
}
