//! Starting points for design files, embedded from `model/designs/templates/`.

use crate::design::DesignError;
use crate::design::refusal::refusal;

/// The name and commented TOML source of every template. Each meets its claims.
pub const TEMPLATES: &[(&str, &str)] = &[
    ("sql-job-table", include_str!("../../designs/templates/sql-job-table.toml")),
    ("redis-lock", include_str!("../../designs/templates/redis-lock.toml")),
    ("visibility-queue", include_str!("../../designs/templates/visibility-queue.toml")),
    ("http-idempotency", include_str!("../../designs/templates/http-idempotency.toml")),
    ("job-table-http", include_str!("../../designs/templates/job-table-http.toml")),
];

/// Returns the source of the template with this name.
///
/// # Errors
///
/// Returns an error that lists the templates if `name` is not in [`TEMPLATES`].
pub fn template(name: &str) -> Result<&'static str, DesignError> {
    let found = TEMPLATES.iter().find(|(known, _)| *known == name);
    found.map(|(_, text)| *text).ok_or_else(|| DesignError::UnknownSetting {
        problem: refusal(name, "a template", TEMPLATES.iter().map(|(known, _)| *known)),
    })
}
