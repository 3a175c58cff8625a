//! The source lines at which faults stop programs, and at which programs wait.

use std::hint::black_box;
use std::path::Path;
use std::pin::Pin;
use std::process::Command;
use std::time::Duration;

use holdover_engine::net::TcpListener;
use holdover_engine::world::RunEnd;
use holdover_process::{BootCache, Limits, Program, isolate};
use tempfile::TempDir;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};

use crate::support::{PYTHON, Scene, python, require, shell, this_test};

const FREEZE: &str = "freeze = { host = 'a', for_us = 1_000_000 }";
const LOSE_RESPONSE: &str = "lose-response = { from = 'a', to = 'b' }";
const KILL: &str = "kill = { host = 'a', restart_after_us = 900_000_000 }";

fn request(nth: u32) -> String {
    format!("before-packet = {{ from = 'a', to = 'b', nth = {nth} }}")
}

fn response(nth: u32) -> String {
    format!("before-packet = {{ from = 'b', to = 'a', nth = {nth} }}")
}

fn project(files: &[(&str, &str)]) -> TempDir {
    let directory = tempfile::tempdir().unwrap();
    for (name, text) in files {
        let path = directory.path().join(name);
        std::fs::create_dir_all(path.parent().unwrap()).unwrap();
        std::fs::write(path, text).unwrap();
    }
    directory
}

/// Runs a compiler that writes `app`, and returns that program.
fn build(directory: &Path, command: &str) -> Program {
    let mut shell = Command::new("sh");
    assert!(shell.args(["-c", command]).current_dir(directory).status().unwrap().success());
    Program::new(directory.join("app")).current_dir(directory)
}

/// `HOLDOVER_PYTHON` selects another interpreter.
fn script(directory: &TempDir) -> Program {
    let python = std::env::var_os("HOLDOVER_PYTHON").unwrap_or(PYTHON.into());
    Program::new(python).args(["-S", "app.py"]).current_dir(directory.path())
}

async fn echo() {
    let listener = TcpListener::bind("0.0.0.0:7").await.unwrap();
    loop {
        let (mut stream, _) = listener.accept().await.unwrap();
        tokio::spawn(async move {
            let mut buffer = [0; 99];
            while let Ok(length @ 1..) = stream.read(&mut buffer).await {
                let _ = stream.write_all(&buffer[..length]).await;
            }
        });
    }
}

/// Adds the echo server `b`, which is host 192.168.0.1, and the program `a`.
fn with_hosts(mut scene: Scene, program: &Program) -> Scene {
    scene.world.host("b", echo);
    scene.world.program("a", program.clone());
    scene
}

fn scene(program: &Program) -> Scene {
    with_hosts(Scene::new(1), program)
}

/// Runs for a minute. Returns the location of each fault, and the lines at which `a` waits then.
fn locate(scene: &mut Scene) -> (Vec<String>, Vec<String>) {
    scene.world.locate_faults();
    let end = scene.world.run_for(Duration::from_secs(60));
    assert!(matches!(end, RunEnd::Idle | RunEnd::Deadline), "{end:?}");
    let faults = scene.world.fault_locations().into_iter();
    let faults = faults.map(|it| format!("{} {} {}", it.fired_index, it.host, it.line));
    (faults.collect(), scene.world.source_lines("a").iter().map(ToString::to_string).collect())
}

fn waits(program: &Program) -> Vec<String> {
    let mut lines = locate(&mut scene(program)).1;
    lines.sort();
    lines
}

const WORKER: &str = "import os, socket, threading, time
def notify(s):
    s.sendall(b'one')
    time.sleep(2)
    s.recv(9)
def ask(s):
    s.sendall(b'two')
    s.recv(9)
def work():
    s = socket.create_connection(('b', 7))
    notify(s)
    ask(s)
    f = os.open('/f', os.O_CREAT | os.O_WRONLY)
    os.write(f, b'x')
    os.fsync(f)
    s.recv(9)  # hunter2
threading.Thread(target=work).start()
threading.Event().wait()
";

#[test]
fn a_fault_on_a_packet_has_the_line_that_sent_the_request() {
    require!(PYTHON);
    let directory = project(&[("app.py", WORKER)]);
    let mut scene = scene(&script(&directory))
        .fault(&request(1), FREEZE)
        .fault(&response(1), FREEZE)
        .fault(&response(2), LOSE_RESPONSE);
    assert_eq!(
        locate(&mut scene).0,
        ["0 a app.py:3 in notify", "1 a app.py:3 in notify", "2 a app.py:7 in ask"]
    );
    assert_eq!(scene.world.fault_locations()[2].line.text.as_deref(), Some("s.sendall(b'two')"));
}

