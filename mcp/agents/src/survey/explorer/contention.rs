//! Finds calls that contend: they write different values to one resource.
//!
//! Each generated string is unique, so two calls would never meet. An argument names a resource if its string
//! occurs in the object that a stand-in updates or in a receipt, or if a reader finds the record by it. For example,
//! `set_route(rule, upstream)` sends `PUT /rules/RULE`, and so its contender takes `rule` from the call before.

use holdover_history::OutsideWrite;
use holdover_standin::words::contains_whole;
use serde_json::{Value, json};

use super::Explorer;
use crate::call::Call;
use crate::link::{Link, plain};
use crate::placeholder::{CallId, is_placeholder};
use crate::survey::findings::{Repeat, Usage};
use crate::survey::guess::{Overlay, apply, leaves};
use crate::tool::{Role, Tool};

/// A string or number among the arguments of a call.
struct Argument {
    pointer: String,
    /// Whether each call has another one.
    is_unique: bool,
    sent: String,
}

fn arguments(planned: &Call, sent: &Call) -> Vec<Argument> {
    let [planned, sent] = [planned, sent].map(|call| json!(call.arguments));
    let all = leaves(&planned, 1).into_iter().filter_map(|leaf| {
        Some(Argument {
            is_unique: leaf.value.as_str().is_some_and(is_placeholder),
            sent: plain(sent.pointer(&leaf.pointer)?),
            pointer: leaf.pointer,
        })
    });
    all.collect()
}

impl Explorer {
    /// The pointer of the argument that the tool calls its key, or from which it makes the API's.
    pub(super) fn key_argument(
        &self,
        planned: &Call,
        sent: &Call,
        writes: &[OutsideWrite],
    ) -> Option<String> {
        let declared = self.listing.tool(&planned.tool).and_then(Tool::idempotency_key);
        let mut keyed = arguments(planned, sent);
        keyed.retain(|argument| {
            let mut keys = writes.iter().filter_map(|one| one.write.key.as_ref());
            argument.is_unique && keys.any(|key| contains_whole(key, &argument.sent))
        });
        let only = keyed.pop().filter(|_| keyed.is_empty());
        declared.map(|name| format!("/{name}")).or(only.map(|argument| argument.pointer))
    }

    /// Finds the contender of the usage with this index, whose call was `sent` and has made these writes.
    pub(super) async fn find_outside_contender(
        &mut self,
        index: usize,
        sent: &Call,
        writes: &[OutsideWrite],
    ) {
        let updates = || writes.iter().filter(|one| one.write.updated_object().is_some());
        let names_resource = |argument: &Argument| {
            let mut objects = updates().filter_map(|one| one.write.object.as_ref());
            objects.any(|object| contains_whole(object, &argument.sent))
        };
        let is_written = |argument: &Argument| {
            let mut values = updates().flat_map(|one| one.write.parameters.values());
            values.any(|value| contains_whole(value, &argument.sent))
        };
        let contender =
            contender(&self.known.survey.usages[index], sent, names_resource, is_written);
        self.adopt_contender(index, contender).await;
    }

    /// Finds the contenders of the tools whose resources only readers or receipts show.
    pub(super) async fn find_inner_contenders(&mut self) {
        for index in 0..self.known.survey.usages.len() {
            let survey = &self.known.survey;
            let usage = &survey.usages[index];
            let tool = &usage.call.tool;
            let may_overwrite = usage.contender.is_none()
                && usage.outside_writes.is_empty()
                && usage.repeat != Repeat::Adds
                && !matches!(usage.role, Role::Reader | Role::Deleter);
            if !may_overwrite {
                continue;
            }
            let links: Vec<_> = survey.reads_after(tool).iter().flat_map(Link::all_in).collect();
            let resources = self.traffic.log().resources.clone();
            let is_in_receipt = |argument: &Argument| {
                argument.is_unique
                    && resources.iter().any(|name| contains_whole(name, &argument.sent))
            };
            let mut sent =
                survey.exchanges.0.iter().map(|one| &one.call).filter(|call| call.tool == *tool);
            let with_receipt =
                sent.find(|call| arguments(&usage.call, call).iter().any(is_in_receipt));
            let names_resource = |argument: &Argument| {
                is_in_receipt(argument) || links.iter().any(|link| link.path == path_of(argument))
            };
            let sent =
                with_receipt.cloned().unwrap_or_else(|| usage.call.clone().filled(CallId::FIRST));
            let contender = contender(usage, &sent, names_resource, |_| true).filter(|call| {
                // With constant names, the generated calls contend already.
                Link::all_in(call).iter().any(|link| link.tool == *tool)
            });
            self.adopt_contender(index, contender).await;
        }
    }

    async fn adopt_contender(&mut self, index: usize, contender: Option<Call>) {
        if let Some(call) = contender
            && self.perform_with_sources(&call).await.is_ok()
        {
            self.known.survey.usages[index].contender = Some(call);
        }
    }
}

fn path_of(argument: &Argument) -> String {
    argument.pointer[1..].replace('/', ".")
}

/// `None` if the call itself contends with an earlier one, or if nothing does.
fn contender(
    usage: &Usage,
    sent: &Call,
    names_resource: impl Fn(&Argument) -> bool,
    is_written: impl Fn(&Argument) -> bool,
) -> Option<Call> {
    // The user's own calls are not varied.
    usage.overlay.as_ref()?;
    let mut all = arguments(&usage.call, sent);
    all.retain(|argument| usage.key_argument.as_ref() != Some(&argument.pointer));
    let (names, mut values): (Vec<_>, Vec<_>) =
        all.into_iter().partition(|one| names_resource(one));
    values.retain(|argument| is_written(argument));
    let link = |name: &Argument| {
        let link = Link { tool: usage.call.tool.clone(), path: path_of(name), nth: 1 };
        (name.pointer.clone(), link.to_string().into())
    };
    let mut overlay: Overlay = names.iter().filter(|name| name.is_unique).map(link).collect();
    if values.iter().all(|value| !value.is_unique) {
        overlay.push(values.iter().find_map(|value| other_constant(usage, &value.pointer))?);
    }
    (!overlay.is_empty()).then(|| apply(&overlay, &usage.call))
}

/// Another value that the tool has accepted for a number or a choice.
fn other_constant(usage: &Usage, pointer: &str) -> Option<(String, Value)> {
    let value_in = |call: &Call| json!(call.arguments).pointer(pointer).cloned();
    let own = value_in(&usage.call);
    let other =
        usage.variations.iter().filter_map(value_in).find(|value| Some(value) != own.as_ref())?;
    Some((pointer.into(), other))
}
