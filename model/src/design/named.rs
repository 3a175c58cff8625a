//! The built-in designs, embedded from `model/designs/`.

use crate::design::{Design, DesignError};

impl Design {
    /// Returns the built-in design with this name.
    ///
    /// # Errors
    ///
    /// Returns an error if `name` is not in [`NAMED`].
    pub fn named(name: &str) -> Result<Self, DesignError> {
        let (_, text) = NAMED.iter().find(|(known, _)| *known == name).ok_or_else(|| {
            DesignError::UnknownName {
                name: name.into(),
                known: NAMED.iter().map(|(known, _)| *known).collect::<Vec<_>>().join(", "),
            }
        })?;
        Self::from_toml(name, text)
    }
}

macro_rules! designs {
    ($($name:literal),* $(,)?) => {
        /// The name and TOML source of every built-in design.
        pub const NAMED: &[(&str, &str)] =
            &[$(($name, include_str!(concat!("../../designs/", $name, ".toml")))),*];
    };
}

designs! {
    "adapter-check",
    "advisory-lock-session",
    "approval-by-request-number",
    "bearer-approval",
    "blind-retry",
    "caller-dated-lease",
    "check-after-write",
    "checkpoint-by-call-id",
    "chubby-live-check",
    "chubby-lock-delay",
    "chubby-sequencer",
    "co-located-gate",
    "collision-logged-only",
    "completion-by-id",
    "conditions-ignored",
    "conflict-is-final",
    "dynamo-lock-client",
    "epoch-in-memory",
    "epoch-per-owner-change",
    "etcd-create-revision",
    "etcd-restored-snapshot",
    "every-status-cached",
    "expired-token-refused",
    "fence-without-drain",
    "fingerprint-of-the-body",
    "grant-nobody-waits-for",
    "heartbeat-by-job-id",
    "highest-seen",
    "id-dropped-at-gateway",
    "impatient-challenger",
    "inbox-after-effect",
    "invented-epoch",
    "json-rpc-id",
    "kafka-producer-epoch",
    "kept-leader-proof",
    "key-after-effect",
    "kubernetes-lease",
    "last-write-wins",
    "look-at-the-resource",
    "look-up-then-insert",
    "newest-wins",
    "no-automatic-takeover",
    "no-deduplication",
    "no-renewal-with-fence",
    "orphan-without-heartbeat",
    "payload-in-the-log",
    "process-counter",
    "proxy-fence",
    "pruned-key",
    "push-before-ready",
    "quorum-promised-epochs",
    "redis-blind-delete",
    "redis-incr-fence",
    "redis-set-px",
    "redlock",
    "released-by-earlier-self",
    "renewal-thread",
    "rescue-by-age",
    "reusable-approval",
    "row-version-alone",
    "row-version-with-incarnation",
    "run-and-millisecond",
    "sdk-auto-token",
    "self-raised-epoch",
    "stale-controller-cache",
    "stalled-job-completes",
    "stripe-client-key",
    "success-only-cached",
    "task-timeout-is-failure",
    "timeout-means-done",
    "timeout-means-failed",
    "transport-resends",
    "truncated-hash",
    "typo-disables-fence",
    "version-only",
    "visibility-timeout",
    "watchdog-outlives-unlock",
    "zero-rows-updated",
    "zookeeper-czxid",
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_named_design_parses_and_matches_its_file_name() {
        for (name, text) in NAMED {
            let design = Design::from_toml(name, text).unwrap();
            assert_eq!(design.name, *name);
            assert!(!design.summary.is_empty(), "{name} has no summary");
            assert!(!design.source.is_empty(), "{name} has no source");
        }
    }

    #[test]
    fn an_unknown_name_lists_the_named_designs() {
        let message = Design::named("perfect").unwrap_err().to_string();
        assert!(message.contains("perfect") && message.contains("push-before-ready"), "{message}");
    }
}