#[test]
fn a_packet_that_leaves_late_has_the_line_that_wrote_it() {
    require!(PYTHON);
    let source = "import socket, time
s = socket.create_connection(('b', 7)); s.setblocking(False)
s.send(bytes(9_000_000))
time.sleep(99)";
    let mut scene = scene(&python(source)).fault(&request(9), FREEZE);
    assert_eq!(locate(&mut scene).0, ["0 a <string>:3 in <module>"]);
}

#[test]
fn a_response_has_no_line_if_it_could_answer_several() {
    require!(PYTHON);
    let source = "import socket
s = socket.create_connection(('b', 7))
s.send(b'one')
s.send(b'two')
s.recv(9); s.recv(9); s.recv(9)";
    let mut scene = scene(&python(source)).fault(&request(2), FREEZE).fault(&response(1), FREEZE);
    assert_eq!(locate(&mut scene).0, ["0 a <string>:4 in <module>"]);
}

#[test]
fn a_stopped_server_has_its_own_line_before_that_of_the_client() {
    require!(PYTHON);
    let server = "import socket
c = socket.create_server(('', 7)).accept()[0]
c.send(c.recv(9))
c.recv(9)";
    let directory = project(&[("app.py", WORKER)]);
    let mut scene = Scene::new(1);
    scene.world.program("b", python(server).ready_on_port(7));
    scene.world.program("a", script(&directory).after("b"));
    let mut scene = scene.fault(&response(1), "freeze = { host = 'b', for_us = 1000 }");
    assert_eq!(locate(&mut scene).0, ["0 b <string>:3 in <module>", "0 a app.py:3 in notify"]);
}

#[test]
fn a_program_is_located_before_a_fault_ends_it() {
    require!(PYTHON);
    let directory = project(&[("app.py", WORKER)]);
    let at = |name| format!("point = {{ host = 'a', name = '{name}', nth = 1 }}");
    let (write, sync, sleep) = (&*at("write"), &*at("sync"), "at.at_us = 1_000_000");
    for (trigger, fault, expected) in [
        (sleep, "suspend = { host = 'a', for_us = 1000 }", "app.py:4 in notify"),
        (
            sleep,
            "terminate = { host = 'a', grace_us = 1000, restart_after_us = 900_000_000 }",
            "app.py:4 in notify",
        ),
        (write, KILL, "app.py:14 in work"),
        (sync, "crash = { host = 'a', restart_after_us = 900_000_000 }", "app.py:15 in work"),
    ] {
        let faults = locate(&mut scene(&script(&directory)).fault(trigger, fault)).0;
        assert_eq!(faults, [format!("0 a {expected}")], "{fault}");
    }
}

#[test]
fn a_freeze_of_one_thread_has_the_line_of_that_thread() {
    require!(PYTHON);
    let directory = project(&[("app.py", WORKER)]);
    let at_sync = "point = { host = 'a', name = 'sync', nth = 1 }";
    for (trigger, choice, expected) in [
        (&*request(2), "", "app.py:7 in ask"),
        (&*request(2), "nth = 1,", "app.py:18 in <module>"),
        (at_sync, "", "app.py:15 in work"),
        ("at.at_us = 1_000_000", "nth = 2,", "app.py:4 in notify"),
    ] {
        let fault =
            format!("freeze-one = {{ host = 'a', unit = 'thread', {choice} for_us = 9000 }}");
        let faults = locate(&mut scene(&script(&directory)).fault(trigger, &fault)).0;
        assert_eq!(faults, [format!("0 a {expected}")], "{trigger} {fault}");
    }
}

#[test]
fn a_stuck_program_has_a_line_for_each_thread_and_no_secrets() {
    require!(PYTHON);
    let directory = project(&[("app.py", WORKER)]);
    let mut scene = scene(&script(&directory));
    scene.world.secret("password", "hunter2");
    assert_eq!(locate(&mut scene).1, ["app.py:16 in work", "app.py:18 in <module>"]);
    let text = scene.world.source_lines("a").remove(0).text.unwrap();
    assert!(text.starts_with("s.recv(9)  # ") && !text.contains("hunter2"), "{text}");
}

#[test]
fn locating_does_not_change_a_run_and_works_after_a_restore() {
    require!(PYTHON);
    let (directory, cache) = (project(&[("app.py", WORKER)]), BootCache::default());
    let new = |cache| {
        with_hosts(Scene::booting(1, Some(1), cache), &script(&directory))
            .fault(&request(1), FREEZE)
            .fault_at(9, "kill = { host = 'a', restart_after_us = 1000 }")
    };
    let mut plain = new(None);
    let _ = plain.world.run_for(Duration::from_secs(60));
    assert_eq!(plain.world.fault_locations(), []);
    let digest = plain.world.digest();
    drop(plain);
    for _ in 0..2 {
        let mut scene = new(Some(&cache));
        assert_eq!(locate(&mut scene).0, ["0 a app.py:3 in notify", "1 a app.py:16 in work"]);
        assert_eq!(scene.world.digest(), digest);
    }
    assert!(cache.starts()[0].restored > 0, "{:?}", cache.starts());
}

