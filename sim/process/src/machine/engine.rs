//! The calls into the simulated kernel that a program can cause, with errors as `errno`.
//!
//! Each is also a value, which a [journal](super::journal) can store and repeat. A turn must read nothing else
//! from the kernel that can change during a run, because a program may be catching up on an earlier time.

use std::io::{self, IoSlice, IoSliceMut};
use std::net::IpAddr;
use std::ops::Range;
use std::time::Duration;

use holdover_engine::world::guest::{Kernel, ThreadTurn};
use holdover_engine::world::syscall::file::{self, HERE, Type};
use holdover_engine::world::syscall::{
    self, Address, Answer, Arrived, Control, Ended, Event, Family, Kind,
};
use nix::errno::Errno;
use serde::{Deserialize, Serialize};
use serde_bytes::{ByteBuf, Bytes};

use super::journal::{self, encode};
use super::unmodelled;

/// Makes a call that no journal sees, and so only between turns.
pub(crate) fn ask<T>(kernel: &Kernel, call: impl FnOnce() -> Answer<T>) -> nix::Result<T> {
    kernel.call(call).expect("the call is made on a host").map_err(errno)
}

#[allow(clippy::needless_pass_by_value, reason = "it is passed to `map_err`")]
pub(crate) fn errno(error: io::Error) -> Errno {
    error.raw_os_error().map_or(Errno::EIO, Errno::from_raw)
}

