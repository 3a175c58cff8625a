//! A command line for this system: `cargo run --example billing -- sweep`.
//!
//! Set `FIXED=1` to run the fixed version.

#[path = "../tests/system/mod.rs"]
mod system;

use std::process::ExitCode;

use example_conditional_updates::store::Form;

fn main() -> ExitCode {
    let is_fixed = std::env::var_os("FIXED").is_some();
    let form = if is_fixed { Form::KeyWithEffect } else { Form::KeyAfterEffect };
    holdover_cli::main(system::Billing(form))
}
