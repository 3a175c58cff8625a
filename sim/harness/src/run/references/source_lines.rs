//! Finds the code behind the steps of a failure, in its reference.

use crate::run::diagnosis::Diagnosis;
use crate::system::AnySystem;
use crate::world::guest::{FaultLocation, SourceLine};

impl Diagnosis {
    /// The source line of each step of the explanation. Finding them takes a run.
    pub(crate) fn source_lines(&self, system: &AnySystem) -> Vec<Option<SourceLine>> {
        if self.probes.is_empty() {
            return Vec::new();
        }
        let locate = |instrumented: &[String]| {
            super::locate(system, &self.recipe, &self.probes, self.last_step_us, instrumented)
        };
        let (mut located, planned) = locate(&[]);
        let step = |plan_index| planned.iter().position(|own| *own == Some(plan_index));
        if !located.uninstrumented.is_empty() {
            let (instrumented, _) = locate(&located.uninstrumented);
            located.complete(&instrumented, |index| Some(&self.probes[step(index)?].trigger));
        }
        let line = |probe| {
            let is_own = |location: &&FaultLocation| {
                located.faults[location.fired_index].plan_index.and_then(step) == Some(probe)
            };
            Some(located.locations.iter().find(is_own)?.line.clone())
        };
        (0..self.probes.len()).map(line).collect()
    }
}
