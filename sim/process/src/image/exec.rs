//! The `execve` that started a process's current program.
//!
//! Repeating it gives a restored process the same executable, command line and address space layout.

use std::fs;
use std::os::unix::ffi::OsStringExt as _;

use nix::errno::Errno;

use super::batch::SYS_END_OF_BATCH;
use crate::machine::clock;
use crate::tracee::{Memory, Resume, Stop, Tracee};

pub(crate) struct Exec {
    directory: Vec<u8>,
    path: Vec<u8>,
    /// The arguments and the environment.
    lists: [Vec<Vec<u8>>; 2],
}

impl Exec {
    /// Reads the call at which the thread has stopped.
    pub(crate) fn read(tracee: &Tracee) -> Option<Self> {
        let ([path, arguments, environment, ..], memory) = (tracee.arguments(), tracee.memory());
        let directory = fs::read_link(format!("/proc/{}/cwd", tracee.id)).ok()?;
        Some(Self {
            directory: directory.into_os_string().into_vec(),
            path: memory.read_string(path, usize::MAX).ok()?,
            lists: [read_list(memory, arguments).ok()?, read_list(memory, environment).ok()?],
        })
    }

    /// Makes a new process execute this instead of its own program.
    pub(super) fn repeat(&self, tracee: &mut Tracee) -> nix::Result<()> {
        while tracee.advance(Resume::Freely)? != Stop::Trap || {
            tracee.begin_call()?;
            ![libc::SYS_execve, SYS_END_OF_BATCH].contains(&tracee.number())
        } {}
        let strings =
            || [&self.directory, &self.path].into_iter().chain(self.lists.iter().flatten());
        let length: usize = strings().map(|string| string.len() + 1 + 2 * size_of::<u64>()).sum();
        let protection = (libc::PROT_READ | libc::PROT_WRITE) as u64;
        let flags = (libc::MAP_PRIVATE | libc::MAP_ANONYMOUS) as u64;
        let start = tracee.execute(libc::SYS_mmap, &[0, length as u64, protection, flags, 0, 0])?;

        let mut block = Vec::new();
        let mut append = |bytes: &[u8]| {
            let address = start + block.len() as u64;
            block.extend(bytes);
            block.push(0);
            address
        };
        let (directory, path) = (append(&self.directory), append(&self.path));
        let [arguments, environment] = self.lists.each_ref().map(|list| {
            let pointers = list.iter().map(|string| append(string)).chain([0]);
            let pointers: Vec<_> = pointers.flat_map(u64::to_ne_bytes).collect();
            append(&pointers)
        });
        tracee.memory().write_array(start, &block)?;
        tracee.execute(libc::SYS_chdir, &[directory])?;
        tracee.execute(libc::SYS_execve, &[path, arguments, environment])?;
        tracee.enter_program()?;
        let mut entries = tracee.auxiliary_vector()?.into_iter().map(|(_, entry)| entry);
        let [_, vdso] =
            entries.find(|[key, _]| *key == libc::AT_SYSINFO_EHDR).ok_or(Errno::ENOSYS)?;
        clock::install_in_program(tracee, vdso)
    }
}

fn read_list(memory: Memory, address: u64) -> nix::Result<Vec<Vec<u8>>> {
    let mut strings = Vec::new();
    for address in (address..).step_by(size_of::<u64>()) {
        match memory.read(address)? {
            0 => break,
            string => strings.push(memory.read_string(string, usize::MAX)?),
        }
    }
    Ok(strings)
}
