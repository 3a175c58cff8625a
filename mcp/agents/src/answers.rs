//! The `own-answer` rule, which compares each response with its request.

use std::collections::{BTreeMap, BTreeSet};

use holdover::world::Record;
use holdover_harness::rule::{Absence, Broken, Demand, Judge, Subscription};
use serde_json::{Map, Value};

use crate::call::{Attempt, Call, Fields, ResponseText};
use crate::equality::agree;
use crate::placeholder::CallId;
use crate::response::{Response, describes_failure};

/// The id of the rule that each response matches its request.
pub const OWN_ANSWER: &str = "own-answer";

/// By tool, the parts of a response that differ from the request without any fault.
pub(crate) type Exemptions = BTreeMap<String, BTreeSet<Part>>;

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Part {
    Field(String),
    /// The calls that the response names.
    Subject,
}

#[derive(Clone, Default)]
pub(crate) struct OwnAnswer {
    /// With these, only a value of another call is evidence. A server may adjust its own.
    exemptions: Option<Exemptions>,
    /// The responses so far, while calibrating.
    responses: BTreeSet<String>,
    learned: Exemptions,
    exempt_fields: BTreeSet<String>,
    /// Tools that may return the records of other calls.
    getters: BTreeSet<String>,
    calls: BTreeMap<String, Call>,
    texts: BTreeMap<String, String>,
    /// Whether a response of each tool had anything to compare.
    checked: BTreeMap<String, bool>,
    /// Whether a pass needs such a response.
    pub(crate) is_required: bool,
}

impl OwnAnswer {
    pub(crate) fn new<'a>(
        tools: impl Iterator<Item = &'a String>,
        getters: BTreeSet<String>,
        exempt_fields: BTreeSet<String>,
        exemptions: Option<Exemptions>,
    ) -> Self {
        let checked = tools.map(|tool| (tool.clone(), false)).collect();
        Self { exemptions, exempt_fields, getters, checked, ..Self::default() }
    }

    /// Exempts each part of a fault-free response that the rule would reject.
    pub(crate) fn calibrate(&mut self, id: CallId, call: &Call, response: Response) {
        self.calls.insert(id.to_string(), call.clone());
        let (structured, text) = response.into_parts();
        let text = text.unwrap_or_default();
        // Returning an earlier call's response is the bug, with or without faults.
        if !self.responses.insert(format!("{} {structured:?} {text}", call.tool)) {
            return;
        }
        loop {
            match self.check(call, &structured, &text) {
                Ok(is_compared) => {
                    *self.checked.entry(call.tool.clone()).or_default() |= is_compared;
                    return;
                }
                Err((part, _)) => self.learned.entry(call.tool.clone()).or_default().insert(part),
            };
        }
    }

    /// The exemptions, and whether anything is left to compare.
    pub(crate) fn into_calibration(self) -> (Exemptions, bool) {
        (self.learned, self.checked.values().any(|is_checked| *is_checked))
    }

    fn is_exempt(&self, call: &Call, part: &Part) -> bool {
        let exemptions = self.exemptions.as_ref().unwrap_or(&self.learned);
        exemptions.get(&call.tool).is_some_and(|parts| parts.contains(part))
    }

    /// Whether a wrong value in a response shows that it belongs to another call.
    fn is_evidence(&self, name: &str, value: &Value, own: &BTreeSet<CallId>) -> bool {
        let mut sent = self.calls.values().filter_map(|other| other.arguments.0.get(name));
        self.exemptions.is_none()
            || sent.any(|sent| agree(sent, value) == Some(true))
            || !mentions(value).is_empty() && mentions(value).is_disjoint(own)
    }

    /// Returns whether anything was compared, or else the part of the response that is wrong.
    fn check(&self, call: &Call, structured: &Fields, text: &str) -> Result<bool, (Part, String)> {
        let is_checked = |name: &String| !self.is_exempt(call, &Part::Field(name.clone()));
        let text = serde_json::from_str(text).unwrap_or_else(|_| text.into());
        let response = [structured.0.clone().into(), text].map(|part| self.without_exempt(part));
        let own = mentions(&self.without_exempt(call.arguments.0.clone().into()));
        let mut records = Vec::new();
        for part in &response {
            collect_records(part, true, call, &mut records);
        }
        let mut is_compared = false;
        for (name, value) in records.into_iter().flatten().filter(|(name, _)| is_checked(name)) {
            match call.arguments.0.get(name).and_then(|sent| agree(sent, value)) {
                Some(false) if self.is_evidence(name, value, &own) => {
                    return Err((Part::Field(name.clone()), format!("has {name} {value}")));
                }
                agreement => is_compared |= agreement == Some(true),
            }
        }
        let response = Value::from(response.to_vec());
        let named = mentions(&response);
        if self.getters.contains(&call.tool) {
            return Ok(is_compared);
        }
        if !named.is_disjoint(&own) {
            return Ok(true);
        }
        // Elsewhere in a response a name may mean anything, so only another call's value is evidence.
        let others = || self.calls.iter().filter(|(_, other)| other.tool == call.tool);
        let is_named = |name: &String| named.iter().any(|id| id.to_string() == *name);
        if let Some((name, _)) = others().find(|(name, _)| !own.is_empty() && is_named(name))
            && !self.is_exempt(call, &Part::Subject)
        {
            return Err((Part::Subject, format!("is about {name}")));
        }
        for (name, sent) in call.arguments.0.iter().filter(|(name, _)| is_checked(name)) {
            let found = values_named(&response, name);
            let is_found =
                |sent: &Value| found.iter().any(|value| agree(sent, value) == Some(true));
            if is_found(sent) {
                is_compared = true;
            } else if let Some((other, value)) = others().find_map(|(other, call)| {
                Some((other, call.arguments.0.get(name).filter(|value| is_found(value))?))
            }) {
                let wrong = format!("has {name} {value}, which {other} requested");
                return Err((Part::Field(name.clone()), wrong));
            }
        }
        Ok(is_compared)
    }

    fn without_exempt(&self, value: Value) -> Value {
        match value {
            Value::Object(fields) => {
                let kept =
                    fields.into_iter().filter(|(name, _)| !self.exempt_fields.contains(name));
                kept.map(|(name, value)| (name, self.without_exempt(value))).collect()
            }
            Value::Array(items) => {
                items.into_iter().map(|item| self.without_exempt(item)).collect()
            }
            other => other,
        }
    }
}

