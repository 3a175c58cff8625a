//! Ctrl-C handling: the first signal requests partial results, and the second exits.

use std::process;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use crate::Problem;

/// The conventional exit code after SIGINT: 128 plus the signal number.
const INTERRUPTED: i32 = 130;

/// Installs the Ctrl-C handler and returns a flag that the first signal sets.
///
/// # Errors
///
/// Returns an error if the handler cannot be installed. A process can install it only once.
pub fn flag() -> Result<Arc<AtomicBool>, Problem> {
    let flag = Arc::new(AtomicBool::new(false));
    let raised = Arc::clone(&flag);
    ctrlc::set_handler(move || {
        if raised.swap(true, Ordering::Relaxed) {
            process::exit(INTERRUPTED);
        }
        eprintln!(
            "\ninterrupted: printing partial results; press Ctrl-C again to exit immediately"
        );
    })?;
    Ok(flag)
}
