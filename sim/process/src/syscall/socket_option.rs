//! Options and `ioctl` requests of simulated sockets.

use std::net::IpAddr;
use std::time::Duration;

use holdover_engine::world::syscall as simulated;
use libc::{IPPROTO_IP, IPPROTO_IPV6, IPPROTO_TCP, SOL_SOCKET};
use nix::errno::Errno;

use super::call::{Call, Kind, Outcome, SUCCESS, Step};
use super::{interface, socket};
use crate::machine::engine::ask_recorded;

pub(super) fn handle(call: &mut Call<'_>) -> Option<Outcome> {
    let operation = match call.number {
        libc::SYS_setsockopt => set,
        libc::SYS_getsockopt => get,
        libc::SYS_ioctl => control,
        _ => return None,
    };
    Some(call.descriptor(call.arguments[0]).and_then(|descriptor| match descriptor.kind {
        Kind::Socket { socket, .. } => {
            operation(call, socket).inspect(|_| socket::mirror(call, &descriptor))
        }
        _ => Ok(Step::Pass),
    }))
}

fn set(call: &mut Call<'_>, socket: i32) -> Outcome {
    let ([_, level, name, address, length, _], memory) = (call.arguments, call.memory);
    let (level, name) = (level as i32, name as i32);
    let set_member = |group: IpAddr, is_member| {
        ask_recorded(call.kernel, move || simulated::set_member(socket, group, is_member))
    };
    match (level, name) {
        // The stand-in stores these.
        (SOL_SOCKET, libc::SO_RCVTIMEO | libc::SO_SNDTIMEO) => return Ok(Step::Pass),
        (SOL_SOCKET, libc::SO_LINGER) => {
            let [is_on, seconds] = memory.read::<[u32; 2]>(address)?;
            ask_recorded(call.kernel, move || {
                simulated::set_linger(
                    socket,
                    (is_on != 0).then(|| Duration::from_secs(seconds.into())),
                )
            })?;
        }
        (IPPROTO_IP, libc::IP_ADD_MEMBERSHIP | libc::IP_DROP_MEMBERSHIP) => {
            set_member(memory.read::<[u8; 4]>(address)?.into(), name == libc::IP_ADD_MEMBERSHIP)?;
        }
        (IPPROTO_IPV6, libc::IPV6_ADD_MEMBERSHIP | libc::IPV6_DROP_MEMBERSHIP) => {
            set_member(
                memory.read::<[u8; 16]>(address)?.into(),
                name == libc::IPV6_ADD_MEMBERSHIP,
            )?;
        }
        _ => {
            let value = match length as u32 {
                4.. => memory.read(address)?,
                1.. if level == IPPROTO_IP => memory.read::<u8>(address)?.into(),
                _ => return Err(Errno::EINVAL),
            };
            ask_recorded(call.kernel, move || simulated::set_option(socket, level, name, value))?;
        }
    }
    SUCCESS
}

fn get(call: &mut Call<'_>, socket: i32) -> Outcome {
    let ([_, level, name, address, length_address, _], kernel) = (call.arguments, call.kernel);
    let values = match (level as i32, name as i32) {
        (SOL_SOCKET, libc::SO_RCVTIMEO | libc::SO_SNDTIMEO) => return Ok(Step::Pass),
        (IPPROTO_TCP, libc::TCP_INFO | libc::TCP_CONGESTION) => return Err(Errno::ENOPROTOOPT),
        (SOL_SOCKET, libc::SO_LINGER) => ask_recorded(kernel, move || simulated::linger(socket))?
            .map_or(vec![0, 0], |linger| vec![1, linger.as_secs() as i32]),
        (level, name) => {
            vec![ask_recorded(kernel, move || simulated::option(socket, level, name))?]
        }
    };
    let room = call.memory.read::<u32>(length_address)? as usize;
    let bytes: Vec<u8> = values.iter().flat_map(|value| value.to_ne_bytes()).take(room).collect();
    call.memory.write_array(address, &bytes)?;
    call.memory.write(length_address, bytes.len() as u32).and(SUCCESS)
}

fn control(call: &mut Call<'_>, socket: i32) -> Outcome {
    let [_, request, address, ..] = call.arguments;
    match u64::from(request as u32) {
        libc::FIONREAD => call
            .memory
            .write(
                address,
                ask_recorded(call.kernel, move || simulated::readable_bytes(socket))? as u32,
            )
            .and(SUCCESS),
        libc::TIOCOUTQ => call.memory.write(address, 0_u32).and(SUCCESS),
        libc::SIOCGIFCONF => interface::configure(call).map(|_| Step::Pass),
        request @ (libc::SIOCGIFADDR | libc::SIOCGIFNETMASK | libc::SIOCGIFBRDADDR) => {
            interface::query(call, request, address)
        }
        _ => Ok(Step::Pass),
    }
}
