//! A command line for this system: `cargo run --example routing -- sweep`.
//!
//! Set `FIXED=1` to run the fixed version.

#[path = "../tests/system/mod.rs"]
mod system;

use std::process::ExitCode;

use example_lease_holder::Form;

fn main() -> ExitCode {
    let is_fixed = std::env::var_os("FIXED").is_some();
    let form = if is_fixed { Form::Fenced } else { Form::AsksFirst };
    holdover_cli::main(system::Routing(form))
}
