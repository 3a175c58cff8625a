//! The grid of a sweep's sites and their core faults.

use std::collections::BTreeSet;
use std::fmt::Write as _;

use crate::report::markup::escaped;
use crate::search::ListedSite;
use crate::sweep::Results;

/// Writes a table for each depth, with a row for each site.
pub(super) fn grid(page: &mut String, results: &Results) {
    let sites = &results.definition.sites;
    let kinds: BTreeSet<_> = sites.iter().flat_map(|site| &site.faults).map(|one| &one.1).collect();
    page.push_str(
        "<h2>Fault coverage</h2>\n<p class=\"quiet\">Core faults per site, as tried/total. Green \
         cells passed, red ones had a failure, and hatched ones are unfinished. An empty cell does \
         not apply.</p>\n",
    );
    for (depth, coverage) in results.depths().into_iter().filter(|(_, all)| all.total > 0) {
        let _ = write!(
            page,
            "<h3>Depth {depth}: {} of {} tried</h3>\n\
             <div class=\"wide\"><table class=\"matrix sites\">\n<thead><tr><th>site</th>",
            coverage.tried, coverage.total
        );
        for kind in &kinds {
            let _ = write!(page, "<th scope=\"col\">{}</th>", escaped(kind));
        }
        page.push_str("</tr></thead>\n<tbody>\n");
        for site in sites.iter().filter(|site| site.depth == depth) {
            let (link, label) = (escaped(&site.link()), escaped(&site.label));
            let _ = write!(page, "<tr><th scope=\"row\">{link} <code>{label}</code></th>");
            page.extend(kinds.iter().map(|kind| cell(results, site, kind)));
            page.push_str("</tr>\n");
        }
        page.push_str("</tbody></table></div>\n");
    }
}

fn cell(results: &Results, site: &ListedSite, kind: &str) -> String {
    let faults = site.faults.iter().filter(|(_, own)| own == kind);
    let all: Vec<_> = faults.map(|(index, _)| results.core_result(*index)).collect();
    let (tried, total) = (all.iter().flatten().count(), all.len());
    let class = match total {
        0 => return "<td></td>".into(),
        _ if all.contains(&Some(true)) => "failed",
        _ if tried < total => "untried",
        _ => "held",
    };
    format!("<td class=\"{class}\" title=\"{}: {class}\">{tried}/{total}</td>", escaped(kind))
}
