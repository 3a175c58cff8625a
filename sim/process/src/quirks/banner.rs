//! Hides the line that the Antithesis SDK for Python prints because holdover has set its output variable.
//!
//! Natively the import is silent, so a parent or an MCP client would not expect that line. It remains
//! in the host's own output, where it does no harm.
//!
//! Tested with `antithesis` 0.4.

use crate::syscall::Call;
use crate::tracee::Buffers;

/// `print` adds a second line break, which is a write of its own if the stream is unbuffered.
const BANNER: &[u8] = b"Assertion output will be sent to: \"/dev/stderr\"\n";

/// The number of leading bytes that are discarded, if any, of a write that another program may read.
pub(crate) fn skip(call: &mut Call<'_>, buffers: &Buffers) -> Option<u64> {
    if call.number != libc::SYS_write || call.arguments[0] != 1 {
        return None;
    }
    let start = call.memory.gather(buffers, BANNER.len() + 1).ok()?;
    let (banners, thread) = (&mut call.machine.output.unfinished.banners, call.thread.visible_id);
    if banners.remove(&thread) && start.starts_with(b"\n") {
        return Some(1);
    }
    match start.strip_prefix(BANNER)? {
        b"" => _ = banners.insert(thread),
        b"\n" => {}
        _ => return None,
    }
    Some(start.len() as u64)
}
