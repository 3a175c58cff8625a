//! The `[destination]` section.

use crate::design::section::section;

section! {
    /// How the destination (the service being written to) validates writes and stores receipts.
    DestinationSettings = "destination" {
        /// How the destination detects a duplicate mutation.
        dedupe = "dedupe": Dedupe {
            /// By operation id. It responds with the stored receipt.
            OperationId = "operation-id",
            /// Duplicates are not detected.
            None = "none",
        }
        /// How the destination identifies the state that a mutation expects to replace.
        version = "version": VersionCheck {
            /// By incarnation and version.
            IncarnationAndVersion = "incarnation-and-version",
            /// By version alone, which restarts when a resource is recreated.
            VersionOnly = "version-only",
            /// The state is not checked.
            None = "none",
        }
        /// When the receipt is persisted.
        receipt = "receipt": ReceiptKept {
            /// Atomically with its effect.
            WithEffect = "with-effect",
            /// Some time after the response. A crash in between loses the receipt.
            AfterEffect = "after-effect",
        }
        /// How the destination treats a mutation's preconditions.
        conditions = "conditions": Conditions {
            /// It checks them.
            Honoured = "honoured",
            /// It silently ignores them.
            AcceptedAndIgnored = "accepted-and-ignored",
        }
        /// The side effects of a rejected mutation.
        rejected_write = "rejected-write": RejectedWrite {
            /// Only a record of the rejection, without the payload.
            LeavesNoTrace = "leaves-no-trace",
            /// Its value is written, because the check follows the write.
            LeavesItsValue = "leaves-its-value",
            /// Its payload is logged with the rejection.
            LeavesItsPayloadInTheLog = "leaves-its-payload-in-the-log",
        }
    }
}
