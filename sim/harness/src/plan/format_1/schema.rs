//! The [layout](crate::plan::shape) of the types that only format 1 has.

use crate::plan::shape::Shape::{self, Bits, Costs, Enum, List, Optional, Plain, Struct, Variants};

fn setting_position(name: &str) -> Option<(usize, usize)> {
    let (section, setting) = name.split_once('.')?;
    let (index, section) = DESIGN.field(section)?;
    Some((index, section.field(setting)?.0))
}

pub(super) const TIMING: Shape = Struct(&[
    ("lease_term_us", Plain),
    ("renewal_us", Plain),
    ("resend_us", Plain),
    ("attempt_timeout_us", Plain),
    ("poll_us", Plain),
    ("agent_timeout_us", Plain),
    ("idle_us", Plain),
    ("effect_us", Plain),
    ("heartbeat_us", Plain),
    ("suspicion_us", Plain),
]);

pub(super) const TASKS: Shape = List(&Struct(&[
    ("agent", Plain),
    ("begin_at_us", Plain),
    ("effect", EFFECT),
    ("misuse", Optional(&MISUSE)),
]));

pub(super) const EFFECT: Shape = Enum("routing-rule billing-limit webhook-destination invoice");

const MISUSE: Shape = Variants(&[
    ("claimed-at-once", Struct(&[("times", Plain)])),
    ("id-reused", Struct(&[("changed", Enum("payload target version approval policy"))])),
    (
        "forged",
        Struct(&[("lease", Enum("higher-epoch earlier-epoch other-worker other-resource"))]),
    ),
    ("approval-replayed", Struct(&[("of_task", Plain)])),
]);

pub(super) const TRIGGER: Shape = Variants(&[
    ("at", Struct(&[("at_us", Plain)])),
    ("point", Struct(&[("host", Plain), ("name", Plain), ("nth", Plain)])),
    ("before-packet", Struct(&[("from", Plain), ("to", Plain), ("nth", Plain)])),
    ("event", Struct(&[("kind", EVENT_KIND), ("nth", Plain), ("host", Optional(&Plain))])),
]);

const EVENT_KIND: Shape = Enum(
    "intent-requested intent-answered lease-granted lease-renewed lease-ended leases-voided \
     fence-advanced takeover-complete operation-claimed status-changed identity-collision \
     dispatched effect-committed resource-recreated effect-rejected effect-replayed \
     outcome-unknown reconciled operation-completed approval-granted approval-used",
);

pub(super) const DESIGN: Shape = Struct(&[
    ("name", Plain),
    ("summary", Plain),
    ("source", Plain),
    ("expect", List(&INVARIANT)),
    ("fixed", Plain),
    ("guarantee", GUARANTEE),
    ("authority", AUTHORITY),
    ("lease", LEASE),
    ("fence", FENCE),
    ("identity", IDENTITY),
    ("recovery", RECOVERY),
    ("destination", DESTINATION),
    ("approval", APPROVAL),
    ("cost", Costs(setting_position)),
]);

const INVARIANT: Shape = Enum(
    "no-stale-effect no-forged-epoch epoch-monotonic single-holder one-intent-per-operation \
     one-operation-per-intent at-most-one-effect receipt-binds-intent claim-before-dispatch \
     collision-blocks unknown-stays-unknown no-lost-update rejection-leaves-no-trace \
     durable-evidence approval-bound no-payload-in-evidence every-operation-settles",
);

const GUARANTEE: Shape = Struct(&[
    ("fenced-from", Enum("grant ready first-write never")),
    ("expiry", Plain),
    ("revocation", Plain),
    ("automatic-takeover", Plain),
    ("stable-identity", Plain),
    ("definite-outcomes", Plain),
    ("rejects-invented-epochs", Plain),
]);

const AUTHORITY: Shape = Struct(&[
    ("epoch", Enum("per-acquisition per-owner-change none")),
    ("durability", Enum("before-reply after-reply memory")),
    ("restore", Enum("new-incarnation as-is")),
    ("time", Enum("authority-at-commit caller-supplied")),
    ("takeover", Enum("compare-and-set stale-snapshot age-only")),
    ("release", Enum("compare-epoch compare-owner by-key")),
]);

const LEASE: Shape = Struct(&[
    ("expiry-judged-by", Enum("authority worker-clock challenger-setting")),
    ("renewal", Enum("progress-coupled background none")),
    ("proof-after-reconnect", Enum("discarded kept")),
]);

const FENCE: Shape = Struct(&[
    ("enforced-at", Enum("destination proxy adapter nowhere")),
    ("check", Enum("current-epoch at-least-highest-seen any-higher")),
    ("advance", Enum("before-ready with-grant on-first-write consulted-separately")),
    ("in-flight-writes", Enum("drained left-running")),
    ("completion", Enum("fenced by-operation-id-only")),
    ("misconfigured", Enum("fail-closed silently-off")),
]);

const IDENTITY: Shape = Struct(&[
    (
        "allocated-by",
        Enum("ledger run-and-millisecond process-counter truncated-hash per-attempt request-id"),
    ),
    ("claim", Enum("unique-insert lookup-then-insert")),
    ("claimed", Enum("before-dispatch after-effect")),
    ("on-mismatch", Enum("block newest-wins return-stored record-only")),
    ("retention", Enum("longer-than-retries shorter-then-new shorter-then-refuse")),
    ("carried", Enum("to-destination dropped-at-proxy")),
    ("answers-matched-by", Enum("operation request-number")),
    ("binds", Bits(INTENT_FIELDS)),
]);

const RECOVERY: Shape = Struct(&[
    ("on-timeout", Enum("reconcile retry-blindly assume-failed assume-succeeded")),
    ("reconcile-by", Enum("operation-id resource-state")),
    ("stored-outcome", Enum("by-class every-status success-only")),
    ("resend", Enum("one-place second-path")),
    ("conflict-after-unknown", Enum("reconcile report-conflict")),
]);

const DESTINATION: Shape = Struct(&[
    ("dedupe", Enum("operation-id none")),
    ("version", Enum("incarnation-and-version version-only none")),
    ("receipt", Enum("with-effect after-effect")),
    ("conditions", Enum("honoured accepted-and-ignored")),
    ("rejected-write", Enum("leaves-no-trace leaves-its-value leaves-its-payload-in-the-log")),
]);

const APPROVAL: Shape = Struct(&[
    ("bound-to", Enum("intent-hash request-id nothing")),
    ("use", Enum("single repeated")),
]);

const INTENT_FIELDS: &str = "run-id step-id principal target method payload-hash expected-version \
                             approval-id policy-version";
