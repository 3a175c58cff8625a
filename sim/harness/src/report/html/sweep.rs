//! The HTML report of a sweep: failures with their timelines, fault coverage and situations.

use std::fmt::Write as _;
use std::path::Path;

use super::finding::Finding;
use super::{sites, timeline};
use crate::count::counted;
use crate::fault::FaultKind;
use crate::report::detail::Detail;
use crate::report::markup::escaped;
use crate::report::summary::{known, unwitnessed_rules};
use crate::report::{clients, core_faults, next_step};
use crate::run::FailureSite;
use crate::search::Origin;
use crate::sweep::verdict::Verdict;
use crate::sweep::{ClassRecord, Example, Outcome, Results, Tried};
use crate::trace::Trace;

const STYLE: &str = concat!(include_str!("colours.css"), include_str!("sweep.css"));

/// More kinds of fault continue in another table, so that each fits a window of 1,400 px.
const COLUMNS_MAX: usize = 24;

/// The most triggers shown in the matrix. Those with the most failures come first.
const MOMENTS_MAX: usize = 60;

/// Renders a sweep, with a timeline for each [example](Outcome::examples).
pub fn sweep(outcome: &Outcome, examples: &[Example]) -> String {
    let class = |example| ClassRecord::new(&outcome.sweep, example, Path::new(""), false, true);
    of_results(&Results { classes: examples.iter().map(class).collect(), ..Results::of(outcome) })
}

/// Like [`sweep`], for results that may come from other machines.
#[doc(hidden)]
pub fn of_results(results: &Results) -> String {
    let system = escaped(&results.definition.system);
    let (class, verdict) = headline(results);
    let mut page = format!(
        "<!doctype html>\n<html lang=\"en\">\n<head>\n<meta charset=\"utf-8\">\n\
         <meta name=\"viewport\" content=\"width=device-width, initial-scale=1\">\n\
         <meta name=\"generator\" content=\"holdover\">\n<title>{system}: {verdict}</title>\n\
         <style>\n{STYLE}</style>\n</head>\n<body>\n\
         <header class=\"{class}\">\n<h1>{system}: {verdict}</h1>\n"
    );
    problems(&mut page, results);
    page.push_str("</header>\n");
    found(&mut page, results);
    outcomes(&mut page, results);
    statistics(&mut page, results);
    if results.definition.sites.is_empty() {
        moments(&mut page, results);
    } else {
        sites::grid(&mut page, results);
    }
    faults(&mut page, results);
    situations(&mut page, results);
    page + "</body>\n</html>\n"
}

/// The style of the page's header, and the verdict in words.
fn headline(results: &Results) -> (&'static str, String) {
    if results.verdict() == Verdict::Undecided {
        return ("partial", "no failure, but undecided".into());
    }
    if !results.holds() {
        let findings: Vec<_> =
            results.first_failures().map(|first| escaped(&first.finding)).collect();
        let words = match findings.as_slice() {
            [] => "the sweep did not pass".into(),
            [finding] => format!("{finding} is broken"),
            several => format!("{} are broken", several.join(", ")),
        };
        return ("broken", words);
    }
    match results.part() {
        None if results.verdict() == Verdict::Partial => {
            ("partial", "no failure in a partial search".into())
        }
        _ if known(results).next().is_some() => ("holds", "only known failures".into()),
        Some(shard) => ("holds", format!("no failure in shard {shard}")),
        None => ("holds", "all rules held".into()),
    }
}

/// The reasons, other than failures, for which the sweep has not passed.
fn problems(page: &mut String, results: &Results) {
    if let Some(reason) = results.shortfall() {
        let _ = writeln!(page, "<p><strong>Reason:</strong> {}.</p>", escaped(&reason));
    }
    // Without a failure, the panic is the reason above.
    let panic = results.panic().filter(|_| !results.found_nothing());
    for problem in results.shard_problems.iter().map(String::as_str).chain(panic) {
        let _ = writeln!(page, "<p><strong>Incomplete:</strong> {}</p>", escaped(problem));
    }
    if let Some((_, divergence)) = results.divergences.first() {
        let _ = writeln!(
            page,
            "<p><strong>Runs are nondeterministic:</strong> {}</p>",
            escaped(&divergence.explanation)
        );
    }
}