#[test]
fn a_start_up_that_is_replayed_from_an_image_has_no_line() {
    require!(PYTHON);
    let program = python("import socket, time\ntime.sleep(0.5)\nsocket.socket(2, 2).recv(1)");
    let cache = BootCache::default();
    let faults = |cache, at_us: u64| {
        let scene = with_hosts(Scene::booting(1, Some(1), cache), &program);
        locate(&mut scene.fault(&format!("at.at_us = {at_us}"), KILL)).0
    };
    assert_eq!(faults(None, 250_000), ["0 a <string>:2 in <module>"]);
    assert_eq!(faults(Some(&cache), 9_000_000), ["0 a <string>:3 in <module>"]);
    assert_eq!(faults(Some(&cache), 250_000), [""; 0]);
}

#[test]
fn a_program_that_would_notice_reads_is_left_alone() {
    require!(PYTHON);
    let watch = |mask| {
        let source = format!(
            "import ctypes, os; c = ctypes.CDLL(None); f = c.inotify_init()
c.inotify_add_watch(f, b'/tmp', {mask}); os.read(f, 99)"
        );
        waits(&python(&source))
    };
    assert_eq!(watch(libc::IN_MODIFY), ["<string>:2 in <module>"]);
    assert_eq!(watch(libc::IN_OPEN), [""; 0]);
}

#[test]
fn installed_packages_are_shown_only_if_there_is_no_line_of_the_user() {
    require!(PYTHON);
    let library = "import threading
def serve():
    threading.Event().wait()
if __name__ == '__main__': serve()
";
    let source = "import sys, threading; sys.path.append('deps'); import queues
threading.Thread(target=queues.serve).start()
queues.serve()
";
    let directory = project(&[
        ("app.py", source),
        ("deps/queues.py", library),
        ("deps/queues-1.0.dist-info/RECORD", "queues.py,sha256=x,1\n"),
    ]);
    assert_eq!(waits(&script(&directory)), ["app.py:3 in <module>"]);
    let alone = Program::new(PYTHON).args(["-S", "deps/queues.py"]).current_dir(directory.path());
    assert_eq!(waits(&alone), ["deps/queues.py:3 in serve"]);
}

#[test]
fn child_processes_have_lines_and_their_shell_has_none() {
    require!(PYTHON);
    let source = "import os, time
def work(): time.sleep(99)
for _ in range(2): os.fork() or work()
os.wait()
";
    let directory = project(&[("app.py", source)]);
    let program = shell(&format!("{PYTHON} -S app.py; true")).current_dir(directory.path());
    assert_eq!(waits(&program), ["app.py:2 in work", "app.py:4 in <module>"]);
    assert_eq!(waits(&shell("sleep 99; true")), [""; 0]);
}

#[test]
fn asyncio_has_the_lines_of_its_tasks() {
    require!(PYTHON);
    let source = "import asyncio
async def ask():
    reader, writer = await asyncio.open_connection('b', 7)
    writer.write(b'one')
    await reader.readexactly(9)
async def work():
    await ask()
async def pause(seconds):
    await asyncio.sleep(seconds)
    print('done')
async def main():
    await asyncio.gather(pause(1), pause(2))
    await asyncio.gather(work(), work())
asyncio.run(main())
";
    let directory = project(&[("app.py", source)]);
    // The second fault finds tasks at several lines.
    let mut scene = scene(&script(&directory)).fault(&request(1), FREEZE).fault_at(9, FREEZE);
    let (faults, lines) = locate(&mut scene);
    assert_eq!(faults, ["0 a app.py:4 in ask"]);
    assert_eq!(lines, ["app.py:5 in ask", "app.py:13 in main"]);
}

/// The location of a freeze before the first request, followed by the lines at which `a` waits.
fn request_and_waits(program: &Program) -> Vec<String> {
    let (mut faults, mut lines) = locate(&mut scene(program).fault(&request(1), FREEZE));
    lines.sort();
    faults.extend(lines);
    faults
}

