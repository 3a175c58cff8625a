//! Conformance cases for TCP and UDP.

use std::io::ErrorKind;
use std::time::Duration;

use tokio::io::{AsyncReadExt, AsyncWriteExt};

use crate::conformance::{both, pattern};

/// A listener on a free port, and its address.
macro_rules! listen {
    () => {{
        let listener = net::TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap();
        (listener, address)
    }};
}

/// The client and server ends of a new connection.
macro_rules! connection {
    () => {{
        let (listener, address) = listen!();
        let (opened, accepted) = tokio::join!(net::TcpStream::connect(address), listener.accept());
        (opened.unwrap(), accepted.unwrap().0)
    }};
}

both!(
    /// Both ends report each other's address.
    a_connection_has_two_ends,
    {
        let (listener, address) = listen!();
        assert_ne!(address.port(), 0);
        let (opened, accepted) = tokio::join!(net::TcpStream::connect(address), listener.accept());
        let (opened, (accepted, from)) = (opened.unwrap(), accepted.unwrap());
        assert_eq!(opened.peer_addr().unwrap(), address);
        assert_eq!(accepted.local_addr().unwrap(), address);
        assert_eq!(opened.local_addr().unwrap(), from);
        assert_eq!(accepted.peer_addr().unwrap(), from);
    }
);

both!(a_connection_is_refused, {
    let (listener, address) = listen!();
    drop(listener);
    let error = net::TcpStream::connect(address).await.unwrap_err();
    assert_eq!(error.kind(), ErrorKind::ConnectionRefused);
});

both!(a_port_is_taken_while_it_is_listened_on, {
    let (listener, address) = listen!();
    let error = net::TcpListener::bind(address).await.unwrap_err();
    assert_eq!(error.kind(), ErrorKind::AddrInUse);
    drop(listener);
    net::TcpListener::bind(address).await.unwrap();
});

both!(a_half_closed_connection_carries_the_response, {
    let (mut client, mut server) = connection!();
    client.write_all(b"question").await.unwrap();
    client.shutdown().await.unwrap();
    let mut request = Vec::new();
    server.read_to_end(&mut request).await.unwrap();
    assert_eq!(request, b"question");
    server.write_all(b"answer").await.unwrap();
    drop(server);
    let mut response = Vec::new();
    client.read_to_end(&mut response).await.unwrap();
    assert_eq!(response, b"answer");
    // The end of the stream is permanent.
    assert_eq!(client.read(&mut [0; 8]).await.unwrap(), 0);
});

both!(a_write_after_shutdown_fails, {
    let (mut client, _server) = connection!();
    client.shutdown().await.unwrap();
    let error = client.write_all(b"more").await.unwrap_err();
    assert_eq!(error.kind(), ErrorKind::BrokenPipe);
});

both!(closing_with_unread_data_resets, {
    let (mut client, server) = connection!();
    client.write_all(b"never read").await.unwrap();
    server.peek(&mut [0; 8]).await.unwrap();
    drop(server);
    let error = client.read(&mut [0; 8]).await.unwrap_err();
    assert_eq!(error.kind(), ErrorKind::ConnectionReset);
});

both!(a_closed_peer_reads_as_end_of_file, {
    let (mut client, server) = connection!();
    client.write_all(b"hello?").await.unwrap();
    let mut server = server;
    server.read_exact(&mut [0; 6]).await.unwrap();
    drop(server);
    assert_eq!(client.read(&mut [0; 8]).await.unwrap(), 0);
});

both!(a_slow_reader_applies_backpressure, {
    const SIZE: usize = 48 << 20;
    let (mut client, mut server) = connection!();
    let writer = tokio::spawn(async move {
        client.write_all(&pattern(SIZE)).await.unwrap();
    });
    time::sleep(Duration::from_millis(300)).await;
    assert!(!writer.is_finished(), "the reader has not started");
    let mut received = Vec::new();
    server.read_to_end(&mut received).await.unwrap();
    assert!(received == pattern(SIZE));
    writer.await.unwrap();
});

both!(
    /// Both directions transfer at once, in odd-sized writes.
    large_transfers_cross_intact,
    {
        const SIZE: usize = 2 << 20;
        async fn exchange(
            read: impl tokio::io::AsyncRead + Unpin,
            write: impl tokio::io::AsyncWrite + Unpin,
            piece: usize,
        ) {
            let (mut read, mut write) = (read, write);
            let sends = async move {
                for piece in pattern(SIZE).chunks(piece) {
                    write.write_all(piece).await.unwrap();
                }
                write.shutdown().await.unwrap();
            };
            let receives = async move {
                let mut received = Vec::new();
                read.read_to_end(&mut received).await.unwrap();
                assert!(received == pattern(SIZE));
            };
            tokio::join!(sends, receives);
        }
        let (client, server) = connection!();
        let (client_read, client_write) = client.into_split();
        let (server_read, server_write) = server.into_split();
        tokio::join!(
            exchange(client_read, client_write, 1_000_003),
            exchange(server_read, server_write, 777),
        );
    }
);

