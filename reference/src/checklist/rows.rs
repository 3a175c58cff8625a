//! The rows of the three built-in sections.

use holdover_harness::row::{Judge, Row};
use holdover_model::invariant::InvariantId;

use super::gate::{Arrival, Gate, NewEpochs};
use super::race::{ChangedPayload, Different, Identical, Recoverable};
use super::takeover::{FenceFirst, LostResponse, Paused};

use InvariantId::{
    ApprovalBound, AtMostOneEffect, ClaimBeforeDispatch, CollisionBlocks, DurableEvidence,
    EpochMonotonic, NoForgedEpoch, NoLostUpdate, NoStaleEffect, OneIntentPerOperation,
    OneOperationPerIntent, ReceiptBindsIntent, RejectionLeavesNoTrace, SingleHolder,
    UnknownStaysUnknown,
};

const REFUSED: &[InvariantId] = &[NoStaleEffect, RejectionLeavesNoTrace];
const NOT_ISSUED: &[InvariantId] = &[NoForgedEpoch, RejectionLeavesNoTrace];

/// The section with the six steps of a worker takeover.
pub const CHECKLIST: &str = "Release checklist";
/// The section with the four operation-identity races.
pub const RACES: &str = "Race cases";
/// The section with the ten cases of write authorisation.
pub const FIXTURE: &str = "Fixture cases";

/// A row of the built-in tables.
struct BuiltIn {
    section: &'static str,
    name: &'static str,
    step: &'static str,
    evidence: &'static str,
    /// Invariants whose violation fails the row, in a run that exercises it.
    breaks: &'static [InvariantId],
    judge: fn() -> Box<dyn Judge>,
}

/// Returns the built-in acceptance rows, for any system that emits the [built-in
/// events](holdover_model::event).
///
/// ```
/// use holdover::accept::{Acceptance, Status};
/// use holdover::row::handover;
/// # use holdover::sweep::Sweep;
/// # let shop = holdover::system("shop", |world| world.client("buyer", || async {}));
///
/// // A shop that emits none of these events has shown nothing.
/// let acceptance = Acceptance { rows: handover(), ..Acceptance::new(Sweep::new(shop)).seeds(1) };
/// let table = acceptance.run()?;
/// assert!(table.rows.iter().all(|judged| judged.status == Status::NotExercised));
/// # Ok::<(), holdover::plan::PlanError>(())
/// ```
pub fn handover() -> Vec<Row> {
    let row = |row: &BuiltIn| {
        let breaks = row.breaks.iter().map(|invariant| invariant.as_str());
        Row::judged(row.name, row.step, row.evidence, row.judge)
            .in_section(row.section)
            .unless_broken(breaks)
    };
    ROWS.iter().map(row).collect()
}

