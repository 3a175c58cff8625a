//! A plan in words, for reports and the header of its file.

use std::fmt::Write as _;

use serde_json::Value;

use super::{AnySystem, TEST};
use crate::fault::Microseconds;
use crate::plan::Plan;
use crate::wire::Labels;
use crate::world::nanoseconds;

impl AnySystem {
    /// Describes a plan in a few lines, for reports and the header of its file.
    pub fn tell(&self, plan: &Plan) -> String {
        self.describe(plan, &Labels::default())
    }

    /// Like [`tell`](Self::tell), naming the requests that trigger faults.
    pub(crate) fn describe(&self, plan: &Plan, labels: &Labels) -> String {
        let Plan { heal_at_us, order, link, work, faults, .. } = plan;
        let (min, max) = (link.latency_us_min, link.latency_us_max);
        let mut description = format!("network: {}", Microseconds(min));
        if min != max {
            let _ = write!(description, " to {}", Microseconds(max));
        }
        if !order.is_uniform() {
            let _ = write!(description, ", {order}");
        }
        let _ = writeln!(description, "; everything heals at {}", Microseconds(*heal_at_us));
        if let Some(time) = work["start_time"].as_str().filter(|_| self.interface().is_file()) {
            let _ = writeln!(description, "start-time: {time}");
        }
        if let Some(test) = work[TEST].as_str().filter(|_| self.interface().is_file()) {
            let _ = writeln!(description, "test: {}", holdover_events::text::one_line(test));
        }
        if !plan.isolated.is_empty() {
            let hosts: Vec<_> = plan.isolated.iter().map(String::as_str).collect();
            let hosts = holdover_events::text::one_line(&hosts.join(", "));
            let _ = writeln!(description, "in processes of their own: {hosts}");
        }
        if !plan.fast_forwards.is_empty() {
            let total = Microseconds(nanoseconds(plan.fast_forwarded()) / 1_000);
            let _ = writeln!(description, "after the clients, all clocks jump ahead by {total}");
        }
        let work = self.erased.tell(work).unwrap_or_else(|| by_fields(work, &self.fixed()));
        description.push_str(&work);
        if !work.is_empty() && !work.ends_with('\n') {
            description.push('\n');
        }
        for planned in faults {
            let _ = writeln!(description, "fault: {}", labels.describe(planned));
        }
        if faults.is_empty() {
            description.push_str("no faults\n");
        }
        if let Some(gone) = faults.iter().find_map(|planned| planned.fault.takes_away()) {
            let _ = writeln!(
                description,
                "{gone} fails permanently: the workload must finish without it"
            );
        }
        description
    }
}

/// Describes a workload with one line per field or list entry.
fn by_fields(work: &Value, fixed: &[String]) -> String {
    let line = |name: &str, value: &Value| format!("work:  {name}: {value}\n");
    let nameless = |value: &Value| format!("work:  {value}\n");
    let lines = |name: &str, value: &Value| match value {
        Value::Array(items) => items.iter().map(|item| line(name, item)).collect(),
        value => line(name, value),
    };
    match work {
        Value::Null => String::new(),
        Value::Object(fields) => fields
            .iter()
            .filter(|(name, _)| !fixed.contains(name))
            .map(|(name, value)| lines(name, value))
            .collect(),
        Value::Array(items) => items.iter().map(nameless).collect(),
        value => nameless(value),
    }
}