fn outcomes(page: &mut String, results: &Results) {
    if let Some(review) = results.deciding_review().filter(|review| !review.passes()) {
        let _ = writeln!(page, "<h2>Outcomes</h2>\n<pre>{}</pre>", escaped(&review.text()));
    }
}

fn statistics(page: &mut String, results: &Results) {
    page.push_str("<h2>What was checked</h2>\n");
    let Results { definition: sweep, counts, wall, failures, .. } = results;
    let (runs, events, injected) = (counts.runs, counts.events, counts.runs_with_faults);
    let _ = writeln!(
        page,
        "<p>{} in {:.1} s ({} per second): {injected} with faults, {} failed. {} checked.</p>",
        counted(runs, "run"),
        wall.as_secs_f64(),
        crate::report::summary::rate(results),
        failures.len(),
        counted(events, "event"),
    );
    if let Some(rate) = results.meaningful_failure_rate().filter(|_| results.shortfall().is_none())
    {
        let _ = writeln!(
            page,
            "<p>The failure rate of random seeds under this fault profile is below {:.2}% (95% \
             confidence). A failing schedule may still exist.</p>",
            rate * 100.0
        );
    }
    if results.part().is_none() {
        let tried = core_faults::tried(results).map(|tried| format!("Tried {tried}"));
        let next = (results.untried() > 0)
            .then(|| format!("Next: {}", next_step::further_search(results)));
        for line in tried.into_iter().chain(next) {
            let _ = writeln!(page, "<p>{}.</p>", escaped(&line));
        }
    }
    let stand_ins = crate::report::stand_ins::summary(results, Detail::Full);
    let unread = crate::report::databases::unread_stores(results);
    let counts =
        clients::counts(results, Detail::Full).into_iter().chain(clients::judged_runs(results));
    for line in counts.chain(stand_ins).chain(unread).chain(known(results)) {
        let _ = writeln!(page, "<p>{}</p>", escaped(&line));
    }
    if let Some(reach) = results.reach() {
        let _ = writeln!(page, "<p>{}.</p>", escaped(&reach.summary()));
    }
    listed(page, "Rules checked without a failure", results.held_rules().into_iter());
    for warning in results.warnings() {
        let _ = writeln!(page, "<p><strong>Warning:</strong> {}</p>", escaped(&warning));
    }
    for caveat in &results.caveats {
        let _ = writeln!(page, "<p>note: {}</p>", escaped(caveat));
    }
    let _ = writeln!(
        page,
        "<p class=\"quiet\">Assumptions: {}.</p>\n<details class=\"quiet\">\
         <summary>Search parameters</summary>seeds {}..{}, mix {}, {}</details>",
        escaped(&sweep.assumptions),
        sweep.seeds.start,
        sweep.seeds.end,
        escaped(&sweep.mix.to_string()),
        escaped(&sweep.profile)
    );
}

