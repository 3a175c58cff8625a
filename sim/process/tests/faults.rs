//! Each kind of fault, as a program sees it.

use holdover_engine::net::TcpListener;
use holdover_engine::world::RestartPolicy;
use tokio::io::AsyncWriteExt as _;

use crate::support::{PYTHON, Scene, python, require, shell};

const CRASH: &str = "crash = { host = 'a', restart_after_us = 1_000_000 }";
const KILL: &str = "kill = { host = 'a', restart_after_us = 1_000_000 }";
const FIRST_PACKET: &str = "before-packet = { from = 'a', to = 'b', nth = 1 }";

/// Client `a` with a connection `s` to the echo server `b`.
fn connected(client: &str) -> Scene {
    let server = "import socket
s = socket.create_server(('', 7))
while True:
    c = s.accept()[0]
    try:
        while data := c.recv(99): print('got', data.decode()); c.send(data)
    except OSError: pass";
    let client = format!(
        "import os, socket, threading, time\ns = socket.create_connection(('b', 7))\n{client}"
    );
    let mut scene = Scene::of(python(&client).after("b"));
    scene.world.program("b", python(server).ready_on_port(7));
    scene
}

#[test]
fn a_power_loss_keeps_only_synced_changes_and_a_kill_keeps_all() {
    require!();
    let directory = tempfile::tempdir().unwrap();
    for name in ["deleted", "edited", "moved", "spared"] {
        std::fs::write(directory.path().join(name), "real\n").unwrap();
    }
    let script = "if [ -e new ]; then echo $(grep -R '' *); exit; fi
        rm deleted; mkdir new; mv moved new/; ln new/moved hard; ln -s hard soft; echo synced > edited; sync
        rm spared; echo unsynced >> edited; sleep 9";
    let after =
        |fault| Scene::of(shell(script).current_dir(directory.path())).fault_at(1, fault).lines();
    assert_eq!(after(CRASH), ["2 edited:synced hard:real new/moved:real soft:real spared:real"]);
    assert_eq!(after(KILL), ["2 edited:synced edited:unsynced hard:real new/moved:real soft:real"]);
}

#[test]
fn a_restore_goes_back_to_an_earlier_state() {
    require!();
    let script = "cat /count 2>/dev/null && exit; for n in 1 2 3 4; do echo $n > /count; sync; sleep 2; done";
    let restore = "disk.restore = { host = 'a', age_us = 4_000_000, restart_after_us = 0 }";
    assert_eq!(Scene::of(shell(script)).fault_at(7, restore).lines(), ["7 2"]);
}

#[test]
fn a_mapped_file_is_durable_up_to_its_last_sync() {
    require!(PYTHON);
    let script = "import mmap, os, sys, time
if os.path.exists('/f'): print(open('/f').read()); sys.exit()
f = open('/f', 'w+b'); f.truncate(3); os.sync()
m = mmap.mmap(f.fileno(), 3); m[:] = b'old'; m.flush(); m[:] = b'new'; time.sleep(9)";
    assert_eq!(Scene::of(python(script)).fault_at(1, CRASH).lines(), ["2 old"]);
    assert_eq!(Scene::of(python(script)).fault_at(1, KILL).lines(), ["2 new"]);
}

#[test]
fn a_sync_of_one_page_leaves_the_others_unsynced() {
    require!(PYTHON);
    for change in [
        "m = mmap.mmap(f, 0); m[::4096] = b'new'; m.flush(4096, 1)",
        "m = mmap.mmap(f, 0, offset=4096); os.pwrite(f, b'n', 0); m[::4096] = b'ew'; m.flush(0, 1)",
        "os.pwrite(f, b'n', 0); os.pwrite(os.open('/f', os.O_WRONLY | os.O_DSYNC), b'e', 4096)",
        "os.pwrite(f, b'w', 8192); os.pwritev(f, [b'e'], 4096, os.RWF_DSYNC)",
    ] {
        let script = format!(
            "import mmap, os, sys, time
if os.path.exists('/f'): print(open('/f').read()[::4096]); sys.exit()
f = os.open('/f', os.O_CREAT | os.O_RDWR); os.write(f, b'-' * 3 * 4096); os.sync()
{change}; time.sleep(9)"
        );
        assert_eq!(Scene::of(python(&script)).fault_at(1, CRASH).lines(), ["2 -e-"], "{change}");
    }
}

#[test]
fn disk_faults_fail_or_delay_calls() {
    require!(PYTHON);
    let script = "import errno, os, time
f = os.open('/f', os.O_CREAT | os.O_WRONLY); time.sleep(2)
for call in lambda: os.write(f, b'four'), lambda: os.rename('/f', '/g'):
    try: print(call())
    except OSError as error: print(errno.errorcode[error.errno])";
    for (fault, expected) in [
        ("fail = {", ["2 EIO", "2 EIO"]),
        ("fill = { free_bytes = 3,", ["2 3", "2 None"]),
        ("fail-metadata = { no_space = true,", ["2 4", "2 ENOSPC"]),
        ("latency = { by_us = 3_000_000,", ["5 4", "5 None"]),
    ] {
        let fault = format!("disk.{fault} host = 'a', for_us = 9_000_000 }}");
        assert_eq!(Scene::of(python(script)).fault_at(1, &fault).lines(), expected, "{fault}");
    }
}

#[test]
fn a_failed_sync_loses_the_data_unless_it_is_written_again() {
    require!();
    for (retry, expected) in [("", "6 old"), ("put new;", "6 new")] {
        let script = format!(
            "[ -e /f ] && exec cat /f; put() {{ echo $1 1<> /f; }}; put old; sync; sleep 2
            put new; sync /f 2>/dev/null || {{ sleep 2; {retry} sync /f; }}; sleep 9"
        );
        let scene = Scene::of(shell(&script))
            .fault_at(1, "disk.fail-sync = { host = 'a', for_us = 2_000_000 }");
        assert_eq!(scene.fault_at(5, CRASH).lines(), [expected]);
    }
}

