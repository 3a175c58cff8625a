//! Explanations of settings, with real-world examples and sources.
//!
//! ```
//! use holdover_model::design::explain::explain;
//!
//! let explanation = explain("fence.check")?;
//! assert_eq!(explanation.values[0].name, "current-epoch");
//! println!("{explanation}");
//! # Ok::<(), holdover_model::design::DesignError>(())
//! ```

use std::fmt;

use serde::Serialize;

use crate::design::DesignError;
use crate::design::cost::{Cost, effort};
use crate::design::setting::SettingId;

/// The source of settings that have no public report.
const STALE_WORKER: &str = "the stale-worker scenario in model/designs/README.md";

/// The documentation of one setting.
#[derive(Clone, PartialEq, Eq, Debug, Serialize)]
pub struct Explanation {
    /// Its section.
    pub section: &'static str,
    /// Its name in the section.
    pub setting: &'static str,
    /// The behaviour that it controls.
    pub meaning: String,
    /// Its values. The first is the default.
    pub values: Vec<ValueExplanation>,
    /// The allowed items, if the setting also accepts a list.
    pub listable: &'static [&'static str],
    /// Examples from real systems.
    pub in_practice: &'static str,
    /// The default cost of a change, or `None` for a claim.
    pub to_change: Option<CostExplanation>,
    /// Related publications and bug reports.
    pub source: String,
}

/// The documentation of one value.
#[derive(Clone, PartialEq, Eq, Debug, Serialize)]
pub struct ValueExplanation {
    /// Its name in the file.
    pub name: &'static str,
    /// Its description.
    pub meaning: String,
}

/// The default cost of changing a setting, with its justification.
#[derive(Clone, PartialEq, Eq, Debug, Serialize)]
pub struct CostExplanation {
    /// The cost.
    pub cost: Cost,
    /// The kind of change that has this cost.
    pub meaning: &'static str,
    /// The reason why this setting needs that kind of change.
    pub reason: &'static str,
}

/// Explains the setting named `section.setting`. An unambiguous name can omit the section.
///
/// # Errors
///
/// Returns an error that lists the accepted names if `name` is unknown or ambiguous.
pub fn explain(name: &str) -> Result<Explanation, DesignError> {
    SettingId::named(name).map(explanation_of)
}

/// Explains every setting, in file order.
pub fn explain_all() -> impl Iterator<Item = Explanation> {
    SettingId::all().map(explanation_of)
}

fn explanation_of(id: SettingId) -> Explanation {
    let (name, setting) = (id.to_string(), id.setting());
    let (_, in_practice, sources) = PRACTICE
        .iter()
        .find(|(known, ..)| *known == name)
        .unwrap_or_else(|| panic!("{name} has no explanation"));
    let values = setting
        .values
        .iter()
        .map(|value| ValueExplanation { name: value.name, meaning: one_line(value.meaning) });
    let to_change = effort(id).map(|(effort, reason)| CostExplanation {
        cost: effort.cost(),
        meaning: effort.meaning(),
        reason,
    });
    Explanation {
        section: id.section().name,
        setting: setting.name,
        meaning: one_line(setting.meaning),
        values: values.collect(),
        listable: setting.listable,
        in_practice,
        to_change,
        source: sources.join("; "),
    }
}

/// Joins lines, and collapses white space.
pub(super) fn one_line(text: &str) -> String {
    text.split_whitespace().collect::<Vec<_>>().join(" ")
}

impl fmt::Display for Explanation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(f, "{}.{}", self.section, self.setting)?;
        writeln!(f, "  {}", self.meaning)?;
        let width = self.values.iter().map(|value| value.name.len()).max().unwrap_or(0);
        writeln!(f, "\nvalues")?;
        for (index, value) in self.values.iter().enumerate() {
            let default = if index == 0 { " (default)" } else { "" };
            writeln!(f, "  {:width$}  {}{default}", value.name, value.meaning)?;
        }
        if !self.listable.is_empty() {
            writeln!(f, "  or a list of {}", self.listable.join(", "))?;
        }
        writeln!(f, "\nin practice\n  {}", self.in_practice)?;
        if let Some(CostExplanation { cost, meaning, reason }) = &self.to_change {
            writeln!(f, "\nto change it\n  costs {cost}: {meaning}\n  {reason}")?;
        }
        write!(f, "\nsources\n  {}", self.source)
    }
}

