//! Failed cases as GitHub shows them beside a change: lines that a step of a workflow prints.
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

use super::case::{Came, Case};

/// Whether this process runs in a step of a workflow.
///
/// ```
/// use holdover::report::annotation;
///
/// let is_in_a_workflow = std::env::var_os("GITHUB_ACTIONS").is_some_and(|value| value == "true");
/// assert_eq!(annotation::are_wanted(), is_in_a_workflow);
/// ```
pub fn are_wanted() -> bool {
    std::env::var_os("GITHUB_ACTIONS").is_some_and(|value| value == "true")
}

/// A line for each case that failed.
///
/// ```
/// use holdover::report::{annotation, case::{Came, Case}};
///
/// let passed = Case::new("shop.rules", "closed", "The shop closes.", Came::Passed);
/// assert_eq!(annotation::lines(&[passed]), "");
/// ```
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

/// What stands after the last colons, in one line.
fn data(text: &str) -> String {
    text.replace('%', "%25").replace('\r', "%0D").replace('\n', "%0A")
}

/// What stands between the colons.
fn property(text: &str) -> String {
    data(text).replace(':', "%3A").replace(',', "%2C")
}
