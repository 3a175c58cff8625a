//! Learns the responses that an adapter accepts.
//!
//! A tool that validates a guessed response says what is wrong with it. Each round repeats the failing calls, and
//! corrects the last response of each. The results have constants and ids, so they suit any arguments. A response is
//! kept only if a tool succeeds with it.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use holdover_engine::world::masked;
use holdover_harness::stand_in::{Answered, Role, Route};
use serde_json::{Value, json};

use super::complaint::{Complaint, Expected, Step};
use super::traffic::{Operation, Traffic};
use crate::agent::Agent;
use crate::call::Call;
use crate::discovery::{Install, Listing, Solo};
use crate::lessons::Lessons;
use crate::link::plain;
use crate::options::Settings;
use crate::placeholder::CallId;
use crate::response::describes_failure;

/// A round reveals one level of one response of each tool, and a tool may make several requests.
const ROUNDS_MAX: usize = 24;

const NOT_FOUND: u16 = 404;

/// Whether the learning may make a call succeed that has failed after this response.
pub(super) fn is_instructive(answered: &Answered, error: &str) -> bool {
    answered.guess.is_some()
        && (answered.status == NOT_FOUND || !Complaint::all_in(error).is_empty())
}

/// One call of a round.
struct Trial {
    error: Option<String>,
    /// Those without a secret, which a route would reveal.
    requests: Vec<(Operation, Answered)>,
}

#[derive(Clone)]
struct Lesson {
    template: Value,
    /// The fields in which the guess repeated the call's strings.
    echoed: BTreeSet<String>,
}

/// Learns from calls that have failed, and returns whether any of them succeeds now.
pub(crate) fn learn(
    options: &Arc<Settings>,
    listing: &Listing,
    install: &Install,
    lessons: &Lessons,
    mut pending: Vec<Call>,
) -> bool {
    let mut learned = BTreeMap::<Operation, Lesson>::new();
    let mut needed = BTreeSet::new();
    let publish = |learned: &BTreeMap<Operation, Lesson>| {
        let entries = learned.iter().map(|(Operation { api, request }, lesson)| {
            ((api.clone(), request.clone()), lesson.template.clone())
        });
        lessons.replace(entries.collect());
    };
    for _ in 0..ROUNDS_MAX {
        if pending.is_empty() {
            break;
        }
        let calls = std::mem::take(&mut pending);
        let trials = round(options, listing, install, &calls);
        let used = learned.clone();
        for (call, Trial { error, requests }) in calls.into_iter().zip(trials) {
            let Some(error) = error else {
                needed.extend(requests.into_iter().map(|(operation, _)| operation));
                continue;
            };
            let Some((operation, answered)) = requests.last() else { continue };
            let known = learned.get(operation).cloned();
            let Some(mut lesson) = known.or_else(|| Lesson::of_guess(answered)) else { continue };
            for complaint in Complaint::all_in(&error) {
                lesson.correct(&complaint, answered.role);
            }
            let is_new = match used.get(operation) {
                Some(earlier) => earlier.template != lesson.template,
                None => is_instructive(answered, &error),
            };
            let route = Route::new(&operation.request)
                .and_then(|one| one.response(lesson.template.clone()));
            if is_new && route.is_ok() {
                learned.insert(operation.clone(), lesson);
                pending.push(call);
            }
        }
        publish(&learned);
    }
    learned.retain(|operation, _| needed.contains(operation));
    publish(&learned);
    !learned.is_empty()
}

fn round(
    options: &Arc<Settings>,
    listing: &Listing,
    install: &Install,
    calls: &[Call],
) -> Vec<Trial> {
    let traffic = Traffic::default();
    let watcher = traffic.clone();
    let mut run = Solo::new(options, Arc::clone(install));
    run.prepare = Box::new(move |world| watcher.attach(world));
    let options = Arc::clone(options);
    let listing = listing.clone();
    let calls = calls.to_vec();
    let client = move || call_each(listing.agent(&options, 0), calls.clone(), traffic.clone());
    run.run(client).flatten().unwrap_or_default()
}

