//! Which code has asked for something: what a refusal has to say, and nobody can know who was only called.

use std::backtrace::Backtrace;

use super::context;

/// What stands between a host's own code and the world. Nobody looks for a mistake there.
const BETWEEN: [&str; 11] = [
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

/// The function of a host's own code from which this is called, whatever lies between. With its file and line if the
/// program has debug information. `None` if nothing is known of it: its symbols were stripped, or it has become a part of
/// its caller.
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
    // To find names it reads the program's file, which no host has.
    find(&context::aside(|| Backtrace::force_capture().to_string()))
}

/// Finds it in a printed backtrace, the only form in which `std` gives one. There each function has a line with its
/// number and name, and may have a second one with its place.
fn find(backtrace: &str) -> Option<String> {
    let mut lines = backtrace.lines().map(str::trim_start).peekable();
    while let Some(line) = lines.next() {
        let Some((_, name)) = line.split_once(": ").filter(|_| !line.starts_with("at ")) else {
            continue;
        };
        // Below it is whoever runs the world.
        if name.contains("holdover_engine::world::World") && name.contains("::run_until") {
            return None;
        }
        if crate_of(name).is_none_or(|name| BETWEEN.contains(&name)) {
            continue;
        }
        // A closure is known by the function around it.
        let function = name.split("::{").next().unwrap_or(name);
        let place = lines.peek().and_then(|line| line.strip_prefix("at "));
        // Its column is of no use, and may be missing.
        let place = place.map(|place| place.strip_prefix("./").unwrap_or(place));
        let place = place.map(|place| match place.match_indices(':').nth(1) {
            Some((end, _)) => &place[..end],
            None => place,
        });
        return Some(match place {
            Some(place) => format!("{function} ({place})"),
            None => function.to_owned(),
        });
    }
    None
}

/// The crate of a function; `None` if it is one of C, or of whatever type it is called with.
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
    fn a_caller_is_the_first_who_is_not_in_between() {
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
