//! Generated pages are up to date, and links resolve.

use std::fmt::Write as _;
use std::fs;
use std::path::Path;

use holdover_model::design::explain::explain_all;
use holdover_model::design::sections;
use holdover_model::event::line::Field;
use holdover_model::invariant::InvariantId;
use holdover_tests::assert_rendered;

use crate::tidy::{files_ending_in, root};

const DESIGN_SETTINGS: &str = "\
# Design settings

This page lists the [settings](#settings) of a [design file](../other-uses/designs.md), the
[invariants](#built-in-invariants) that it must keep, and the [situations](#situations) that a sweep of it counts.

It is generated from `model/src/design`, `model/events/src/invariant` and `reference/src/situation`:
`HOLDOVER_RENDER=1 cargo test -p holdover-tests --test world pages`.
";

const SETTINGS: &str = "\
# Settings

The first value of each setting is its safe default.
`holdover design --explain SETTING` prints one entry.
";

const INVARIANTS: &str = "\
# Built-in invariants

These rules check [receipts](formats.md#receipts). A system with its own events defines its own rules.
A rule that receives none of its events is not checked, and sweeps and audits report that.
";

/// `HOLDOVER_RENDER=1` regenerates the page.
#[test]
fn the_design_settings_are_up_to_date() {
    let parts = [settings(), invariants(), holdover_reference::situation::to_markdown()];
    let sections = parts.map(|part| format!("\n{part}").replace("\n#", "\n##")).concat();
    let page = format!("{DESIGN_SETTINGS}{sections}");
    assert_rendered("docs/reference/design-settings.md", |_| page);
}

fn settings() -> String {
    let mut page = String::from(SETTINGS);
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
    let mut page = String::from(INVARIANTS);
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
    assert_rendered("docs/reference/formats.md", |page| {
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

fn has_anchor(page: &Path, fragment: &str) -> bool {
    let text = prose(&fs::read_to_string(page).unwrap_or_default());
    text.lines().any(|line| line.starts_with('#') && anchor(line) == fragment)
}

#[test]
fn every_link_resolves() {
    let mut links = 0;
    let mut broken = Vec::new();
    for (name, text) in files_ending_in(".md", "") {
        let page = root().join(&name);
        let text = prose(&text);
        for link in text.split("](").skip(1).filter_map(|rest| rest.split(')').next()) {
            if link.starts_with("https://") {
                continue;
            }
            links += 1;
            let (file, fragment) = link.split_once('#').unwrap_or((link, ""));
            let target = if file.is_empty() {
                page.clone()
            } else {
                page.parent().expect("a page has a parent directory").join(file)
            };
            let resolves =
                if fragment.is_empty() { target.exists() } else { has_anchor(&target, fragment) };
            if !resolves {
                broken.push(format!("{name}: there is no {link}"));
            }
        }
    }
    assert!(broken.is_empty(), "\n{}", broken.join("\n"));
    assert!(links > 500, "only {links} links were found");
}

/// The paths of the manual's pages that a text names.
fn named_pages(text: &str) -> Vec<&str> {
    let ends_path = |c: char| !c.is_ascii_alphanumeric() && !"/-_.".contains(c);
    text.match_indices("docs/")
        .filter_map(|(start, _)| text[start..].split(ends_path).next())
        .map(|path| path.trim_end_matches('.'))
        .filter(|path| Path::new(path).extension().is_some_and(|end| end == "md"))
        .collect()
}

#[test]
fn every_page_that_a_file_names_exists() {
    let mut files = Vec::new();
    for suffix in [".md", ".py", ".rs", ".toml", ".yaml", ".yml"] {
        files.extend(files_ending_in(suffix, ""));
    }
    for directory in [".ci", ".ci/check", ".ci/lib", ".ci/package", ".ci/suites"] {
        for entry in fs::read_dir(root().join(directory)).expect("the directory exists") {
            let script = entry.expect("the directory is readable").path();
            if let Ok(text) = fs::read_to_string(&script) {
                files.push((script.display().to_string(), text));
            }
        }
    }
    let mut count = 0;
    for (name, text) in &files {
        // These quote the manuals of other projects.
        if name.starts_with("tests/field/") && name.ends_with("/holdover.toml") {
            continue;
        }
        for page in named_pages(text) {
            count += 1;
            assert!(root().join(page).exists(), "{name}: there is no {page}");
        }
    }
    assert!(count > 50, "only {count} paths were found");
}
