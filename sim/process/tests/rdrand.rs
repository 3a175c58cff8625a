//! The processor's random numbers come from the seed.

use std::path::Path;
use std::process::Command;

use holdover_process::{BootCache, Limits, Program, isolate};

use crate::support::{Scene, require};

/// Prints all operand sizes, a high register, and the carry flag, then does so again after its start-up.
const DRAW: &str = r#"
    #include <stdio.h>
    #include <sys/socket.h>
    static void show(void) {
        unsigned long wide, half = -1, quarter = -1; char carry;
        __asm__ volatile("clc; rdrand %%r11; setc %1; mov %%r11, %0" : "=r"(wide), "=r"(carry) :: "r11");
        __asm__ volatile("rdseed %k0; rdrand %w1" : "+r"(half), "+r"(quarter));
        printf("%d %lx %lx %lx %lx %lx\n", carry, half >> 32, quarter >> 16, wide, half, quarter);
    }
    int draw(void) { show(); socket(AF_INET, SOCK_STREAM, 0); show(); return 0; }"#;

fn build(directory: &Path, source: &str, command: &str) -> Program {
    std::fs::write(directory.join("draw.c"), source).unwrap();
    std::fs::write(directory.join("main.c"), "int draw(void); int main() { return draw(); }")
        .unwrap();
    let mut shell = Command::new("sh");
    assert!(shell.args(["-c", command]).current_dir(directory).status().unwrap().success());
    Program::new(directory.join("a.out"))
}

fn lines(program: &Program, mut scene: Scene) -> Vec<String> {
    scene.world.program_client("a", program.clone());
    scene.lines()
}

#[test]
fn executables_and_libraries_draw_from_the_seed() {
    require!("cc");
    for command in [
        "cc -O2 -s main.c draw.c",
        "cc -static main.c draw.c",
        "cc -shared -fPIC -o libdraw.so draw.c && cc main.c $PWD/libdraw.so",
    ] {
        let directory = tempfile::tempdir().unwrap();
        let program = build(directory.path(), DRAW, command);
        let [one, again, other] = [1, 1, 2].map(|seed| lines(&program, Scene::new(seed)));
        assert!(one.iter().all(|line| line.starts_with("0 1 0 ffffffffffff ")), "{one:?}");
        assert_eq!(one, again, "{command}");
        assert!(one != other && one[0] != one[1], "{one:?}");
    }
}

#[test]
fn a_restored_program_draws_as_a_booted_one() {
    require!("cc");
    let directory = tempfile::tempdir().unwrap();
    let (program, cache) =
        (build(directory.path(), DRAW, "cc main.c draw.c"), BootCache::default());
    for boot_seed in [Some(7), None] {
        let booted = lines(&program, Scene::booting(1, boot_seed, None));
        for _ in 0..3 {
            assert_eq!(lines(&program, Scene::booting(1, boot_seed, Some(&cache))), booted);
        }
    }
    assert_eq!(cache.starts()[0].restored, 3);
}

#[test]
fn the_same_bytes_in_an_operand_or_a_table_are_unchanged() {
    require!("cc");
    let source = r#"
        #include <signal.h>
        #include <stdio.h>
        #include <unistd.h>
        __asm__(".text; table: .byte 0x90, 0x0f, 0xc7, 0xf0");
        extern const unsigned table;
        static void trapped(int signal) { _exit(0); }
        int draw(void) {
            volatile unsigned operand = 0x90f0c70f;
            printf("%x %x\n", operand, table); fflush(0);
            signal(SIGILL, trapped); __builtin_trap();
        }"#;
    let directory = tempfile::tempdir().unwrap();
    let program = build(directory.path(), source, "cc main.c draw.c");
    assert_eq!(Scene::of(program).lines(), ["0 90f0c70f f0c70f90"]);
}

#[test]
fn a_module_that_checks_its_own_code_is_unchanged() {
    require!("cc");
    let source = r#"
        #include <stdio.h>
        extern const unsigned char site[];
        void unused(void) { __asm__ volatile("site: rdrand %%eax" ::: "eax"); }
        int draw(void) { printf("%x %s\n", site[1], NAME); return 0; }"#;
    for (name, opcode) in [("FIPS", "c7"), ("other", "b9")] {
        // The whole message must not be in this executable.
        let name = format!("{} integrity test", std::hint::black_box(name));
        let directory = tempfile::tempdir().unwrap();
        let program =
            build(directory.path(), source, &format!("cc -DNAME='\"{name}\"' main.c draw.c"));
        assert_eq!(Scene::of(program).lines(), [format!("0 {opcode} {name}")]);
    }
}

#[test]
fn an_isolated_host_draws_from_the_seed() {
    require!();
    let [one, again, other] = [1, 1, 2].map(|seed| {
        let mut scene = Scene::new(seed);
        isolate(&mut scene.world, Limits::default());
        scene.world.client("a", || async {
            let mut value = 0;
            // SAFETY: the supervisor emulates the instruction on every processor.
            unsafe { std::arch::x86_64::_rdrand64_step(&mut value) };
            let line = format!("{value}\n");
            nix::unistd::write(std::io::stdout(), line.as_bytes()).unwrap();
        });
        scene.lines()
    });
    assert_eq!(one, again);
    assert_ne!(one, other);
}
