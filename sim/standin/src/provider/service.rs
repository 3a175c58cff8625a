//! A provider at work: it turns requests and due tasks into responses and events.

use std::collections::BTreeSet;
use std::time::Duration;

use serde_json::{Value, json};

use super::catalog::{Catalog, Class, Endpoint};
use super::coverage::{Ignored, Stake};
use super::ledger::Ledger;
use super::parameters::{self, text};
use super::refusal::{Refusable, Stage};
use super::work::{self, Hook, Progress, Work};
use super::{expansion, verbs};
use crate::body::Input;
use crate::message::Response;
use crate::now::Now;
use crate::route::Route;
use crate::store::Store;
use crate::webhook::WebhookEvent;
use crate::words::is_among;

/// A person who has not learned an id looks again after at least this, and gives up after the longer time.
const PATIENCE_MIN: Duration = Duration::from_secs(1);
const PATIENCE_MAX: Duration = Duration::from_secs(3_600);

/// A longer header is no version.
const VERSION_BYTES_MAX: usize = 200;

pub(crate) struct Service {
    catalog: &'static Catalog,
    hook: fn(&str) -> Option<Hook>,
    ledger: Ledger,
}

/// The result of a request.
#[expect(clippy::struct_excessive_bools, reason = "each is a fact of its own")]
pub(crate) struct Outcome {
    pub(crate) response: Response,
    /// The body of a successful response.
    pub(crate) object: Option<Value>,
    /// The path of that object.
    pub(crate) path: Option<String>,
    /// Whether the response is saved under the request's key.
    pub(crate) is_saved: bool,
    /// The number in the ids of the objects that it has made or paid.
    pub(crate) number: Option<u32>,
    /// Whether it has moved money, or has committed a customer to pay.
    pub(crate) is_effect: bool,
    /// Whether it has taken back all of such an effect.
    pub(crate) reverses: bool,
    /// Whether a buyer may pay on its object's page.
    pub(crate) invites_payment: bool,
    pub(crate) events: Vec<WebhookEvent>,
    /// The id of an event whose delivery the response waits for.
    pub(crate) awaited_event: Option<String>,
    /// The parameters that it has not acted on.
    pub(crate) ignored: BTreeSet<String>,
}

impl Service {
    pub(super) fn new(catalog: &'static Catalog, hook: fn(&str) -> Option<Hook>) -> Self {
        Self { catalog, hook, ledger: Ledger::default() }
    }