fn found(page: &mut String, results: &Results) {
    if results.classes.is_empty() {
        return;
    }
    page.push_str("<h2>Failures</h2>\n");
    for (index, example) in results.classes.iter().enumerate() {
        let ClassRecord { run, origin, class, count, trace, expected, .. } = example;
        // The class of an unshrunk failure says nothing about its faults.
        let is_classified = example.shrinking.is_some() || example.size.faults == 0;
        let cause = if is_classified { format!(" {}", class.cause()) } else { String::new() };
        let open = if index == 0 { " open" } else { "" };
        let _ = writeln!(
            page,
            "<details{open}>\n<summary><strong>{}</strong>{} <span class=\"quiet\">{count} of {}; first \
             after {}, in {}</span></summary>",
            escaped(&class.finding),
            escaped(&(FailureSite::suffix(results.failure_site(*run)) + &cause)),
            counted(results.failures.len(), "failure"),
            counted(run + 1, "run"),
            escaped(&origin.in_words()),
        );
        let trace = trace.clone().unwrap_or_else(|| Err("no timeline was recorded".into()));
        match trace
            .and_then(|json| Trace::from_json("timeline", &json).map_err(|error| error.to_string()))
        {
            Ok(trace) => {
                page.push_str(&Finding::new(&expected.explanation, Some(&trace)).markup());
                let _ = writeln!(
                    page,
                    "<iframe class=\"explained\" title=\"Timeline\" loading=\"lazy\" srcdoc=\"{}\"></iframe>",
                    escaped(&timeline(&trace))
                );
            }
            Err(error) => {
                page.push_str(&Finding::new(&expected.explanation, None).markup());
                let _ = writeln!(page, "<p>{}</p>", escaped(&error));
            }
        }
        page.push_str("</details>\n");
    }
}

/// The matrix of triggers and faults, coloured by failure rate.
fn moments(page: &mut String, results: &Results) {
    let mut moments: Vec<(&str, Tried)> = Vec::new();
    let mut kinds: Vec<FaultKind> = Vec::new();
    for ((moment, kind), tried) in results.counts.faults.of_moments() {
        match moments.last_mut().filter(|(known, _)| *known == moment) {
            Some((_, all)) => {
                all.runs += tried.runs;
                all.failed += tried.failed;
            }
            None => moments.push((moment, tried)),
        }
        if !kinds.contains(&kind) {
            kinds.push(kind);
        }
    }
    if moments.is_empty() {
        return;
    }
    kinds.sort_unstable();
    // The sort is stable, so ties stay in alphabetical order.
    moments.sort_by_key(|(_, all)| std::cmp::Reverse((all.failed, all.runs)));
    page.push_str(
        "<h2>Fault coverage</h2>\n<p class=\"quiet\">Runs per trigger and fault. Red cells show \
         failed/total.</p>\n",
    );
    for kinds in kinds.chunks(COLUMNS_MAX) {
        matrix(page, results, &moments, kinds);
    }
    if let Some(more) = moments.len().checked_sub(MOMENTS_MAX).filter(|more| *more > 0) {
        let _ = writeln!(page, "<p class=\"quiet\">{more} more triggers are not shown.</p>");
    }
}

fn matrix(page: &mut String, results: &Results, moments: &[(&str, Tried)], kinds: &[FaultKind]) {
    page.push_str("<div class=\"wide\"><table class=\"matrix\">\n<thead><tr><th>trigger</th>");
    for kind in kinds {
        let _ = write!(page, "<th scope=\"col\">{}</th>", kind.name());
    }
    page.push_str("</tr></thead>\n<tbody>\n");
    for (moment, _) in moments.iter().take(MOMENTS_MAX) {
        let _ = write!(page, "<tr><th scope=\"row\">{}</th>", escaped(moment));
        for kind in kinds {
            let tried = results.counts.faults.at(moment, *kind);
            let _ = match tried {
                Tried { runs: 0, .. } => write!(page, "<td></td>"),
                Tried { runs, failed: 0 } => write!(page, "<td class=\"held\">{runs}</td>"),
                Tried { runs, failed } => write!(
                    page,
                    "<td class=\"failed\" style=\"--share:{:.2}\">{failed}/<wbr>{runs}</td>",
                    share(failed, runs)
                ),
            };
        }
        page.push_str("</tr>\n");
    }
    page.push_str("</tbody></table></div>\n");
}

