//! Short and complete transfers on streams.

use std::io::{Read, Write};
use std::net::TcpStream;
use std::os::fd::AsRawFd;
use std::thread;
use std::time::Duration;

use holdover::fault::{FOR_EVER_US, Fault};
use tokio::io::AsyncWriteExt;

use crate::{connection, on_both_kernels, run_client, set_option, world};

fn pattern(length: usize) -> Vec<u8> {
    (0..=250).collect::<Vec<_>>().repeat(length.div_ceil(251))[..length].to_vec()
}

#[test]
fn msg_waitall_fills_the_buffer_until_the_end_of_the_stream() {
    on_both_kernels(|| {
        let (reader, mut writer) = connection();
        let writer = thread::spawn(move || {
            for piece in ["1234", "567890"] {
                thread::sleep(Duration::from_millis(20));
                writer.write_all(piece.as_bytes()).unwrap();
            }
        });
        for expected in ["12345678", "90", ""] {
            let mut buffer = [0_u8; 8];
            // SAFETY: the buffer has that size.
            let length = unsafe {
                libc::recv(reader.as_raw_fd(), buffer.as_mut_ptr().cast(), 8, libc::MSG_WAITALL)
            };
            assert_eq!(&buffer[..length.cast_unsigned()], expected.as_bytes());
        }
        writer.join().unwrap();
    });
}

#[test]
fn a_short_read_preserves_the_rest_of_its_buffers() {
    on_both_kernels(|| {
        let (mut reader, mut writer) = connection();
        let (mut head, mut tail) = ([b'.'; 2], vec![b'.'; 100_000]);
        writer.write_all(b"1234").unwrap();
        let buffers = &mut [&mut head[..], &mut tail[..]].map(std::io::IoSliceMut::new);
        assert_eq!(reader.read_vectored(buffers).unwrap(), 4);
        reader.set_nonblocking(true).unwrap();
        assert_eq!(reader.read(&mut tail).unwrap_err().kind(), std::io::ErrorKind::WouldBlock);
        assert_eq!([&head[..], &tail[..4]].concat(), b"1234..");
    });
}

/// A small send buffer does on Linux what the fault does in simulation.
#[test]
fn only_a_nonblocking_write_is_short() {
    let case = || {
        let (mut reader, mut writer) = connection();
        set_option(&writer, libc::SOL_SOCKET, libc::SO_SNDBUF, 65_536).unwrap();
        let sent = pattern(1 << 20);
        writer.set_nonblocking(true).unwrap();
        let first = writer.write(&sent).unwrap();
        assert!((1..sent.len()).contains(&first));
        let reader = thread::spawn(move || {
            let mut received = Vec::new();
            reader.read_to_end(&mut received).unwrap();
            received
        });
        writer.set_nonblocking(false).unwrap();
        assert_eq!(writer.write(&sent[first..]).unwrap(), sent.len() - first);
        drop(writer);
        assert!(reader.join().unwrap() == sent);
    };
    case();
    run_client(
        world(),
        &[(0, Fault::ShortWrites { host: "client".into(), for_us: FOR_EVER_US })],
        case,
    );
}

#[test]
fn split_segments_keep_their_order_and_their_end() {
    let mut world = world();
    world.host("server", || async {
        let listener = tokio::net::TcpListener::bind("0.0.0.0:80").await.unwrap();
        listener.accept().await.unwrap().0.write_all(&pattern(10_000)).await.unwrap();
    });
    let (from, to) = ("server".into(), "client".into());
    let fault = Fault::ShortReads { from, to, extra_us: 20_000, for_us: FOR_EVER_US };
    run_client(world, &[(0, fault)], || {
        let mut stream = TcpStream::connect("server:80").unwrap();
        assert_eq!(stream.read(&mut [0; 100]).unwrap(), 1);
        let mut rest = Vec::new();
        stream.read_to_end(&mut rest).unwrap();
        assert!(rest == pattern(10_000)[1..]);
    });
}
