//! A workload's fault-free run, in which `run/missing_work` looks up the work of liveness goals.

use crate::wire::Call;
use crate::world::Record;

#[derive(Default)]
pub(crate) struct UsualRun {
    pub(crate) records: Vec<Record>,
    pub(crate) calls: Vec<Call>,
}
