//! Calls that wait, and the events that end the wait, compared with the real kernel.

use std::io::{self, Read, Write};
use std::mem::MaybeUninit;
use std::net::{Shutdown, SocketAddr, TcpStream};
use std::os::unix::net::{UnixDatagram, UnixStream};
use std::thread;
use std::time::Duration;

use libc::{EAGAIN, EINVAL};
use socket2::{Domain, SockAddr, Socket, Type};

use crate::on_both_kernels;

/// A socket that is bound to loopback, or to a new abstract name.
fn bound(domain: Domain, kind: Type) -> Socket {
    let address = if domain == Domain::UNIX {
        SockAddr::unix(format!("\0{}", uuid::Uuid::new_v4())).unwrap()
    } else {
        SocketAddr::from(([127, 0, 0, 1], 0)).into()
    };
    let socket = Socket::new(domain, kind, None).unwrap();
    socket.bind(&address).unwrap();
    socket
}

/// Makes a call while another thread soon runs `release`. The result must not depend on their order.
fn released_by<T>(release: impl FnOnce() + Send, call: impl FnOnce() -> T) -> T {
    thread::scope(|scope| {
        scope.spawn(|| {
            thread::sleep(Duration::from_millis(20));
            release();
        });
        call()
    })
}

fn errno<T>(result: io::Result<T>) -> Option<i32> {
    result.err()?.raw_os_error()
}

#[test]
fn a_shutdown_ends_an_accept() {
    on_both_kernels(|| {
        for domain in [Domain::IPV4, Domain::UNIX] {
            let listener = bound(domain, Type::STREAM);
            listener.listen(1).unwrap();
            let shutdown = || listener.shutdown(Shutdown::Both).unwrap();
            assert_eq!(errno(released_by(shutdown, || listener.accept())), Some(EINVAL));
        }
    });
}

#[test]
fn a_shutdown_ends_the_wait_for_a_datagram() {
    on_both_kernels(|| {
        for domain in [Domain::IPV4, Domain::UNIX] {
            let (socket, buffer) = (bound(domain, Type::DGRAM), &mut [MaybeUninit::new(0)]);
            let shutdown = || drop(socket.shutdown(Shutdown::Read));
            assert_eq!(released_by(shutdown, || socket.recv(buffer)).unwrap(), 0);
            assert_eq!(errno(socket.recv_with_flags(buffer, libc::MSG_DONTWAIT)), Some(EAGAIN));
        }
    });
}

#[test]
fn a_tcp_listener_queues_one_connection_more_than_its_backlog() {
    on_both_kernels(|| {
        let listener = bound(Domain::IPV4, Type::STREAM);
        listener.listen(1).unwrap();
        let address = listener.local_addr().unwrap().as_socket().unwrap();
        let connect = |()| TcpStream::connect_timeout(&address, Duration::from_secs(60));
        assert!([(); 2].map(connect).iter().all(Result::is_ok));
    });
}

#[test]
fn a_unix_connect_waits_for_room_in_the_backlog() {
    on_both_kernels(|| {
        let listener = bound(Domain::UNIX, Type::STREAM);
        listener.listen(0).unwrap();
        let address = listener.local_addr().unwrap();
        let [first, second] =
            [(); 2].map(|()| Socket::new(Domain::UNIX, Type::STREAM, None).unwrap());
        first.connect(&address).unwrap();
        second.set_nonblocking(true).unwrap();
        assert_eq!(errno(second.connect(&address)), Some(EAGAIN));
        second.set_nonblocking(false).unwrap();
        released_by(|| drop(listener.accept().unwrap()), || second.connect(&address)).unwrap();
    });
}

#[test]
fn a_slow_unix_reader_loses_nothing() {
    on_both_kernels(|| {
        let (sender, receiver) = UnixDatagram::pair().unwrap();
        let numbers = || (0..1_000_u32).map(u32::to_le_bytes);
        let receive = || {
            for number in numbers() {
                let mut buffer = [0; 4];
                assert_eq!((receiver.recv(&mut buffer).unwrap(), buffer), (4, number));
            }
        };
        released_by(receive, || numbers().for_each(|number| _ = sender.send(&number).unwrap()));

        let (mut writer, mut reader) = UnixStream::pair().unwrap();
        let (input, mut output) = (b"0123456".repeat(1 << 20), Vec::new());
        let send = || writer.write_all(&input).and_then(|()| writer.shutdown(Shutdown::Write));
        released_by(|| _ = reader.read_to_end(&mut output).unwrap(), send).unwrap();
        assert!(output == input);
    });
}
