//! Short names, such as "operation 1", for the ids and hashes of a counterexample.

use std::cmp::Reverse;

use holdover_model::check::Counterexample;
use holdover_model::event::Event;
use holdover_model::identity::{ApprovalId, OperationId};
use holdover_model::intent::IntentHash;
use holdover_model::resource::ResourceId;

/// The ids of a run. Each kind is numbered in order of appearance.
#[derive(Default)]
pub(super) struct Names {
    operations: Vec<OperationId>,
    requests: Vec<IntentHash>,
    resources: Vec<ResourceId>,
    approvals: Vec<ApprovalId>,
}

impl Names {
    pub(super) fn of(run: &Counterexample) -> Self {
        let mut names = Self::default();
        for event in run.steps.iter().flat_map(|step| &step.events) {
            add_new(&mut names.operations, event.operation_id().cloned());
            add_new(&mut names.requests, event.intent_hash());
            add_new(&mut names.resources, event.resource().cloned());
            if let Event::IdentityCollision { receipt } = event {
                let hashes = [receipt.first_intent_hash, receipt.second_intent_hash];
                add_new(&mut names.requests, hashes);
            }
            if let Event::OperationCompleted { receipt: Some(receipt), .. } = event {
                add_new(&mut names.operations, [receipt.operation_id.clone()]);
                add_new(&mut names.requests, [receipt.intent_hash]);
            }
            if let Event::ApprovalGranted { approval_id, .. }
            | Event::ApprovalUsed { approval_id, .. } = event
            {
                add_new(&mut names.approvals, [approval_id.clone()]);
            }
        }
        names
    }

    /// Returns " on RESOURCE" if the run has several resources.
    pub(super) fn on_resource(&self, event: &Event) -> String {
        match event.resource() {
            Some(resource) if self.resources.len() > 1 => format!(" on {resource}"),
            _ => String::new(),
        }
    }

    /// Returns " for REQUEST" if the run has several requests.
    pub(super) fn for_request(&self, event: &Event) -> String {
        match event.intent_hash() {
            Some(hash) if self.requests.len() > 1 => format!(" for {hash:?}"),
            _ => String::new(),
        }
    }

    /// Replaces each id in `text` with its short name. A violation's explanation exists only as
    /// text, and must use the same names as the steps.
    pub(super) fn shorten(&self, text: &str) -> String {
        let mut pairs: Vec<(String, String)> = Vec::new();
        for (number, id) in (1_usize..).zip(&self.operations) {
            pairs.push((id.to_string(), format!("operation {number}")));
        }
        for (number, id) in (1_usize..).zip(&self.approvals) {
            pairs.push((id.to_string(), format!("approval {number}")));
        }
        for (number, hash) in (1_usize..).zip(&self.requests) {
            // The short name brings its own noun.
            for noun in ["the request for the intent ", "the intent ", "intent ", ""] {
                pairs.push((format!("{noun}{hash:?}"), format!("request {number}")));
            }
        }
        for (number, id) in (1_usize..).zip(&self.resources) {
            let name = if self.resources.len() == 1 {
                "the resource".to_owned()
            } else {
                format!("resource {number}")
            };
            pairs.push((format!("resource {id}"), name.clone()));
            pairs.push((id.to_string(), name));
        }
        // One id can contain another, as `op_10` contains `op_1`.
        pairs.sort_by_key(|(id, _)| Reverse(id.len()));
        pairs.iter().fold(text.to_owned(), |text, (id, name)| text.replace(id.as_str(), name))
    }
}

fn add_new<T: PartialEq>(known: &mut Vec<T>, ids: impl IntoIterator<Item = T>) {
    for id in ids {
        if !known.contains(&id) {
            known.push(id);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_id_that_contains_another_keeps_its_own_name() {
        let names = Names { operations: vec!["op_1".into(), "op_10".into()], ..Names::default() };
        assert_eq!(names.shorten("as op_10 and as op_1"), "as operation 2 and as operation 1");
    }
}
