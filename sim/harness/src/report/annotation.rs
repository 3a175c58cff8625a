//! GitHub Actions annotations for failed cases.
//!
//! ```
//! use holdover::report::{annotation, case::{Came, Case}};
//!
//! let (why, file) = ("it is open".to_owned(), Some("seeds/monday.toml".into()));
//! let case = Case::new("shop.rules", "closed", "", Came::Failed { why, text: String::new(), file });
//! assert_eq!(
//!     annotation::lines(&[case]),
//!     "::error title=shop.rules closed,file=seeds/monday.toml::it is open\n",
//! );
//! ```

use holdover_events::text::one_line;

use super::case::{Came, Case};

/// Returns whether this process runs in GitHub Actions.
pub fn are_wanted() -> bool {
    std::env::var_os("GITHUB_ACTIONS").is_some_and(|value| value == "true")
}

/// Returns an `::error` command for each failed case.
pub fn lines(cases: &[Case]) -> String {
    let line = |case: &Case| {
        let Came::Failed { why, text, file } = &case.came else { return None };
        let title = property(&format!("{} {}", case.group, case.name));
        let file = file.as_ref().map(|file| property(&file.display().to_string()));
        let file = file.map_or_else(String::new, |file| format!(",file={file}"));
        let what = if text.is_empty() { why.clone() } else { format!("{why}\n\n{text}") };
        Some(format!("::error title={title}{file}::{}\n", data(&what)))
    };
    cases.iter().filter_map(line).collect()
}

/// Escapes the message of a command.
fn data(text: &str) -> String {
    one_line(&text.replace('%', "%25").replace('\r', "%0D").replace('\n', "%0A"))
}

/// Escapes a property of a command.
fn property(text: &str) -> String {
    data(text).replace(':', "%3A").replace(',', "%2C")
}
