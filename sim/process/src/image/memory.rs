//! A process's address space: its mappings, and the pages that differ from their files.
//!
//! A forked process inherits its parent's memory again, so its image has only the pages that differ.

use std::fs::File;
use std::ops::Range;
use std::os::unix::fs::FileExt as _;
use std::path::Path;

use super::batch::Batch;
use super::files::{DELETED, FilesImage};
use super::obstacle::{Obstacle, refuse};
use super::pages::Pages;
use crate::arch;
use crate::machine::clock::supervisor_pages;
use crate::sandbox::path_of;
use crate::tracee::{Mapping, Tracee, detailed_mappings, mappings, pages_in_use};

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
    /// The stack and the inherited mappings, in ascending order. They also stay.
    kept: Vec<Range<u64>>,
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
    mapping.path.starts_with("[v") || mapping.addresses == supervisor_pages()
}

/// What a page holds in a restored process before the saved pages are written.
#[derive(Clone, Copy)]
enum Initial<'a> {
    File,
    Zeros,
    Inherited(&'a Tracee),
}

/// Whether a fork of the process that has `original` gets this mapping too.
fn inherits(mapping: &Mapping, original: &Mapping) -> bool {
    let is_plain = |one: &Mapping| {
        !one.path.starts_with('/')
            && !is_stack(one)
            && one.protection == READ_WRITE
            && ADVICE.iter().all(|(flag, _)| !one.has_flag(flag))
    };
    original.addresses.start <= mapping.addresses.start
        && mapping.addresses.end <= original.addresses.end
        && is_plain(mapping)
        && is_plain(original)
        && mapping.has_flag("nr") == original.has_flag("nr")
}

/// The start and length of each part of `whole` that is not in `holes`, which must be ascending.
fn outside(whole: &Range<u64>, holes: &[Range<u64>]) -> Vec<[u64; 2]> {
    let (mut parts, mut start) = (Vec::new(), whole.start);
    for hole in holes.iter().filter(|hole| hole.start < whole.end && whole.start < hole.end) {
        parts.push([start, hole.start.saturating_sub(start)]);
        start = hole.end;
    }
    parts.push([start, whole.end.saturating_sub(start)]);
    parts.retain(|[_, length]| *length > 0);
    parts
}

/// The path and the flags with which a restore opens the file of a mapping.
fn source<'a>(
    mapping: &'a Mapping,
    files: &mut FilesImage,
    mapped: &[File],
) -> Result<(&'a Path, i32), Obstacle> {
    let may_write = mapping.is_shared && mapping.has_flag("mw");
    let flags = if may_write { libc::O_RDWR } else { libc::O_RDONLY };
    let name = Path::new(&mapping.path);
    let Some(former) = mapping.path.strip_suffix(DELETED).map(Path::new) else {
        return Ok((name, flags));
    };
    let named = mapped.iter().filter(|file| path_of(file).is_ok_and(|path| path == name));
    let added =
        named.map(|file| files.add_unlinked(former, file)).collect::<Result<Vec<()>, _>>()?;
    if added.is_empty() || !mapping.is_shared {
        return refuse(format!("it maps `{}`", mapping.path));
    }
    Ok((former, flags))
}

impl MemoryImage {
    /// `parent` is the process whose memory a restored one inherits.
    pub(super) fn capture(
        tracee: &Tracee,
        parent: Option<&Tracee>,
        (files, mapped): (&mut FilesImage, &[File]),
        bytes_max: u64,
    ) -> Result<Self, Obstacle> {
        let (fixed, own): (Vec<_>, Vec<_>) =
            detailed_mappings(tracee.id).into_iter().partition(is_fixed);
        let originals = parent.map_or_default(|parent| detailed_mappings(parent.id));
        let (mut map, mut protect) = (Batch::default(), Batch::default());
        let (mut in_use, mut kept, mut open) = (Vec::new(), Vec::new(), None);
        for mapping in &own {
            check(mapping)?;
            let runs_in = |one: &Tracee| pages_in_use(one.id, &mapping.addresses);
            let runs = if mapping.has_private_pages { runs_in(tracee)? } else { Vec::new() };
            let mut initial = Initial::Zeros;
            if mapping.path.starts_with('/') {
                initial = Initial::File;
                let (path, flags) = source(mapping, files, mapped)?;
                if open != Some((path, flags)) {
                    if open.replace((path, flags)).is_some() {
                        map.push(libc::SYS_close, &[0]);
                    }
                    map.push_open(path, flags);
                }
            }
            let parent = parent.filter(|_| originals.iter().any(|one| inherits(mapping, one)));
            if let Some(parent) = parent {
                initial = Initial::Inherited(parent);
                for [start, length] in runs_in(parent)?.iter().flat_map(|run| outside(run, &runs)) {
                    map.push(libc::SYS_madvise, &[start, length, libc::MADV_DONTNEED as u64]);
                }
            } else {
                recreate(mapping, &mut map, &mut protect);
            }
            kept.extend((parent.is_some() || is_stack(mapping)).then(|| mapping.addresses.clone()));
            in_use.extend(runs.into_iter().map(|run| (run, initial)));
        }
        if open.is_some() {
            map.push(libc::SYS_close, &[0]);
        }

        let size_bytes: u64 = in_use.iter().map(|(run, _)| run.end - run.start).sum();
        if size_bytes > bytes_max {
            return refuse(format!("its {} MiB exceed the limit for images", size_bytes >> 20));
        }
        let (extents, pages) = save_pages(tracee, &in_use, size_bytes)?;
        let fixed = fixed.into_iter().map(|mapping| mapping.addresses).collect();
        Ok(Self { fixed, kept, map, extents, pages, protect })
    }

