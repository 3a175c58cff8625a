//! Workload summaries for reports and plan file headers.

use std::fmt::Write as _;

use super::{PlannedIntervention, Timing, Work};

/// One line per non-default duration, task and intervention.
pub(crate) fn describe(work: &Work) -> String {
    let mut text = String::new();
    let usual = Timing::default();
    for ((name, us), (_, usually_us)) in work.timing.named().into_iter().zip(usual.named()) {
        if us != usually_us {
            let _ = writeln!(text, "wait:  {name} is {}", time(us));
        }
    }
    for task in &work.tasks {
        let effect = task.effect.target().resource_id();
        let begin = time(task.begin_at_us);
        let misuse = task.misuse.map_or_default(|misuse| format!(", {misuse}"));
        let _ =
            writeln!(text, "task:  at {begin}: {} wants to change {effect}{misuse}", task.agent);
    }
    for PlannedIntervention { at_us, intervention } in &work.interventions {
        let _ = writeln!(text, "operator: at {}: {intervention}", time(*at_us));
    }
    text
}

fn time(us: u64) -> String {
    holdover_engine::fault::Microseconds(us).to_string()
}