    pub(crate) fn endpoint(&self, input: &Input<'_>) -> Option<&'static Endpoint> {
        self.catalog.endpoint(&input.request.method, &input.segments)
    }

    /// Whether a write to a path without an endpoint is known to move no money.
    pub(crate) fn is_repeatable(&self, path: &str) -> bool {
        is_among(path, &self.catalog.repeatable)
    }

    pub(crate) fn take_payments(&mut self) -> Vec<String> {
        std::mem::take(&mut self.ledger.payments)
    }

    pub(crate) fn has_object(&self, id: &str) -> bool {
        self.ledger.account_of(id).is_some()
    }

    /// Carries out a request with this idempotency key.
    pub(crate) fn handle(
        &mut self,
        endpoint: &Endpoint,
        (input, key): (&Input<'_>, Option<&str>),
        store: &mut Store,
        routes: &[Route],
        now: Now,
    ) -> Outcome {
        let Self { catalog, hook, ledger } = self;
        let version = input.request.header(&catalog.version_header);
        if let Some(version) = version.filter(|version| version.len() <= VERSION_BYTES_MAX) {
            ledger.version = Some(version.into());
        }
        let mut fields = input.fields();
        let mut target = String::new();
        let variables = endpoint.pattern.as_ref().and_then(|own| own.matches(&input.segments));
        for (name, value) in variables.into_iter().flatten() {
            if name == "id" {
                target = text(&value).into();
            } else {
                fields[name] = value;
            }
        }
        let mut headers = catalog.account_headers.split_whitespace();
        let account = match endpoint.class {
            Class::Page => ledger.account_of(&target),
            _ => headers.find_map(|name| input.request.header(name)),
        };
        let account =
            account.filter(|id| *id != catalog.own_account).unwrap_or_default().to_owned();
        let is_call = !matches!(endpoint.class, Class::Read | Class::Page);
        let request_id = is_call.then(|| work::id_of("req", store.transient().number));
        let request = json!({ "id": request_id, "idempotency_key": key });
        let progress = Progress::default();
        let mut work =
            Work { catalog, ledger, store, routes, now, account, target, request, progress };
        let parameters = parameters::typed(&catalog.types, &fields);
        let mut ignored = match &parameters {
            Ok(given) if endpoint.class != Class::Page => {
                catalog.coverage.ignored(&endpoint.parameters, given)
            }
            _ => Ignored::default(),
        };
        let result = parameters.and_then(|given| respond(&mut work, endpoint, &given, *hook));
        ignored.names.extend(work.progress.ignored.map(Into::into));
        // The real provider may charge for what was ignored.
        work.progress.is_effect |=
            ignored.has_unknown && endpoint.parameters.stake == Stake::Payment;
        let stage = result.as_ref().err().map(|refusal| refusal.stage);
        let progress = work.finish(matches!(stage, None | Some(Stage::Attempted)));
        let mut response = match &result {
            Ok(Value::String(location)) => redirection(location),
            Ok(object) => Response::of(200, object),
            Err(refusal) => Response::of(refusal.status, &json!({ "error": refusal.error })),
        };
        if let Some(id) = request_id {
            response.set_header("Request-Id", &id);
        }
        let object = result.ok();
        let path = object.as_ref().and_then(|object| {
            let kind = catalog.kinds.get(text(&object["object"]))?;
            Some(format!("{}/{}", kind.path, object["id"].as_str()?))
        });
        Outcome {
            response,
            object,
            path,
            is_saved: stage != Some(Stage::Invalid),
            number: progress.number,
            is_effect: progress.is_effect,
            reverses: progress.reverses,
            invites_payment: progress.invites_payment,
            awaited_event: progress.awaited_event.clone(),
            ignored: ignored.names,
            events: webhooks(progress),
        }
    }

    pub(crate) fn next_change(&self) -> Option<Duration> {
        self.ledger.tasks.iter().map(|task| task.due).min()
    }

    /// Carries out the tasks that are due. One that needs a person waits until its id `is_known`.
    pub(crate) fn advance(
        &mut self,
        store: &mut Store,
        routes: &[Route],
        now: Now,
        is_known: &dyn Fn(&str) -> bool,
    ) -> Vec<WebhookEvent> {
        let mut events = Vec::new();
        while let Some(mut task) = self.ledger.take_task(now.since_start) {
            if let Some(waited) = task.waited.filter(|_| !is_known(&task.id)) {
                let wait = PATIENCE_MIN.max(waited / 4);
                task.due = now.since_start + wait;
                task.waited = Some(waited + wait);
                if waited < PATIENCE_MAX {
                    self.ledger.tasks.push(task);
                }
                continue;
            }
            let mut work = Work {
                catalog: self.catalog,
                ledger: &mut self.ledger,
                store,
                routes,
                now,
                account: task.account,
                target: task.id,
                request: json!({ "id": null, "idempotency_key": null }),
                progress: Progress::default(),
            };
            let hook = (self.hook)(task.hook).expect("a task names a hook");
            let refusal = hook(&mut work, &json!({})).err();
            let is_kept = refusal.is_none_or(|refusal| refusal.stage == Stage::Attempted);
            events.extend(webhooks(work.finish(is_kept)));
        }
        events
    }
}

/// Returns the body of the response, or the address to which a page leads.
fn respond(
    work: &mut Work<'_>,
    endpoint: &Endpoint,
    parameters: &Value,
    hook: fn(&str) -> Option<Hook>,
) -> Refusable {
    let paths = expansion::paths(parameters)?;
    if endpoint.class != Class::Read {
        verbs::check(work, endpoint, parameters)?;
    }
    let object = match verbs::run(work, endpoint, parameters) {
        Some(result) => result?,
        None => {
            hook(&endpoint.does).expect("an endpoint names a verb or a hook")(work, parameters)?
        }
    };
    let mut view = work.catalog.view(&object);
    expansion::expand(work, &mut view, &paths)?;
    Ok(view)
}

fn redirection(location: &str) -> Response {
    let mut response = Response::new(303, "text/plain; charset=utf-8", Vec::new());
    response.set_header("Location", location);
    response
}

fn webhooks(progress: Progress) -> Vec<WebhookEvent> {
    let event = |body: Value| WebhookEvent {
        id: text(&body["id"]).into(),
        kind: text(&body["type"]).into(),
        body,
        triggered_at: None,
    };
    progress.events.into_iter().map(event).collect()
}
