//! The text before and after the [log](super::stream) of a single run.

use holdover_events::text::{one_line, printable};

use super::detail::Detail;
use super::page::Page;
use super::summary::{known, notes};
use super::{clients, terminal};
use crate::check::wording::remarks::clause;
use crate::count::counted;
use crate::fault::{FOR_EVER_US, Fault, Microseconds};
use crate::plan::Plan;
use crate::plan::edit::lasts_for_ever;
use crate::review::ACCEPT;
use crate::rule::Subscription;
use crate::run::Reach;
use crate::search::Origin;
use crate::stand_in::DefaultRule;
use crate::sweep::{Once, system_caveats};
use crate::system::AnySystem;
use crate::wire::Labels;

/// Names the run and its faults, and says which of them last until everything heals.
pub fn header(system: &AnySystem, plan: &Plan, remarks: &[String]) -> String {
    let (version, name) = (env!("CARGO_PKG_VERSION"), system.name());
    let mut lines =
        vec![format!("holdover {version}: running {name} once, with seed {}", plan.seed)];
    let mut remarks = remarks.to_vec();
    for planned in &plan.faults {
        lines.push(format!("fault: {}", Labels::default().describe(planned)));
        remarks.extend(open_end(&planned.fault, Microseconds(plan.heal_at_us)));
    }
    lines.iter().map(|line| one_line(line) + "\n").chain([notes(&remarks)]).collect()
}

fn open_end(fault: &Fault, heal_at: Microseconds) -> Option<String> {
    match fault {
        Fault::Kill { host, restart_after_us: FOR_EVER_US }
        | Fault::Crash { host, restart_after_us: FOR_EVER_US }
        | Fault::Terminate { host, restart_after_us: FOR_EVER_US, .. }
        | Fault::Upgrade { host, restart_after_us: FOR_EVER_US, .. }
        | Fault::Rollback { host, restart_after_us: FOR_EVER_US, .. } => Some(format!(
            "{host} stays down until everything heals, by {heal_at}. To restart it sooner, write \
             `{fault}, restart after 1s`"
        )),
        _ => lasts_for_ever(fault)
            .then(|| format!("`{fault}` lasts until everything heals, by {heal_at}")),
    }
}

/// Reports the failure, if any, and then the verdict. `again` says how to replay the run.
pub fn verdict(system: &AnySystem, once: &Once, again: &str, page: Page) -> String {
    let Once { shown, missed, results, address_advice, unused_hosts, .. } = once;
    let (name, run, plan) = (system.name(), &shown.run, &shown.saved.plan);
    let mut lines = Vec::new();
    let mut text = match (&run.finding, &shown.divergence) {
        (Some(_), _) => terminal::failure(system, shown, Origin::Seed(plan.seed), again, page),
        (None, Some(divergence)) => {
            page.paragraph("", &terminal::divergence_of(system, divergence)) + &page.lines(again)
        }
        (None, None) => page.lines(again),
    };
    let mut caveats = system_caveats(system);
    if run.finding.is_none() {
        let spots = results.definition.blind_spots.iter();
        caveats.extend(spots.map(|spot| spot.note(system.interface())));
        caveats.extend_from_slice(unused_hosts);
    }
    text += &page.lines(&notes(&caveats));
    // The finding of a fault-free run already has this advice.
    if run.finding.is_none() || !run.faults_fired.is_empty() {
        text += &page.lines(address_advice.trim_start());
    }
    lines.extend(missed.iter().map(|fault| format!("NOT INJECTED: {fault}")));
    lines.extend(super::stand_ins::lines(results, Detail::Full));
    // A failure ends the run, so the other rules have no verdict.
    if run.finding.is_none() {
        lines.extend(clients::counts(results, Detail::Full));
        lines.extend(results.warnings().iter().map(|warning| format!("warning: {warning}")));
        lines.extend(results.reach().map(Reach::summary));
        let rules = results.own_rules().into_iter();
        lines.extend(rules.map(|rule| format!("rule {rule}: {}", rule_status(once, rule))));
    }
    lines.extend(super::databases::unread_stores(results));
    text += &printable(&results.review.text());
    let faults = match plan.faults.len() {
        0 => "without faults".into(),
        count => format!("with {}", counted(count, "fault")),
    };
    let effort = format!("1 run {faults}, {:.1} s simulated", run.simulated.as_secs_f64());
    lines.push(match (&run.finding, once.shortfall()) {
        _ if shown.divergence.is_some() => format!("FAILS {name}: the run is nondeterministic"),
        (Some(finding), _) => format!("FAILS {name}: {} is broken in {effort}", finding.class()),
        (None, Some(shortfall)) if !results.review.bugs.is_empty() => {
            format!("FAILS {name}: {shortfall}")
        }
        (None, Some(shortfall)) if results.undecided_part().as_ref() == Some(&shortfall) => {
            format!(
                "UNDECIDED {name}: {shortfall}. If that ending is right, run this with {ACCEPT}=1"
            )
        }
        (None, Some(shortfall)) => format!("UNDECIDED {name}: {shortfall}"),
        (None, None) if !results.in_process_clients().is_empty() => {
            format!(
                "PARTIAL {name}: {effort}; no fault can reach the work in a client's own process"
            )
        }
        (None, None) if results.held_rules().is_empty() && known(results).next().is_none() => {
            format!("HOLDS {name}: {effort}; only the built-in checks applied")
        }
        (None, None) => format!("HOLDS {name}: {effort}; no other run was tried"),
    });
    text.extend(lines.iter().map(|line| page.lines(&one_line(line))));
    text
}

/// What a run without a failure says about a rule. It holds only if it has compared something.
fn rule_status(once: &Once, rule: &str) -> String {
    let results = &once.results;
    if let Some(reason) = once.unjudged_rules.get(rule) {
        let extent = if results.judged_runs(rule) == Some(1) {
            "checked only in part"
        } else {
            "not checked"
        };
        format!("{extent}, because {}", clause(*reason))
    } else if let Some(reason) = results.withheld_reason(rule) {
        format!("not checked, because {reason}")
    } else if let Some(known) = results.known_of(rule) {
        known
    } else if results.counts.runs_with_faults == 0 && needs_fault(once, rule) {
        "applies, but compares only runs with faults".into()
    } else {
        "holds".into()
    }
}

/// A rule of the system's own may have the name of an automatic one.
fn needs_fault(Once { results, .. }: &Once, rule: &str) -> bool {
    let is_automatic = |default: DefaultRule| {
        default.needs_fault()
            && results.counts.subscriptions.contains_key(&Subscription::Writes(default))
    };
    results.compares_results(rule) || DefaultRule::named(rule).is_some_and(is_automatic)
}
