//! Self-contained HTML reports that need no network access.
//!
//! A timeline page embeds a [`Trace`] as JSON and draws it with an inline script.
//!
//! ```
//! use holdover_harness::report::html;
//! use holdover::trace::Trace;
//!
//! let closed = holdover::system("shop", |world| {
//!     world.client("buyer", || async { holdover::ensure!("open", false, "it is closed") });
//! });
//! let trace = Trace::of(&closed.into(), &holdover::search::quiet(().into()))?;
//! let page = html::timeline(&trace);
//! assert!(page.starts_with("<!doctype html>") && page.contains("it is closed"));
//! # Ok::<(), holdover::plan::PlanError>(())
//! ```

mod finding;
mod sites;
mod sweep;

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::path::{Path, PathBuf};

use holdover_events::text::{file_stem, is_layout};
use serde::Serialize;

use super::markup::escaped;
use crate::plan::Plan;
use crate::sweep::process_caveats;
use crate::trace::{Message, Place, Trace};
use finding::Finding;
pub use sweep::{of_results, sweep};

const PAGE: &str = include_str!("page.html");
const STYLE: &str = concat!(include_str!("colours.css"), include_str!("style.css"));
const SCRIPTS: [&str; 3] =
    [include_str!("rows.js"), include_str!("picture.js"), include_str!("controls.js")];

/// A page has this many of the first and of the last messages with one label, besides the relevant ones.
const ALIKE_MAX: usize = 25;

/// The JSON embedded in a page.
#[derive(Serialize)]
struct Data<'a> {
    finding: Finding<'a>,
    runs: &'a [Run<'a>],
    caveats: Vec<String>,
}

#[derive(Serialize)]
struct Run<'a> {
    trace: Cow<'a, Trace>,
    /// The number of messages that were removed from the trace.
    omitted: usize,
    #[serde(skip_serializing_if = "Option::is_none")]
    heading: Option<&'a str>,
    /// The position of the first difference from the other run.
    #[serde(skip_serializing_if = "Option::is_none")]
    differs: Option<u64>,
}

impl<'a> Run<'a> {
    /// Removes the middle of each long series of messages from a conversation, so that a page does not grow
    /// with the duration of polling.
    fn new(trace: &'a Trace, heading: Option<&'a str>, differs: Option<Place>) -> Self {
        let mut kept: BTreeSet<_> = trace.marks.iter().map(|mark| mark.place).collect();
        let mut thinned = Cow::Borrowed(trace);
        if !kept.is_empty() {
            let mut series = BTreeMap::<_, Vec<_>>::new();
            for Message { from, to, label, cause, sent, .. } in &trace.messages {
                series.entry((from, to, label, cause)).or_default().push(*sent);
            }
            for places in series.values() {
                kept.extend(
                    places.iter().take(ALIKE_MAX).chain(places.iter().rev().take(ALIKE_MAX)),
                );
            }
            kept.extend(differs);
            thinned.to_mut().messages.retain(|message| kept.contains(&message.sent));
        }
        let omitted = trace.messages.len() - thinned.messages.len();
        Self { trace: thinned, omitted, heading, differs: differs.map(|place| place.order) }
    }
}

/// Renders a run as an interactive timeline.
pub fn timeline(trace: &Trace) -> String {
    page(trace, &[Run::new(trace, None, None)])
}

/// Writes a timeline into `directory`, creating it if needed. The file is named after the system, the
/// finding and the seed.
///
/// # Errors
///
/// Fails if the directory or the file cannot be written.
pub fn save(directory: &Path, trace: &Trace) -> io::Result<PathBuf> {
    let found = trace.found.as_ref().map_or("holds", |found| &found.rule);
    let seed = trace.plan.as_ref().map_or(0, |plan| plan.seed.0);
    let name = format!("{}-{}-{seed}", file_stem(&trace.system), file_stem(found));
    std::fs::create_dir_all(directory)?;
    let file = directory.join(name + ".html");
    crate::plan::atomic::write(&file, &timeline(trace))?;
    Ok(file)
}

/// Renders two runs side by side, each under its heading, and marks their first difference.
pub fn side_by_side(one: (&str, &Trace), other: (&str, &Trace)) -> String {
    let (first, second) = one.1.first_difference(other.1);
    page(one.1, &[Run::new(one.1, Some(one.0), first), Run::new(other.1, Some(other.0), second)])
}

/// A trace does not record how its system was defined, but a system file's workload names the file
/// or contains its text.
fn is_of_system_file(plan: &Plan) -> bool {
    let defines_system =
        |text: &str| text.parse::<toml::Table>().is_ok_and(|file| file.contains_key("clients"));
    plan.work["system_file"].is_string() || plan.work["system"].as_str().is_some_and(defines_system)
}

fn page(about: &Trace, runs: &[Run<'_>]) -> String {
    let found = about.found.as_ref().map_or("holds", |found| found.rule.as_str());
    let title = escaped(&format!("{}: {found}", about.system));
    // Counterexamples and audited logs have no plan, and were not simulated.
    let may_have_rust_hosts = about.plan.as_ref().is_some_and(|plan| !is_of_system_file(plan));
    let caveats = if may_have_rust_hosts { process_caveats() } else { Vec::new() };
    let data = serde_json::to_string(&Data { finding: Finding::of(about), runs, caveats })
        .expect("a trace is plain data");
    // JSON reads this escape as `<`, but it cannot close the script element.
    let mut data = data.replace('<', "\\u003c");
    // A browser would obey a bidirectional control, so the string gets the text of its escape.
    for control in data.chars().filter(|letter| is_layout(*letter)).collect::<BTreeSet<_>>() {
        data = data.replace(control, &format!("\\{}", control.escape_default()));
    }
    let parts =
        [("title", title), ("style", STYLE.into()), ("script", SCRIPTS.concat()), ("data", data)];
    let mut page = String::new();
    let mut rest = PAGE;
    while let Some((before, after)) = rest.split_once("{{") {
        let (name, after) = after.split_once("}}").expect("every placeholder is closed");
        let part = parts.iter().find(|(known, _)| *known == name);
        page.push_str(before);
        page.push_str(&part.expect("every placeholder is known").1);
        rest = after;
    }
    page + rest
}

#[cfg(test)]
mod tests {

    use super::*;
    use crate::report::html;

    #[test]
    fn an_event_cannot_close_the_script_element() -> Result<(), crate::plan::PlanError> {
        let shop = crate::system("shop", |world| {
            world.client("buyer", || async { holdover_engine::emit("</script>") });
        });
        // The event's text would close the script element if it were not escaped.
        let page = html::timeline(&Trace::of(&shop.into(), &crate::search::quiet(().into()))?);
        assert_eq!(page.matches("</script>").count(), 2);
        Ok(())
    }

    #[test]
    fn the_file_is_named_after_the_run() -> Result<(), std::io::Error> {
        let shop =
            crate::system("shop", |world| world.client("buyer", || async { Err("no money") }));
        let directory = tempfile::tempdir()?;
        let trace = Trace::of(&shop.into(), &crate::search::quiet(().into())).unwrap();
        let file = html::save(directory.path(), &trace)?;
        assert!(file.ends_with("shop-client-succeeds-0.html"));
        Ok(())
    }
}
