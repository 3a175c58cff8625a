//! Strict parsing of design files. Each error gives the line and the accepted values.
//!
//! Unknown keys are errors, because an ignored typo silently disables a safeguard
//! (`milvus-io/milvus#53449`).

use std::ops::Range;

use serde::Deserialize;
use toml::Spanned;
use toml::de::{DeTable, DeValue};

use crate::design::changeable::{Costs, Part};
use crate::design::cost::Cost;
use crate::design::explain::one_line;
use crate::design::refusal::{quoted, refusal, short};
use crate::design::setting::SettingSet;
use crate::design::vocabulary::{Section, Setting};
use crate::design::{Design, DesignError, sections};
use crate::invariant::InvariantId;

/// The top-level keys.
const HEAD: &[&str] = &["name", "summary", "source", EXPECT, FIXED, FAILURES, OPEN_POINTS];
const EXPECT: &str = "expect";
const FIXED: &str = "fixed";
/// These two keys concern the observed code, and so are no part of a [`Design`].
const FAILURES: &str = "failures";
const OPEN_POINTS: &str = "open-points";

/// The table of change costs.
const COST: &str = "cost";

impl Design {
    /// The size limit of a design file: 1 MiB.
    pub const FILE_BYTES_MAX: usize = 1 << 20;

    /// Reads a design from TOML. `file` is only used in errors.
    ///
    /// # Errors
    ///
    /// Fails if the text is too large, is not TOML, or has an unknown section, setting or value.
    /// The error names the file, the line and the accepted alternatives.
    pub fn from_toml(file: &str, text: &str) -> Result<Self, DesignError> {
        read(file, text)
    }
}

fn read(file: &str, text: &str) -> Result<Design, DesignError> {
    let malformed = |(span, problem): SpannedError| DesignError::Malformed {
        file: file.into(),
        line: line_of(text, span.start),
        problem,
    };
    if text.len() > Design::FILE_BYTES_MAX {
        return Err(malformed((0..0, "the design exceeds the limit of 1 MiB".into())));
    }
    let mut table = DeTable::parse(text).map_err(|error| malformed(not_toml(text, &error)))?;
    check_document(table.get_ref()).map_err(malformed)?;
    table.get_mut().remove(FAILURES);
    table.get_mut().remove(OPEN_POINTS);
    Design::deserialize(toml::de::Deserializer::from(table))
        .map_err(|error| malformed((error.span().unwrap_or(0..0), one_line(error.message()))))
}

/// The span and description of an error.
type SpannedError = (Range<usize>, String);

fn line_of(text: &str, offset: usize) -> usize {
    let before = text.as_bytes().iter().take(offset);
    before.filter(|byte| **byte == b'\n').count() + 1
}

fn not_toml(text: &str, error: &toml::de::Error) -> SpannedError {
    let span = error.span().unwrap_or(0..0);
    let found = text.get(span.clone()).unwrap_or_default();
    let message = one_line(error.message());
    let problem = match found.trim() {
        "" => message,
        found => format!("{}: {message}", quoted(found)),
    };
    (span, problem)
}

fn check_document(document: &DeTable<'_>) -> Result<(), SpannedError> {
    for (key, value) in document {
        let name: &str = key.get_ref();
        if HEAD.contains(&name) {
            check_head(name, value)?;
        } else if name == COST {
            check_costs(value)?;
        } else if let Some(section) = sections().find(|section| section.name == name) {
            check_section(section, value)?;
        } else {
            return Err((key.span(), unknown_key(name)));
        }
    }
    Ok(())
}

fn unknown_key(name: &str) -> String {
    if let Some(home) = sections().find(|section| section.setting(name).is_some()) {
        return format!("{} belongs in the section [{}]", quoted(name), home.name);
    }
    let sections = sections().map(|section| section.name);
    let known = HEAD.iter().copied().chain(sections).chain([COST]);
    refusal(name, "a section of a design", known)
}

fn check_head(name: &str, value: &Spanned<DeValue<'_>>) -> Result<(), SpannedError> {
    let concerns_code = [FAILURES, OPEN_POINTS].contains(&name);
    let expected = match value.get_ref() {
        DeValue::Array(_) if name == EXPECT => {
            let known: Vec<_> = InvariantId::ALL.iter().map(|id| id.as_str()).collect();
            return check_words(name, "an invariant", value, &known);
        }
        DeValue::Array(parts) if name == FIXED => return check_fixed(parts),
        DeValue::Array(texts)
            if concerns_code && texts.iter().all(|text| text.get_ref().is_str()) =>
        {
            return Ok(());
        }
        _ if concerns_code => "a list of strings",
        DeValue::String(_) if name != EXPECT && name != FIXED => return Ok(()),
        _ if name == EXPECT => "a list of invariants",
        _ if name == FIXED => "a list of settings and sections",
        _ => "a string",
    };
    let found = kind(value.get_ref());
    Err((value.span(), format!("{name}: expected {expected}, found {found}")))
}