both!(many_connections_do_not_mix, {
    let (listener, address) = listen!();
    tokio::spawn(async move {
        loop {
            let (mut stream, _) = listener.accept().await.unwrap();
            tokio::spawn(async move {
                let mut request = [0; 4];
                stream.read_exact(&mut request).await.unwrap();
                request.reverse();
                stream.write_all(&request).await.unwrap();
            });
        }
    });
    let clients = (0..200_u32).map(|number| {
        tokio::spawn(async move {
            let mut stream = net::TcpStream::connect(address).await.unwrap();
            stream.write_all(&number.to_le_bytes()).await.unwrap();
            let mut response = Vec::new();
            stream.read_to_end(&mut response).await.unwrap();
            assert_eq!(response, number.to_be_bytes());
        })
    });
    for client in clients.collect::<Vec<_>>() {
        client.await.unwrap();
    }
});

both!(
    /// Connections complete before `accept`, which returns them in order.
    connections_wait_for_their_listener,
    {
        let (listener, address) = listen!();
        let mut waiting = Vec::new();
        for _ in 0..5 {
            waiting.push(net::TcpStream::connect(address).await.unwrap());
        }
        for stream in &waiting {
            let (_, from) = listener.accept().await.unwrap();
            assert_eq!(from, stream.local_addr().unwrap());
        }
    }
);

both!(peeking_consumes_nothing, {
    let (mut client, mut server) = connection!();
    client.write_all(b"once").await.unwrap();
    let mut buffer = [0; 4];
    assert_eq!(server.peek(&mut buffer).await.unwrap(), 4);
    server.read_exact(&mut buffer).await.unwrap();
    assert_eq!(&buffer, b"once");
});

both!(datagrams_keep_their_boundaries, {
    let a = net::UdpSocket::bind("127.0.0.1:0").await.unwrap();
    let b = net::UdpSocket::bind("127.0.0.1:0").await.unwrap();
    let (from, to) = (a.local_addr().unwrap(), b.local_addr().unwrap());
    for datagram in [&b"first"[..], b"", b"third"] {
        assert_eq!(a.send_to(datagram, to).await.unwrap(), datagram.len());
    }
    let mut buffer = [0; 16];
    assert_eq!(b.recv_from(&mut buffer).await.unwrap(), (5, from));
    assert_eq!(&buffer[..5], b"first");
    assert_eq!(b.recv_from(&mut buffer).await.unwrap(), (0, from));
    // The datagram is truncated to the buffer.
    let mut small = [0; 2];
    assert_eq!(b.recv_from(&mut small).await.unwrap(), (2, from));
    assert_eq!(&small, b"th");
});

both!(a_connected_datagram_socket_receives_only_from_its_peer, {
    let bind = || net::UdpSocket::bind("127.0.0.1:0");
    let (a, b) = (bind().await.unwrap(), bind().await.unwrap());
    let stranger = bind().await.unwrap();
    let address = b.local_addr().unwrap();
    a.connect(address).await.unwrap();
    b.connect(a.local_addr().unwrap()).await.unwrap();
    stranger.send_to(b"spam", address).await.unwrap();
    a.send(b"hello").await.unwrap();
    let mut buffer = [0; 16];
    let length = b.recv(&mut buffer).await.unwrap();
    assert_eq!(&buffer[..length], b"hello");
});

both!(writing_to_a_closed_peer_fails, {
    let (mut client, server) = connection!();
    drop(server);
    let error = loop {
        if let Err(error) = client.write_all(b"hello?").await {
            break error;
        }
        time::sleep(Duration::from_millis(5)).await;
    };
    assert_eq!(error.kind(), ErrorKind::BrokenPipe);
});

both!(
    /// Data that was sent before a reset is still read.
    an_error_comes_after_the_data,
    {
        let (mut client, mut server) = connection!();
        client.write_all(b"question").await.unwrap();
        server.peek(&mut [0; 8]).await.unwrap();
        server.write_all(b"answer").await.unwrap();
        drop(server);
        time::sleep(Duration::from_millis(20)).await;
        let mut response = [0; 6];
        client.read_exact(&mut response).await.unwrap();
        assert_eq!(&response, b"answer");
        let error = client.read(&mut [0; 8]).await.unwrap_err();
        assert_eq!(error.kind(), ErrorKind::ConnectionReset);
    }
);

both!(readiness_predicts_nonblocking_calls, {
    let (client, server) = connection!();
    client.writable().await.unwrap();
    let nothing = client.try_read(&mut [0; 8]).unwrap_err();
    assert_eq!(nothing.kind(), ErrorKind::WouldBlock);
    server.writable().await.unwrap();
    assert_eq!(server.try_write(b"hello").unwrap(), 5);
    client.readable().await.unwrap();
    let mut buffer = [0; 8];
    assert_eq!(client.try_read(&mut buffer).unwrap(), 5);
    assert_eq!(&buffer[..5], b"hello");
    drop(server);
    // Wait for the FIN, because tokio still has the earlier readiness cached.
    time::sleep(Duration::from_millis(20)).await;
    client.readable().await.unwrap();
    assert_eq!(client.try_read(&mut buffer).unwrap(), 0);
});

