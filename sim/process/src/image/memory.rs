//! A process's address space: its mappings, and the pages that differ from their files.

use std::fs::File;
use std::ops::Range;
use std::os::unix::fs::FileExt as _;
use std::path::Path;

use super::batch::Batch;
use super::obstacle::{Obstacle, refuse};
use super::pages::Pages;
use crate::machine::clock::{PAGE_BYTES, SUPERVISOR_PAGES};
use crate::tracee::{Mapping, PageUse, Tracee, detailed_mappings, mappings, pages_in_use};

const READ_WRITE: i32 = libc::PROT_READ | libc::PROT_WRITE;

/// The flags of `/proc/ID/smaps` that `madvise` sets.
const ADVICE: [(&str, i32); 4] = [
    ("dc", libc::MADV_DONTFORK),
    ("hg", libc::MADV_HUGEPAGE),
    ("nh", libc::MADV_NOHUGEPAGE),
    ("wf", libc::MADV_WIPEONFORK),
];

pub(super) struct MemoryImage {
    /// The mappings that `execve` and the supervisor create, and that stay.
    fixed: Vec<Range<u64>>,
    /// Creates the other mappings, writable if they have saved pages.
    map: Batch,
    /// The addresses of the saved pages, which follow each other in `pages`.
    extents: Vec<Range<u64>>,
    pages: Pages,
    protect: Batch,
}

fn is_stack(mapping: &Mapping) -> bool {
    mapping.path == "[stack]"
}

/// Whether the mapping is the vDSO, one of its companions, or the supervisor's.
fn is_fixed(mapping: &Mapping) -> bool {
    mapping.path.starts_with("[v") || mapping.addresses == SUPERVISOR_PAGES
}

impl MemoryImage {
    pub(super) fn capture(tracee: &Tracee, bytes_max: u64) -> Result<Self, Obstacle> {
        let (fixed, own): (Vec<_>, Vec<_>) =
            detailed_mappings(tracee.id).into_iter().partition(is_fixed);
        let (mut map, mut protect, mut in_use) = (Batch::default(), Batch::default(), Vec::new());
        let mut open_path = None;
        for mapping in &own {
            check(mapping)?;
            if mapping.has_private_pages {
                let starts_zeroed = !mapping.path.starts_with('/') && !is_stack(mapping);
                let runs = pages_in_use(tracee.id, &mapping.addresses, PageUse::Private)?;
                in_use.extend(runs.into_iter().map(|run| (run, starts_zeroed)));
            }
            if mapping.path.starts_with('/') && open_path != Some(&mapping.path) {
                if open_path.replace(&mapping.path).is_some() {
                    map.push(libc::SYS_close, &[0]);
                }
                map.push_path(libc::SYS_open, Path::new(&mapping.path), libc::O_RDONLY as u64);
            }
            recreate(mapping, &mut map, &mut protect);
        }
        if open_path.is_some() {
            map.push(libc::SYS_close, &[0]);
        }

        let size_bytes: u64 = in_use.iter().map(|(run, _)| run.end - run.start).sum();
        if size_bytes > bytes_max {
            return refuse(format!("its {} MiB exceed the limit for images", size_bytes >> 20));
        }
        let (extents, pages) = save_pages(tracee, &in_use, size_bytes)?;
        let fixed = fixed.into_iter().map(|mapping| mapping.addresses).collect();
        Ok(Self { fixed, map, extents, pages, protect })
    }

    pub(super) fn size_bytes(&self) -> u64 {
        self.pages.bytes().len() as u64
    }

    /// Replaces the memory of a process that has just executed the same program. Descriptor 0 must
    /// be free.
    pub(super) fn restore(&self, tracee: &mut Tracee) -> Result<(), Obstacle> {
        let (fixed, loaded): (Vec<_>, Vec<_>) = mappings(tracee.id).into_iter().partition(is_fixed);
        if !fixed.iter().map(|mapping| &mapping.addresses).eq(&self.fixed) {
            return refuse("its address space has a different layout in each start");
        }
        let mut unmap = Batch::default();
        for Mapping { addresses, .. } in loaded.iter().filter(|mapping| !is_stack(mapping)) {
            unmap.push(libc::SYS_munmap, &[addresses.start, addresses.end - addresses.start]);
        }
        unmap.run(tracee)?;
        self.map.run(tracee)?;
        tracee.memory().write_extents(&self.extents, self.pages.bytes())?;
        self.protect.run(tracee).map(drop)
    }
}

