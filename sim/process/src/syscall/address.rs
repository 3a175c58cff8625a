//! Socket addresses in a program's memory.

use std::net::{Ipv4Addr, Ipv6Addr, SocketAddr};

use holdover_engine::world::syscall::Address;
use nix::errno::Errno;

use crate::tracee::Memory;

pub(super) fn read(memory: Memory, address: u64, length: u64) -> nix::Result<Address> {
    let [family, port] = memory.read::<[u16; 2]>(address)?;
    let ip = match (i32::from(family), length as u32) {
        (libc::AF_INET, 16..) => Ipv4Addr::from(memory.read::<[u8; 4]>(address + 4)?).into(),
        (libc::AF_INET6, 24..) => Ipv6Addr::from(memory.read::<[u8; 16]>(address + 8)?).into(),
        (libc::AF_INET | libc::AF_INET6, _) => return Err(Errno::EINVAL),
        _ => return Err(Errno::EAFNOSUPPORT),
    };
    Ok(Address::Network(SocketAddr::new(ip, u16::from_be(port))))
}

/// Fills an optional address parameter and its length.
pub(super) fn write(
    memory: Memory,
    value: Option<&Address>,
    address: u64,
    length_address: u64,
) -> nix::Result<()> {
    if address == 0 {
        return Ok(());
    }
    let value = value.filter(|value| matches!(value, Address::Network(_)));
    let bytes = value.map_or_default(Address::to_sockaddr);
    let room = memory.read::<u32>(length_address)? as usize;
    memory.write_array(address, &bytes[..room.min(bytes.len())])?;
    memory.write(length_address, bytes.len() as u32)
}
