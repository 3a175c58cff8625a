//! Telling holdover's own panics from those of the code under test.

use std::any::Any;
use std::cell::Cell;
use std::panic::PanicHookInfo;

/// The finding of a run in which holdover panicked.
pub const HOLDOVER_BUG: &str = "holdover-bug";

/// Parts of the source paths of holdover's crates, in a checkout or a registry.
const OWN_PATHS: [&str; 8] = [
    "/holdover-engine-",
    "sim/engine/src/",
    "sim/harness/src/",
    "sim/logs/src/",
    "sim/process/src/",
    "sim/wire/src/",
    "mcp/agents/src/",
    "cli/src/",
];

const KERNEL_PATHS: [&str; 2] = ["src/kernel/", "src/world/syscall/"];

/// Parts of the source paths of dependencies and the standard library.
const LIBRARY_PATHS: [&str; 2] = ["/registry/src/", "/rustc/"];

/// A panic, as the panic hook saw it.
#[non_exhaustive]
pub struct LastPanic {
    /// The message and its location.
    pub message: String,
    /// Whether the location is outside the user's crates.
    pub is_own: bool,
}

thread_local! {
    static LAST: Cell<Option<LastPanic>> = const { Cell::new(None) };
}

pub(super) fn record(info: &PanicHookInfo<'_>, message: String) {
    let is_own = is_in(info, &OWN_PATHS) || is_in(info, &LIBRARY_PATHS);
    let _ = LAST.try_with(|last| last.set(Some(LastPanic { message, is_own })));
}

/// Returns the calling thread's last panic since the previous call.
pub fn take() -> Option<LastPanic> {
    LAST.take()
}

fn is_in(info: &PanicHookInfo<'_>, paths: &[&str]) -> bool {
    let file = info.location().map(|location| location.file().replace('\\', "/"));
    file.is_some_and(|file| paths.iter().any(|path| file.contains(path)))
}

/// Whether a panic during a host's call comes from the simulated kernel. The engine's other panics
/// during a call report a misuse of its API.
pub(super) fn is_in_kernel(info: &PanicHookInfo<'_>) -> bool {
    is_in(info, &OWN_PATHS) && is_in(info, &KERNEL_PATHS) || is_in(info, &["/slotmap-"])
}

/// The text of a panic's payload.
pub fn message(payload: &dyn Any) -> &str {
    let literal = payload.downcast_ref::<&str>().copied();
    let formatted = || payload.downcast_ref::<String>().map(String::as_str);
    literal.or_else(formatted).unwrap_or("(a payload that is not text)")
}

/// The explanation of the finding [`HOLDOVER_BUG`].
pub fn explain(message: &str) -> String {
    format!(
        "holdover panicked: {message}. This is a bug in holdover, not in the system under test. \
         Please report it with the saved plan"
    )
}