/// Copies runs of pages. Each comes with whether its mapping starts zeroed, so that pages of zeros
/// can be left out.
fn save_pages(
    tracee: &Tracee,
    runs: &[(Range<u64>, bool)],
    size_bytes: u64,
) -> Result<(Vec<Range<u64>>, Pages), Obstacle> {
    const PAGE: usize = PAGE_BYTES as usize;
    // Unlike `process_vm_readv`, this file also reads pages without permissions.
    let memory = File::open(format!("/proc/{}/mem", tracee.id))?;
    let mut pages = Pages::zeroed(size_bytes as usize)?;
    let (bytes, mut saved_bytes, mut extents) = (pages.bytes_mut(), 0, Vec::<Range<u64>>::new());
    for (run, starts_zeroed) in runs {
        let copy = saved_bytes..saved_bytes + (run.end - run.start) as usize;
        if tracee.memory().read_into(run.start, &mut bytes[copy.clone()]).is_err() {
            memory.read_exact_at(&mut bytes[copy.clone()], run.start)?;
        }
        for (address, offset) in run.clone().step_by(PAGE).zip(copy.step_by(PAGE)) {
            if *starts_zeroed && bytes[offset..offset + PAGE] == [0; PAGE] {
                continue;
            }
            if offset != saved_bytes {
                bytes.copy_within(offset..offset + PAGE, saved_bytes);
            }
            saved_bytes += PAGE;
            match extents.last_mut() {
                Some(extent) if extent.end == address => extent.end += PAGE_BYTES,
                _ => extents.push(address..address + PAGE_BYTES),
            }
        }
    }
    pages.truncate(saved_bytes);
    Ok((extents, pages))
}

fn check(mapping: &Mapping) -> Result<(), Obstacle> {
    if mapping.is_shared && (mapping.has_flag("mw") || !mapping.path.starts_with('/')) {
        return refuse("it has shared memory");
    }
    if mapping.path.ends_with(" (deleted)") {
        return refuse(format!("it maps `{}`", mapping.path));
    }
    // Guard regions, huge pages from the pool, and stacks that grow.
    if mapping.has_flag("gu")
        || mapping.has_flag("ht")
        || mapping.has_flag("gd") != is_stack(mapping)
    {
        return refuse("it has a special memory mapping");
    }
    Ok(())
}

/// Adds the calls that create a mapping. Its file, if it has one, is open as descriptor 0.
fn recreate(mapping: &Mapping, map: &mut Batch, protect: &mut Batch) {
    let (start, length) =
        (mapping.addresses.start, mapping.addresses.end - mapping.addresses.start);
    let protection = if mapping.has_private_pages { READ_WRITE } else { mapping.protection };
    if is_stack(mapping) {
        // Only the process itself can grow its stack. This call writes zeros.
        map.push(libc::SYS_rt_sigpending, &[start, size_of::<u64>() as u64]);
    } else {
        let is_file = mapping.path.starts_with('/');
        let flags = libc::MAP_FIXED_NOREPLACE
            | if mapping.is_shared { libc::MAP_SHARED } else { libc::MAP_PRIVATE }
            | if is_file { 0 } else { libc::MAP_ANONYMOUS }
            | if mapping.has_flag("nr") { libc::MAP_NORESERVE } else { 0 };
        let offset = if is_file { mapping.offset } else { 0 };
        map.push(libc::SYS_mmap, &[start, length, protection as u64, flags as u64, 0, offset]);
    }
    if protection != mapping.protection {
        protect.push(libc::SYS_mprotect, &[start, length, mapping.protection as u64]);
    }
    for (_, advice) in ADVICE.iter().filter(|(flag, _)| mapping.has_flag(flag)) {
        protect.push(libc::SYS_madvise, &[start, length, *advice as u64]);
    }
}
