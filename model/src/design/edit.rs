//! Format-preserving edits of design files.
//!
//! Regenerating a file would lose its comments, order and layout. An edit replaces only the bytes
//! of a value, or adds a line for a missing setting.
//!
//! ```
//! use holdover_model::design::Design;
//! use holdover_model::design::edit::{diff, edit};
//!
//! let ours = "[fence]\ncheck = \"at-least-highest-seen\"  # as in the paper\n";
//! let design = Design::from_toml("ours.toml", ours).unwrap();
//! let change = design.alternatives("fence.check".parse().unwrap())[0];
//! let edited = edit(ours, &[change]).unwrap();
//! assert_eq!(edited, "[fence]\ncheck = \"current-epoch\"  # as in the paper\n");
//! assert!(diff(ours, &edited).contains("\n+check = \"current-epoch\"  # as in the paper\n"));
//! ```

use std::borrow::Cow;
use std::ops::Range;

use diffy::DiffOptions;
use toml::Spanned;
use toml::de::{DeTable, DeValue};

use crate::design::change::Change;
use crate::design::{Design, DesignError};

const CONTEXT_LINES: usize = 3;

/// Applies `changes` to the text of a design file.
///
/// An existing value is replaced in place, and a list is rewritten on one line. A missing value is
/// added to its section, and a missing section to the end of the file. A setting that already has
/// the value, even by default, is left alone.
///
/// # Errors
///
/// Returns an error if `text` is not a valid design.
///
/// # Panics
///
/// Panics if a value is invalid for its setting.
pub fn edit(text: &str, changes: &[Change]) -> Result<String, DesignError> {
    let mut design = Design::from_toml("the design", text)?;
    let mut text = text.to_owned();
    for change in changes {
        if design.value(change.setting) != change.to {
            let (span, new) = splice(&text, *change);
            text.replace_range(span, &new);
            design = design.with(*change);
        }
    }
    let edited = Design::from_toml("the edited design", &text)?;
    assert_eq!(edited, design, "the edit produced a different design:\n{text}");
    Ok(text)
}

/// Returns a unified diff without the file header.
pub fn diff(before: &str, after: &str) -> String {
    let mut options = DiffOptions::new();
    let patch = options.set_context_len(CONTEXT_LINES).create_patch(before, after).to_string();
    // Skip the two file names.
    patch.splitn(3, '\n').nth(2).unwrap_or_default().to_owned()
}

/// Returns the byte range that a change replaces, and its replacement.
fn splice(text: &str, change: Change) -> (Range<usize>, String) {
    let document = DeTable::parse(text).expect("the text was already validated");
    let (section, setting) = (change.setting.section().name, change.setting.setting().name);
    let Some((_, written)) = find(document.get_ref(), section) else {
        return (text.len()..text.len(), new_section(text, change));
    };
    let table = written.get_ref().as_table().expect("a section is a table");
    if let Some((_, value)) = find(table, setting) {
        return (value.span(), change.to.to_string());
    }
    let last = table.iter().max_by_key(|(_, value)| value.span().end);
    let line = format!("{setting} = {}", change.to);
    // The section's span distinguishes an inline table, a header and dotted keys.
    match (&text[written.span()], last) {
        (inline, None) if inline.starts_with('{') => {
            let after_brace = written.span().start + 1;
            (after_brace..after_brace, format!(" {line} "))
        }
        (inline, Some((_, value))) if inline.starts_with('{') => {
            (value.span().end..value.span().end, format!(", {line}"))
        }
        // Dotted keys imply at least one entry, so this is an empty section with a header.
        (_, None) => line_after(text, written.span(), &line),
        (section, Some((key, value))) => {
            let is_header = section.starts_with('[');
            let line = if is_header { line } else { format!("{section}.{line}") };
            line_after(text, key.span().start..value.span().end, &line)
        }
    }
}

type Entry<'a, 'i> = (&'a Spanned<Cow<'i, str>>, &'a Spanned<DeValue<'i>>);

