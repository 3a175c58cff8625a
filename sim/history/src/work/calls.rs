//! The works of MCP calls, in a reference of which only the writes are known.

use super::model::{Origin, Owner, Work, WorkId, Works};
use crate::text::Words;

impl Works {
    /// The model of a reference that makes one call at a time, and so shows the owner of each act.
    pub(crate) fn of_calls(marks: Vec<String>, owners: &[WorkId]) -> Self {
        let all = marks.into_iter().enumerate().map(|(call, mark)| Work {
            origin: Origin::Call(mark),
            start_ns: 0,
            calls: vec![call],
            parent: None,
            // A call may depend on any state that an earlier one has left.
            prerequisites: (0..call).collect(),
            given: Words::new(),
            returned: Words::new(),
        });
        let owners = owners.iter().map(|work| Owner::Known([*work].into()));
        Self { all: all.collect(), owners: owners.collect(), ..Self::default() }
    }
}
