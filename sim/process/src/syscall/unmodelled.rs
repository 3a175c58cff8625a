//! Calls that succeed here although Linux could treat them in another way. A sweep's verdict names them.

use holdover_engine::world::guest::Unmodelled;

use crate::arch::legacy;

/// The feature that a call uses, if the simulation lacks some of its behavior.
pub(crate) fn feature(number: i64, arguments: [u64; 6]) -> Option<Unmodelled> {
    let int = |index: usize| i32::try_from(arguments[index] & 0x7fff_ffff).unwrap_or(0);
    let open_flags = match number {
        legacy::SYS_open => int(1),
        libc::SYS_openat => int(2),
        _ => 0,
    };
    let (feature, consequence) = match (number, int(1), int(2)) {
        _ if open_flags & libc::O_DIRECT != 0 => ("O_DIRECT", "its alignment is not enforced"),
        // With `O_EXCL`, the file can never be linked.
        _ if open_flags & (libc::O_TMPFILE | libc::O_EXCL) == libc::O_TMPFILE => {
            ("O_TMPFILE", "such a file counts as synced once it is linked")
        }
        (libc::SYS_msync, _, flags) if flags & libc::MS_SYNC != 0 => {
            ("a mapped file", "a power loss keeps only some combinations of its unsynced writes")
        }
        (libc::SYS_ioctl, ..) if arguments[1] == libc::TIOCOUTQ => {
            ("SIOCOUTQ", "that never reports unsent bytes")
        }
        (libc::SYS_setsockopt, libc::SOL_SOCKET, libc::SO_RCVLOWAT) => {
            ("SO_RCVLOWAT", "that never delays a read")
        }
        (libc::SYS_setsockopt, libc::IPPROTO_TCP, libc::TCP_CORK) => {
            ("TCP_CORK", "that never holds data back")
        }
        _ => return None,
    };
    Some(Unmodelled { feature, consequence })
}
