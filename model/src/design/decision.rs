//! Role access to a design: its sections, and decisions that depend on several of them.

use std::cell::Cell;

use crate::design::Design;
use crate::design::approval::ApprovalSettings;
use crate::design::asked::Asked;
use crate::design::authority::{AuthoritySettings, EpochIssue};
use crate::design::destination::DestinationSettings;
use crate::design::fence::{Check, Completion, Fence, FenceSettings};
use crate::design::guarantee::Guarantee;
use crate::design::handover::{Attempt, HandoverSettings};
use crate::design::identity::{AnswersMatchedBy, IdentitySettings};
use crate::design::lease::LeaseSettings;
use crate::design::recovery::{OnTimeout, ReconcileBy, RecoverySettings};
use crate::design::request::{Numbers, Replies, RequestSettings};
use crate::design::setting::{SettingId, SettingSet};
use crate::design::workload::WorkloadSettings;
use crate::event::Rejection;
use crate::lease::Holder;

impl Design {
    /// Returns a view through which roles read settings.
    pub fn asked(&self) -> Asked<'_, Self> {
        Asked::unnoted(self)
    }

    /// Like [`asked`](Self::asked), but records every read in `noted`.
    pub fn asked_noting<'a>(&'a self, noted: &'a Cell<SettingSet>) -> Asked<'a, Self> {
        Asked::noting(self, noted)
    }
}

