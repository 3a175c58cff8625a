//! Resets the executable's statics in a fork of the test, as if the executable had just been loaded.
//!
//! A constructor copies `.data` before any other code of the executable runs. A fork restores that
//! copy, clears `.bss` and runs the other constructors again. Shared libraries keep their state, so
//! glibc's heap, which holds the host's closure, stays valid.

use std::ffi::{c_char, c_int};
use std::ops::Range;
use std::sync::LazyLock;
use std::sync::atomic::{AtomicPtr, Ordering};
use std::{ptr, slice};

use libc::{Elf64_Phdr, Elf64_Sym, PF_W, PT_DYNAMIC, PT_GNU_RELRO, PT_LOAD, PT_PHDR};

use crate::arch::processor::COPY_RELOCATION;

const DT_SYMTAB: usize = 6;
const DT_RELA: usize = 7;
const DT_RELASZ: usize = 8;
const DT_INIT_ARRAY: usize = 25;
const DT_INIT_ARRAYSZ: usize = 27;

/// A null-terminated array of C strings.
pub(super) type Strings = *const *const c_char;

type Constructor = unsafe extern "C" fn(c_int, Strings, Strings);

static INITIAL_DATA: AtomicPtr<u8> = AtomicPtr::new(ptr::null_mut());

// SAFETY: the section holds functions of this type. The suffix sorts it before `std`'s constructor.
#[used]
#[unsafe(link_section = ".init_array.00000")]
static SAVE: Constructor = save;

extern "C" fn save(_: c_int, _: Strings, _: Strings) {
    let Some((data, _)) = Executable::find().and_then(|executable| executable.statics()) else {
        return;
    };
    // SAFETY: `data` is mapped. Rust's global allocator is avoided because it may keep its state there.
    unsafe {
        let copy = libc::malloc(data.len()).cast::<u8>();
        if !copy.is_null() {
            copy.copy_from(data.start as *const u8, data.len());
            INITIAL_DATA.store(copy, Ordering::Relaxed);
        }
    }
}

/// The initial state of the executable.
pub(super) struct Statics {
    data: Range<usize>,
    initial_data: &'static [u8],
    zeroed: Vec<Range<usize>>,
    constructors: &'static [Constructor],
    relocated: Range<usize>,
}

impl Statics {
    /// Fails with the reason why this executable cannot be reset.
    pub(super) fn get() -> Result<&'static Self, &'static str> {
        // Boxed, or it would erase itself.
        static STATICS: LazyLock<Result<Box<Statics>, &str>> =
            LazyLock::new(|| Statics::locate().map(Box::new));
        STATICS.as_deref().map_err(|reason| *reason)
    }

    fn locate() -> Result<Self, &'static str> {
        let executable = Executable::find()
            .filter(|executable| !executable.contains(libc::malloc as *const ()))
            .ok_or("the test contains its own `malloc`; build it without `crt-static`, sanitizers and allocator features that override `malloc`")?;
        if ![save as *const (), std::process::abort as *const ()]
            .iter()
            .all(|code| executable.contains(*code))
        {
            return Err(
                "`std` or holdover is in a shared library; build the test without `prefer-dynamic`",
            );
        }
        let initial_data = INITIAL_DATA.load(Ordering::Relaxed);
        let (data, mut bss) = executable.statics().filter(|_| !initial_data.is_null()).ok_or(
            "the test's statics are not in one segment; link it with the default linker script",
        )?;
        let mut zeroed = Vec::new();
        for variable in executable.library_variables() {
            if bss.contains(&variable.start) {
                zeroed.push(bss.start..variable.start);
                bss.start = variable.end;
            }
        }
        zeroed.push(bss);
        // SAFETY: `save` copied this many bytes, and the table holds constructors.
        let (initial_data, constructors) = unsafe {
            (
                slice::from_raw_parts(initial_data, data.len()),
                executable.table(DT_INIT_ARRAY, DT_INIT_ARRAYSZ),
            )
        };
        let relocated = executable.segments(PT_GNU_RELRO).next().map_or(0..0, |(range, _)| range);
        Ok(Self { data, initial_data, zeroed, constructors, relocated })
    }

    /// The addresses of all statics.
    pub(super) fn addresses(&self) -> Range<usize> {
        self.data.start..self.zeroed.last().unwrap_or(&self.data).end
    }

    /// The addresses of the data that only the loader writes, such as the addresses of glibc's functions.
    pub(super) fn relocated(&self) -> Range<usize> {
        self.relocated.clone()
    }

    /// # Safety
    ///
    /// The process must have one thread, which must not use the global allocator or any other
    /// thread-local state that refers to statics again.
    pub(super) unsafe fn reset(&self) {
        // SAFETY: the ranges are writable, and the caller excludes other users.
        unsafe {
            (self.data.start as *mut u8).copy_from(self.initial_data.as_ptr(), self.data.len());
            for range in &self.zeroed {
                (range.start as *mut u8).write_bytes(0, range.len());
            }
        }
    }

    /// # Safety
    ///
    /// Call this once after [`reset`](Self::reset), with one argument. Both arrays must never be freed.
    pub(super) unsafe fn construct(&self, arguments: Strings, environment: Strings) {
        for constructor in self.constructors {
            // SAFETY: the loader makes the same calls in the same state.
            unsafe { constructor(1, arguments, environment) };
        }
    }
}

