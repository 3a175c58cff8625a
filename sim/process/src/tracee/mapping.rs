//! The memory mappings of a traced process, and the pages in them.

use std::fs::{self, File};
use std::io;
use std::ops::Range;
use std::os::unix::fs::FileExt as _;

use nix::unistd::Pid;

use crate::arch;

/// An entry of `/proc/ID/maps`.
pub(crate) struct Mapping {
    pub(crate) addresses: Range<u64>,
    pub(crate) protection: i32,
    pub(crate) is_shared: bool,
    pub(crate) offset: u64,
    /// The device and inode.
    pub(crate) object: (String, u64),
    pub(crate) path: String,
    /// Whether it has pages that belong to no file. Only [`detailed_mappings`] sets this.
    pub(crate) has_private_pages: bool,
    flags: String,
}

impl Mapping {
    fn parse(line: &str) -> Option<Self> {
        let hex = |text| u64::from_str_radix(text, 16).ok();
        let mut fields = line.splitn(6, ' ');
        let (start, end) = fields.next()?.split_once('-')?;
        let permissions = fields.next()?;
        let bits = [('r', libc::PROT_READ), ('w', libc::PROT_WRITE), ('x', libc::PROT_EXEC)];
        let granted = bits.iter().filter(|(letter, _)| permissions.contains(*letter));
        Some(Self {
            addresses: hex(start)?..hex(end)?,
            protection: granted.map(|(_, bit)| bit).sum(),
            is_shared: permissions.ends_with('s'),
            offset: hex(fields.next()?)?,
            object: (fields.next()?.into(), fields.next()?.parse().ok()?),
            path: fields.next().unwrap_or_default().trim_start().into(),
            has_private_pages: false,
            flags: String::new(),
        })
    }

    /// Whether it has one of the `VmFlags` of `proc_pid_smaps(5)`. Only [`detailed_mappings`] reads them.
    pub(crate) fn has_flag(&self, flag: &str) -> bool {
        self.flags.split(' ').any(|own| own == flag)
    }
}

pub(crate) fn mappings(thread: Pid) -> Vec<Mapping> {
    read(thread, "maps")
}

/// Like [`mappings`], but slower, because the kernel visits every page.
pub(crate) fn detailed_mappings(thread: Pid) -> Vec<Mapping> {
    read(thread, "smaps")
}

fn read(thread: Pid, file: &str) -> Vec<Mapping> {
    let bytes = fs::read(format!("/proc/{thread}/{file}")).unwrap_or_default();
    let mut all: Vec<Mapping> = Vec::new();
    for line in String::from_utf8_lossy(&bytes).lines() {
        match (line.split_once(':'), all.last_mut()) {
            (Some(("VmFlags", flags)), Some(last)) => last.flags = flags.into(),
            (Some(("Anonymous" | "Swap", size)), Some(last)) => {
                last.has_private_pages |= size.trim() != "0 kB";
            }
            _ => all.extend(Mapping::parse(line)),
        }
    }
    all
}

/// The runs of pages within `addresses` that are present or swapped out, and belong to no file or
/// shared memory.
pub(crate) fn pages_in_use(thread: Pid, addresses: &Range<u64>) -> io::Result<Vec<Range<u64>>> {
    const BATCH_PAGES: u64 = 4096;
    /// Bits of an entry's highest byte.
    const PRESENT_OR_SWAPPED: u8 = 0xc0;
    const FILE_OR_SHARED: u8 = 0x20;
    let page_map = File::open(format!("/proc/{thread}/pagemap"))?;
    let page_bytes = arch::page_bytes();
    let (start, end) = (addresses.start / page_bytes, addresses.end / page_bytes);
    let mut runs: Vec<Range<u64>> = Vec::new();
    for first in (start..end).step_by(BATCH_PAGES as usize) {
        let mut entries = vec![[0_u8; 8]; BATCH_PAGES.min(end - first) as usize];
        page_map.read_exact_at(entries.as_flattened_mut(), first * 8)?;
        for (page, [.., bits]) in (first..).zip(entries) {
            if bits & PRESENT_OR_SWAPPED == 0 || bits & FILE_OR_SHARED != 0 {
                continue;
            }
            let address = page * page_bytes;
            match runs.last_mut() {
                Some(run) if run.end == address => run.end += page_bytes,
                _ => runs.push(address..address + page_bytes),
            }
        }
    }
    Ok(runs)
}