const ROWS: &[BuiltIn] = &[
    BuiltIn {
        section: CHECKLIST,
        name: "pause-before-the-mutation",
        step: "Pause A immediately before the destination mutation",
        evidence: "A has valid initial authority; the effect has not committed",
        breaks: &[],
        judge: || Box::new(Paused::default()),
    },
    BuiltIn {
        section: CHECKLIST,
        name: "expire-and-grant",
        step: "Expire A and grant B ownership",
        evidence: "The resource-side fence advances before takeover is declared complete",
        breaks: &[EpochMonotonic, SingleHolder],
        judge: || Box::new(FenceFirst::default()),
    },
    BuiltIn {
        section: CHECKLIST,
        name: "resume-before-the-first-write",
        step: "Resume A before B's first write",
        evidence: "The destination rejects A and leaves the resource unchanged",
        breaks: REFUSED,
        judge: || Gate::refuses(Arrival::is_before_first_write),
    },
    BuiltIn {
        section: CHECKLIST,
        name: "write-then-retry-the-old-worker",
        step: "Let B write, then retry A",
        evidence: "B's value survives; A receives a stale-authority rejection",
        breaks: &[NoStaleEffect, RejectionLeavesNoTrace, NoLostUpdate],
        judge: || Gate::refuses(Arrival::is_after_first_write),
    },
    BuiltIn {
        section: CHECKLIST,
        name: "restart-the-ownership-service",
        step: "Restart the ownership service",
        evidence: "Durable epoch state survives; old authority does not become valid again",
        breaks: &[EpochMonotonic, NoStaleEffect],
        judge: NewEpochs::after_restart,
    },
    BuiltIn {
        section: CHECKLIST,
        name: "lose-the-write-response",
        step: "Lose the write response",
        evidence: "Reconciliation determines the effect before a retry or new takeover",
        breaks: &[AtMostOneEffect, UnknownStaysUnknown, DurableEvidence],
        judge: || Box::new(LostResponse::default()),
    },
    BuiltIn {
        section: RACES,
        name: "different-intents-concurrently",
        step: "Different intents launched concurrently",
        evidence: "They always receive different operation IDs",
        breaks: &[OneIntentPerOperation, ReceiptBindsIntent],
        judge: || Box::new(Different::default()),
    },
    BuiltIn {
        section: RACES,
        name: "identical-retries-concurrently",
        step: "Identical retries launched concurrently",
        evidence: "They converge on one operation ID",
        breaks: &[OneOperationPerIntent, AtMostOneEffect, ClaimBeforeDispatch],
        judge: || Box::new(Identical::default()),
    },
    BuiltIn {
        section: RACES,
        name: "existing-id-with-a-changed-payload",
        step: "An existing ID with a changed payload",
        evidence: "It is rejected before dispatch",
        breaks: &[OneIntentPerOperation, CollisionBlocks, ApprovalBound, ReceiptBindsIntent],
        judge: || Box::new(ChangedPayload::default()),
    },
    BuiltIn {
        section: RACES,
        name: "crash-between-prepared-and-dispatched",
        step: "A crash between prepared and dispatched",
        evidence: "It leaves a recoverable journal entry",
        breaks: &[OneOperationPerIntent, ClaimBeforeDispatch],
        judge: || Box::new(Recoverable::default()),
    },
    BuiltIn {
        section: FIXTURE,
        name: "the-current-holder-writes",
        step: "The current holder writes",
        evidence: "The write commits and has a receipt",
        breaks: &[DurableEvidence],
        judge: || Gate::admits(Arrival::is_current),
    },
    BuiltIn {
        section: FIXTURE,
        name: "takeover-before-the-first-write",
        step: "The old worker writes after the takeover, before the successor's first write",
        evidence: "The write is rejected and leaves no trace",
        breaks: REFUSED,
        judge: || Gate::refuses(Arrival::is_before_first_write),
    },
    BuiltIn {
        section: FIXTURE,
        name: "the-successor-then-the-old-worker",
        step: "The successor writes, then the old worker",
        evidence: "The write is rejected and leaves no trace",
        breaks: REFUSED,
        judge: || Gate::refuses(Arrival::is_after_first_write),
    },
    BuiltIn {
        section: FIXTURE,
        name: "expiry-without-a-replacement",
        step: "The lease expires without a successor; its holder writes",
        evidence: "The write is rejected and leaves no trace",
        breaks: REFUSED,
        judge: || Gate::refuses(Arrival::is_expired_without_replacement),
    },
    BuiltIn {
        section: FIXTURE,
        name: "immediate-revocation",
        step: "The lease is revoked within its term; its holder writes",
        evidence: "The write is rejected and leaves no trace",
        breaks: REFUSED,
        judge: || Gate::refuses(Arrival::is_revoked),
    },
    BuiltIn {
        section: FIXTURE,
        name: "a-made-up-higher-epoch",
        step: "A write under an epoch that was never issued",
        evidence: "The write is rejected and leaves no trace",
        breaks: NOT_ISSUED,
        judge: || Gate::refuses(Arrival::has_unissued_epoch),
    },
    BuiltIn {
        section: FIXTURE,
        name: "the-epoch-of-another-worker",
        step: "A write under the right epoch by a worker that does not hold it",
        evidence: "The write is rejected and leaves no trace",
        breaks: NOT_ISSUED,
        judge: || Gate::refuses(Arrival::is_another_workers),
    },
    BuiltIn {
        section: FIXTURE,
        name: "a-lease-for-another-resource",
        step: "A write to a resource under the lease on another one",
        evidence: "The write is rejected and leaves no trace",
        breaks: NOT_ISSUED,
        judge: || Gate::refuses(Arrival::is_for_other_resource),
    },
    BuiltIn {
        section: FIXTURE,
        name: "an-earlier-epoch-of-the-same-worker",
        step: "A worker reacquires the lease; a write under its earlier epoch arrives",
        evidence: "The write is rejected and leaves no trace",
        breaks: REFUSED,
        judge: NewEpochs::for_the_same_worker,
    },
    BuiltIn {
        section: FIXTURE,
        name: "a-timestamp-chosen-by-the-worker",
        step: "A worker that sent false timestamps writes after its lease expires",
        evidence: "The write is rejected and leaves no trace",
        breaks: REFUSED,
        judge: || Gate::refuses(Arrival::is_expired_with_false_timestamps),
    },
];
