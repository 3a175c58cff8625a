//! The statics of the running executable that code can change.

use std::borrow::Cow;
use std::fs::File;

use addr2line::demangle_auto;
use object::read::elf::ElfFile64;
use object::{
    Endianness, Object as _, ObjectSection as _, ObjectSymbol as _, ReadCache, SymbolKind,
};

/// The paths of those that the chosen crates define, such as `shop::CHARGES`, in order. `None` if the executable has no
/// symbols.
#[doc(hidden)]
pub fn mutable_statics(is_chosen_crate: &dyn Fn(&str) -> bool) -> Option<Vec<String>> {
    let data = ReadCache::new(File::open("/proc/self/exe").ok()?);
    let file = ElfFile64::<Endianness, _>::parse(&data).ok()?;
    file.symbol_table()?;
    // A static without interior mutability is in a section that the loader makes read-only.
    let sections = [".data", ".bss"].map(|name| Some(file.section_by_name(name)?.index()));
    let mutable = file.symbols().filter(|symbol| {
        symbol.kind() == SymbolKind::Data
            && symbol.section_index().is_some_and(|section| sections.contains(&Some(section)))
    });
    let paths =
        mutable.filter_map(|symbol| Some(demangle_auto(Cow::from(symbol.name().ok()?), None)));
    let mut own: Vec<_> = paths
        .filter(|path| {
            let first = path.trim_start_matches('<').split("::").next().unwrap_or_default();
            // Each macro of `tracing` defines one, which its caller cannot name.
            is_chosen_crate(first) && !path.ends_with("::__CALLSITE")
        })
        .map(Cow::into_owned)
        .collect();
    own.sort();
    Some(own)
}

#[cfg(test)]
mod tests {
    use std::hint::black_box;
    use std::sync::atomic::AtomicU64;

    use super::*;

    static ZEROED: AtomicU64 = AtomicU64::new(0);
    static PRESET: AtomicU64 = AtomicU64::new(7);
    static CONSTANT: [&str; 2] = ["a", "b"];

    #[test]
    fn only_a_mutable_static_of_a_chosen_crate_is_listed() {
        black_box((&ZEROED, &PRESET, &CONSTANT));
        let mut own = mutable_statics(&|name| name == "holdover_process").unwrap();
        own.retain(|path| path.starts_with(module_path!()));
        assert_eq!(own, ["PRESET", "ZEROED"].map(|name| format!("{}::{name}", module_path!())));
        assert_eq!(mutable_statics(&|name| name == "shop").unwrap(), [""; 0]);
    }
}
