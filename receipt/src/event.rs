//! The receipt events and their fields.
//!
//! Events and fields are never renamed, and an optional field never becomes required.

/// Whether a receipt has this field.
pub type Said = bool;

/// The schema of an event, for code that writes receipts without the macro.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Described {
    /// Its name: the message of the `tracing` event.
    pub name: &'static str,
    /// The meaning of the event.
    pub meaning: &'static str,
    /// The required fields.
    pub needed: &'static [&'static str],
    /// The optional fields.
    pub optional: &'static [&'static str],
}

macro_rules! events {
    ($(
        #[doc = $meaning:literal]
        $name:ident = $label:literal { $($needed:ident),* } $([ $($optional:ident),* ])?
    )*) => {
        $(
            #[doc = $meaning]
            ///
            /// Required fields:
            ///
            $(#[doc = concat!("* `", stringify!($needed), "`")])*
            $(
                ///
                /// Optional fields:
                ///
                $(#[doc = concat!("* `", stringify!($optional), "`")])*
            )?
            #[derive(Clone, Copy, Debug)]
            #[allow(missing_docs, clippy::struct_excessive_bools, reason = "the names say it")]
            pub struct $name {
                $(pub $needed: Said,)*
                $($(pub $optional: Said,)*)?
            }

            impl $name {
                /// Its name in logs.
                pub const NAME: &'static str = $label;

                /// A receipt without fields.
                #[doc(hidden)]
                pub const NOTHING: Self =
                    Self { $($needed: false,)* $($($optional: false,)*)? };

                /// Checks at compile time that all required fields are present.
                #[doc(hidden)]
                pub const fn assert_whole(self) {
                    $(assert!(
                        self.$needed,
                        concat!("a receipt of ", $label, " requires `", stringify!($needed), "`")
                    );)*
                }
            }
        )*

        /// Every event.
        pub const ALL: &[Described] = &[$(Described {
            name: $label,
            meaning: $meaning.trim_ascii(),
            needed: &[$(stringify!($needed)),*],
            optional: &[$($(stringify!($optional)),*)?],
        }),*];
    };
}

events! {
    /// A client requested an effect and now awaits a response.
    IntentRequested = "intent-requested" { intent_hash, resource }
    /// A client received its response.
    IntentAnswered = "intent-answered" { intent_hash, outcome }
    /// The authority recorded a new lease.
    LeaseGranted = "lease-granted" { resource, worker, epoch, expires_at_ns, granted_at_ns }
    /// The authority extended a lease.
    LeaseRenewed = "lease-renewed" { resource, worker, epoch, expires_at_ns }
    /// A lease ended.
    LeaseEnded = "lease-ended" { resource, worker, epoch, cause }
        [asked_for_worker, asked_for_epoch, lapsed_at_ns]
    /// The authority, restored from a backup, declared every earlier lease void.
    LeasesVoided = "leases-voided" { resource, below_epoch }
    /// The destination durably changed the holder that it admits.
    FenceAdvanced = "fence-advanced" { resource, epoch } [worker, admits_epoch]
    /// A successor was told that it is ready.
    TakeoverComplete = "takeover-complete" { resource, worker, epoch }
    /// An operation id was durably bound to an intent.
    OperationClaimed = "operation-claimed" { operation_id, intent_hash, resource }
    /// The ledger moved an operation to another status.
    StatusChanged = "status-changed" { operation_id, from, to }
    /// One operation id was claimed for two intents.
    IdentityCollision = "identity-collision"
        { operation_id, first_intent_hash, intent_hash, first_resource, resource } [dispatch_blocked]
    /// A worker is about to send a mutation to the destination.
    Dispatched = "dispatched" { operation_id, intent_hash, resource, worker, epoch }
        [attempt_id, run_id, call_id, approval_id]
    /// The destination changed the resource.
    EffectCommitted = "effect-committed"
        { operation_id, intent_hash, resource, worker, epoch, version_before, version_after }
        [attempt_id, payload_hash, expected]
    /// A third party deleted and recreated a resource.
    ResourceRecreated = "resource-recreated" { resource, version }
    /// The destination rejected a mutation and left the resource unchanged.
    EffectRejected = "effect-rejected"
        { operation_id, intent_hash, resource, worker, epoch, reason, version }
        [attempt_id, run_id, call_id, approval_id]
    /// The destination answered a repeated mutation from its stored receipt.
    EffectReplayed = "effect-replayed"
        { operation_id, intent_hash, resource, worker, epoch, version_before, version_after }
        [attempt_id, payload_hash, repeated_attempt_id]
    /// A worker does not know whether its mutation took effect.
    OutcomeUnknown = "outcome-unknown" { operation_id } [attempt_id]
    /// The destination reported whether an operation took effect.
    Reconciled = "reconciled" { operation_id, committed } [attempt_id]
    /// A worker reported success to a client, with the receipt if it has one.
    OperationCompleted = "operation-completed" { operation_id, intent_hash, resource, worker }
        [
            receipt_operation_id, receipt_intent_hash, receipt_version_after, receipt_attempt_id, receipt_resource,
            receipt_worker, receipt_epoch, receipt_version_before, receipt_payload_hash
        ]
    /// A person approved an effect.
    ApprovalGranted = "approval-granted" { approval_id, intent_hash }
    /// The ledger released an operation for dispatch under an approval.
    ApprovalUsed = "approval-used" { approval_id, operation_id, intent_hash }
}
