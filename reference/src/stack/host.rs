//! Drives one role on one host.
//!
//! Within a step, records are synced before events are emitted or messages sent. Records that the
//! design persists late are written after the messages have left.
//!
//! If the disk fails, the role stops without responding and restarts until the disk works. A role
//! with a corrupt log does not start.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::convert::Infallible;
use std::path::Path;
use std::rc::Rc;
use std::time::Duration;

use holdover_model::event::Event;
use holdover_model::role::{Actor, Context, Message, Output, Role, Signal};
use tokio::sync::mpsc::{UnboundedReceiver, UnboundedSender, unbounded_channel};

use super::Config;
use super::host_state::HostState;
use super::log::LogError;
use super::peers::Peers;
use super::renewal::renew;
use super::store::Store;
use super::task;
use super::timers::Timers;
use crate::checklist::Arrival;
use holdover_engine::time::{Instant, sleep, sleep_until};
use holdover_engine::{point, world};

const LOG_PATH: &str = "/role.log";

/// The delay before late records are written, by which time the response has been sent.
const WRITE_BEHIND: Duration = Duration::from_millis(5);

/// The restart delay after a disk failure.
const RESTART_AFTER: Duration = Duration::from_millis(100);

/// For each role, the events of a step that is being persisted, and the store's length with it.
///
/// A step can survive a kill or a power loss before its sync. The rules then need its events, so
/// they are kept outside the process. Roles never read them.
pub(super) type PendingEvents = Rc<RefCell<BTreeMap<Actor, (usize, Vec<Event>)>>>;

/// The parameters of one role's host.
pub(super) struct Launch {
    pub(super) actor: Actor,
    pub(super) config: Config,
    /// The initial timers.
    pub(super) begin: Vec<(Duration, Signal)>,
    /// Signals from outside the role.
    pub(super) external: UnboundedReceiver<Signal>,
}

struct Driver<R: Role> {
    state: Rc<HostState<R>>,
    store: Store<R::Record>,
    actor: Actor,
    /// The number of records in the store.
    stored: usize,
    pending: PendingEvents,
    timers: Timers,
    /// Passes timers to the lease renewal task.
    renewals: UnboundedSender<(Signal, Instant)>,
    /// Records that are not yet persisted. They are due at `late_due`.
    late: Vec<R::Record>,
    late_due: Instant,
}

/// Runs the role until its host stops.
pub(super) async fn run<R: Role + 'static>(role: R, launch: Launch) {
    let Err(error) = serve(role, launch).await;
    match error {
        LogError::Damaged { .. } => panic!("{error}"),
        LogError::Disk { .. } => {
            tracing::error!(%error, "the role stops and starts again");
            world::fail_stop(RESTART_AFTER).await;
        }
    }
}

async fn serve<R: Role + 'static>(mut role: R, launch: Launch) -> Result<Infallible, LogError> {
    let Launch { actor, config: Config { design, timing, carrier, pending }, begin, mut external } =
        launch;
    let (store, records) = Store::open(Path::new(LOG_PATH))?;
    // A slow disk delays the process here, as at the end of each step.
    point("after-sync").await;
    let stored = records.len();
    if let Some((length, events)) = pending.borrow_mut().remove(&actor)
        && length == stored
    {
        world::emit_together(events);
    }
    for record in records {
        role.load(record);
    }
    let (peers, mut arrivals) = Peers::listen(actor.clone(), design.fence, carrier).await;
    let entropy = RefCell::new(world::random("entropy"));
    let state = Rc::new(HostState { role: RefCell::new(role), peers, design, timing, entropy });
    let (renewals, armed) = unbounded_channel();
    task::start(renew(Rc::clone(&state), armed));
    let mut driver = Driver {
        state,
        store,
        actor,
        stored,
        pending,
        timers: Timers::default(),
        renewals,
        late: Vec::new(),
        late_due: Instant::now(),
    };
    for (delay, signal) in begin {
        driver.timers.arm(signal, Instant::now() + delay);
    }
    driver.step(Role::resume).await?;
    let restores = world::restores();
    if restores > 0 {
        // This repeats at every later start. A role ignores a restore that it has already handled.
        driver.signal(Signal::Restored(restores)).await?;
    }
    loop {
        let (is_late, late_due) = (!driver.late.is_empty(), driver.late_due);
        tokio::select! {
            biased;
            Some(arrival) = arrivals.recv() => {
                world::show(&arrival);
                if let Some(arrival) = checklist_arrival(&arrival) {
                    world::show(&arrival);
                }
                let (from, message) = arrival;
                driver
                    .step(|role, context, output| role.receive(context, from, message, output))
                    .await?;
            }
            Some(signal) = external.recv() => driver.signal(signal).await?,
            signal = driver.timers.next() => {
                if matches!(signal, Signal::Effect(..)) {
                    point("before-effect").await;
                }
                driver.signal(signal).await?;
            }
            () = sleep_until(late_due), if is_late => driver.persist_late().await?,
        }
    }
}

