//! The schema of design files: sections, settings and values.

use std::fmt;

/// A section of a design file.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Section {
    /// Its name in the file.
    pub name: &'static str,
    /// Its description.
    pub meaning: &'static str,
    /// Its settings.
    pub settings: &'static [Setting],
}

/// One safeguard.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Setting {
    /// Its name in the file.
    pub name: &'static str,
    /// Its description.
    pub meaning: &'static str,
    /// Its values; the first one is the safe default.
    pub values: &'static [Value],
    /// The allowed items, if the setting also accepts a list.
    pub listable: &'static [&'static str],
}

impl Section {
    /// Returns the index of a setting in this section. In a constant, an unknown name fails to
    /// compile.
    ///
    /// # Panics
    ///
    /// Panics if there is no such setting.
    #[doc(hidden)]
    pub const fn place(&self, name: &str) -> u8 {
        let mut index = 0;
        while index < self.settings.len() {
            if is_same(self.settings[index].name, name) {
                #[expect(clippy::cast_possible_truncation, reason = "a section has few settings")]
                return index as u8;
            }
            index += 1;
        }
        panic!("unknown setting")
    }

    /// Returns the setting with this name.
    pub fn setting(&self, name: &str) -> Option<&'static Setting> {
        self.settings.iter().find(|setting| setting.name == name)
    }
}

impl Setting {
    /// Returns `true` for a boolean setting.
    pub fn is_truth(&self) -> bool {
        self.values.iter().all(|value| matches!(value.name, "true" | "false"))
    }
}

/// One possible value of a setting.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Value {
    /// Its name in the file.
    pub name: &'static str,
    /// Its description.
    pub meaning: &'static str,
}

impl fmt::Display for Value {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(self.name)
    }
}

/// String equality for `const` contexts.
#[doc(hidden)]
pub const fn is_same(a: &str, b: &str) -> bool {
    let (a, b) = (a.as_bytes(), b.as_bytes());
    if a.len() != b.len() {
        return false;
    }
    let mut index = 0;
    while index < a.len() {
        if a[index] != b[index] {
            return false;
        }
        index += 1;
    }
    true
}
