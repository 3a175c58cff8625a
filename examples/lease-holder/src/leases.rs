//! The lease service. It tracks pending changes and assigns them to workers.

use std::collections::BTreeMap;
use std::io;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use axum::extract::State;
use axum::http::StatusCode;
use axum::routing::post;
use axum::{Json, Router};
use holdover::emit;
use holdover::time::unix_now;
use holdover::world::emit_together;
use holdover_model::envelope::Envelope;
use holdover_model::event::{Event, LeaseEnd, OperationStatus};
use holdover_model::identity::{AttemptId, OperationId, WorkerId};
use holdover_model::intent::IntentHash;
use holdover_model::lease::{Epoch, Holder, Lease};
use holdover_model::receipt::Receipt;
use holdover_model::resource::ResourceId;
use serde::{Deserialize, Serialize};

use crate::http::{ask, serve};
use crate::log::{Log, never, or_give_up};
use crate::{Change, Form, Write};

/// The lease duration.
const TERM: Duration = Duration::from_secs(1);

#[derive(Serialize, Deserialize)]
enum Entry {
    /// A caller requested a change.
    Wanted(OperationId, Change),
    /// A worker received the change and a lease on its rule.
    Given(OperationId, Lease),
    /// The change was applied and the holder released the lease.
    Finished(Receipt, Holder),
}

struct Job {
    change: Change,
    attempts: AttemptId,
    receipt: Option<Receipt>,
}

struct Leases {
    log: Log<Entry>,
    jobs: BTreeMap<OperationId, Job>,
    /// The latest lease on each rule, and whether it was released.
    given: BTreeMap<ResourceId, (Lease, bool)>,
}

#[derive(Clone)]
struct Service {
    leases: Arc<Mutex<Leases>>,
    form: Form,
}

/// Runs the service.
pub async fn run(form: Form) {
    let leases = Arc::new(Mutex::new(or_give_up(Leases::open()).await));
    let router = Router::new()
        .route("/want", post(want))
        .route("/receipt", post(receipt))
        .route("/next", post(next))
        .route("/is-held", post(is_held))
        .route("/finished", post(finished))
        .with_state(Service { leases, form });
    never(serve(router).await).await;
}

async fn want(State(service): State<Service>, Json(change): Json<Change>) -> Json<OperationId> {
    let id = service.leases.lock().expect("no handler panics").want(change);
    Json(or_give_up(id).await)
}

async fn receipt(
    State(service): State<Service>,
    Json(id): Json<OperationId>,
) -> Json<Option<Receipt>> {
    let leases = service.leases.lock().expect("no handler panics");
    Json(leases.jobs.get(&id).and_then(|job| job.receipt.clone()))
}

/// Returns the worker's next change, if any.
async fn next(
    State(Service { leases, form }): State<Service>,
    Json(worker): Json<WorkerId>,
) -> Result<Json<Option<Write>>, StatusCode> {
    let given = leases.lock().expect("no handler panics").give(&worker);
    let Some(write) = or_give_up(given).await else { return Ok(Json(None)) };
    let Write { resource, holder, .. } = &write;
    if form == Form::Fenced {
        let admitted = ask::<()>("gateway", "/admit", &(resource, holder)).await;
        admitted.map_err(|_| StatusCode::SERVICE_UNAVAILABLE)?;
    }
    // The lease may have expired during that call.
    if !leases.lock().expect("no handler panics").is_held(resource, holder) {
        return Err(StatusCode::SERVICE_UNAVAILABLE);
    }
    emit(Event::TakeoverComplete { resource: resource.clone(), holder: holder.clone() });
    Ok(Json(Some(write)))
}

async fn is_held(
    State(service): State<Service>,
    Json((resource, holder)): Json<(ResourceId, Holder)>,
) -> Json<bool> {
    Json(service.leases.lock().expect("no handler panics").is_held(&resource, &holder))
}

async fn finished(
    State(service): State<Service>,
    Json((receipt, holder)): Json<(Receipt, Holder)>,
) -> Json<()> {
    let finished = service.leases.lock().expect("no handler panics").finish(receipt, holder);
    or_give_up(finished).await;
    Json(())
}

/// Returns a unique id for a change.
fn name_of(intent_hash: IntentHash) -> OperationId {
    let digits = intent_hash.as_bytes()[..8].iter().map(|byte| format!("{byte:02x}"));
    OperationId::new(format!("change-{}", digits.collect::<String>()))
}

impl Leases {
    fn open() -> io::Result<Self> {
        let (log, entries) = Log::open("leases")?;
        let mut leases = Self { log, jobs: BTreeMap::new(), given: BTreeMap::new() };
        for entry in entries {
            leases.remember(entry);
        }
        Ok(leases)
    }

    fn write(&mut self, entry: Entry) -> io::Result<()> {
        self.log.append(&entry)?;
        self.remember(entry);
        Ok(())
    }