fn faults(page: &mut String, results: &Results) {
    let mut kinds: Vec<_> = results.counts.faults.of_kinds().collect();
    let most = kinds.iter().map(|(_, tried)| tried.runs).max().unwrap_or(0);
    page.push_str("<h2>Faults</h2>\n");
    if !kinds.is_empty() {
        kinds.sort_by_key(|(_, tried)| std::cmp::Reverse((tried.failed, tried.runs)));
        page.push_str("<table>\n<thead><tr><th>fault</th><th>runs</th><th>failed</th><th></th></tr></thead>\n<tbody>\n");
        for (kind, Tried { runs, failed }) in kinds {
            let _ = writeln!(
                page,
                "<tr><td>{}</td><td class=\"count\">{runs}</td><td class=\"count\">{failed}</td>\
                 <td class=\"bar\"><span style=\"width:{:.0}%\"><span style=\"width:{:.0}%\"></span></span></td></tr>",
                kind.name(),
                share(runs, most) * 100.0,
                share(failed, runs) * 100.0,
            );
        }
        page.push_str("</tbody></table>\n");
    }
    let injected: Vec<_> = results.counts.faults.of_kinds().map(|(kind, _)| kind).collect();
    let missed = FaultKind::ALL.iter().copied().filter(|kind| !injected.contains(kind));
    let (never, promised): (Vec<_>, Vec<_>) =
        missed.partition(|kind| results.definition.allowed_faults.contains(kind));
    listed(page, "Never injected", never.iter().map(|kind| kind.name()));
    listed(page, "Excluded by the fault model", promised.iter().map(|kind| kind.name()));
}

fn situations(page: &mut String, results: &Results) {
    if results.counts.situations.iter().next().is_some() {
        page.push_str(
            "<h2>Situations</h2>\n<table>\n<thead><tr><th>situation</th><th>runs</th><th>first in</th></tr></thead>\n\
             <tbody>\n",
        );
        for one in results.counts.situations.iter().filter(|one| one.runs > 0) {
            let first = one.first.as_ref().map_or_else(String::new, Origin::to_string);
            let _ = writeln!(
                page,
                "<tr><td>{}</td><td class=\"count\">{}</td><td>{}</td></tr>",
                escaped(&one.name),
                one.runs,
                escaped(&first)
            );
        }
        page.push_str("</tbody></table>\n");
    }
    listed(page, "Never reached", results.counts.situations.unreached());
    listed(page, "Required and never reached", results.missing().into_iter());
    let unheard: Vec<_> = results.unheard_events().iter().map(ToString::to_string).collect();
    listed(
        page,
        "Not checked, because the rule never received the event",
        unheard.iter().map(String::as_str),
    );
    for line in unwitnessed_rules(results, None) {
        listed(page, "Not checked", [line.as_str()].into_iter());
    }
}

fn listed<'a>(page: &mut String, what: &str, names: impl Iterator<Item = &'a str>) {
    let names: Vec<_> = names.map(escaped).collect();
    if !names.is_empty() {
        let _ = writeln!(page, "<p><strong>{what}:</strong> {}</p>", names.join(", "));
    }
}

#[allow(clippy::cast_precision_loss, reason = "for display only")]
fn share(part: u64, whole: u64) -> f64 {
    part as f64 / whole.max(1) as f64
}

#[cfg(test)]
mod tests {

    use crate::report::html;

    #[test]
    fn a_failure_has_a_heading_and_a_timeline() {
        let shop = crate::system("shop", |world| {
            world.host("till", || async {});
            world.client("buyer", || async { Err("no money") });
        });
        let outcome = shop.sweep().runs(50).run();
        let page = html::sweep(&outcome, &outcome.examples(None, &mut |_| ()));
        assert!(page.contains("<h1>shop: client-succeeds is broken</h1>"));
        let parts = ["no money", "<iframe", " per second", "Assumptions: "];
        assert!(
            parts.map(|part| page.find(part).expect(part)).is_sorted(),
            "the finding comes first"
        );
    }
}