    pub(super) fn size_bytes(&self) -> u64 {
        self.pages.bytes().len() as u64
    }

    /// Replaces the memory of a process that has just been forked or has executed the same program.
    /// Descriptor 0 must be free.
    pub(super) fn restore(&self, tracee: &mut Tracee) -> Result<(), Obstacle> {
        let (fixed, loaded): (Vec<_>, Vec<_>) = mappings(tracee.id).into_iter().partition(is_fixed);
        if !fixed.iter().map(|mapping| &mapping.addresses).eq(&self.fixed) {
            return refuse("its address space has a different layout in each start");
        }
        let mut unmap = Batch::default();
        for adjacent in loaded.chunk_by(|one, next| one.addresses.end == next.addresses.start) {
            let whole = adjacent[0].addresses.start..adjacent[adjacent.len() - 1].addresses.end;
            for part in outside(&whole, &self.kept) {
                unmap.push(libc::SYS_munmap, &part);
            }
        }
        unmap.run(tracee)?;
        self.map.run(tracee)?;
        tracee.memory().write_extents(&self.extents, self.pages.bytes())?;
        self.protect.run(tracee).map(drop)
    }
}

/// Copies runs of pages, apart from those that still have their initial contents.
fn save_pages(
    tracee: &Tracee,
    runs: &[(Range<u64>, Initial<'_>)],
    size_bytes: u64,
) -> Result<(Vec<Range<u64>>, Pages), Obstacle> {
    let page_bytes = arch::page_bytes() as usize;
    let zeros = vec![0; page_bytes];
    // Unlike `process_vm_readv`, this file also reads pages without permissions.
    let memory = File::open(format!("/proc/{}/mem", tracee.id))?;
    let (mut pages, mut original) = (Pages::zeroed(size_bytes as usize)?, zeros.clone());
    let (bytes, mut saved_bytes, mut extents) = (pages.bytes_mut(), 0, Vec::<Range<u64>>::new());
    for (run, initial) in runs {
        let copy = saved_bytes..saved_bytes + (run.end - run.start) as usize;
        if tracee.memory().read_into(run.start, &mut bytes[copy.clone()]).is_err() {
            memory.read_exact_at(&mut bytes[copy.clone()], run.start)?;
        }
        for (address, offset) in run.clone().step_by(page_bytes).zip(copy.step_by(page_bytes)) {
            let page = &bytes[offset..offset + page_bytes];
            let is_initial = match initial {
                Initial::File => false,
                Initial::Zeros => page == zeros,
                Initial::Inherited(parent) => {
                    parent.memory().read_into(address, &mut original)?;
                    page == original
                }
            };
            if is_initial {
                continue;
            }
            if offset != saved_bytes {
                bytes.copy_within(offset..offset + page_bytes, saved_bytes);
            }
            saved_bytes += page_bytes;
            match extents.last_mut() {
                Some(extent) if extent.end == address => extent.end += page_bytes as u64,
                _ => extents.push(address..address + page_bytes as u64),
            }
        }
    }
    pages.truncate(saved_bytes);
    Ok((extents, pages))
}

fn check(mapping: &Mapping) -> Result<(), Obstacle> {
    if mapping.is_shared && !mapping.path.starts_with('/') {
        return refuse("it has shared memory");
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
        map.push(libc::SYS_madvise, &[start, length, libc::MADV_DONTNEED as u64]);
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
