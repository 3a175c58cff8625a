//! Copies turmoil's tests from a checkout, if one is given, and wraps each in a check of its
//! expected outcome. See `src/lib.rs`.

use std::fmt::Write as _;
use std::path::{Path, PathBuf};
use std::{env, fs};

const CHECKOUT: &str = "TURMOIL_CHECKOUT";

/// The files of each suite.
const SUITES: [(&str, &[&str]); 2] = [
    ("net", &["main", "tcp", "udp"]),
    (
        "fs",
        &[
            "basic",
            "cache",
            "direct_io",
            "dirs",
            "durability",
            "links",
            "metadata",
            "threads",
            "tokio",
        ],
    ),
];

fn main() {
    println!("cargo::rerun-if-env-changed={CHECKOUT}");
    println!("cargo::rustc-check-cfg=cfg(has_checkout)");
    let Some(checkout) = env::var_os(CHECKOUT).map(PathBuf::from) else { return };
    println!("cargo::rustc-cfg=has_checkout");
    let out = PathBuf::from(env::var_os("OUT_DIR").expect("cargo sets OUT_DIR"));
    for (suite, files) in SUITES {
        let mut modules = String::new();
        for file in files {
            let source = checkout.join(format!("crates/turmoil/tests/{suite}/{file}.rs"));
            println!("cargo::rerun-if-changed={}", source.display());
            let text = fs::read_to_string(&source)
                .unwrap_or_else(|error| panic!("{CHECKOUT}: {}: {error}", source.display()));
            let judged = out.join(format!("{suite}_{file}.rs"));
            write(&judged, &judge_each(&format!("{suite}::{file}"), &text));
            let _ = writeln!(modules, "#[path = \"{}\"]\nmod {file};", judged.display());
        }
        write(&out.join(format!("{suite}.rs")), &modules);
    }
}

fn write(file: &Path, text: &str) {
    fs::write(file, text).expect("OUT_DIR is writable");
}

/// Wraps the body of each test in a call to `judge`, preserving line numbers.
fn judge_each(module: &str, text: &str) -> String {
    let mut judged = String::new();
    let mut rest = text;
    while let Some(start) = rest.find("\n#[") {
        let (before, item) = rest.split_at(start + 1);
        judged.push_str(before);
        let end = item.find("\n}\n").map_or(item.len(), |end| end + 3);
        let (item, after) = item.split_at(end);
        judged.push_str(&judge(module, item));
        rest = after;
    }
    (judged + rest)
        // On Linux, a link-local address needs an interface name.
        .replace("0xfe80,", "0xfd00,")
        // turmoil's permissions have inherent methods that `std` provides through this trait.
        .replace("{FileExt, OpenOptionsExt}", "{FileExt, OpenOptionsExt, PermissionsExt}")
        // The generated suite declares these modules itself.
        .replace("\nmod tcp;\nmod udp;\n", "\n\n\n")
        .replace("use test_case::test_case;", "")
}

/// Rewrites an item if its attributes mark it as a test.
fn judge(module: &str, item: &str) -> String {
    let Some((attributes, function)) = item.split_once("\nfn ") else { return item.to_owned() };
    let cases: Vec<_> =
        attributes.lines().filter_map(|line| line.strip_prefix("#[test_case(")).collect();
    if !attributes.contains("#[test]") && cases.is_empty() {
        return item.to_owned();
    }
    let (name, _) = function.split_once('(').expect("a function has parameters");
    let name = format!("{module}::{name}");
    let (head, body) = function.split_once(" {\n").expect("a test has a body");
    let (head, returns) = head.split_once(" -> ").unwrap_or((head, "()"));
    let body = body.strip_suffix("}\n").expect("a test ends with an unindented brace");
    let panics = attributes.lines().find_map(|line| line.strip_prefix("#[should_panic"));
    let panics =
        panics.map(|how| how.trim_matches(['(', ')', ']']).trim_start_matches("expected = "));
    let panics = panics.map(|with| if with.is_empty() { r#""""# } else { with });
    let panics = panics.map_or("None".to_owned(), |with| format!("Some({with})"));
    if cases.is_empty() {
        let attributes = "\n".repeat(attributes.matches('\n').count());
        return format!(
            "#[test]{attributes}\nfn {head} {{ crate::judge({name:?}, {panics}, || -> {returns} {{\n{body}}}) }}\n"
        );
    }
    let mut judged = "\n".repeat(cases.len());
    let _ = write!(judged, "fn {function}");
    judged.truncate(judged.len() - 1);
    for (index, case) in cases.iter().enumerate() {
        let (arguments, title) = case.split_once("; ").expect("each case has a title");
        let title = title.trim_end_matches(")]").trim_matches('"');
        let function = head.split_once('(').expect("a function has parameters").0;
        let _ = write!(
            judged,
            " #[test] fn {function}_{index}() {{ crate::judge(\"{name}: {title}\", None, || {function}({arguments})) }}"
        );
    }
    judged + "\n"
}