both!(a_full_connection_would_block, {
    let (client, mut server) = connection!();
    let mut written = 0;
    // Readiness can be spurious.
    while written < 1 << 28
        && time::timeout(Duration::from_millis(50), client.writable()).await.is_ok()
    {
        match client.try_write(&vec![7; 1 << 16]) {
            Ok(length) => written += length,
            Err(error) => assert_eq!(error.kind(), ErrorKind::WouldBlock),
        }
    }
    assert!((1 << 16..1 << 28).contains(&written), "{written} bytes");
    let mut left = vec![0; written];
    server.read_exact(&mut left).await.unwrap();
    client.writable().await.unwrap();
    assert!(client.try_write(b"more").is_ok());
});

both!(closing_with_zero_linger_resets, {
    let socket = net::TcpSocket::new_v4().unwrap();
    #[allow(deprecated, reason = "a zero linger time cannot block")]
    socket.set_linger(Some(Duration::ZERO)).unwrap();
    let (listener, address) = listen!();
    let (opened, accepted) = tokio::join!(socket.connect(address), listener.accept());
    drop(opened.unwrap());
    let (mut accepted, _) = accepted.unwrap();
    let error = accepted.read(&mut [0; 8]).await.unwrap_err();
    assert_eq!(error.kind(), ErrorKind::ConnectionReset);
});

both!(
    /// A dual-stack listener accepts IPv6 and mapped IPv4 connections.
    a_listener_accepts_both_families,
    {
        let listener = net::TcpListener::bind("[::]:0").await.unwrap();
        let port = listener.local_addr().unwrap().port();
        for (ip, seen) in [("127.0.0.1", "::ffff:127.0.0.1"), ("::1", "::1")] {
            let opened = net::TcpStream::connect((ip, port)).await.unwrap();
            let (_, from) = listener.accept().await.unwrap();
            assert_eq!(from.ip().to_string(), seen);
            assert_eq!(opened.peer_addr().unwrap().ip().to_string(), ip);
        }
        let error = net::TcpListener::bind(("0.0.0.0", port)).await.unwrap_err();
        assert_eq!(error.kind(), ErrorKind::AddrInUse);
        let other = net::TcpListener::bind("127.0.0.1:0").await.unwrap();
        let port = other.local_addr().unwrap().port();
        let error = net::TcpStream::connect(("::1", port)).await.unwrap_err();
        assert_eq!(error.kind(), ErrorKind::ConnectionRefused);
    }
);

both!(a_datagram_to_a_closed_port_is_refused, {
    let closed = net::UdpSocket::bind("127.0.0.1:0").await.unwrap();
    let address = closed.local_addr().unwrap();
    drop(closed);
    let socket = net::UdpSocket::bind("127.0.0.1:0").await.unwrap();
    socket.connect(address).await.unwrap();
    socket.send(b"hello?").await.unwrap();
    let error = socket.recv(&mut [0; 8]).await.unwrap_err();
    assert_eq!(error.kind(), ErrorKind::ConnectionRefused);
});

both!(invalid_datagrams_fail_immediately, {
    let socket = net::UdpSocket::bind("0.0.0.0:0").await.unwrap();
    let to = "127.0.0.1:9";
    assert!(socket.send_to(&vec![0; 70_000], to).await.is_err(), "the datagram is too long");
    let all = socket.send_to(b"hello", "255.255.255.255:9").await.unwrap_err();
    assert_eq!(all.kind(), ErrorKind::PermissionDenied);
    let unconnected = socket.send(b"hello").await.unwrap_err();
    assert_eq!(unconnected.raw_os_error(), Some(89), "expected EDESTADDRREQ");
});

both!(
    /// An IPv6 socket sees IPv4 peers as mapped addresses.
    datagrams_cross_from_ipv6_to_ipv4,
    {
        let one = net::UdpSocket::bind("[::]:0").await.unwrap();
        let other = net::UdpSocket::bind("127.0.0.1:0").await.unwrap();
        let address = other.local_addr().unwrap();
        one.send_to(b"hello", address).await.unwrap();
        let (_, from) = other.recv_from(&mut [0; 8]).await.unwrap();
        assert_eq!(from.port(), one.local_addr().unwrap().port());
        one.connect(address).await.unwrap();
        assert_eq!(one.peer_addr().unwrap().ip().to_string(), "::ffff:127.0.0.1");
        let error = other.send_to(b"hello", "[::1]:80").await.unwrap_err();
        assert_eq!(error.raw_os_error(), Some(libc::EAFNOSUPPORT));
    }
);

both!(
    /// The port follows the last colon.
    an_ipv6_address_needs_no_brackets,
    {
        let socket = net::UdpSocket::bind(":::0").await.unwrap();
        assert!(socket.local_addr().unwrap().ip().is_unspecified());
    }
);
