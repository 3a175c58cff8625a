//! The command's CPU time if it ran programs, whose time the shell's `time` misses.

use std::cmp::Reverse;
use std::time::Duration;

use holdover_events::text::one_line;
use holdover_process::{CpuTime, HostCost, Phase};

const COLUMNS: [(Phase, &str); 6] = [
    (Phase::Preparation, "prepare"),
    (Phase::Start, "start"),
    (Phase::Restart, "restart"),
    (Phase::Work, "work"),
    (Phase::Timers, "timers"),
    (Phase::Stop, "stop"),
];

/// A hint must save this much of the total.
const HINT_PERCENT_MIN: u128 = 20;

/// With fewer short sleeps, the time is more likely that of real work after a delay.
const POLLS_MIN: u64 = 1000;

/// The total, a table if `is_verbose`, and any hints.
pub(crate) fn lines(is_verbose: bool) -> Vec<String> {
    let CpuTime { own, programs, .. } = CpuTime::now();
    if programs.is_zero() {
        return Vec::new();
    }
    let total = own + programs;
    let (total_s, programs_s) = (total.as_secs_f64(), programs.as_secs_f64());
    let mut lines =
        vec![format!("CPU time: {total_s:.1} s, of which {programs_s:.1} s in programs")];
    let mut hosts: Vec<_> =
        HostCost::all().into_iter().map(|(host, cost)| (one_line(&host), cost)).collect();
    hosts.sort_by_key(|(_, cost)| Reverse(cost.total()));
    if is_verbose {
        lines.extend(table(&hosts, total));
    }
    lines.extend(hosts.iter().filter_map(|(host, cost)| hint(host, cost, total)));
    lines
}

fn table(hosts: &[(String, HostCost)], total: Duration) -> Vec<String> {
    const REST: &str = "(simulator)";
    let width = hosts.iter().map(|(host, _)| host.chars().count()).fold(REST.len(), usize::max);
    let cell = |time: Duration| format!(" {:>7.2}", time.as_secs_f64());
    let headings = COLUMNS.map(|(_, heading)| format!(" {heading:>7}")).concat();
    let mut rows = vec![format!("  {:width$}   total{headings}  supervisor", "CPU seconds")];
    for (host, cost) in hosts {
        let phases = COLUMNS.map(|(phase, _)| cell(cost.of(phase))).concat();
        let share = percent(cost.supervisor, cost.total());
        rows.push(format!("  {host:width$}{}{phases} {share:>10}%", cell(cost.total())));
    }
    let rest = total.saturating_sub(hosts.iter().map(|(_, cost)| cost.total()).sum());
    rows.push(format!("  {REST:width$}{}", cell(rest)));
    rows
}

fn percent(part: Duration, whole: Duration) -> u128 {
    100 * part.as_nanos() / whole.as_nanos().max(1)
}

/// Estimates what a host would save by polling a tenth as often.
fn hint(host: &str, cost: &HostCost, total: Duration) -> Option<String> {
    if cost.short_sleeps < POLLS_MIN {
        return None;
    }
    let avoided_sleeps = u128::from(cost.short_sleeps * 9 / 10);
    let saving = percent(cost.of(Phase::Timers), total) * avoided_sleeps / u128::from(cost.sleeps);
    let remedy = if cost.is_redis {
        "Setting Redis's `hz` to 1"
    } else {
        "A ten times longer polling interval"
    };
    (saving >= HINT_PERCENT_MIN).then(|| {
        format!(
            "hint: {host} wakes several times per simulated second. {remedy} would save up to \
             {saving}% of the CPU time, but also changes its timing"
        )
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_hint_needs_frequent_polling_that_costs_a_fifth() {
        let hint_for = |phase, seconds, short_sleeps, is_redis| {
            let mut cost = HostCost::default();
            cost.add(phase, Duration::from_secs(seconds));
            (cost.sleeps, cost.short_sleeps, cost.is_redis) = (5000, short_sleeps, is_redis);
            hint("db", &cost, Duration::from_secs(100)).unwrap_or_default()
        };
        assert!(hint_for(Phase::Timers, 30, 5000, true).contains("`hz` to 1 would save up to 27%"));
        assert!(hint_for(Phase::Timers, 30, 5000, false).contains("polling interval"));
        assert_eq!(hint_for(Phase::Timers, 21, 5000, true), "");
        assert_eq!(hint_for(Phase::Timers, 30, 2000, true), "");
        assert_eq!(hint_for(Phase::Work, 90, 5000, true), "");
    }
}
