//! The `[approval]` section.

use crate::design::section::section;

section! {
    /// The scope and reuse of approvals.
    ApprovalSettings = "approval" {
        /// The subject that an approval is bound to.
        bound_to = "bound-to": BoundTo {
            /// The hash of exactly one intent.
            IntentHash = "intent-hash",
            /// The request number. Any other request with that number is also approved.
            RequestId = "request-id",
            /// Nothing. The approval is a bearer token for any action.
            Nothing = "nothing",
        }
        /// How many operations one approval can authorize.
        usage = "use": Usage {
            /// One operation.
            Single = "single",
            /// Any number of operations.
            Repeated = "repeated",
        }
    }
}
