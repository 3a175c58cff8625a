//! Tells the user's native code from that of libraries and runtimes.

use std::path::{Path, PathBuf};

use super::binary::{Binary, Call, Language};
use super::files;
use super::frame::{Frame, Origin};
use super::process::Process;

/// Interpreters and servers whose native code is never the user's, even if it has symbols.
const FOREIGN_PROGRAMS: &[&str] = &[
    "bash", "beam", "bun", "dash", "deno", "dotnet", "java", "lua", "luajit", "node", "nodejs",
    "perl", "php", "postgres", "pypy", "redis", "ruby", "valkey",
];

const RUNTIME_LIBRARIES: &[&str] =
    &["ld-linux", "libc.so", "libgcc_s.", "libm.so", "libpthread.", "libstdc++."];

/// Parts of source paths.
const RUNTIME_PATHS: &[&str] = &[
    "/gcc/",
    "/glibc-",
    "/holdover-engine-",
    "/holdover-process-",
    "/include/c++/",
    "/mio-1.",
    "/nix-0.",
    "/rust/deps/",
    "/rustc/",
    "/rustlib/",
    "/sim/engine/src/",
    "/sim/process/src/",
    "/sysdeps/",
    "/tokio-1.",
];
const LIBRARY_PATHS: &[&str] = &[
    "/registry/src/",
    "/git/checkouts/",
    "/pkg/mod/",
    "/vendor/",
    "/node_modules/",
    "/usr/include/",
    "/usr/share/",
];

/// Rust crates and C++ namespaces. A wait inside tokio says nothing about the program.
const RUNTIME_NAMESPACES: &[&str] = &[
    "alloc",
    "core",
    "holdover",
    "holdover_engine",
    "holdover_harness",
    "holdover_process",
    "mio",
    "nix",
    "rustix",
    "std",
    "tokio",
];

pub(super) fn is_foreign(process: &Process<'_>) -> bool {
    is_one_of(process.name(), FOREIGN_PROGRAMS) || process.has_library("libjvm.")
}

/// Versions and roles may follow the name of an executable, as in `ruby3.1` and `redis-server`.
pub(super) fn is_one_of(name: &str, programs: &[&str]) -> bool {
    let (stem, rest) =
        name.split_at(name.find(|it: char| !it.is_alphabetic()).unwrap_or(name.len()));
    let is_variant = matches!(rest, "" | "-server" | "-fpm" | ".smp")
        || rest.chars().all(|it| it.is_ascii_digit() || it == '.');
    programs.contains(&stem) && is_variant
}

/// The outermost crate or namespace of a function, or of the type whose method it is.
pub(super) fn namespace(function: &str) -> &str {
    // A closure has no methods of its own, so `<shop::main::{closure#0} as core::ops::FnOnce>::call_once` is the trait's.
    let of_closure = function.split_once("} as ").filter(|(own, _)| own.starts_with('<'));
    let function = of_closure.map_or(function, |(_, method)| method);
    let path = function.trim_start_matches(['<', '&', '*']).trim_start_matches("mut ");
    // The name of a C++ template starts with its result type.
    path.split_once("::").and_then(|(first, _)| first.rsplit(' ').next()).unwrap_or_default()
}

/// Describes a call in `binary`, which is the file at `path`.
pub(super) fn frame(process: &Process<'_>, binary: &Binary, path: &Path, call: Call) -> Frame {
    let name = path.file_name().unwrap_or_default();
    let is_runtime = RUNTIME_LIBRARIES.iter().any(|it| name.to_string_lossy().starts_with(it))
        || RUNTIME_NAMESPACES.contains(&namespace(&call.function));
    let mut origin = match (&binary.language, &call.place) {
        _ if is_runtime => Origin::Runtime,
        (Language::Go { root, .. }, Some((file, _))) => origin_in_go(root, file, &call.function),
        (_, Some((file, _))) => origin_of_file(file),
        (_, None) => origin_of_symbol(binary, &call.function),
    };
    // A shared library is the user's if it, or its source, is at hand.
    if origin == Origin::User && path != process.executable {
        let has_source =
            |(file, _): &(String, u32)| files::open(process.view, file.as_ref()).is_some();
        let is_near = process.directory.parent().is_some() && path.starts_with(&process.directory);
        if !call.place.as_ref().map_or(is_near, has_source) {
            origin = Origin::Library;
        }
    }
    let (path, line) = match call.place {
        Some((file, line)) => {
            (Path::new(file.trim_start_matches("./")).components().collect(), Some(line))
        }
        None => (PathBuf::from(name), None),
    };
    let function = plain_name(&binary.language, &call.function).into();
    Frame { origin, path, line, function, built_s: Some(binary.modified_s) }
}

fn origin_of_file(file: &str) -> Origin {
    if RUNTIME_PATHS.iter().any(|part| file.contains(part)) {
        Origin::Runtime
    } else if LIBRARY_PATHS.iter().any(|part| file.contains(part)) {
        Origin::Library
    } else {
        Origin::User
    }
}

fn origin_in_go(root: &str, file: &str, function: &str) -> Origin {
    let file = file.trim_start_matches("./");
    let is_standard = if root.is_empty() {
        // Only the standard library's import paths are sure to lack a domain.
        let first = file.split('/').next().unwrap_or_default();
        !first.contains('.') && !function.starts_with("main.")
    } else {
        file.starts_with(root)
    };
    if is_standard || file.ends_with("<autogenerated>") || file.contains("_cgo_") {
        Origin::Runtime
    } else if file.contains("@v") {
        Origin::Library
    } else {
        origin_of_file(file)
    }
}

fn origin_of_symbol(binary: &Binary, function: &str) -> Origin {
    match (&binary.language, namespace(function)) {
        (Language::Go { .. }, _) | (Language::Rust(_), "") => Origin::Runtime,
        (Language::Rust(own), name) if own.iter().any(|own| own == name) => Origin::User,
        (Language::Rust(_), _) => Origin::Library,
        // The user's code would have lines, so this was linked in from elsewhere.
        (Language::Other, _) if binary.has_debug_info() => Origin::Runtime,
        (Language::Other, _) if function.starts_with('_') => Origin::Runtime,
        (Language::Other, _) => Origin::User,
    }
}

/// Removes what compilers append for closures, type arguments, `async` bodies and specialized copies.
fn plain_name<'a>(language: &Language, function: &'a str) -> &'a str {
    let suffixes = [
        "::{{closure}}",
        "::{closure#",
        "::<",
        " [clone ",
        ".constprop.",
        ".isra.",
        ".part.",
        ".cold",
    ];
    let is_go = matches!(language, Language::Go { .. });
    let ends = suffixes.iter().filter(|_| !is_go).filter_map(|suffix| function.find(suffix));
    &function[..ends.min().unwrap_or(function.len())]
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_generic_function_belongs_to_its_author_whatever_its_arguments_are() {
        for (function, author) in [
            ("<shop::main::{closure#0} as core::ops::function::FnOnce<()>>::call_once", "core"),
            ("<tokio::runtime::Runtime>::block_on::<shop::main::{closure#0}>", "tokio"),
            ("<shop::Till as core::ops::drop::Drop>::drop", "shop"),
            ("<shop::Till>::pay::{closure#0}", "shop"),
        ] {
            assert_eq!(namespace(function), author, "{function}");
        }
        let generic = "shop::retry::<shop::main::{closure#0}>";
        assert_eq!(plain_name(&Language::Other, generic), "shop::retry");
    }
}
