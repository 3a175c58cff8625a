//! A run as a page: one file with all that it needs, for any browser, without a network.
//!
//! The page draws a [`Trace`], which is in it as JSON, and knows nothing else. Its script and style are files
//! beside this one, so that they can be worked on with the page of a saved run.
//!
//! ```
//! use holdover::report::html;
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

mod sweep;

use std::io;
use std::path::{Path, PathBuf};

use serde::Serialize;

use super::markup::escaped;
use crate::trace::{Place, Trace};
pub use sweep::sweep;

const PAGE: &str = include_str!("page.html");
const STYLE: &str = concat!(include_str!("colours.css"), include_str!("style.css"));
const SCRIPTS: [&str; 3] =
    [include_str!("rows.js"), include_str!("picture.js"), include_str!("controls.js")];

/// What the page is about.
#[derive(Serialize)]
struct Data<'a> {
    runs: &'a [Run<'a>],
}

#[derive(Serialize)]
struct Run<'a> {
    trace: &'a Trace,
    #[serde(skip_serializing_if = "Option::is_none")]
    heading: Option<&'a str>,
    /// The place in its order from which on it differs from the other.
    #[serde(skip_serializing_if = "Option::is_none")]
    differs: Option<u64>,
}

/// A run as a page with its timeline.
///
/// ```
/// # use holdover::{report::html, trace::Trace};
/// # let shop = holdover::system("shop", |world| {
/// #     world.client("buyer", || async { holdover::emit("</script>") });
/// # });
/// // The buyer says something that would end the script of another page.
/// let page = html::timeline(&Trace::of(&shop.into(), &holdover::search::quiet(().into()))?);
/// assert_eq!(page.matches("</script>").count(), 2);
/// # Ok::<(), holdover::plan::PlanError>(())
/// ```
pub fn timeline(trace: &Trace) -> String {
    page(trace, &[Run { trace, heading: None, differs: None }])
}

/// Writes the timeline of a run into a folder, which is made if it is not there. The file is named after the
/// system, what was found and the plan, so that the same run has the same file.
///
/// ```
/// # use holdover::{report::html, trace::Trace};
/// # let shop = holdover::system("shop", |world| world.client("buyer", || async { Err("no money") }));
/// # let folder = tempfile::tempdir()?;
/// # let trace = Trace::of(&shop.into(), &holdover::search::quiet(().into())).unwrap();
/// let file = html::save(folder.path(), &trace)?;
/// assert!(file.ends_with("shop-client-succeeds-0.html"));
/// # Ok::<(), std::io::Error>(())
/// ```
///
/// # Errors
///
/// When the folder or the file cannot be written.
pub fn save(folder: &Path, trace: &Trace) -> io::Result<PathBuf> {
    let found = trace.found.as_ref().map_or("holds", |found| &found.rule);
    let seed = trace.plan.as_ref().map_or(0, |plan| plan.seed.0);
    let is_plain = |c: char| c.is_alphanumeric() || "-_".contains(c);
    let name = format!("{}-{found}-{seed}", trace.system).replace(|c| !is_plain(c), "-");
    std::fs::create_dir_all(folder)?;
    let file = folder.join(name + ".html");
    std::fs::write(&file, timeline(trace))?;
    Ok(file)
}

/// Two runs beside each other, with the first difference marked in both: the one that is asked about, and what
/// it is held against, each with its heading.
///
/// ```
/// # use holdover::{report::html, trace::Trace};
/// # let run = |sound: &'static str| {
/// #     let house = holdover::system("house", move |world| {
/// #         world.client("bell", move || async move { holdover::emit(sound) });
/// #     });
/// #     Trace::of(&house.into(), &holdover::search::quiet(().into())).unwrap()
/// # };
/// let page = html::side_by_side(("today", &run("ding")), ("as it was", &run("dong")));
/// assert!(page.contains(r#""heading":"as it was""#));
/// ```
pub fn side_by_side(one: (&str, &Trace), other: (&str, &Trace)) -> String {
    let (first, second) = one.1.first_difference(other.1);
    let run = |(heading, trace), differs: Option<Place>| Run {
        trace,
        heading: Some(heading),
        differs: differs.map(|place| place.order),
    };
    page(one.1, &[run(one, first), run(other, second)])
}

fn page(about: &Trace, runs: &[Run<'_>]) -> String {
    let found = about.found.as_ref().map_or("holds", |found| found.rule.as_str());
    let title = escaped(&format!("{}: {found}", about.system));
    let data = serde_json::to_string(&Data { runs }).expect("a trace is plain data");
    // Within a string of JSON this is the same letter, and it ends no element of the page.
    let data = data.replace('<', "\\u003c");
    let parts =
        [("title", title), ("style", STYLE.into()), ("script", SCRIPTS.concat()), ("data", data)];
    let mut page = String::new();
    let mut rest = PAGE;
    while let Some((before, after)) = rest.split_once("{{") {
        let (name, after) = after.split_once("}}").expect("the page names what stands there");
        let part = parts.iter().find(|(known, _)| *known == name);
        page.push_str(before);
        page.push_str(&part.expect("the page names nothing else").1);
        rest = after;
    }
    page + rest
}
