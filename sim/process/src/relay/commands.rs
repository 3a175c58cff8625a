//! Keeps a command's output from starting a workflow command of GitHub Actions.
//!
//! The runner obeys a line that starts with `::` after any white space, or that has `##[` anywhere. A carriage
//! return also ends a line. Output arrives in arbitrary pieces and may be a prompt, so no byte is held back: a
//! backslash is inserted before the byte that would complete either sequence.

use std::os::fd::BorrowedFd;

use nix::sys::stat::fstat;

pub(super) struct CommandGuard {
    /// The colons with which the line starts. `None` once it has had other text.
    leading_colons: Option<u8>,
    /// The number of `#` that have just passed.
    hashes: u8,
}

impl CommandGuard {
    /// A guard for an output that a runner may read. A file keeps the exact bytes.
    pub(super) fn for_target(target: BorrowedFd<'_>) -> Option<Self> {
        let is_in_actions = std::env::var_os("GITHUB_ACTIONS").is_some_and(|value| value == "true");
        let is_file =
            fstat(target).is_ok_and(|status| status.st_mode & libc::S_IFMT == libc::S_IFREG);
        (is_in_actions && !is_file).then(Self::new)
    }

    fn new() -> Self {
        Self { leading_colons: Some(0), hashes: 0 }
    }

    pub(super) fn escape(&mut self, bytes: &[u8]) -> Vec<u8> {
        let mut escaped = Vec::with_capacity(bytes.len());
        for &byte in bytes {
            if byte == b':' && self.leading_colons == Some(1) || byte == b'[' && self.hashes >= 2 {
                escaped.push(b'\\');
            }
            escaped.push(byte);
            self.hashes = if byte == b'#' { self.hashes.saturating_add(1) } else { 0 };
            self.leading_colons = match (byte, self.leading_colons) {
                (b'\n' | b'\r', _) => Some(0),
                (b':', Some(0)) => Some(1),
                // Any byte beyond ASCII may be a part of one of Unicode's spaces.
                (_, Some(0)) if !byte.is_ascii_graphic() => Some(0),
                _ => None,
            };
        }
        escaped
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_command_passes_however_the_output_is_split() {
        let output = "::a::\n \u{a0}::b::\r::c::\nstd::io ###[d]\n: :".as_bytes();
        let expected = ":\\:a::\n \u{a0}:\\:b::\r:\\:c::\nstd::io ###\\[d]\n: :".as_bytes();
        for length in [1, 2, 3, output.len()] {
            let mut guard = CommandGuard::new();
            let escaped: Vec<_> =
                output.chunks(length).flat_map(|piece| guard.escape(piece)).collect();
            assert_eq!(escaped, expected);
        }
    }
}