/// Real-world examples and sources for each setting.
const PRACTICE: &[(&str, &str, &[&str])] = &[
    (
        "guarantee.fenced-from",
        "A co-located ownership record fences from the grant. A fence that is installed before \
         the successor starts applies once the successor is ready. A destination that tracks the \
         highest token seen fences only from the successor's first write.",
        &["Kleppmann, How to do distributed locking (2016)"],
    ),
    (
        "guarantee.expiry",
        "Fencing tokens do not enforce expiry: they exclude the old holder only once there is a \
         successor. Until then, only a destination that knows when the lease ends can reject an \
         expired holder.",
        &["etcd-io/etcd#11456"],
    ),
    (
        "guarantee.revocation",
        "A lock service frees a revoked lock, but does not necessarily notify the resource.",
        &[STALE_WORKER],
    ),
    (
        "guarantee.automatic-takeover",
        "If the provider supports neither fencing tokens nor conditional writes, the safe option \
         is to stop, reconcile and involve an operator. STONITH confirms the kill before it fails \
         over.",
        &["Pacemaker STONITH"],
    ),
    (
        "guarantee.stable-identity",
        "A ledger, or a client-generated key that is reused across attempts, gives each intent \
         one id. An SDK that generates a key per call does not.",
        &["AWS SDK idempotency tokens"],
    ),
    (
        "guarantee.definite-outcomes",
        "A status code does not show whether an effect occurred. Classify each outcome as failed \
         before any effect, committed, or unknown. Most clients make no such guarantee.",
        &["ietf-wg-httpapi/idempotency#41"],
    ),
    (
        "guarantee.rejects-invented-epochs",
        "A destination that only compares numbers admits any caller that sends a higher one. This \
         is acceptable between trusted services, but not if an untrusted caller can choose its \
         token.",
        &["Kleppmann, How to do distributed locking (2016)"],
    ),
    (
        "authority.epoch",
        "ZooKeeper (czxid), etcd (create revision) and Kafka (InitProducerId) count every \
         acquisition. Some lock tables count changes of owner only. SET NX PX, advisory locks \
         and lock clients with random record versions have no ordered token at all.",
        &["sliceworkz/eventstore#176", "awslabs/amazon-dynamodb-lock-client#1"],
    ),
    (
        "authority.durability",
        "Consensus stores persist before they reply. A counter in Redis or in memory rolls back \
         when the process dies or its most recent writes are lost.",
        &["etcd-io/etcd#16028", "oxia-db/oxia#87"],
    ),
    (
        "authority.restore",
        "Restoring a snapshot rolls the revision back, so revisions are reissued. etcd added a \
         revision bump for this; other systems put an incarnation number in the high bits.",
        &["etcd-io/etcd#16028", "etcd-io/etcd#16029"],
    ),
    (
        "authority.time",
        "Lock rows often use the client's timestamp. A client that stalls between reading its \
         clock and writing acquires a lock that has already expired.",
        &["lukas-krecan/ShedLock#132"],
    ),
    (
        "authority.reacquire",
        "SET NX and most lock tables refuse every requester, including a holder that has lost \
         track of its lock. That process waits for its own lock to expire, which may never \
         happen. An upsert that matches the owner lets it reacquire.",
        &["Redis: SET NX PX with a Lua compare-and-delete", "simstudioai/sim#7680"],
    ),
    (
        "authority.takeover",
        "DynamoDB's lock client uses compare-and-set. Age-based rescuers hand a long-running job \
         to a second producer, and controllers with a stale cache act on outdated ownership.",
        &["hexpm/hexpm#1825", "argoproj/argo-workflows#16294", "OptimalBits/bull#308"],
    ),
    (
        "authority.renew",
        "A heartbeat that updates a job's row without a token takes the job from its current \
         owner, or revives an expired lease. Redis Lua scripts compare a token before they extend \
         a lock.",
        &["brendanlong/lion-reader#917", "imtms/tagent-core#56"],
    ),
    (
        "authority.release",
        "A `finally` block that deletes the lock's key can delete the successor's lock. The Lua \
         compare-and-delete script checks a value that is unique to each acquisition.",
        &["twentyhq/twenty#25661", "nexspence/nexspence#223"],
    ),
    (
        "lease.expiry-judged-by",
        "ZooKeeper expires sessions on the server. Redlock and SET PX trust the worker to stop in \
         time by its own clock. In Kubernetes, each challenger waits for its own configured \
         duration.",
        &["etcd-io/etcd#10811", "Kubernetes coordination.k8s.io/Lease", "Redlock"],
    ),
    (
        "lease.renewal",
        "A background renewal thread keeps a stuck worker's lease alive indefinitely. Without \
         renewal, a visibility timeout can expire during a healthy job.",
        &["celery/kombu#337", "langchain-ai/langgraph#7213", "OptimalBits/bull#308"],
    ),
    (
        "lease.on-late-grant",
        "A lock can be granted after the client has timed out, so careful clients release after \
         every failed acquisition. In others, the grant starts a watchdog that renews the \
         abandoned lock indefinitely.",
        &["pathosDev/actor-ts#142", "simstudioai/sim#7680"],
    ),
    (
        "lease.on-release",
        "A callback can register the renewal watchdog after the unlock, so that it is never \
         cancelled. A failed unlock is at best logged.",
        &["redisson/redisson#7272", "simstudioai/sim#7680"],
    ),
    (
        "lease.proof-after-reconnect",
        "A leader that reconnects and reuses its old ephemeral node relies on a node that the \
         server is about to delete. A new session must get a new epoch.",
        &["apache/curator#1211"],
    ),
    (
        "fence.enforced-at",
        "HDFS journals, Kafka brokers and conditional writes enforce the fence where the data is \
         stored. A check in the adapter leaves a gap before the call, and a proxy cannot recall a \
         forwarded request.",
        &["etcd-io/etcd#10811", "pravega/pravega#2052"],
    ),
    (
        "fence.check",
        "Comparing for equality with the current record also refuses invented epochs. Remembering \
         the highest token seen lets the old holder in until the successor writes.",
        &["Kleppmann, How to do distributed locking (2016)", "Chubby sequencers"],
    ),
    (
        "fence.advance",
        "HDFS requires a quorum of journals to promise the new epoch before the first write. etcd \
         compares the lock's create revision in the writing transaction. Other systems learn the \
         epoch from the first write.",
        &["HDFS Quorum Journal Manager", "etcd transactions"],
    ),
    (
        "fence.in-flight-writes",
        "If a store installs the fence while an old write is in flight, that write can commit \
         after the new owner has read. Kafka's InitProducerId aborts the open transaction.",
        &["pravega/pravega#2052", "Kafka InitProducerId"],
    ),
    (
        "fence.completion",
        "Complete-by-id APIs skip the attempt check, because their callers do not know the \
         attempt number. A result from an old attempt can then complete a newer one.",
        &["cadence-workflow/cadence#1214", "temporalio/temporal#10135", "OptimalBits/bull#308"],
    ),
    (
        "fence.misconfigured",
        "A mistyped mode that falls back to shared access disables the fence. To detect this, \
         send a deliberately stale write at startup and require that it is rejected.",
        &["milvus-io/milvus#53449", "coollabsio/maxio#20"],
    ),
    (
        "identity.allocated-by",
        "A run id plus a timestamp, counters that restart at one, short hashes and JSON-RPC ids \
         all collide. A new key for every attempt is unique, but cannot deduplicate retries.",
        &["twitter-archive/snowflake#6", "modelcontextprotocol/python-sdk#3060"],
    ),
    (
        "identity.claim",
        "Two concurrent requests can both find no entry and both insert one. This needs a unique \
         index in the store; a check in the application passes every sequential test but still \
         races.",
        &["mastodon/mastodon#37879"],
    ),
    (
        "identity.claimed",
        "Middleware that records the response after the handler returns cannot detect a duplicate \
         that arrives earlier, or a retry after a crash.",
        &["Nine-Minds/alga-psa#1590", "mitos-run/mitos#240"],
    ),
    (
        "identity.on-mismatch",
        "Stripe rejects a key that is reused with different parameters, as does the \
         Idempotency-Key draft (422). A checkpoint lookup by id alone returns the other \
         operation's result.",
        &["google/adk-js#670", "draft-ietf-httpapi-idempotency-key-header"],
    ),
    (
        "identity.retention",
        "Stripe prunes keys after a day, and AWS services after eight hours or ten minutes, so a \
         later retry executes again. Other services reject expired keys.",
        &["Stripe idempotency keys", "DynamoDB ClientRequestToken", "SQS FIFO deduplication"],
    ),
    (
        "identity.carried",
        "An operation id that reaches only the transcript or the gateway cannot stop a proxy, a \
         consumer or the provider from executing twice.",
        &["akash-network/console#3449"],
    ),
    (
        "identity.answers-matched-by",
        "A JSON-RPC id only has to be unique among one sender's outstanding requests. If sessions \
         are pooled and every client starts at 1, a second call replaces the first in the pending \
         table and receives its response.",
        &["modelcontextprotocol/python-sdk#3060", "cloudflare/agents#1632"],
    ),
    (
        "identity.binds",
        "A fingerprint over the body misses a target in the URL; an empty body makes all \
         cancellations equal.",
        &["Universal-Commerce-Protocol/samples#166"],
    ),
    (
        "recovery.on-timeout",
        "Clients that treat a timeout as a failure retry under a new key, or roll back state that \
         their peers have committed. Clients that treat it as success report effects that never \
         happened.",
        &["akash-network/console#3449", "marmot-protocol/mdk#1577"],
    ),
    (
        "recovery.on-refused",
        "A claim is a conditional update, and zero updated rows means that another worker won. A \
         worker that ignores the row count does the work a second time.",
        &["dbos-inc/dbos-transact-py#742", "astandrik/ydb-qdrant#199", "wheels-dev/wheels#2899"],
    ),
    (
        "recovery.orphans",
        "Heartbeat monitoring misses work that sends no heartbeats. If its worker dies, the \
         client waits indefinitely while other workers are idle.",
        &["ablative-io/aion#72"],
    ),
    (
        "recovery.reconcile-by",
        "Content does not identify an operation: another writer may have written the same value, \
         or overwritten it since.",
        &["mem9-ai/drive9#904", "openclaw/openclaw#88206"],
    ),
    (
        "recovery.stored-outcome",
        "Caching every response replays a failure for a day, even if it had no effect. Caching \
         only successes repeats an effect whose response was a 504.",
        &["ietf-wg-httpapi/idempotency#41", "LabsCrypt/remitlend#1329"],
    ),
    (
        "recovery.resend",
        "Streamable HTTP clients resend a POST when a session expires. librdkafka resends a batch \
         under an epoch that it raised itself.",
        &["confluentinc/librdkafka#4953", "rmcp reinit_on_expired_session"],
    ),
    (
        "recovery.conflict-after-unknown",
        "If the response to a conditional write is lost, the retry conflicts with its own effect. \
         After a 412, read the object back before reporting a failure.",
        &["S3 conditional writes"],
    ),
    (
        "destination.dedupe",
        "Kafka stores sequence numbers per producer, Stripe stores idempotency keys, and outbox \
         consumers store event ids. Many APIs do not deduplicate.",
        &["Particular/docs.particular.net#1816"],
    ),
    (
        "destination.version",
        "When a resource is deleted and recreated, its version restarts at one and can match the \
         version that a stale holder expects.",
        &["mem9-ai/drive9#904"],
    ),
    (
        "destination.receipt",
        "If the inbox row is written after the effect, a crash between the two loses the row.",
        &["Particular/docs.particular.net#1816", "Nine-Minds/alga-psa#1590"],
    ),
    (
        "destination.conditions",
        "Some object stores accept If-Match and If-None-Match and ignore them.",
        &["stackitcloud/terraform-provider-stackit#1534", "coollabsio/maxio#20"],
    ),
    (
        "destination.rejected-write",
        "Rejected writes should be logged, but a log that includes their payloads can leak \
         secrets.",
        &[STALE_WORKER],
    ),
    (
        "approval.bound-to",
        "An approval for a request number covers the next request that uses the number. MCP \
         recommends that servers bind request state to a digest of the relevant parameters.",
        &["modelcontextprotocol SEP-3182"],
    ),
    (
        "approval.use",
        "Signing the state does not prevent its reuse; the server must enforce single use.",
        &["Model Context Protocol 2026-07-28, requestState"],
    ),
    (
        "request.key",
        "A client that derives its key from an order id sends the same key to the charge and \
         refund endpoints. The server must scope the key by endpoint, or include the endpoint in \
         the fingerprint that it compares.",
        &["Universal-Commerce-Protocol/samples#166"],
    ),
    (
        "request.numbers",
        "A JSON-RPC client that numbers all requests on its connection is safe. A gateway that \
         forwards several clients' ids over one connection is not.",
        &["modelcontextprotocol/python-sdk#3060"],
    ),
    (
        "request.replies",
        "Redis and HTTP/1.1 replies carry no request id. If a connection returns to its pool with \
         a reply outstanding, the next caller reads that reply.",
        &["model/designs/examples/reused-connection.toml"],
    ),
    (
        "handover.counter",
        "A job table can use its attempt count as the fencing token. That fails if requeueing a \
         stalled job sets the count back to zero.",
        &["model/designs/examples/counter-reset.toml"],
    ),
    (
        "handover.token",
        "A worker that reloads its job row before completing it presents the current owner's \
         token. A fence that compares only tokens then admits the write.",
        &["model/designs/examples/token-read-back.toml"],
    ),
    (
        "handover.cache",
        "A worker that loses a partition and later regains it has a valid token, so no fence \
         stops it from writing state that it loaded under the first lease.",
        &["model/designs/examples/cached-state.toml"],
    ),
    (
        "handover.attempt",
        "The claim of a job table raises the attempt number, so the old worker's `UPDATE ... WHERE \
         attempt = $n` matches no row. That matters to a worker that retries without asking: the \
         rejection of a retry does not show that an earlier attempt had no effect.",
        &["model/designs/templates/job-table-http.toml"],
    ),
    (
        "workload.writes",
        "Charges, emails and appends replace no earlier state. They need no version check, and \
         only deduplication makes them safe to retry.",
        &["akash-network/console#3449"],
    ),
];

