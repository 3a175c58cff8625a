//! Finds the processor's random instructions in an executable or a shared library.

use std::collections::BTreeMap;
use std::fs::File;
use std::os::unix::fs::FileExt as _;
use std::sync::{Mutex, PoisonError};
use std::{io, iter};

use addr2line::gimli::{BaseAddresses, EhFrame, EhFrameHdr, LittleEndian, UnwindSection};
use nix::sys::stat::FileStat;
use object::read::elf::ElfFile64;
use object::{Endianness, Object as _, ObjectSection as _, ReadCache, SectionKind};

use crate::arch::random_opcode;

/// The FIPS builds of AWS-LC and `BoringSSL` hash their own code, and abort with this message if it has changed.
/// It is stored in parts, because isolated hosts run in an executable that contains this crate.
const INTEGRITY_MESSAGE: [&str; 3] = ["FIPS", "integrity", "test"];

/// Libraries that programs unpack are new files in every run.
const CACHED_FILES_MAX: usize = 4096;

/// The inode number, size and modification time. The device differs between sandboxes.
type Revision = (u64, i64, i64, i64);

/// The offsets of the opcodes in a file. Each revision of a file is read once.
pub(super) fn cached(status: &FileStat, open: impl FnOnce() -> io::Result<File>) -> Vec<u64> {
    static CACHE: Mutex<BTreeMap<Revision, Vec<u64>>> = Mutex::new(BTreeMap::new());
    let cache = || CACHE.lock().unwrap_or_else(PoisonError::into_inner);
    let revision = (status.st_ino, status.st_size, status.st_mtime, status.st_mtime_nsec);
    if let Some(offsets) = cache().get(&revision) {
        return offsets.clone();
    }
    let Ok(file) = open() else { return Vec::new() };
    let offsets = scan(&file).unwrap_or_default();
    let mut cache = cache();
    if cache.len() == CACHED_FILES_MAX {
        cache.clear();
    }
    cache.insert(revision, offsets.clone());
    offsets
}

fn scan(source: &File) -> Option<Vec<u64>> {
    let data = ReadCache::new(source);
    let file = ElfFile64::<Endianness, _>::parse(&data).ok()?;
    let mut offsets = Vec::new();
    for section in file.sections().filter(|section| section.kind() == SectionKind::Text) {
        let code = &read_section(source, &section)?;
        let address = section.address();
        for found in matches(code, random_opcode::PATTERN) {
            let function_start = || {
                let function = function_at(&file, address.wrapping_add(found as u64))?;
                Some(function.checked_sub(address)? as usize)
            };
            if let Some(opcode) = random_opcode::confirm(code, found, function_start) {
                offsets.push(section.file_range()?.0 + opcode as u64);
            }
        }
    }
    (!offsets.is_empty() && !checks_its_code(source, &file)).then_some(offsets)
}

/// In a debug build, `ReadCache` clears its buffer byte by byte, which is slow for the megabytes of an interpreter.
fn read_section<'a>(source: &File, section: &impl object::ObjectSection<'a>) -> Option<Vec<u8>> {
    let (offset, length) = section.file_range().unwrap_or_default();
    if length > source.metadata().ok()?.len() {
        return None;
    }
    let mut bytes = vec![0; length as usize];
    source.read_exact_at(&mut bytes, offset).ok()?;
    Some(bytes)
}

fn checks_its_code<'a>(source: &File, file: &impl object::Object<'a>) -> bool {
    let constants =
        file.section_by_name(".rodata").and_then(|section| read_section(source, &section));
    let message = INTEGRITY_MESSAGE.join(" ");
    matches(&constants.unwrap_or_default(), message.as_bytes()).next().is_some()
}

/// The first address of the function that contains `address`, by the call frame information.
fn function_at<'a>(file: &impl object::Object<'a>, address: u64) -> Option<u64> {
    let (section, index) =
        (file.section_by_name(".eh_frame")?, file.section_by_name(".eh_frame_hdr"));
    let frames = EhFrame::new(section.data().ok()?, LittleEndian);
    let bases = BaseAddresses::default().set_eh_frame(section.address());
    let function = if let Some(index) = index {
        let bases = bases.set_eh_frame_hdr(index.address());
        let index = EhFrameHdr::new(index.data().ok()?, LittleEndian).parse(&bases, 8).ok()?;
        index.table()?.fde_for_address(&frames, &bases, address, EhFrame::cie_from_offset)
    } else {
        frames.fde_for_address(&bases, address, EhFrame::cie_from_offset)
    };
    Some(function.ok()?.initial_address())
}

/// The offsets of `needle`. The C library searches quickly even if this crate is not optimised.
fn matches<'a>(bytes: &'a [u8], needle: &'a [u8]) -> impl Iterator<Item = usize> + 'a {
    let find = move |from: usize| {
        let rest = &bytes[from..];
        // SAFETY: both slices are valid for reads of their lengths.
        let found = unsafe {
            libc::memmem(rest.as_ptr().cast(), rest.len(), needle.as_ptr().cast(), needle.len())
        };
        (!found.is_null()).then(|| found.addr() - bytes.as_ptr().addr())
    };
    iter::successors(find(0), move |previous| find(previous + 1))
}
