//! The ends of connections and listeners, compared with the real kernel.
//!
//! `unchanged/tests/network/sequences` compares random sequences of calls that do not wait.

use std::process::Command;

use crate::linux::assert_conforms;
use crate::support::{PYTHON, require};

const PRELUDE: &str = "import errno, select, threading
from socket import *
def attempt(call, *arguments):
    try: return call(*arguments)
    except OSError as error: return errno.errorcode[error.errno]
def bound(kind=SOCK_STREAM):
    result = socket(type=kind); result.bind(('127.0.0.1', 0)); return result
def epoll(watched, events, timeout):
    instance = select.epoll(); instance.register(watched, events)
    return [events for _, events in instance.poll(timeout)]
";

#[track_caller]
fn assert_script_conforms(script: &str) {
    assert_conforms(Command::new(PYTHON).args(["-S", "-c", &format!("{PRELUDE}{script}")]));
}

#[test]
fn closing_with_unread_data_after_both_directions_have_ended() {
    require!(PYTHON);
    assert_script_conforms(
        "listener = bound(); listener.listen()
client = create_connection(listener.getsockname()); server = listener.accept()[0]
client.shutdown(SHUT_WR); server.send(b'unread'); server.shutdown(SHUT_WR)
print(epoll(client, select.EPOLLRDHUP, 60)); client.close()
print(server.recv(1), server.getsockopt(SOL_SOCKET, SO_ERROR))",
    );
}

#[test]
fn a_refused_socket_connects_again() {
    require!(PYTHON);
    assert_script_conforms(
        "listener, client = bound(), socket(); address = listener.getsockname()
print(attempt(client.connect, address))
client.setblocking(False); print(attempt(client.connect, address))
print(epoll(client, select.EPOLLOUT | select.EPOLLONESHOT, 60), attempt(client.connect, address))
listener.listen(); client.setblocking(True); print(attempt(client.connect, address))
server = listener.accept()[0]; print(epoll(client, select.EPOLLIN | select.EPOLLRDHUP, 0))
threading.Timer(0.02, server.send, [b'late']).start(); print(client.recv(9))",
    );
}

#[test]
fn a_shutdown_wakes_blocked_threads() {
    require!(PYTHON);
    assert_script_conforms(
        "listener, udp = bound(), bound(SOCK_DGRAM); listener.listen()
for waiting, call in (listener, listener.accept), (udp, lambda: udp.recv(1)):
    threading.Timer(0.02, attempt, [waiting.shutdown, SHUT_RDWR]).start(); print(attempt(call))",
    );
}

#[test]
fn listeners_on_one_port_share_its_connections() {
    require!(PYTHON);
    assert_script_conforms(
        "first = create_server(('127.0.0.1', 0), reuse_port=True); address = first.getsockname()
listeners = [first] + [create_server(address, reuse_port=True) for _ in range(2)]
clients = [create_connection(address) for _ in range(60)]; counts = dict.fromkeys(listeners, 0)
for _ in clients:
    ready = select.select(listeners, [], [])[0][0]; ready.accept(); counts[ready] += 1
print([count > 0 for count in counts.values()])",
    );
}
