//! The facts about a stopped process that every unwinder needs.

use std::fs;
use std::path::PathBuf;

use nix::unistd::Pid;

use crate::sandbox::View;
use crate::tracee::{Mapping, Memory, mappings};

pub(super) struct Process<'a> {
    pub(super) id: Pid,
    pub(super) memory: Memory,
    pub(super) view: &'a View,
    pub(super) mappings: Vec<Mapping>,
    pub(super) executable: PathBuf,
    pub(super) directory: PathBuf,
    pub(super) arguments: Vec<String>,
}

impl<'a> Process<'a> {
    pub(super) fn of(id: Pid, memory: Memory, view: &'a View) -> Option<Self> {
        let command = fs::read(format!("/proc/{id}/cmdline")).ok()?;
        Some(Self {
            id,
            memory,
            view,
            mappings: mappings(id),
            executable: fs::read_link(format!("/proc/{id}/exe")).ok()?,
            directory: fs::read_link(format!("/proc/{id}/cwd")).ok()?,
            arguments: String::from_utf8_lossy(&command).split('\0').map(Into::into).collect(),
        })
    }

    pub(super) fn name(&self) -> &str {
        self.executable.file_name().and_then(|name| name.to_str()).unwrap_or_default()
    }

    pub(super) fn has_library(&self, prefix: &str) -> bool {
        let mut names = self.mappings.iter().filter_map(|mapping| mapping.path.rsplit('/').next());
        names.any(|name| name.starts_with(prefix))
    }
}

/// Whether a process has asked `inotify` to report reads, and so would notice those of an unwinder.
pub(crate) fn watches_reads(process: Pid) -> bool {
    const READS: u32 = libc::IN_ACCESS | libc::IN_OPEN | libc::IN_CLOSE_NOWRITE;
    let descriptors = fs::read_dir(format!("/proc/{process}/fd")).into_iter().flatten().flatten();
    let mut instances = descriptors.filter(|entry| {
        fs::read_link(entry.path()).is_ok_and(|target| target.as_os_str() == "anon_inode:inotify")
    });
    instances.any(|entry| {
        let path = format!("/proc/{process}/fdinfo/{}", entry.file_name().display());
        let watches = fs::read_to_string(path).unwrap_or_default();
        let mut masks = watches.split_whitespace().filter_map(|word| word.strip_prefix("mask:"));
        masks.any(|mask| u32::from_str_radix(mask, 16).is_ok_and(|mask| mask & READS != 0))
    })
}
