//! GitHub Actions annotations for failed cases.
//!
//! ```
//! use holdover_harness::report::{annotation, case::{Came, Case}};
//!
//! let (why, file) = ("it is open".to_owned(), Some("seeds/monday.toml".into()));
//! let case = Case::new("shop.rules", "closed", "", Came::Failed { why, text: String::new(), file });
//! assert_eq!(
//!     annotation::lines(&[case]),
//!     "::error title=shop.rules closed,file=seeds/monday.toml::it is open\n",
//! );
//! ```

use std::path::PathBuf;

use holdover_events::text::one_line;

use super::case::{Came, Case};

/// Returns whether this process runs in GitHub Actions.
pub fn are_wanted() -> bool {
    std::env::var_os("GITHUB_ACTIONS").is_some_and(|value| value == "true")
}

/// Returns an `::error` command for each failed case.
pub fn lines(cases: &[Case]) -> String {
    let at_plan = |case: &Case| {
        let Came::Failed { file, .. } = &case.came else { return None };
        line(case, file.clone().map(|file| Place { file, line: None }).as_ref())
    };
    cases.iter().filter_map(at_plan).collect()
}

/// The file and the line of an annotation.
pub(super) struct Place {
    pub(super) file: PathBuf,
    pub(super) line: Option<u32>,
}

/// The `::error` command of a case, if it has failed.
pub(super) fn line(case: &Case, place: Option<&Place>) -> Option<String> {
    let mut properties = vec![format!("title={}", property(&title(case)))];
    if let Some(Place { file, line }) = place {
        properties.push(format!("file={}", property(&file.display().to_string())));
        properties.extend(line.map(|line| format!("line={line}")));
    }
    Some(format!("::error {}::{}\n", properties.join(","), data(&message(case)?)))
}

pub(super) fn warning(text: &str) -> String {
    format!("::warning title=holdover::{}\n", data(text))
}

pub(super) fn title(case: &Case) -> String {
    format!("{} {}", case.group, case.name)
}

/// The report of a case, if it has failed. That of a plan starts with the reason.
pub(super) fn message(case: &Case) -> Option<String> {
    let Came::Failed { why, text, file } = &case.came else { return None };
    Some(if text.is_empty() {
        why.clone()
    } else if file.is_some() || why.is_empty() {
        text.clone()
    } else {
        format!("{why}\n\n{text}")
    })
}

/// Escapes the message of a command.
fn data(text: &str) -> String {
    one_line(&text.replace('%', "%25").replace('\r', "%0D").replace('\n', "%0A"))
}

/// Escapes a property of a command.
fn property(text: &str) -> String {
    data(text).replace(':', "%3A").replace(',', "%2C")
}
