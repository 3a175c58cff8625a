//! An executable or a shared library: its call frames, symbols and debug information.

use std::borrow::Cow;
use std::ops::Range;
use std::os::unix::fs::MetadataExt as _;
use std::path::Path;

use addr2line::{Loader, demangle_auto};
use object::read::elf::ElfFile64;
use object::{
    Endianness, Object as _, ObjectSegment as _, ObjectSymbol as _, ReadCache, SymbolKind,
};

use super::call_frames::CallFrames;
use super::files;
use crate::sandbox::View;

pub(super) struct Binary {
    /// The offsets of each segment in the file, and its first address.
    segments: Vec<(Range<u64>, u64)>,
    pub(super) call_frames: Vec<CallFrames>,
    /// The addresses and the mangled name of each function, in order. Aliases are neighbors.
    functions: Vec<(Range<u64>, String)>,
    debug_info: Option<Loader>,
    pub(super) language: Language,
    pub(super) modified_s: i64,
}

/// The language of the `main` function, as far as it affects the choice of frames.
pub(super) enum Language {
    /// With the names of the crates that have a function `main`.
    Rust(Vec<String>),
    Go {
        /// The directory of the standard library. It is empty after `-trimpath`.
        root: String,
        /// The address of the slice of all goroutines.
        goroutines: Option<u64>,
    },
    Other,
}

/// A call, which may have been inlined.
pub(super) struct Call {
    pub(super) function: String,
    /// The source file and the line.
    pub(super) place: Option<(String, u32)>,
}

impl Binary {
    pub(super) fn read(view: &View, path: &Path) -> Option<Self> {
        let data = files::open(view, path)?;
        let (modified_s, data) = (data.metadata().ok()?.mtime(), ReadCache::new(data));
        let file = ElfFile64::<Endianness, _>::parse(&data).ok()?;
        let segments = file.segments().map(|segment| {
            let (offset, length) = segment.file_range();
            (offset..offset.saturating_add(length), segment.address())
        });
        // Exported symbols would make the programs of a distribution look like the user's.
        let (mut functions, mut goroutines) = (Vec::new(), None);
        for symbol in file.symbols().filter(|symbol| symbol.size() > 0) {
            let (Ok(name), start) = (symbol.name(), symbol.address()) else { continue };
            if symbol.kind() == SymbolKind::Text {
                functions.push((start..start.saturating_add(symbol.size()), name.to_owned()));
            } else if name == "runtime.allgs" {
                goroutines = Some(start);
            }
        }
        functions.sort_by_key(|(addresses, _)| addresses.start);
        let load = || Loader::new(view.entry(path).ok()?).ok();
        let mut binary = Self {
            segments: segments.collect(),
            call_frames: [false, true]
                .iter()
                .filter_map(|it| CallFrames::read(&file, *it))
                .collect(),
            functions,
            debug_info: file.section_by_name(".debug_info").and_then(|_| load()),
            language: Language::Other,
            modified_s,
        };
        binary.language = binary.detect_language(goroutines);
        Some(binary)
    }

    fn detect_language(&self, goroutines: Option<u64>) -> Language {
        if let Some((main, _)) = self.functions.iter().find(|(_, name)| name == "runtime.main") {
            let file = self.calls(main.start).pop().and_then(|call| call.place);
            let root = file.as_ref().and_then(|(file, _)| file.strip_suffix("runtime/proc.go"));
            let root = root.unwrap_or_default().trim_start_matches("./").into();
            return Language::Go { root, goroutines };
        }
        let names = || self.functions.iter().map(|(_, name)| name);
        if !names().any(|name| name.contains("rust_begin_unwind")) {
            return Language::Other;
        }
        let mains = names().filter(|name| name.contains("4main")).filter_map(|name| {
            let name = demangle_auto(Cow::from(name), None);
            name.strip_suffix("::main").filter(|rest| !rest.contains("::")).map(String::from)
        });
        Language::Rust(mains.collect())
    }

    pub(super) fn has_debug_info(&self) -> bool {
        self.debug_info.is_some()
    }

    /// The address that the file gives to its byte at `offset`.
    pub(super) fn address_of(&self, offset: u64) -> Option<u64> {
        let (offsets, address) = self.segments.iter().find(|(it, _)| it.contains(&offset))?;
        address.checked_add(offset - offsets.start)
    }

    /// The calls at an address, innermost first.
    pub(super) fn calls(&self, address: u64) -> Vec<Call> {
        let mut calls = Vec::new();
        let mut frames = self.debug_info.as_ref().and_then(|info| info.find_frames(address).ok());
        while let Some(frame) = frames.as_mut().and_then(|frames| frames.next().ok()?) {
            let function = frame.function.and_then(|name| Some(name.demangle().ok()?.into_owned()));
            let place = frame.location.and_then(|it| Some((it.file?.to_owned(), it.line?)));
            calls.extend(
                function.or_else(|| self.symbol(address)).map(|function| Call { function, place }),
            );
        }
        match (calls.last_mut(), self.symbol(address)) {
            (None, Some(function)) => calls.push(Call { function, place: None }),
            // With line tables only, rustc leaves out the modules of a function.
            (Some(outermost), Some(symbol))
                if is_bare(&outermost.function) && !is_bare(&symbol) =>
            {
                outermost.function = symbol;
            }
            _ => {}
        }
        calls
    }

    fn symbol(&self, address: u64) -> Option<String> {
        let end = self.functions.partition_point(|(addresses, _)| addresses.start <= address);
        let aliases =
            self.functions[..end].iter().rev().take_while(|(it, _)| it.contains(&address));
        // A reserved alias marks a function of a statically linked libc.
        let (_, name) = aliases.max_by_key(|(_, name)| name.starts_with('_'))?;
        Some(demangle_auto(Cow::from(name), None).into_owned())
    }
}

/// Whether a function's name has no module or namespace.
fn is_bare(function: &str) -> bool {
    function.split('<').next().is_some_and(|name| !name.is_empty() && !name.contains("::"))
}
