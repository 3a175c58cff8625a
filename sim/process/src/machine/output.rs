//! Splits a program's standard output and standard error into lines.

use std::collections::{BTreeMap, BTreeSet};
use std::os::fd::OwnedFd;

use nix::sys::stat::{FileStat, fstat};

/// The start of every message of an Antithesis SDK.
pub(crate) const SDK_MESSAGE: &[u8] = b"{\"antithesis_";

pub(crate) struct Output {
    /// The device and inode of each stream's pipe.
    pipes: [(u64, u64); 2],
    pub(crate) unfinished: Unfinished,
    /// Complete lines that the host has not taken yet, each with the index of its stream.
    pub(crate) lines: Vec<(usize, Vec<u8>)>,
    pub(crate) total_bytes: u64,
}

/// Output that later writes will complete. Threads have the ids that the program sees.
#[derive(Clone, Default)]
pub(crate) struct Unfinished {
    lines: [Vec<u8>; 2],
    /// The possible start of an SDK's message, by stream and thread. The Rust SDK writes a message in
    /// many pieces, and natively has a file to itself.
    messages: BTreeMap<(usize, i32), Vec<u8>>,
    /// The threads that have written the Python SDK's banner, but not yet the empty line after it.
    pub(crate) banners: BTreeSet<i32>,
    /// `None` until the program opens the stream for assertions.
    pub(crate) has_used_assertion_stream: Option<bool>,
}

impl Output {
    pub(crate) fn new([stdout, stderr]: &[OwnedFd; 2]) -> nix::Result<Self> {
        let pipes = [fstat(stdout)?, fstat(stderr)?].map(|pipe| (pipe.st_dev, pipe.st_ino));
        Ok(Self { pipes, unfinished: Unfinished::default(), lines: Vec::new(), total_bytes: 0 })
    }

    pub(crate) fn stream_of(&self, file: &FileStat) -> Option<usize> {
        self.pipes.iter().position(|pipe| *pipe == (file.st_dev, file.st_ino))
    }

    pub(crate) fn write(&mut self, stream: usize, thread: i32, bytes: &[u8]) {
        self.total_bytes += bytes.len() as u64;
        let mut text = self.unfinished.messages.remove(&(stream, thread)).unwrap_or_default();
        let is_continued = !text.is_empty();
        text.extend(bytes);
        let is_message = text.iter().zip(SDK_MESSAGE).all(|(own, expected)| own == expected);
        if is_message && !text.is_empty() && !bytes.contains(&b'\n') {
            self.unfinished.messages.insert((stream, thread), text);
        } else if is_message && is_continued {
            // Another thread may be in the middle of a line.
            let other = std::mem::take(&mut self.unfinished.lines[stream]);
            self.append(stream, &text);
            self.unfinished.lines[stream].splice(..0, other);
        } else {
            self.append(stream, &text);
        }
    }

    fn append(&mut self, stream: usize, bytes: &[u8]) {
        for piece in bytes.split_inclusive(|byte| *byte == b'\n') {
            let line = &mut self.unfinished.lines[stream];
            line.extend(piece);
            if line.pop_if(|byte| *byte == b'\n').is_some() {
                self.lines.push((stream, std::mem::take(line)));
            }
        }
    }

    /// Completes the last lines of a program that has ended.
    pub(crate) fn finish(&mut self) {
        let Unfinished { lines, messages, has_used_assertion_stream, .. } =
            std::mem::take(&mut self.unfinished);
        // The host has not seen a write at the exit yet.
        self.unfinished.has_used_assertion_stream = has_used_assertion_stream;
        let messages = messages.into_iter().map(|((stream, _), text)| (stream, text));
        let rests = lines.into_iter().enumerate().chain(messages);
        self.lines.extend(rests.filter(|(_, rest)| !rest.is_empty()));
    }
}