/// Converts a message to the arrival that the checklist observes.
fn checklist_arrival((from, message): &(Actor, Message)) -> Option<Arrival> {
    let sender = from.name().to_owned();
    match (from, message) {
        (_, Message::Apply { envelope, resource, holder, .. }) => Some(Arrival::Write {
            from: sender,
            envelope: envelope.clone(),
            resource: resource.clone(),
            holder: holder.clone(),
        }),
        (_, Message::Claim { intent, proposal, .. }) => Some(Arrival::Claim {
            from: sender,
            intent: intent.clone(),
            proposal: proposal.clone(),
        }),
        (Actor::Worker(worker), Message::Acquire { at, .. } | Message::Renew { at, .. }) => {
            Some(Arrival::Request { worker: worker.clone(), at: *at })
        }
        _ => None,
    }
}

impl<R: Role> Driver<R> {
    async fn signal(&mut self, signal: Signal) -> Result<(), LogError> {
        self.step(|role, context, output| role.signal(context, signal, output)).await
    }

    async fn step(
        &mut self,
        act: impl FnOnce(&mut R, Context<'_>, &mut Output<R::Record>),
    ) -> Result<(), LogError> {
        // Records must be persisted in step order.
        self.persist_late().await?;
        let output = self.state.step(act);
        self.apply_output(output).await
    }

    async fn apply_output(&mut self, mut output: Output<R::Record>) -> Result<(), LogError> {
        let has_records = !output.records.is_empty();
        if has_records {
            self.stored += output.records.len();
            self.pending.borrow_mut().insert(self.actor.clone(), (self.stored, output.events));
            self.store.persist(&output.records).await?;
            (_, output.events) = self.pending.borrow_mut().remove(&self.actor).unwrap_or_default();
        }
        self.schedule_cleanup(&output.events);
        // The events hold as soon as the records are durable, so no fault may fall between the sync and any of them.
        world::emit_together(output.events);
        if has_records {
            // A slow disk delays the process here, before any message is sent.
            point("after-sync").await;
        }
        for (delay, signal) in output.timers {
            let due = self.state.due(delay);
            if let Signal::RenewalDue(..) = signal {
                self.renewals
                    .send((signal, due))
                    .expect("the renewal task runs as long as its host");
            } else {
                self.timers.arm(signal, due);
            }
        }
        for (to, message) in output.sends {
            self.state.peers.deliver(to, message).await;
        }
        for (delay, to, message) in output.sends_later {
            let (peers, delay) = (self.state.peers.clone(), self.state.timing.of(delay));
            task::start(async move {
                sleep(delay).await;
                peers.deliver(to, message).await;
            });
        }
        if !output.late_records.is_empty() {
            self.late = output.late_records;
            self.late_due = Instant::now() + WRITE_BEHIND;
        }
        Ok(())
    }

    /// Schedules an operation's clean-up for the end of the retention period, counted from its claim or effect. A crash
    /// cancels the clean-up.
    fn schedule_cleanup(&mut self, events: &[Event]) {
        for event in events {
            let operation_id = match event {
                Event::OperationClaimed { operation_id, .. } => operation_id,
                Event::EffectCommitted { receipt, .. } => &receipt.operation_id,
                _ => continue,
            };
            let due = Instant::now() + self.state.timing.retention();
            self.timers.arm(Signal::Forget(operation_id.clone()), due);
        }
    }

    async fn persist_late(&mut self) -> Result<(), LogError> {
        if !self.late.is_empty() {
            point("before-late-records").await;
            self.store.persist(&self.late).await?;
            self.stored += self.late.len();
            self.late.clear();
        }
        Ok(())
    }
}