fn find<'a, 'i>(table: &'a DeTable<'i>, name: &str) -> Option<Entry<'a, 'i>> {
    table.iter().find(|(key, _)| key.get_ref() == name)
}

/// Inserts a line below `span`, with the same indentation.
fn line_after(text: &str, span: Range<usize>, line: &str) -> (Range<usize>, String) {
    let begins = text[..span.start].rfind('\n').map_or(0, |newline| newline + 1);
    let indent = &text[begins..];
    let indent = &indent[..indent.len() - indent.trim_start_matches([' ', '\t']).len()];
    let rest = text[span.end..].lines().next().unwrap_or_default();
    let end = span.end + rest.len();
    (end..end, format!("{}{indent}{line}", newline(text)))
}

/// Returns the text to append for a missing section.
fn new_section(text: &str, change: Change) -> String {
    let newline = newline(text);
    let gap = match text {
        "" => String::new(),
        _ if text.ends_with(&newline.repeat(2)) => String::new(),
        _ if text.ends_with('\n') => newline.into(),
        _ => newline.repeat(2),
    };
    let (section, setting) = (change.setting.section().name, change.setting.setting().name);
    format!("{gap}[{section}]{newline}{setting} = {}{newline}", change.to)
}

/// Detects the line ending.
fn newline(text: &str) -> &'static str {
    match text.find('\n') {
        Some(end) if text[..end].ends_with('\r') => "\r\n",
        _ => "\n",
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::design::NAMED;
    use crate::design::setting::SettingId;

    /// Parses a change such as `fence.check = "any-higher"`.
    fn change(line: &str) -> Change {
        let read = Design::from_toml("change", line).unwrap();
        let setting = line.split('=').next().unwrap().trim().parse().unwrap();
        Change { setting, to: read.value(setting) }
    }

    #[track_caller]
    fn becomes(before: &str, lines: &[&str], after: &str) {
        let changes: Vec<_> = lines.iter().map(|line| change(line)).collect();
        assert_eq!(edit(before, &changes).unwrap(), after);
    }

    #[test]
    fn an_edit_changes_only_its_setting() {
        for (name, text) in NAMED {
            let design = Design::from_toml(name, text).unwrap();
            let changes: Vec<_> =
                SettingId::all().flat_map(|setting| design.alternatives(setting)).collect();
            for change in &changes {
                let edited = edit(text, &[*change]).unwrap();
                assert_eq!(Design::from_toml(name, &edited).unwrap(), design.with(*change));
                let before: Vec<_> = text.lines().collect();
                let gone = before.iter().filter(|line| !edited.lines().any(|kept| kept == **line));
                assert!(gone.count() <= 1, "{name}: {change}: more than one line was removed");
                assert_eq!(edit(&edited, &[*change]).unwrap(), edited, "edits are idempotent");
            }
            // When applied together, the last change to each setting wins.
            let edited = edit(text, &changes).unwrap();
            let wanted = design.with_all(changes.iter().copied());
            assert_eq!(Design::from_toml(name, &edited).unwrap(), wanted);
        }
    }

    #[test]
    fn an_existing_value_is_replaced_in_place() {
        let check = &["fence.check = \"current-epoch\""];
        for (before, after) in [
            ("fence.check = \"any-higher\"", "fence.check = \"current-epoch\""),
            (
                "# ours\n\t[ fence ] # kept\n  'check'  =  'any-higher'\t# why \n# end",
                "# ours\n\t[ fence ] # kept\n  'check'  =  \"current-epoch\"\t# why \n# end",
            ),
            (
                "fence = { check = 'any-higher' , advance = 'with-grant' } # x\n",
                "fence = { check = \"current-epoch\" , advance = 'with-grant' } # x\n",
            ),
            (
                "fence . check = 'any-higher'\r\nname = 'x'\r\n",
                "fence . check = \"current-epoch\"\r\nname = 'x'\r\n",
            ),
            ("\u{feff}[fence]\ncheck = 'any-higher'", "\u{feff}[fence]\ncheck = \"current-epoch\""),
        ] {
            becomes(before, check, after);
        }
        becomes(
            "[identity]\nbinds = [\n  'run-id', # this\n  'target',\n] # those\n",
            &["identity.binds = [\"run-id\"]"],
            "[identity]\nbinds = [\"run-id\"] # those\n",
        );
        becomes(
            "[guarantee]\nexpiry = true # not any more\n",
            &["guarantee.expiry = false"],
            "[guarantee]\nexpiry = false # not any more\n",
        );
    }

    #[test]
    fn a_missing_setting_is_added_to_its_section() {
        let advance = &["fence.advance = \"on-first-write\""];
        for (before, after) in [
            (
                "[fence] # head\n\n# next\n[lease]\n",
                "[fence] # head\nadvance = \"on-first-write\"\n\n# next\n[lease]\n",
            ),
            (
                "[fence]\n  check = 'any-higher' # c\n# d\n[lease]\n",
                "[fence]\n  check = 'any-higher' # c\n  advance = \"on-first-write\"\n# d\n[lease]\n",
            ),
            (
                "[fence]\r\ncheck = 'any-higher'",
                "[fence]\r\ncheck = 'any-higher'\r\nadvance = \"on-first-write\"",
            ),
            (
                " fence.check = 'any-higher' # c\nname = 'x'\n",
                " fence.check = 'any-higher' # c\n fence.advance = \"on-first-write\"\nname = 'x'\n",
            ),
            ("fence = {} # c\n", "fence = { advance = \"on-first-write\" } # c\n"),
            (
                "fence = { check = 'any-higher' }\n",
                "fence = { check = 'any-higher', advance = \"on-first-write\" }\n",
            ),
            (
                "fence = {\n  check = 'any-higher', # c\n}\n",
                "fence = {\n  check = 'any-higher', advance = \"on-first-write\", # c\n}\n",
            ),
        ] {
            becomes(before, advance, after);
        }
        becomes(
            "[identity]\nbinds = [\n  'run-id',\n  'target',\n] # those\n",
            &["identity.claim = \"lookup-then-insert\""],
            "[identity]\nbinds = [\n  'run-id',\n  'target',\n] # those\n\
             claim = \"lookup-then-insert\"\n",
        );
    }

    #[test]
    fn a_missing_section_is_appended_after_comments() {
        let both = &["lease.renewal = \"none\"", "lease.proof-after-reconnect = \"kept\""];
        let lease = "[lease]\nrenewal = \"none\"\nproof-after-reconnect = \"kept\"\n";
        for before in ["", "name = 'x'\n\n", "[fence]\n# check = 'any-higher'\n\n"] {
            becomes(before, both, &format!("{before}{lease}"));
        }
        for before in ["name = 'x'\n", "[fence]\n# check = 'any-higher'\n"] {
            becomes(before, both, &format!("{before}\n{lease}"));
        }
        becomes("name = 'x'", both, &format!("name = 'x'\n\n{lease}"));
    }

    #[test]
    fn an_unchanged_default_is_not_written() {
        let safe = "name = 'x'\n# nothing is said of the fence\n";
        becomes(safe, &["fence.check = \"current-epoch\""], safe);
    }

    #[test]
    fn an_invalid_design_gives_the_parser_error() {
        let error = edit("[fenec]\n", &[]).unwrap_err().to_string();
        assert!(error.contains("the design:1: \"fenec\""), "{error}");
    }

    #[test]
    fn a_diff_shows_the_lines_around_a_change_and_no_others() {
        let before = "1\n2\n3\n4\n5\n6\n7\n8\n9\n10\n";
        let after = before.replace('6', "six");
        assert_eq!(diff(before, &after), "@@ -3,7 +3,7 @@\n 3\n 4\n 5\n-6\n+six\n 7\n 8\n 9\n");
        assert_eq!(diff(before, before), "");
    }
}
