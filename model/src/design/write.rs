//! Serialization of designs as TOML.

use std::fmt::Write;

use toml::{Table, Value};

use crate::design::setting::SettingId;
use crate::design::{Design, guarantee::Guarantee, sections};

impl Design {
    /// Serializes the metadata, claims and non-default settings, in the format that
    /// [`from_toml`](Self::from_toml) reads.
    pub fn to_toml(&self) -> String {
        write(self, Extent::Differences)
    }

    /// Serializes every setting, with a comment on each non-default value.
    pub fn to_toml_in_full(&self) -> String {
        write(self, Extent::Everything)
    }
}

/// The settings to write.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Extent {
    /// Claims, and the settings that differ from the defaults.
    Differences,
    /// Every setting, with non-default values marked.
    Everything,
}

/// Writes a design in the format that the [reader](super::read) accepts.
fn write(design: &Design, extent: Extent) -> String {
    let (ours, defaults) = (table(design), Design::default());
    let mut text = String::new();
    for key in ["name", "summary", "source", "expect", "fixed"] {
        if let Some(value) = ours.get(key) {
            let _ = writeln!(text, "{key} = {value}");
        }
    }
    for section in sections() {
        let is_claim = section.name == Guarantee::SECTION.name;
        let mut is_first = true;
        for setting in section.settings {
            let id = SettingId::of(section.name, setting.name);
            let value = design.value(id);
            let differs = value != defaults.value(id);
            if extent == Extent::Differences && !is_claim && !differs {
                continue;
            }
            if std::mem::take(&mut is_first) {
                let _ = writeln!(text, "\n[{}]", section.name);
            }
            let mark = match extent {
                Extent::Everything if differs => "  # not the default",
                _ => "",
            };
            let _ = writeln!(text, "{} = {value}{mark}", setting.name);
        }
    }
    if let Some(Value::Table(costs)) = ours.get("cost") {
        let _ = write!(text, "\n[cost]\n{costs}");
    }
    text
}

fn table(design: &Design) -> Table {
    Table::try_from(design).expect("a design is plain data")
}
