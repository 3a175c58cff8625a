//! Extracts the tutorial's listings for `tests/alone/guide.rs`, reducing only their number of runs.

use std::path::Path;
use std::{env, fs};

const GUIDE: &str = "../docs/rust/tutorial.md";

fn main() {
    println!("cargo::rerun-if-changed={GUIDE}");
    let guide = fs::read_to_string(GUIDE).expect("the tutorial is readable");
    let listing = |caption: &str| {
        let (_, rest) = guide
            .split_once(&format!("\n{caption}\n\n```rust\n"))
            .unwrap_or_else(|| panic!("{GUIDE} has no listing with the caption {caption}"));
        rest.split_once("```").expect("the listing is closed").0.to_owned()
    };
    let service = listing("`src/lib.rs`");
    let (before, rest) = service.split_once("fn sell(").expect("the service defines `sell`");
    let (_, after) = rest.split_once("\n}\n").expect("`sell` has a closing brace");
    let fixed = format!("{before}{}{after}", listing("`src/lib.rs`, replacing `sell`"));
    // The tests become plain functions, because some are expected to panic.
    let test = |caption| {
        let test = listing(caption).replace("#[test]\nfn", "pub fn");
        test.replace("runs(1_000)", "runs(200)").replace("runs(300)", "runs(60)")
    };
    let crowd = test("`tests/crowd.rs`");
    for (name, text) in [
        ("buggy.rs", service),
        ("fixed.rs", fixed),
        ("sweep.rs", test("`tests/sweep.rs`")),
        ("crowd_with_crashes.rs", crowd.replace(".never_crashes(\"office\")", "")),
        ("crowd.rs", crowd),
        ("isolated.rs", test("`tests/isolated.rs`").replace("runs(100)", "runs(20)")),
    ] {
        let file = Path::new(&env::var_os("OUT_DIR").expect("Cargo sets OUT_DIR")).join(name);
        fs::write(file, text).expect("OUT_DIR is writable");
    }
}