#[test]
fn c_has_lines_with_debug_information_and_functions_with_symbols() {
    require!("cc");
    let source = r#"#include <arpa/inet.h>
#include <pthread.h>
#include <unistd.h>
static inline void ask(int s) {
    if (write(s, "one", 3) != 3) _exit(1);
}
void *work(void *unused) {
    struct sockaddr_in b = {AF_INET, htons(7), {inet_addr("192.168.0.1")}};
    int s = socket(AF_INET, SOCK_STREAM, 0);
    connect(s, (void *)&b, sizeof b);
    ask(s);
    for (;;) sleep(99);
}
int main() {
    pthread_t thread;
    pthread_create(&thread, 0, work, 0);
    pthread_join(thread, 0);
}
"#;
    let directory = project(&[("app.c", source)]);
    let lines = |flags| {
        request_and_waits(&build(
            directory.path(),
            &format!("cc -O2 {flags} -pthread app.c -o app"),
        ))
    };
    assert_eq!(lines("-g"), ["0 a app.c:5 in ask", "app.c:12 in work", "app.c:17 in main"]);
    assert_eq!(lines(""), ["0 a work in app", "main in app", "work in app"]);
    assert_eq!(lines("-s"), [""; 0]);
}

#[test]
fn source_that_has_changed_since_the_build_is_not_quoted() {
    require!("cc");
    let directory = project(&[("app.c", "int pause();\nint main() { pause(); }\n")]);
    let program = build(directory.path(), "cc -g app.c -o app");
    let text = || {
        let mut scene = scene(&program);
        assert_eq!(locate(&mut scene).1, ["app.c:2 in main"]);
        scene.world.source_lines("a").remove(0).text
    };
    assert_eq!(text().as_deref(), Some("int main() { pause(); }"));
    let _ = build(directory.path(), "touch -d '1 hour ago' app");
    assert_eq!(text(), None);
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn rust_has_lines_with_debug_information_and_functions_with_symbols() {
    require!("rustc");
    let source = r#"use std::io::{Read, Write};
#[inline(never)]
fn ask() {
    let mut stream = std::net::TcpStream::connect("b:7").unwrap();
    stream.write_all(b"one").unwrap();
    stream.read_exact(&mut [0; 9]).unwrap();
}
fn main() {
    std::thread::spawn(ask).join().unwrap();
}
"#;
    let directory = project(&[("app.rs", source)]);
    let lines =
        |flags| request_and_waits(&build(directory.path(), &format!("rustc {flags} app.rs")));
    for flags in ["-g -O", "-C debuginfo=line-tables-only"] {
        assert_eq!(
            lines(flags),
            ["0 a app.rs:5 in app::ask", "app.rs:6 in app::ask", "app.rs:9 in app::main"]
        );
    }
    assert_eq!(lines(""), ["0 a app::ask in app", "app::ask in app", "app::main in app"]);
}

#[test]
fn go_has_the_lines_of_its_goroutines() {
    require!("go");
    let source = r#"package main
import ("io"; "net"; "time")
func ask(done chan bool) {
	c, _ := net.Dial("tcp", "b:7")
	c.Write([]byte("one"))
	io.ReadFull(c, make([]byte, 9))
	done <- true
}
func main() {
	done := make(chan bool)
	go time.Sleep(time.Second)
	go ask(done)
	<-done
}
"#;
    let directory = project(&[("app.go", source)]);
    let program = build(directory.path(), "CGO_ENABLED=0 go build -o app app.go");
    assert_eq!(
        request_and_waits(&program),
        ["0 a app.go:5 in main.ask", "app.go:13 in main.main", "app.go:6 in main.ask"]
    );
}

async fn tokio_client() {
    let mut stream = tokio::net::TcpStream::connect("b:7").await.unwrap();
    stream.write_all(b"one").await.unwrap();
    std::future::pending::<()>().await;
}

#[test]
fn an_isolated_host_has_the_function_that_sent_a_request() {
    require!();
    let mut scene = Scene::new(1);
    scene.world.host("b", echo);
    isolate(&mut scene.world, Limits::default());
    // Without debug information, an inlined function would leave no trace.
    let outlined = || -> Pin<Box<dyn Future<Output = ()>>> { black_box(Box::pin(tokio_client())) };
    scene.world.host("a", outlined);
    let mut scene = scene.fault(&request(1), FREEZE);
    // A suspended future is on no stack.
    assert_eq!(locate(&mut scene).1, [""; 0]);
    // The line depends on whether this test has debug information.
    let function = scene.world.fault_locations().remove(0).line.function;
    assert_eq!(function, "programs::source_lines::tokio_client");
}

#[test]
fn an_idle_tokio_runtime_is_not_attributed_to_the_line_that_started_it() {
    if std::env::var_os("ROLE").is_some() {
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
        // Whether the client is inlined must not depend on the build settings.
        let client: Pin<Box<dyn Future<Output = ()>>> = Box::pin(tokio_client());
        return runtime.block_on(black_box(client));
    }
    require!();
    let (faults, lines) =
        locate(&mut scene(&(&this_test("client")).into()).fault(&request(1), FREEZE));
    assert!(faults[0].contains("source_lines::tokio_client"), "{faults:?}");
    assert!(!lines.iter().any(|line| line.contains("source_lines")), "{lines:?}");
}
