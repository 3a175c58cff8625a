//! The memory that JSON values take, and budgets that bound the expansion of schemas and templates.

use serde_json::Value;

/// The size of a value without its content.
pub(crate) const VALUE_BYTES: usize = 32;

/// A map allocates room for several entries at once.
const MAP_BYTES: usize = 256;

/// Deeper values could overflow the stack. No parsed document has that many levels.
const DEPTH_MAX: usize = 256;

/// The bytes that may still be copied. Measuring a value takes time in proportion to what it spends.
pub(crate) struct Budget(usize);

impl Budget {
    pub(crate) fn of_bytes(bytes: usize) -> Self {
        Self(bytes)
    }

    /// Returns `None` if too little is left, and then leaves nothing.
    pub(crate) fn spend(&mut self, bytes: usize) -> Option<()> {
        let left = self.0.checked_sub(bytes);
        self.0 = left.unwrap_or(0);
        left.map(drop)
    }

    /// Pays for a copy of a value.
    pub(crate) fn spend_on(&mut self, value: &Value) -> Option<()> {
        self.spend_at_depth(value, 0)
    }

    fn spend_at_depth(&mut self, value: &Value, depth: usize) -> Option<()> {
        self.spend(if depth > DEPTH_MAX { usize::MAX } else { VALUE_BYTES })?;
        match value {
            Value::String(text) => self.spend(text.len()),
            Value::Array(items) => {
                items.iter().try_for_each(|item| self.spend_at_depth(item, depth + 1))
            }
            Value::Object(fields) => {
                self.spend(MAP_BYTES)?;
                fields.iter().try_for_each(|(name, field)| {
                    self.spend(VALUE_BYTES + name.len())?;
                    self.spend_at_depth(field, depth + 1)
                })
            }
            Value::Null | Value::Bool(_) | Value::Number(_) => Some(()),
        }
    }
}