/// Defines a function and a variant of `Question` for each call. Those on the host return an [`Answer`].
macro_rules! calls {
    (
        with $kernel:ident {
            $($(#[$doc:meta])* fn $name:ident($($argument:ident: $type:ty),*) -> $result:ty $body:block)*
        }
        on the host {
            $($(#[$host_doc:meta])* fn $host_name:ident($($host_argument:ident: $host_type:ty),*) -> $value:ty $host_body:block)*
        }
    ) => {
        #[derive(Serialize, Deserialize)]
        #[serde(bound(deserialize = "'de: 'a"))]
        #[allow(non_camel_case_types, reason = "the variants have the names of their functions")]
        enum Question<'a> {
            $($name { $($argument: $type),* },)*
            $($host_name { $($host_argument: $host_type),* },)*
        }

        /// Asks a question from a journal, and encodes the answer.
        #[allow(clippy::unit_arg, clippy::semicolon_if_nothing_returned, reason = "some answers are empty")]
        pub(crate) fn repeat($kernel: &Kernel, question: &[u8]) -> Vec<u8> {
            match postcard::from_bytes(question).expect("a journal has only these questions") {
                $(Question::$name { $($argument),* } => encode::<$result>(&$body),)*
                $(Question::$host_name { $($host_argument),* } => {
                    encode::<Result<$value, i32>>(&ask($kernel, || $host_body).map_err(|errno| errno as i32))
                })*
            }
        }

        $(
            $(#[$doc])*
            #[allow(clippy::pedantic, clippy::extra_unused_lifetimes, clippy::needless_lifetimes, clippy::clone_on_copy, clippy::unused_unit, noop_method_call, reason = "all calls share this form")]
            pub(crate) fn $name<'a>($kernel: &Kernel, $($argument: $type),*) -> $result {
                let question = Question::$name { $($argument: Clone::clone(&$argument)),* };
                journal::consult($kernel, &question, || $body)
            }
        )*
        $(
            $(#[$host_doc])*
            #[allow(clippy::pedantic, clippy::extra_unused_lifetimes, clippy::needless_lifetimes, reason = "all calls share this form")]
            pub(crate) fn $host_name<'a>($kernel: &Kernel, $($host_argument: $host_type),*) -> nix::Result<$value> {
                let question = Question::$host_name { $($host_argument: Clone::clone(&$host_argument)),* };
                let call = || ask($kernel, || $host_body).map_err(|errno| errno as i32);
                journal::consult($kernel, &question, call).map_err(Errno::from_raw)
            }
        )*
    };
}

calls! {
    with kernel {
        /// This must stay first. See `journal::SHOW_TURN_TAG`.
        fn show_turn(thread: u64) -> () { kernel.show(&ThreadTurn(thread)) }
        fn show_unmodelled(number: i64, arguments: [u64; 6]) -> () {
            if let Some(used) = unmodelled::feature(number, arguments) {
                kernel.show(&used);
            }
        }
        fn note_timeout(timeout_ns: u64) -> () { kernel.note_timeout(timeout_ns) }
        fn flush() -> () { kernel.flush() }
        fn take_delay() -> Duration { kernel.call(file::take_delay) }
        fn wakes_from_skip() -> bool { kernel.wakes_from_skip() }
        fn is_down() -> bool { kernel.is_down() }
        fn is_upgraded() -> bool { kernel.is_upgraded() }
        /// The seed of [`Kernel::random`].
        fn seed(label: &'a str) -> [u8; 32] { kernel.random(label).get_seed() }
        /// The seed of [`Kernel::boot_random`].
        fn boot_seed(label: &'a str) -> Option<[u8; 32]> {
            kernel.boot_random(label).map(|stream| stream.get_seed())
        }
        fn lookup(host: &'a str) -> Option<Vec<IpAddr>> { kernel.call(|| syscall::lookup(host)) }
    }

    on the host {
        fn close(descriptor: i32) -> () { syscall::close(descriptor) }

        fn poll_instance() -> i32 { syscall::poll_instance() }
        fn watch(poll: i32, socket: i32, event: Event) -> () {
            syscall::control_poll(poll, socket, Control::Add(event))
        }
        fn take_events(poll: i32) -> Vec<Event> {
            let mut ready = Vec::new();
            let taken = syscall::take_events(poll, usize::MAX, |event| ready.push(event))?;
            Some(taken.map(|_| ready))
        }
        fn events_of(socket: i32) -> u32 { syscall::events_of(socket) }

        fn socket(kind: Kind, family: Family) -> i32 { syscall::socket(kind, family, true) }
        fn bind(socket: i32, local: Address) -> () { syscall::bind(socket, &local) }
        fn listen(socket: i32, backlog: usize) -> () { syscall::listen(socket, backlog) }
        fn accept(socket: i32) -> (i32, Address) { syscall::accept(socket, true) }
        fn connect(socket: i32, peer: Address) -> () { syscall::connect(socket, &peer) }
        fn finish_connect(socket: i32) -> () { syscall::finish_connect(socket) }
        fn disconnect(socket: i32) -> () { syscall::disconnect(socket) }
        fn shutdown(socket: i32, ended: Ended) -> () { syscall::shutdown(socket, ended) }
        fn local_address(socket: i32) -> Address { syscall::local_address(socket) }
        fn peer_address(socket: i32) -> Address { syscall::peer_address(socket) }
        fn kind(socket: i32) -> (Kind, Family) { syscall::kind(socket) }
        fn readable_bytes(socket: i32) -> usize { syscall::readable_bytes(socket) }
        fn send(socket: i32, data: &'a Bytes, target: Option<Address>) -> usize {
            syscall::send(socket, &[IoSlice::new(data)], target.as_ref())
        }
        fn receive(socket: i32, room_bytes: usize, peeks: bool) -> (Arrived, ByteBuf) {
            let mut data = vec![0; room_bytes];
            let result = syscall::receive(socket, &mut [IoSliceMut::new(&mut data)], peeks)?;
            data.truncate(result.as_ref().map_or(0, |arrived| arrived.length));
            Some(result.map(|arrived| (arrived, ByteBuf::from(data))))
        }
        fn option(socket: i32, level: i32, name: i32) -> i32 { syscall::option(socket, level, name) }
        fn set_option(socket: i32, level: i32, name: i32, value: i32) -> () {
            syscall::set_option(socket, level, name, value)
        }
        fn linger(socket: i32) -> Option<Duration> { syscall::linger(socket) }
        fn set_linger(socket: i32, linger: Option<Duration>) -> () { syscall::set_linger(socket, linger) }
        fn set_member(socket: i32, group: IpAddr, is_member: bool) -> () {
            syscall::set_member(socket, group, is_member)
        }

        /// Fails unless the simulated disk has the path.
        fn find(path: &'a Bytes) -> () { Some(file::stat_at(HERE, path, false)?.map(drop)) }
        fn length(path: &'a Bytes) -> u64 { Some(file::stat_at(HERE, path, false)?.map(|status| status.length)) }
        /// The number depends on earlier files, so a start-up asks for it only if it `is_needed`.
        fn inode(descriptor: i32, is_needed: bool) -> Option<u64> {
            Some(file::stat(descriptor)?.map(|status| is_needed.then(|| status.inode())))
        }
        fn open(path: &'a Bytes, flags: i32, permissions: u32) -> i32 { file::open(HERE, path, flags, permissions) }
        fn read(descriptor: i32, length: usize) -> ByteBuf {
            let mut content = vec![0; length];
            let result = file::read_at(descriptor, &mut [IoSliceMut::new(&mut content)], 0)?;
            Some(result.map(|_| ByteBuf::from(content)))
        }
        fn write(descriptor: i32, data: &'a Bytes, offset: u64) -> usize {
            file::write_at(descriptor, &[IoSlice::new(data)], offset)
        }
        fn set_length(descriptor: i32, length: u64) -> () { file::set_length(descriptor, length) }
        fn allocate(descriptor: i32, offset: u64, length: u64) -> () { file::allocate(descriptor, offset, length, false) }
        fn sync(descriptor: i32) -> () { file::sync(descriptor) }
        fn sync_range(descriptor: i32, range: Range<usize>) -> () { file::sync_range(descriptor, &range) }
        fn sync_all() -> () { file::sync_all() }
        fn metadata_error(needs_space: bool) -> () { file::metadata_error(needs_space) }
        fn adopt(path: &'a Bytes, what: Type, permissions: u32, content: &'a Bytes) -> () {
            file::adopt(path, what, permissions, content)
        }
        fn make_folder(path: &'a Bytes, permissions: u32) -> () { file::make_folder(HERE, path, permissions) }
        fn make_link(target: &'a Bytes, path: &'a Bytes) -> () { file::make_link(target, HERE, path) }
        fn remove(path: &'a Bytes, is_folder: bool) -> () {
            if is_folder { file::remove_folder(HERE, path) } else { file::remove_file(HERE, path) }
        }
        fn rename(old: &'a Bytes, new: &'a Bytes) -> () { file::rename((HERE, old), (HERE, new), false) }
        fn link(old: &'a Bytes, new: &'a Bytes) -> () { file::link((HERE, old), (HERE, new), false) }
        fn set_permissions(path: &'a Bytes, permissions: u32) -> () { file::set_permissions_at(HERE, path, permissions) }
        fn set_modified(path: &'a Bytes, modified_ns: u64) -> () {
            file::set_times_at(HERE, path, false, None, Some(modified_ns))
        }
    }
}
