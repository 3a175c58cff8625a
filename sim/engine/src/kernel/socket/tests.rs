//! The sockets of two directly connected machines.

use std::io::{IoSlice, IoSliceMut};
use std::net::{Ipv4Addr, Ipv6Addr, SocketAddr};

use libc::{EADDRINUSE, EAGAIN, ECONNREFUSED, ECONNRESET, EINPROGRESS};

use super::*;

const CAPACITY: Capacity = Capacity { stream_bytes: 8, datagrams: 2 };

struct Machines([Sockets; 2]);

fn machines() -> Machines {
    Machines([1, 2].map(|number| {
        let addresses = [
            IpAddr::from(Ipv4Addr::new(10, 0, 0, number)),
            Ipv6Addr::new(0xfd00, 0, 0, 0, 0, 0, 0, number.into()).into(),
        ];
        Sockets::new(addresses.into(), CAPACITY)
    }))
}

impl Machines {
    /// Carries packets back and forth until there are none.
    fn settle(&mut self) {
        let mut packets = Vec::new();
        loop {
            for machine in &mut self.0 {
                machine.take_outgoing(&mut packets);
            }
            if packets.is_empty() {
                return;
            }
            for packet in packets.drain(..) {
                let target = self.0.iter_mut().find(|machine| machine.is_own(packet.target.ip()));
                target.expect("one of the two machines has the address").deliver(packet);
            }
        }
    }

    /// Opens a listener on the second machine.
    fn listener(&mut self, backlog: usize) -> SocketId {
        let [_, server] = &mut self.0;
        let listener = server.open(Kind::Stream, Family::V4);
        server.bind(listener, at(0, 80)).unwrap();
        server.listen(listener, backlog).unwrap();
        listener
    }

    /// Starts a connection from the first machine to the second.
    fn connect(&mut self) -> SocketId {
        let [client, _] = &mut self.0;
        let socket = client.open(Kind::Stream, Family::V4);
        assert_eq!(code(client.connect(socket, at(2, 80))), Some(EINPROGRESS));
        socket
    }
}

/// An address of one of the machines, or the wildcard address for 0.
fn at(machine: u8, port: u16) -> SocketAddr {
    let ip = if machine == 0 { Ipv4Addr::UNSPECIFIED } else { Ipv4Addr::new(10, 0, 0, machine) };
    (ip, port).into()
}

fn code<T>(result: io::Result<T>) -> Option<i32> {
    result.err()?.raw_os_error()
}

fn send(sockets: &mut Sockets, id: SocketId, bytes: &[u8]) -> io::Result<usize> {
    sockets.send(id, &[IoSlice::new(bytes)])
}

fn receive(sockets: &mut Sockets, id: SocketId) -> io::Result<Vec<u8>> {
    let mut buffer = [0; 16];
    let length = sockets.receive(id, &mut [IoSliceMut::new(&mut buffer)], false)?;
    Ok(buffer[..length].to_vec())
}

#[test]
fn a_full_backlog_delays_connections_until_accept() {
    let mut machines = machines();
    let listener = machines.listener(0);
    let waiting = [(); 3].map(|()| machines.connect());
    machines.settle();
    let is_connected = |machines: &Machines, id| machines.0[0].ready(id).is_writable;
    assert_eq!(waiting.map(|id| is_connected(&machines, id)), [true, false, false]);
    machines.0[1].accept(listener).unwrap();
    machines.settle();
    assert_eq!(waiting.map(|id| is_connected(&machines, id)), [true, true, false]);
    // Closing the listener resets or refuses the remaining clients.
    machines.0[1].close(listener);
    machines.settle();
    assert_eq!(code(receive(&mut machines.0[0], waiting[1])), Some(ECONNRESET));
    assert_eq!(
        machines.0[0].take_error(waiting[2]).unwrap().unwrap().raw_os_error(),
        Some(ECONNREFUSED)
    );
}

#[test]
fn a_machine_resets_old_connections_after_a_power_loss() {
    let mut machines = machines();
    let listener = machines.listener(8);
    let client = machines.connect();
    machines.settle();
    let (server, _) = machines.0[1].accept(listener).unwrap();
    machines.0[0].lose_power();
    machines.settle();
    assert_eq!(code(receive(&mut machines.0[1], server)), Some(EAGAIN), "no reset was sent");
    send(&mut machines.0[1], server, b"hello?").unwrap();
    machines.settle();
    assert_eq!(code(receive(&mut machines.0[1], server)), Some(ECONNRESET));
    assert!(send(&mut machines.0[0], client, b"").is_err(), "its sockets are gone");
}