/// The running executable, as the loader has mapped it.
struct Executable {
    base: usize,
    headers: &'static [Elf64_Phdr],
}

impl Executable {
    fn find() -> Option<Self> {
        // SAFETY: the kernel passes the address and number of the program headers.
        let headers: &[Elf64_Phdr] = unsafe {
            slice::from_raw_parts(
                libc::getauxval(libc::AT_PHDR) as *const _,
                libc::getauxval(libc::AT_PHNUM) as usize,
            )
        };
        let own = headers.iter().find(|header| header.p_type == PT_PHDR)?;
        Some(Self { base: headers.as_ptr() as usize - own.p_vaddr as usize, headers })
    }

    fn segments(&self, kind: u32) -> impl Iterator<Item = (Range<usize>, &Elf64_Phdr)> {
        self.headers.iter().filter(move |header| header.p_type == kind).map(|header| {
            let start = self.base + header.p_vaddr as usize;
            (start..start + header.p_memsz as usize, header)
        })
    }

    fn contains(&self, address: *const ()) -> bool {
        self.segments(PT_LOAD).any(|(range, _)| range.contains(&address.addr()))
    }

    /// The addresses of the initialized and of the zeroed statics.
    fn statics(&self) -> Option<(Range<usize>, Range<usize>)> {
        let read_only_end = self.segments(PT_GNU_RELRO).next().map_or(0, |(range, _)| range.end);
        let mut writable = self
            .segments(PT_LOAD)
            .filter(|(range, header)| header.p_flags & PF_W != 0 && range.end > read_only_end);
        let (range, header) = writable.next().filter(|_| writable.next().is_none())?;
        let data_end = range.start + header.p_filesz as usize;
        Some((range.start.max(read_only_end)..data_end, data_end..range.end))
    }

    fn dynamic_value(&self, tag: usize) -> Option<usize> {
        let (range, _) = self.segments(PT_DYNAMIC).next()?;
        // SAFETY: the segment is an array of tags and values.
        let entries: &[[usize; 2]] =
            unsafe { slice::from_raw_parts(range.start as *const _, range.len() / 16) };
        entries.iter().find(|entry| entry[0] == tag).map(|entry| entry[1])
    }

    fn dynamic_address(&self, tag: usize) -> Option<usize> {
        // glibc relocates only some of the entries.
        self.dynamic_value(tag)
            .map(|value| if value < self.base { self.base + value } else { value })
    }

    /// # Safety
    ///
    /// The tags must describe an array of `T`.
    unsafe fn table<T>(&self, address_tag: usize, bytes_tag: usize) -> &'static [T] {
        self.dynamic_address(address_tag).zip(self.dynamic_value(bytes_tag)).map_or(
            &[],
            |(address, bytes)| {
                // SAFETY: the caller guarantees the type, and the executable stays mapped.
                unsafe { slice::from_raw_parts(address as *const T, bytes / size_of::<T>()) }
            },
        )
    }

    /// The variables of shared libraries, such as `stderr`, that copy relocations moved into the executable.
    fn library_variables(&self) -> Vec<Range<usize>> {
        let Some(symbols) = self.dynamic_address(DT_SYMTAB) else { return Vec::new() };
        // SAFETY: a relocation is an offset, a symbol index with a type, and an addend.
        let relocations: &[[usize; 3]] = unsafe { self.table(DT_RELA, DT_RELASZ) };
        let copies = relocations.iter().filter(|[_, info, _]| *info as u32 == COPY_RELOCATION);
        let mut variables: Vec<_> = copies
            .map(|[offset, info, _]| {
                // SAFETY: the index is within the symbol table.
                let bytes = unsafe { (*(symbols as *const Elf64_Sym).add(info >> 32)).st_size };
                self.base + offset..self.base + offset + bytes as usize
            })
            .collect();
        variables.sort_by_key(|variable| variable.start);
        variables
    }
}
