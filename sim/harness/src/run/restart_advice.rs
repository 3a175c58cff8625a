//! Advice for a run that fails because a Rust host has returned an error, and has no restart policy.

use super::finding::Finding;
use crate::world::{HOST_SUCCEEDS, World};

/// Adds the advice to a finding if it applies.
pub(super) fn advise(mut finding: Finding, world: &World) -> Finding {
    if let Finding::Broken(broken) = &mut finding
        && broken.rule == HOST_SUCCEEDS
        && let Some(host) = world.unsupervised_failure()
    {
        let restart = format!(
            "{host} has no restart policy, so its error ends the run. If a supervisor restarts it in production, as \
             systemd and Kubernetes do, add `world.restart_policy({host:?}, holdover::world::RestartPolicy::on_failure());`."
        );
        let other = "Otherwise let the host retry the step that failed.";
        broken.explanation.add_remedies(&[restart.as_str(), other]);
    }
    finding
}
