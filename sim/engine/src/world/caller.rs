//! Finds the user function that made an unsupported call, for the error message.

use std::backtrace::Backtrace;

use super::context;

/// The crates between host code and the engine, whose frames are skipped.
const SKIPPED_CRATES: [&str; 11] = [
    "alloc",
    "core",
    "holdover_engine",
    "holdover_events",
    "holdover_harness",
    "holdover_unchanged",
    "libc",
    "mio",
    "rustix",
    "std",
    "tokio",
];

/// Returns the innermost function of the host's own code on the stack, with its file and line if
/// the program has debug information. Returns `None` if its symbols were stripped or it was
/// inlined.
///
/// ```
/// mod shop {
///     #[inline(never)]
///     pub fn sell() -> Option<String> {
///         holdover_engine::world::machine::caller()
///     }
/// }
/// assert!(shop::sell().unwrap().contains("shop::sell"));
/// ```
pub fn caller() -> Option<String> {
    // Symbolizing reads the executable, which is not on any simulated disk.
    find(&context::aside(|| Backtrace::force_capture().to_string()))
}

/// Parses a printed backtrace, the only form that `std` exposes. Each frame has a line with its
/// number and name, and optionally a second line with its location.
fn find(backtrace: &str) -> Option<String> {
    let mut lines = backtrace.lines().map(str::trim_start).peekable();
    while let Some(line) = lines.next() {
        let Some((_, name)) = line.split_once(": ").filter(|_| !line.starts_with("at ")) else {
            continue;
        };
        // The remaining frames belong to the test that runs the world.
        if name.contains("holdover_engine::world::World") && name.contains("::run_until") {
            return None;
        }
        if crate_of(name).is_none_or(|name| SKIPPED_CRATES.contains(&name)) {
            continue;
        }
        // A closure is reported as its enclosing function.
        let function = name.split("::{").next().unwrap_or(name);
        let location = lines.peek().and_then(|line| line.strip_prefix("at "));
        // Drop the column, if there is one.
        let location = location.map(|location| location.strip_prefix("./").unwrap_or(location));
        let location = location.map(|location| match location.match_indices(':').nth(1) {
            Some((end, _)) => &location[..end],
            None => location,
        });
        return Some(match location {
            Some(location) => format!("{function} ({location})"),
            None => function.to_owned(),
        });
    }
    None
}

/// The crate of a function. Returns `None` for a C function or a method of a generic parameter.
fn crate_of(function: &str) -> Option<&str> {
    let path = function.trim_start_matches(['<', '&', '*', '(', '[']);
    let path = path.strip_prefix("mut ").or_else(|| path.strip_prefix("dyn ")).unwrap_or(path);
    let (name, _) = path.split_once("::")?;
    name.chars().all(|letter| letter.is_alphanumeric() || letter == '_').then_some(name)
}

#[cfg(test)]
mod tests {
    use super::find;

    const BACKTRACE: &str = "   0: holdover_engine::world::machine::refuse
             at ./sim/engine/src/world/machine.rs:150:5
   1: fork
   2: <std::process::Command>::spawn
   3: <F as core::future::future::Future>::poll
   4: shop::receipt::print::{{closure}}
             at ./src/receipt.rs:12:34
   5: shop::main";

    #[test]
    fn the_caller_is_the_first_frame_outside_skipped_crates() {
        assert_eq!(find(BACKTRACE).unwrap(), "shop::receipt::print (src/receipt.rs:12)");
        let without_lines: Vec<_> =
            BACKTRACE.lines().filter(|line| !line.contains("  at ")).collect();
        assert_eq!(find(&without_lines.join("\n")).unwrap(), "shop::receipt::print");
        let on_no_host =
            BACKTRACE.replace("<F as core", "<holdover_engine::world::World>::run_until_ns::<core");
        assert_eq!(find(&on_no_host), None);
        assert_eq!(find("   0: <unknown>\n   1: __libc_start_main"), None);
    }
}