#[test]
fn terminate_runs_the_handler_and_kills_after_the_grace_period() {
    require!();
    let terminate = "terminate = { host = 'a', grace_us = 5_000_000, restart_after_us = 0 }";
    for (drain_s, expected) in
        [(2, &["1 draining", "3 drained", "3 back"][..]), (8, &["1 draining", "6 back"])]
    {
        let script = format!(
            "[ -e /ran ] && exec echo back; touch /ran
            trap 'echo draining; sleep {drain_s}; echo drained; exit' TERM; sleep 99 & wait"
        );
        assert_eq!(Scene::of(shell(&script)).fault_at(1, terminate).lines(), expected);
    }
}

#[test]
fn a_restarted_program_has_a_new_process_id() {
    require!();
    let mut scene = Scene::of(shell(
        "echo $$ >> /ids; sync; sleep 2; [ $(wc -l < /ids) = 4 ] && sort -u /ids | wc -l",
    ));
    scene.world.restart_policy("a", RestartPolicy::on_failure());
    assert_eq!(scene.fault_at(1, CRASH).fault_at(3, KILL).lines(), ["8 4"]);
}

#[test]
fn clock_faults_move_the_right_clocks() {
    require!(PYTHON);
    let script = "import time
wall, monotonic = time.time(), time.monotonic(); time.sleep(10)
print(round(time.time() - wall), round(time.monotonic() - monotonic))";
    for (fault, expected) in [
        ("clock-step = { host = 'a', by_us = -60_000_000 }", "10 -50 10"),
        ("clock-drift = { host = 'a', ppm = 1_000_000, for_us = 2_000_000 }", "8 10 10"),
        ("freeze = { host = 'a', for_us = 30_000_000 }", "31 31 31"),
        ("suspend = { host = 'a', for_us = 30_000_000 }", "40 40 10"),
    ] {
        assert_eq!(Scene::of(python(script)).fault_at(1, fault).lines(), [expected], "{fault}");
    }
}

#[test]
fn network_faults_apply_at_a_packet() {
    require!(PYTHON);
    let client =
        "s.send(b'x')\ntry: print(s.recv(9))\nexcept OSError as error: print(type(error).__name__)";
    for (fault, expected) in [
        ("freeze = { host = 'a', for_us = 31_000_000 }", &["31 got x", "31 b'x'"][..]),
        ("partition = { a = ['a'], b = ['b'], for_us = 5_000_000 }", &["5 got x", "5 b'x'"]),
        ("lose-response = { from = 'a', to = 'b' }", &["0 got x", "0 ConnectionResetError"]),
        ("crash = { host = 'b', restart_after_us = 4_000_000 }", &["4 ConnectionResetError"]),
    ] {
        assert_eq!(connected(client).fault(FIRST_PACKET, fault).lines(), expected, "{fault}");
    }
    let kill = "kill = { host = 'b', restart_after_us = 9_000_000 }";
    assert_eq!(
        connected("print(s.recv(9), socket.socket().connect_ex(('b', 7)))")
            .fault_at(1, kill)
            .lines(),
        ["1 b'' 111"]
    );
}

#[test]
fn a_frozen_thread_or_process_leaves_the_others_running() {
    require!(PYTHON);
    let client = "if not os.fork(): time.sleep(2); print('child'); os._exit(0)
threading.Timer(1, print, ['thread']).start(); s.send(b'x'); s.recv(9)";
    let with = |unit| {
        let fault = format!("freeze-one = {{ host = 'a', unit = '{unit}', for_us = 5_000_000 }}");
        connected(client).fault(FIRST_PACKET, &fault).lines()
    };
    assert_eq!(with("thread"), ["1 thread", "2 child", "5 got x"]);
    let lines = with("process");
    assert!(lines[0] == "2 child" && lines.contains(&"5 got x".into()), "{lines:?}");
}

#[test]
fn lookups_fail_during_a_dns_fault() {
    require!(PYTHON);
    let client = "for _ in 1, 2:
    time.sleep(2)
    try: print(socket.gethostbyname('b') == s.getpeername()[0])
    except OSError as error: print(error.errno == socket.EAI_AGAIN, 'error')";
    let fault = "dns-failure = { host = 'a', for_us = 2_000_000 }";
    assert_eq!(connected(client).fault_at(1, fault).lines(), ["2 True error", "4 True"]);
}

/// c-ares 1.18, which `PgBouncer` uses, resolves no name if the file has the line `search .`.
#[test]
fn resolv_conf_lists_only_a_name_server() {
    require!("cut");
    assert_eq!(Scene::of(shell("cut -d ' ' -f 1 /etc/resolv.conf")).lines(), ["0 nameserver"]);
}

#[test]
fn a_slow_reader_on_an_in_process_host_blocks_the_program() {
    require!(PYTHON);
    let client = "import socket
s = socket.create_connection(('b', 7)); print(s.send(bytes(3_000_000))); s.shutdown(1); print(s.recv(9))";
    let mut scene = Scene::of(python(client));
    scene.world.host("b", || async {
        let (mut stream, _) = TcpListener::bind("0.0.0.0:7").await.unwrap().accept().await.unwrap();
        holdover_engine::time::sleep(std::time::Duration::from_secs(3)).await;
        let length = tokio::io::copy(&mut stream, &mut tokio::io::sink()).await.unwrap();
        stream.write_all(length.to_string().as_bytes()).await.unwrap();
    });
    assert_eq!(scene.lines(), ["3 3000000", "3 b'3000000'"]);
}