#[cfg(test)]
mod tests {
    use super::*;
    use crate::design::Design;

    #[test]
    fn every_setting_is_explained_once() {
        for explanation in explain_all() {
            assert!(!explanation.meaning.is_empty() && !explanation.in_practice.is_empty());
            assert!(!explanation.source.is_empty());
            let id = SettingId::of(explanation.section, explanation.setting);
            let expected = id.setting().meaning.split_whitespace();
            assert!(explanation.meaning.split(' ').eq(expected), "{id}: on one line");
            assert_eq!(explanation.to_change.is_none(), id.is_claim(), "{id}");
            let text = explanation.to_string();
            if let Some(CostExplanation { cost, reason, .. }) = &explanation.to_change {
                assert_eq!(*cost, Design::default().cost(id));
                assert!(text.contains(&format!("costs {cost}: ")) && text.contains(reason), "{id}");
            }
            let default = text.lines().position(|line| line.ends_with(" (default)"));
            assert_eq!(default, Some(4), "the default is the first value: {text}");
            assert_eq!(text.matches(" (default)").count(), 1, "{text}");
            assert_eq!(text.contains("or a list of"), !explanation.listable.is_empty(), "{text}");
            let name = format!("{}.{}", explanation.section, explanation.setting);
            let known: Vec<_> = PRACTICE.iter().filter(|(known, ..)| *known == name).collect();
            assert_eq!(known.len(), 1, "{name}");
            assert_eq!(explanation.in_practice, known[0].1, "{name}");
        }
    }

    #[test]
    fn an_unknown_setting_suggests_the_nearest() {
        let error = explain("fence.chekc").unwrap_err().to_string();
        assert!(error.contains("did you mean \"fence.check\"?"), "{error}");
        assert_eq!(explain("check").unwrap(), explain("fence.check").unwrap());
    }
}
