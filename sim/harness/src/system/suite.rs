//! The [independent workloads](super::System::independent_workloads) of a system, which are called tests here.

use serde_json::Value;

use super::any::{AnySystem, TEST};

impl AnySystem {
    /// Limits the workloads of this system and its clones to these tests. Surveys are deterministic, so the first counts.
    pub(crate) fn accept_tests(&self, tests: Vec<Value>) {
        assert!(!tests.is_empty(), "a system needs a workload");
        self.caches.accepted_tests.get_or_init(|| tests);
    }

    pub(crate) fn has_accepted_tests(&self) -> bool {
        self.caches.accepted_tests.get().is_some()
    }

    /// The name of a workload in reports, if it is one of several tests.
    pub(crate) fn test_name(&self, work: &Value) -> Option<String> {
        if self.interface().is_file() {
            return work[TEST].as_str().map(str::to_owned);
        }
        let name = || work.as_str().map_or_else(|| work.to_string(), str::to_owned);
        self.has_accepted_tests().then(name)
    }
}