    fn remember(&mut self, entry: Entry) {
        match entry {
            Entry::Wanted(id, change) => {
                self.jobs.insert(id, Job { change, attempts: AttemptId(0), receipt: None });
            }
            Entry::Given(id, lease) => {
                let job = self.jobs.get_mut(&id).expect("the job was requested");
                job.attempts = job.attempts.next();
                self.given.insert(lease.resource.clone(), (lease, false));
            }
            Entry::Finished(receipt, holder) => {
                let given = self.given.get_mut(&receipt.resource);
                if let Some((_, is_back)) = given.filter(|(lease, _)| lease.holder() == holder) {
                    *is_back = true;
                }
                let job = self.jobs.get_mut(&receipt.operation_id).expect("the job was requested");
                job.receipt = Some(receipt);
            }
        }
    }

    /// Repeated requests for the same change get the same id.
    fn want(&mut self, change: Change) -> io::Result<OperationId> {
        let (intent_hash, resource) = (change.hash(), change.resource());
        let operation_id = name_of(intent_hash);
        if !self.jobs.contains_key(&operation_id) {
            self.write(Entry::Wanted(operation_id.clone(), change))?;
            let operation_id = operation_id.clone();
            emit(Event::OperationClaimed { operation_id, intent_hash, resource });
        }
        Ok(operation_id)
    }

    fn is_held(&self, resource: &ResourceId, holder: &Holder) -> bool {
        let held = self.given.get(resource).filter(|(lease, is_back)| {
            !is_back && lease.holder() == *holder && lease.expires_at > unix_now()
        });
        held.is_some()
    }

    /// Assigns the first pending change whose rule is not leased.
    fn give(&mut self, worker: &WorkerId) -> io::Result<Option<Write>> {
        let now = unix_now();
        let is_free = |resource: &ResourceId| {
            let given = self.given.get(resource);
            given.is_none_or(|(lease, is_back)| *is_back || lease.expires_at <= now)
        };
        let open = |(_, job): &(&OperationId, &Job)| {
            job.receipt.is_none() && is_free(&job.change.resource())
        };
        let Some((id, job)) = self.jobs.iter().find(open) else { return Ok(None) };
        let (id, change, resource) = (id.clone(), job.change.clone(), job.change.resource());
        let attempt_id = job.attempts.next();
        let last = self.given.get(&resource).cloned();
        let epoch = last.as_ref().map_or(Epoch(1), |(lease, _)| lease.epoch.next());
        let expires_at = now.after(TERM);
        let lease = Lease { resource: resource.clone(), worker: worker.clone(), epoch, expires_at };
        self.write(Entry::Given(id.clone(), lease.clone()))?;

        let holder = lease.holder();
        let expired = last.filter(|(_, is_back)| !is_back).map(|(expired, _)| Event::LeaseEnded {
            resource: resource.clone(),
            holder: expired.holder(),
            cause: LeaseEnd::Expired,
            asked_for: None,
            lapsed_at: Some(now),
        });
        let is_first = attempt_id == AttemptId(1);
        let from = if is_first { OperationStatus::Prepared } else { OperationStatus::Dispatched };
        let (operation_id, to) = (id.clone(), OperationStatus::Dispatched);
        let given = [
            Event::LeaseGranted { lease, granted_at: now },
            Event::StatusChanged { operation_id, from, to },
        ];
        // One write made these events durable, so a crash must not separate them.
        emit_together(expired.into_iter().chain(given).collect());
        let envelope = Envelope {
            operation_id: id,
            intent_hash: change.hash(),
            attempt_id,
            run_id: change.reason.as_str().into(),
            call_id: "none".into(),
            approval_id: "none".into(),
        };
        Ok(Some(Write { envelope, resource, holder, route: change.route }))
    }

    fn finish(&mut self, receipt: Receipt, holder: Holder) -> io::Result<()> {
        let Some(job) = self.jobs.get(&receipt.operation_id) else { return Ok(()) };
        let (is_new, intent_hash) = (job.receipt.is_none(), job.change.hash());
        let gives_back = self
            .given
            .get(&receipt.resource)
            .is_some_and(|(lease, is_back)| !is_back && lease.holder() == holder);
        self.write(Entry::Finished(receipt.clone(), holder.clone()))?;

        let mut events = Vec::new();
        if is_new {
            let operation_id = receipt.operation_id.clone();
            let (from, to) = (OperationStatus::Dispatched, OperationStatus::Committed);
            events.push(Event::StatusChanged { operation_id: operation_id.clone(), from, to });
            let (resource, worker) = (receipt.resource.clone(), holder.worker.clone());
            let receipt = Some(receipt.clone());
            events.push(Event::OperationCompleted {
                operation_id,
                intent_hash,
                resource,
                worker,
                receipt,
            });
        }
        if gives_back {
            let (asked_for, cause, lapsed_at) = (Some(holder.clone()), LeaseEnd::Released, None);
            let resource = receipt.resource;
            events.push(Event::LeaseEnded { resource, holder, cause, asked_for, lapsed_at });
        }
        emit_together(events);
        Ok(())
    }
}
