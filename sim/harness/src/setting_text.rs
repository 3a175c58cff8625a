//! The lines of settings that a report offers, for a system file or for Rust.

use crate::interface::Interface;

/// A column, such as `orders.state`, and one of its values.
pub(crate) struct FailedState {
    pub(crate) column: String,
    pub(crate) value: String,
}

impl FailedState {
    /// The setting that declares it, which has one name in a system file and one in Rust.
    pub(crate) fn line(&self, [key, method]: [&str; 2], interface: Interface) -> String {
        let Self { column, value } = self;
        if interface.is_file() {
            format!("{key} = {{ {} = [{value:?}] }}", toml::Value::from(&**column))
        } else {
            format!(".{method}({column:?}, [{value:?}])")
        }
    }
}

/// The setting that leaves out a table or a column.
pub(crate) fn ignore_line(entry: &str, interface: Interface) -> String {
    if interface.is_file() {
        format!("ignore = [{}]", toml::Value::from(entry))
    } else {
        format!(".ignore({entry:?})")
    }
}

/// The price of an [`ignore_line`].
pub(crate) fn ignore_warning(entry: &str) -> String {
    format!("With `ignore`, no rule checks `{}` any more.", holdover_events::text::one_line(entry))
}

/// A host's name as a part of a table's header.
pub(crate) fn toml_key(name: &str) -> String {
    let is_bare = name.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-_".contains(&byte));
    if is_bare { name.into() } else { toml::Value::from(name).to_string() }
}