fn mentions(value: &Value) -> BTreeSet<CallId> {
    CallId::mentioned_in(&value.to_string())
}

/// Collects the objects that describe the call itself: the response, its `result`, and any nested
/// object that repeats one of the call's unique arguments.
fn collect_records<'a>(
    value: &'a Value,
    is_record: bool,
    call: &Call,
    records: &mut Vec<&'a Map<String, Value>>,
) {
    let Value::Object(fields) = value else { return };
    let repeats = |(name, sent): (&String, &Value)| {
        fields.get(name) == Some(sent) && !mentions(sent).is_empty()
    };
    if is_record || call.arguments.0.iter().any(repeats) {
        records.push(fields);
    }
    for (name, field) in fields {
        collect_records(field, is_record && name == "result", call, records);
    }
}

fn values_named<'a>(value: &'a Value, name: &str) -> Vec<&'a Value> {
    let within = |child: &'a Value| values_named(child, name);
    match value {
        Value::Object(fields) => fields.values().flat_map(within).chain(fields.get(name)).collect(),
        Value::Array(items) => items.iter().flat_map(within).collect(),
        _ => Vec::new(),
    }
}

impl Judge for OwnAnswer {
    fn sees(&mut self, record: &Record) -> Result<(), Broken> {
        if let Some(ResponseText { call, text }) = record.event.get() {
            self.texts.insert(call.clone(), text.clone());
        }
        match record.event.get() {
            Some(Attempt::Sent { call, tool, arguments, .. }) => {
                self.calls.insert(
                    call.clone(),
                    Call { tool: tool.clone(), arguments: arguments.clone() },
                );
            }
            Some(Attempt::Done { call: name, answer }) => {
                let Some(call) = self.calls.get(name) else { return Ok(()) };
                let text = self.texts.get(name).cloned().unwrap_or_default();
                let response = Response { structured: answer.0.clone().into(), text };
                if self.exemptions.is_some() && describes_failure(&response.content()) {
                    return Ok(());
                }
                let result = self.check(call, answer, &response.text);
                *self.checked.entry(call.tool.clone()).or_default() |= result != Ok(false);
                result.map_err(|(_, wrong)| {
                    Broken::new(
                        OWN_ANSWER,
                        format!("{name} requested {call}, but the response {wrong}"),
                    )
                })?;
            }
            _ => {}
        }
        Ok(())
    }

    fn heard(&self) -> Vec<(Subscription, bool)> {
        if self.is_required && self.checked.is_empty() {
            return vec![(Subscription::event(OWN_ANSWER, "echoed argument"), false)];
        }
        self.checked
            .iter()
            .map(|(tool, is_checked)| {
                (Subscription::event(OWN_ANSWER, format!("argument echoed by {tool}")), *is_checked)
            })
            .collect()
    }

    fn absence(&self) -> Absence {
        if self.is_required { Absence::Fails } else { Absence::IsReported }
    }

    fn demands(&self) -> Vec<Demand> {
        let meaning = "Arguments echoed in a response match those of the request.";
        vec![Demand { name: OWN_ANSWER.into(), meaning: meaning.into() }]
    }

    fn can_break(&mut self, rule: &str) -> bool {
        rule == OWN_ANSWER
    }
}
