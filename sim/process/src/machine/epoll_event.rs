//! An `epoll_event` in a program's memory. On aarch64 it has padding, which must not carry the supervisor's bytes.

use libc::epoll_event;

pub(crate) type Bytes = [u8; size_of::<epoll_event>()];

const DATA: usize = std::mem::offset_of!(epoll_event, u64);

pub(crate) fn encode(epoll_event { events, u64: data }: epoll_event) -> Bytes {
    let mut bytes = Bytes::default();
    bytes[..size_of_val(&events)].copy_from_slice(&events.to_ne_bytes());
    bytes[DATA..].copy_from_slice(&data.to_ne_bytes());
    bytes
}

pub(crate) fn decode(bytes: Bytes) -> epoll_event {
    epoll_event {
        events: u32::from_ne_bytes(std::array::from_fn(|index| bytes[index])),
        u64: u64::from_ne_bytes(std::array::from_fn(|index| bytes[DATA + index])),
    }
}