async fn call_each(
    mut agent: Agent,
    calls: Vec<Call>,
    traffic: Traffic,
) -> Result<Vec<Trial>, String> {
    let mut trials = Vec::new();
    for call in calls {
        let first_request = traffic.log().requests.len();
        let error = match agent.call_once(&call).await.map(|response| response.content()) {
            Ok(content) => describes_failure(&content).then(|| plain(&content)),
            Err(error) => Some(error.to_string()),
        };
        let mut requests = traffic.log().requests[first_request..].to_vec();
        if requests.iter().any(|(operation, _)| masked(&operation.request) != operation.request) {
            requests.clear();
        }
        trials.push(Trial { error, requests });
    }
    Ok(trials)
}

impl Lesson {
    /// `None` if the response was no guess, or is not a JSON object.
    fn of_guess(answered: &Answered) -> Option<Self> {
        let guess = answered.guess.as_ref()?;
        if answered.status == NOT_FOUND {
            return Some(Self { template: json!({}), echoed: BTreeSet::new() });
        }
        let guess: Value = serde_json::from_str(guess).ok()?;
        let fields = guess.as_object()?.iter();
        let echoed = fields.filter(|(_, value)| value.as_str().is_some_and(CallId::is_any_in));
        Some(Self {
            echoed: echoed.map(|(name, _)| name.clone()).collect(),
            template: skeleton("", &guess, answered.role)?,
        })
    }

    fn correct(&mut self, complaint: &Complaint, role: Role) {
        if let (Expected::Absent, [parent @ .., Step::Field(name)]) =
            (&complaint.expected, &complaint.path[..])
        {
            place(&mut self.template, parent).as_object_mut().map(|fields| fields.remove(name));
            return;
        }
        let slot = place(&mut self.template, &complaint.path);
        match (&complaint.expected, &complaint.path[..]) {
            (Expected::Text, [Step::Field(name)])
                if slot.is_null() && self.echoed.contains(name) =>
            {
                *slot = format!("${{object.{name}}}").into();
            }
            (Expected::Text | Expected::Absent, _) => *slot = complaint.sample_text(),
            (Expected::Value(Value::Array(_)), []) if is_read(role) => *slot = "${items}".into(),
            (Expected::Value(value), _) => value.clone_into(slot),
            (Expected::Longer, _) => match slot {
                Value::Array(items) => {
                    items.push(items.last().cloned().unwrap_or_else(|| json!({})));
                }
                other => *other = json!([{}]),
            },
        }
    }
}

fn is_read(role: Role) -> bool {
    matches!(role, Role::Read | Role::Exempt)
}

/// The parts of a guess that do not depend on the request's fields: its ids, flags, lists and wrappers.
fn skeleton(name: &str, guess: &Value, role: Role) -> Option<Value> {
    match guess {
        Value::Object(fields) => {
            let kept = fields.iter().filter(|(name, _)| !CallId::is_any_in(name));
            Some(
                kept.filter_map(|(name, field)| Some((name, skeleton(name, field, role)?)))
                    .collect(),
            )
        }
        Value::Array(_) if is_read(role) => Some("${items}".into()),
        Value::String(_) if name == "id" => Some("${id}".into()),
        Value::Bool(_) => Some(guess.clone()),
        _ => None,
    }
}

/// The value at a path, for which any other is replaced with an object or a list.
fn place<'a>(mut value: &'a mut Value, path: &[Step]) -> &'a mut Value {
    for step in path {
        value = match step {
            Step::Field(name) => {
                if !value.is_object() {
                    *value = json!({});
                }
                &mut value[name]
            }
            Step::Item(index) => {
                let mut items = value.as_array().cloned().unwrap_or_default();
                items.resize(items.len().max(index + 1), json!({}));
                *value = items.into();
                &mut value[index]
            }
        };
    }
    value
}