/// Checks that `fixed` lists known settings and sections without duplicates.
fn check_fixed(parts: &[Spanned<DeValue<'_>>]) -> Result<(), SpannedError> {
    let mut seen = SettingSet::default();
    for part in parts {
        let problem = match part.get_ref() {
            DeValue::String(name) => match Part::named(name) {
                Ok(part) if seen.or(part.settings()) == seen => format!("{part} is listed twice"),
                Ok(part) => {
                    seen = seen.or(part.settings());
                    continue;
                }
                Err(error) => error.to_string(),
            },
            other => format!("expected a list of strings, found {} in it", kind(other)),
        };
        return Err((part.span(), format!("{FIXED}: {problem}")));
    }
    Ok(())
}

/// Checks that `[cost]` maps known settings and sections to valid costs.
fn check_costs(value: &Spanned<DeValue<'_>>) -> Result<(), SpannedError> {
    let DeValue::Table(table) = value.get_ref() else {
        let found = kind(value.get_ref());
        return Err((value.span(), format!("{COST}: expected a table [{COST}], found {found}")));
    };
    let mut costs = Costs::default();
    for (key, value) in table {
        let name: &str = key.get_ref();
        let found = match value.get_ref() {
            DeValue::Integer(number) => {
                let cost = u8::from_str_radix(number.as_str(), number.radix());
                if let Some(cost) = cost.ok().and_then(Cost::new) {
                    let inserted = costs.insert(name, cost);
                    inserted.map_err(|problem| (key.span(), format!("{COST}: {problem}")))?;
                    continue;
                }
                short(&number.to_string()).into()
            }
            // TOML parses an unquoted dotted name as a nested table.
            DeValue::Table(inner) => {
                let setting = inner.keys().next().map_or("", |key| key.get_ref());
                format!("a table; write {} with quotes", quoted(&format!("{name}.{setting}")))
            }
            other => kind(other),
        };
        let expected = format!("expected an integer from 1 to {}", Cost::MAX);
        return Err((value.span(), format!("{COST}: {}: {expected}, found {found}", quoted(name))));
    }
    Ok(())
}

fn check_section(section: &Section, value: &Spanned<DeValue<'_>>) -> Result<(), SpannedError> {
    let DeValue::Table(table) = value.get_ref() else {
        let (name, found) = (section.name, kind(value.get_ref()));
        return Err((value.span(), format!("{name}: expected a section [{name}], found {found}")));
    };
    for (key, value) in table {
        let name: &str = key.get_ref();
        match section.setting(name) {
            Some(setting) => check_setting(section, setting, value)?,
            None => return Err((key.span(), unknown_setting(section, name))),
        }
    }
    Ok(())
}

fn unknown_setting(section: &Section, name: &str) -> String {
    let elsewhere = sections().find(|other| other.setting(name).is_some());
    let problem = match elsewhere {
        Some(home) => format!("{} belongs in the section [{}]", quoted(name), home.name),
        None => refusal(name, "a setting", section.settings.iter().map(|setting| setting.name)),
    };
    format!("{}: {problem}", section.name)
}

fn check_setting(
    section: &Section,
    setting: &Setting,
    value: &Spanned<DeValue<'_>>,
) -> Result<(), SpannedError> {
    let name = format!("{}.{}", section.name, setting.name);
    match value.get_ref() {
        DeValue::Boolean(_) if setting.is_truth() => Ok(()),
        DeValue::Array(_) if !setting.listable.is_empty() => {
            check_words(&name, "a field of an intent", value, setting.listable)
        }
        DeValue::String(word) if !setting.is_truth() => {
            if setting.values.iter().any(|value| value.name == *word) {
                return Ok(());
            }
            let accepted = setting.values.iter().map(|value| value.name);
            let problem = refusal(word, "a value", accepted);
            let or = match setting.listable {
                [] => String::new(),
                listable => format!(", or a list of {}", listable.join(", ")),
            };
            Err((value.span(), format!("{name}: {problem}{or}")))
        }
        other => {
            let words: Vec<_> = setting.values.iter().map(|value| value.name).collect();
            let words = words.join(", ");
            let (expected, accepted) = match (setting.is_truth(), setting.listable.is_empty()) {
                (true, _) => ("true or false", String::new()),
                (false, true) => ("a string", format!("; accepted: {words}")),
                (false, false) => ("a string or a list", format!("; accepted: {words}")),
            };
            let found = kind(other);
            Err((value.span(), format!("{name}: expected {expected}, found {found}{accepted}")))
        }
    }
}

/// Checks that a list contains only `known` words, without duplicates.
fn check_words(
    name: &str,
    what: &str,
    value: &Spanned<DeValue<'_>>,
    known: &[&str],
) -> Result<(), SpannedError> {
    let mut seen: Vec<&str> = Vec::new();
    for element in value.get_ref().as_array().into_iter().flatten() {
        let problem = match element.get_ref() {
            DeValue::String(word) if !known.contains(&&**word) => {
                refusal(word, what, known.iter().copied())
            }
            DeValue::String(word) if seen.contains(&&**word) => {
                format!("{} is listed twice", quoted(word))
            }
            DeValue::String(word) => {
                seen.push(word);
                continue;
            }
            other => format!("expected a list of strings, found {} in it", kind(other)),
        };
        return Err((element.span(), format!("{name}: {problem}")));
    }
    Ok(())
}

fn kind(value: &DeValue<'_>) -> String {
    match value {
        DeValue::Integer(_) => "an integer".into(),
        DeValue::Array(_) => "a list".into(),
        DeValue::String(_) => "a string".into(),
        other => format!("a {}", other.type_str()),
    }
}
