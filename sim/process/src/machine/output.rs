//! Splits a program's standard output and standard error into lines.

use std::os::fd::OwnedFd;

use nix::sys::stat::{FileStat, fstat};

pub(crate) struct Output {
    /// The device and inode of each stream's pipe.
    pipes: [(u64, u64); 2],
    pub(crate) unfinished: [Vec<u8>; 2],
    /// Complete lines that the host has not taken yet, each with the index of its stream.
    pub(crate) lines: Vec<(usize, Vec<u8>)>,
    pub(crate) total_bytes: u64,
}

impl Output {
    pub(crate) fn new([stdout, stderr]: &[OwnedFd; 2]) -> nix::Result<Self> {
        let pipes = [fstat(stdout)?, fstat(stderr)?].map(|pipe| (pipe.st_dev, pipe.st_ino));
        Ok(Self { pipes, unfinished: Default::default(), lines: Vec::new(), total_bytes: 0 })
    }

    pub(crate) fn stream_of(&self, file: &FileStat) -> Option<usize> {
        self.pipes.iter().position(|pipe| *pipe == (file.st_dev, file.st_ino))
    }

    pub(crate) fn write(&mut self, stream: usize, bytes: &[u8]) {
        self.total_bytes += bytes.len() as u64;
        for piece in bytes.split_inclusive(|byte| *byte == b'\n') {
            let line = &mut self.unfinished[stream];
            line.extend(piece);
            if line.pop_if(|byte| *byte == b'\n').is_some() {
                self.lines.push((stream, std::mem::take(line)));
            }
        }
    }

    /// Completes the last lines of a program that has ended.
    pub(crate) fn finish(&mut self) {
        let rests = std::mem::take(&mut self.unfinished).into_iter().enumerate();
        self.lines.extend(rests.filter(|(_, rest)| !rest.is_empty()));
    }
}
