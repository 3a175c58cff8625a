//! Generated pages are up to date, and links resolve.

use std::fmt::Write as _;
use std::fs;
use std::path::{Path, PathBuf};

use holdover_model::design::explain::explain_all;
use holdover_model::design::sections;
use holdover_model::event::line::Field;
use holdover_model::invariant::InvariantId;
use holdover_tests::assert_rendered;

/// `HOLDOVER_RENDER=1` regenerates the pages.
#[test]
fn the_settings_and_the_rules_are_up_to_date() {
    assert_rendered("docs/settings.md", |_| settings());
    assert_rendered("docs/invariants.md", |_| invariants());
}

const RENDERED: &str = "`HOLDOVER_RENDER=1 cargo test -p holdover-tests --test world pages`";

fn settings() -> String {
    let mut page = format!(
        "# Settings\n\nThe reference for [design files](design.md). The first value of each setting is its safe \
         default.\n`holdover design --explain SETTING` prints one entry.\n\nThis page is generated from \
         `model/src/design`: {RENDERED}.\n"
    );
    let all: Vec<_> = explain_all().collect();
    for section in sections() {
        let meaning = section.meaning.split_whitespace().collect::<Vec<_>>().join(" ");
        let _ = write!(page, "\n## `[{}]`\n\n{meaning}\n", section.name);
        for one in all.iter().filter(|one| one.section == section.name) {
            let _ = write!(page, "\n### `{}.{}`\n\n{}\n\n", one.section, one.setting, one.meaning);
            for value in &one.values {
                let _ = writeln!(page, "* `{}`: {}", value.name, value.meaning);
            }
            if !one.listable.is_empty() {
                let _ = writeln!(page, "* or a list of: {}", one.listable.join(", "));
            }
            let _ = write!(page, "\n{}\n\nSources: {}.\n", one.in_practice, one.source);
        }
    }
    page
}

fn invariants() -> String {
    let mut page = format!(
        "# Built-in rules\n\nThese invariants check the [built-in events](receipts.md). A system with its own events \
         defines its own rules.\nA rule that receives none of its events is not checked, and sweeps and audits \
         report that.\n\nThis page is generated from `model/events/src/invariant`: {RENDERED}.\n"
    );
    for invariant in InvariantId::ALL {
        let kinds = invariant.speaks_of().iter().map(|kind| kind.as_str());
        let kinds: Vec<_> = kinds.map(|kind| format!("`{kind}`")).collect();
        let _ = write!(
            page,
            "\n## `{invariant}`\n\n{}\n\nEvents: {}.\n",
            invariant.holds_when(),
            kinds.join(", ")
        );
    }
    page
}

/// `HOLDOVER_RENDER=1` regenerates the tables.
#[test]
fn the_receipt_tables_are_up_to_date() {
    const BEGIN: &str = "<!-- receipts -->\n";
    assert_rendered("docs/receipts.md", |page| {
        let (before, rest) = page.split_once(BEGIN).expect("the page has a start marker");
        let (_, after) = rest.split_once("<!-- end -->").expect("the page has an end marker");
        format!("{before}{BEGIN}{}<!-- end -->{after}", receipts())
    });
}

fn receipts() -> String {
    let mut tables =
        String::from("| Event | Required fields | Optional fields |\n| --- | --- | --- |\n");
    let quoted = |names: &[&str]| {
        names.iter().map(|name| format!("`{name}`")).collect::<Vec<_>>().join(", ")
    };
    for event in holdover_receipts::event::ALL {
        let (needed, optional) = (quoted(event.needed), quoted(event.optional));
        let meaning = event.meaning;
        let _ = writeln!(tables, "| `{}`: {meaning} | {needed} | {optional} |", event.name);
    }
    tables += "\nA plain `tracing` event may omit these fields if the sweep does not check the rule that needs them:\n\n";
    for invariant in InvariantId::ALL.iter().filter(|invariant| !invariant.rests_on().is_empty()) {
        let rests_on = invariant.rests_on().iter();
        let rests_on = rests_on.map(|(event, field)| format!("`{}` of `{event}`", field.as_str()));
        let _ = writeln!(tables, "* `{invariant}`: {}", rests_on.collect::<Vec<_>>().join(", "));
    }
    tables += "\n| Field | Meaning |\n| --- | --- |\n";
    for field in Field::ALL {
        let _ = writeln!(tables, "| `{}` | {} |", field.as_str(), field.meaning());
    }
    tables
}

/// The Markdown pages whose links are checked.
fn pages() -> Vec<PathBuf> {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("..");
    let mut pages = Vec::new();
    for directory in [".", "docs", "docs/field", "examples"].map(|directory| root.join(directory)) {
        let entries = fs::read_dir(&directory).expect("the directory exists");
        let files = entries.map(|entry| entry.expect("the directory is readable").path());
        pages.extend(files.filter(|file| file.extension().is_some_and(|end| end == "md")));
    }
    pages.sort();
    pages
}

/// The text of a page without its listings.
fn prose(text: &str) -> String {
    text.split("```").step_by(2).collect()
}

/// A heading's anchor, as GitHub generates it.
fn anchor(heading: &str) -> String {
    let kept = |c: char| match c {
        ' ' => Some('-'),
        c if c.is_alphanumeric() || c == '-' || c == '_' => Some(c.to_ascii_lowercase()),
        _ => None,
    };
    heading.trim_start_matches('#').trim().chars().filter_map(kept).collect()
}

#[test]
fn every_link_resolves() {
    let mut links = 0;
    for page in pages() {
        let text = prose(&fs::read_to_string(&page).expect("the page is UTF-8"));
        for link in text.split("](").skip(1).filter_map(|rest| rest.split(')').next()) {
            links += 1;
            if link.starts_with("https://") {
                continue;
            }
            let (file, fragment) = link.split_once('#').unwrap_or((link, ""));
            let target = if file.is_empty() {
                page.clone()
            } else {
                page.parent().expect("a page has a parent directory").join(file)
            };
            assert!(target.exists(), "{}: there is no {link}", page.display());
            if !fragment.is_empty() {
                let text = fs::read_to_string(&target).expect("the page is UTF-8");
                let has =
                    text.lines().any(|line| line.starts_with('#') && anchor(line) == fragment);
                assert!(has, "{}: there is no {link}", page.display());
            }
        }
    }
    assert!(links > 50, "only {links} links were found");
}