/// Ports are reused, so a new connection can have the addresses of an old one.
#[test]
fn a_new_connection_with_the_same_addresses_resets_the_old_one() {
    let mut machines = machines();
    let listener = machines.listener(8);
    let connect = |machines: &mut Machines| {
        let [client, _] = &mut machines.0;
        let socket = client.open(Kind::Stream, Family::V4);
        client.bind(socket, at(0, 4_000)).unwrap();
        assert_eq!(code(client.connect(socket, at(2, 80))), Some(EINPROGRESS));
        machines.settle();
        socket
    };
    connect(&mut machines);
    let (old, _) = machines.0[1].accept(listener).unwrap();
    machines.0[0].lose_power();
    let client = connect(&mut machines);
    assert_eq!(code(receive(&mut machines.0[1], old)), Some(ECONNRESET));
    let (new, _) = machines.0[1].accept(listener).unwrap();
    send(&mut machines.0[1], new, b"hello").unwrap();
    machines.settle();
    assert_eq!(receive(&mut machines.0[0], client).unwrap(), b"hello");
}

#[test]
fn a_writer_blocks_until_the_peer_reads() {
    let mut machines = machines();
    let listener = machines.listener(8);
    let client = machines.connect();
    machines.settle();
    let (server, _) = machines.0[1].accept(listener).unwrap();
    assert_eq!(send(&mut machines.0[0], client, b"0123456").unwrap(), 7);
    assert_eq!(send(&mut machines.0[0], client, b"789").unwrap(), 3, "there was some room");
    assert_eq!(code(send(&mut machines.0[0], client, b"ab")), Some(EAGAIN));
    machines.settle();
    assert!(!machines.0[0].ready(client).is_writable, "the data is still unread");
    assert_eq!(receive(&mut machines.0[1], server).unwrap(), b"0123456789");
    machines.settle();
    assert_eq!(send(&mut machines.0[0], client, b"ab").unwrap(), 2);
}

#[test]
fn ports_conflict_are_released_and_run_out() {
    let [mut machine, _] = machines().0;
    let listen = |machine: &mut Sockets, family, address| {
        let socket = machine.open(Kind::Stream, family);
        machine.bind(socket, address).and_then(|()| machine.listen(socket, 1)).map(|()| socket)
    };
    let all_v6: SocketAddr = "[::]:80".parse().unwrap();
    let both = listen(&mut machine, Family::V6, all_v6).unwrap();
    assert_eq!(code(listen(&mut machine, Family::V4, at(1, 80))), Some(EADDRINUSE));
    machine.close(both);
    listen(&mut machine, Family::V4, at(1, 80)).unwrap();
    let loopback = listen(&mut machine, Family::V4, "127.0.0.1:80".parse().unwrap());
    assert!(loopback.is_ok(), "the addresses do not overlap");
    assert_eq!(code(listen(&mut machine, Family::V4, at(0, 80))), Some(EADDRINUSE));

    let free = usize::from(u16::MAX - Sockets::FIRST_EPHEMERAL) + 1;
    let taken: Vec<_> = (0..free)
        .map(|_| {
            let socket = machine.open(Kind::Datagram, Family::V4);
            machine.bind(socket, at(0, 0)).unwrap();
            socket
        })
        .collect();
    let one_more = machine.open(Kind::Datagram, Family::V4);
    assert_eq!(code(machine.bind(one_more, at(0, 0))), Some(EADDRINUSE));
    machine.close(taken[7]);
    machine.bind(one_more, at(0, 0)).unwrap();
}

#[test]
fn datagrams_beyond_the_queue_are_dropped() {
    let mut machines = machines();
    let [client, server] = &mut machines.0;
    let (from, to) =
        (client.open(Kind::Datagram, Family::V4), server.open(Kind::Datagram, Family::V4));
    server.bind(to, at(0, 80)).unwrap();
    for byte in 0..3 {
        client.send_datagram(from, &[IoSlice::new(&[byte])], Some(at(2, 80))).unwrap();
    }
    machines.settle();
    let received = |machines: &mut Machines| {
        let mut buffer = [0; 1];
        let buffers = &mut [IoSliceMut::new(&mut buffer)];
        machines.0[1].receive_datagram(to, buffers, false).map(|_| buffer[0])
    };
    assert_eq!(received(&mut machines).unwrap(), 0);
    assert_eq!(received(&mut machines).unwrap(), 1);
    assert_eq!(code(received(&mut machines)), Some(EAGAIN));
}

#[test]
fn a_unix_socket_is_reachable_by_path_until_closed() {
    let [mut machine, _] = machines().0;
    let listener = machine.open(Kind::Stream, Family::Unix);
    machine.bind_path(listener, b"/run/shop", Some(7)).unwrap();
    machine.listen(listener, 1).unwrap();
    let client = machine.open(Kind::Stream, Family::Unix);
    assert_eq!(machine.at_path(client, b"/run/shop", Some(7)).unwrap(), listener);
    machine.connect_local(client, listener).unwrap();
    assert_eq!(machine.peer_path(client).unwrap(), b"/run/shop");
    machine.close(listener);
    assert_eq!(code(machine.at_path(client, b"/run/shop", Some(7))), Some(ECONNREFUSED));
}
