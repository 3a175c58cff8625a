//! A work in a few lines, for reports and for the head of a plan's file.

use std::fmt::Write as _;

use super::{PlannedIntervention, Work};
use crate::stack::Timing;

/// See the module.
pub(crate) fn describe(work: &Work) -> String {
    let mut told = String::new();
    let usual = Timing::default();
    for ((name, us), (_, usually_us)) in work.timing.named().into_iter().zip(usual.named()) {
        if us != usually_us {
            let _ = writeln!(told, "wait:  {name} is {}", time(us));
        }
    }
    for task in &work.tasks {
        let effect = task.effect.target().resource_id();
        let begin = time(task.begin_at_us);
        let misuse = task.misuse.map(|misuse| format!(", {misuse}")).unwrap_or_default();
        let _ =
            writeln!(told, "task:  at {begin}: {} wants to change {effect}{misuse}", task.agent);
    }
    for PlannedIntervention { at_us, intervention } in &work.interventions {
        let _ = writeln!(told, "people: at {}: {intervention}", time(*at_us));
    }
    told
}

fn time(us: u64) -> String {
    holdover_engine::fault::Microseconds(us).to_string()
}