impl<'a> Asked<'a, Design> {
    /// The `[guarantee]` section.
    pub(super) fn guarantee(self) -> Asked<'a, Guarantee> {
        self.part(const { SettingId::first_of("guarantee") }, |design| &design.guarantee)
    }

    /// The `[authority]` section.
    pub fn authority(self) -> Asked<'a, AuthoritySettings> {
        self.part(const { SettingId::first_of("authority") }, |design| &design.authority)
    }

    /// The `[lease]` section.
    pub fn lease(self) -> Asked<'a, LeaseSettings> {
        self.part(const { SettingId::first_of("lease") }, |design| &design.lease)
    }

    /// The `[fence]` section.
    pub fn fence(self) -> Asked<'a, FenceSettings> {
        self.part(const { SettingId::first_of("fence") }, |design| &design.fence)
    }

    /// The `[identity]` section.
    pub fn identity(self) -> Asked<'a, IdentitySettings> {
        self.part(const { SettingId::first_of("identity") }, |design| &design.identity)
    }

    /// The `[recovery]` section.
    pub fn recovery(self) -> Asked<'a, RecoverySettings> {
        self.part(const { SettingId::first_of("recovery") }, |design| &design.recovery)
    }

    /// The `[destination]` section.
    pub fn destination(self) -> Asked<'a, DestinationSettings> {
        self.part(const { SettingId::first_of("destination") }, |design| &design.destination)
    }

    /// The `[approval]` section.
    pub fn approval(self) -> Asked<'a, ApprovalSettings> {
        self.part(const { SettingId::first_of("approval") }, |design| &design.approval)
    }

    /// The `[request]` section.
    pub fn request(self) -> Asked<'a, RequestSettings> {
        self.part(const { SettingId::first_of("request") }, |design| &design.request)
    }

    /// The `[handover]` section.
    pub fn handover(self) -> Asked<'a, HandoverSettings> {
        self.part(const { SettingId::first_of("handover") }, |design| &design.handover)
    }

    /// The `[workload]` section.
    pub fn workload(self) -> Asked<'a, WorkloadSettings> {
        self.part(const { SettingId::first_of("workload") }, |design| &design.workload)
    }

    /// Whether replies are matched by a number that two pending requests can share.
    pub(crate) fn has_ambiguous_numbers(self) -> bool {
        self.identity().answers_matched_by() == AnswersMatchedBy::RequestNumber
            && self.request().numbers() == Numbers::PerClient
            && self.request().replies() == Replies::Labelled
    }

    /// Whether a worker that has lost its lease can record its attempt as failed.
    pub(crate) fn records_stale_failures(self) -> bool {
        self.handover().attempt() == Attempt::Open
            || self.fence().completion() == Completion::ByOperationIdOnly
    }

    /// Whether takeover needs no operator. This is the only claim that affects the roles.
    pub(crate) fn takes_over_automatically(self) -> bool {
        self.guarantee().automatic_takeover()
    }

    /// Whether an operation can count as committed without a receipt.
    pub(crate) fn completes_without_receipt(self) -> bool {
        self.recovery().on_timeout() == OnTimeout::AssumeSucceeded
            || self.recovery().reconcile_by() == ReconcileBy::ResourceState
    }

    /// Checks a write by `holder` against `fence` and returns the updated fence.
    ///
    /// If leases carry no epoch, only worker names are compared.
    ///
    /// # Errors
    ///
    /// Returns the reason if the write is rejected.
    pub fn admit(self, fence: &Fence, holder: &Holder) -> Result<Fence, Rejection> {
        let settings = self.fence();
        let advanced = || Fence { epoch: holder.epoch, admits: Some(holder.clone()) };
        if !settings.is_kept() {
            return Ok(fence.clone());
        }
        if self.authority().epoch() == EpochIssue::None {
            return match &fence.admits {
                None if settings.is_pushed() => Err(Rejection::Sealed),
                Some(current) if current.worker != holder.worker && settings.is_pushed() => {
                    Err(Rejection::OtherWorker)
                }
                _ => Ok(Fence { epoch: fence.epoch.max(holder.epoch), ..advanced() }),
            };
        }
        if holder.epoch < fence.epoch {
            return Err(Rejection::StaleEpoch);
        }
        match settings.check() {
            Check::AnyHigher | Check::CurrentEpoch if holder.epoch == fence.epoch => {
                match &fence.admits {
                    None => Err(Rejection::Sealed),
                    Some(current) if current.worker != holder.worker => Err(Rejection::OtherWorker),
                    Some(_) => Ok(fence.clone()),
                }
            }
            Check::CurrentEpoch if settings.is_pushed() => Err(Rejection::UnknownEpoch),
            // Without a pushed fence, even `CurrentEpoch` can learn epochs only from writes.
            Check::AtLeastHighestSeen | Check::AnyHigher | Check::CurrentEpoch => Ok(advanced()),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::lease::Epoch;

    fn holder(worker: &str, epoch: u64) -> Holder {
        Holder { worker: worker.into(), epoch: Epoch(epoch) }
    }

    #[test]
    fn only_the_installed_holder_is_admitted() {
        let design = Design::default();
        let settings = design.asked();
        let fence = Fence::default().told(Epoch(42), Some(holder("worker-B", 42)));
        assert_eq!(settings.admit(&fence, &holder("worker-B", 42)), Ok(fence.clone()));
        for (other, reason) in [
            (holder("worker-A", 41), Rejection::StaleEpoch),
            (holder("worker-A", 42), Rejection::OtherWorker),
            (holder("worker-B", 43), Rejection::UnknownEpoch),
        ] {
            assert_eq!(settings.admit(&fence, &other), Err(reason));
        }
        let sealed = fence.told(Epoch(42), None);
        assert_eq!(settings.admit(&sealed, &holder("worker-B", 42)), Err(Rejection::Sealed));
    }

    #[test]
    fn highest_seen_admits_the_old_holder_until_the_successor_writes() {
        let design = Design::named("highest-seen").unwrap();
        let settings = design.asked();
        let after_a = settings.admit(&Fence::default(), &holder("worker-A", 41)).unwrap();
        assert!(settings.admit(&after_a, &holder("worker-A", 41)).is_ok());
        let after_b = settings.admit(&after_a, &holder("worker-B", 42)).unwrap();
        assert_eq!(settings.admit(&after_b, &holder("worker-A", 41)), Err(Rejection::StaleEpoch));
        assert!(settings.admit(&after_b, &holder("nobody", 99)).is_ok(), "a forged epoch");
    }

    #[test]
    fn without_epochs_the_fence_compares_workers() {
        let design = Design::from_toml("no epochs", "authority.epoch = \"none\"").unwrap();
        let settings = design.asked();
        let fence = Fence::default().told(Epoch(1), Some(holder("worker-B", 1)));
        let (ours, others) = (holder("worker-B", 1), holder("worker-A", 1));
        assert_eq!(settings.admit(&fence, &ours), Ok(fence.clone()));
        assert_eq!(settings.admit(&fence, &others), Err(Rejection::OtherWorker));
        let sealed = fence.told(Epoch(2), None);
        assert_eq!(settings.admit(&sealed, &ours), Err(Rejection::Sealed));

        // A fence that learns from writes is never sealed, and its epoch never decreases.
        let text = "authority.epoch = \"none\"\nfence.advance = \"on-first-write\"";
        let design = Design::from_toml("no epochs", text).unwrap();
        let advanced = design.asked().admit(&sealed, &ours).unwrap();
        assert_eq!((advanced.epoch, advanced.admits), (Epoch(2), Some(ours)));
    }

    #[test]
    fn inferred_success_needs_no_receipt() {
        let completes =
            |text| Design::from_toml("ours", text).unwrap().asked().completes_without_receipt();
        assert!(!completes(""));
        assert!(completes("recovery.on-timeout = \"assume-succeeded\""));
        assert!(completes("recovery.reconcile-by = \"resource-state\""));
    }
}
