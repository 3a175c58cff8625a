//! A proxy fault as a table of a plan, in which each number has a name:
//!
//! ```toml
//! fault.proxy.http-error-after = { from = "shop", to = "bank", status = 502 }
//! ```

use serde::{Deserialize, Deserializer, Serialize, Serializer};

use super::{Outage, OutageKind, ProxyFault, ProxyFaultKind, Successor};

/// Each entry has a table's name and further keys. Its right side is both a pattern and an expression.
macro_rules! tables {
    ($($(#[$attribute:meta])* $table:ident { $($key:ident: $type:ty),* } = ($($kind:tt)*),)*) => {
        #[derive(Serialize, Deserialize)]
        #[serde(rename_all = "kebab-case", deny_unknown_fields)]
        enum Table {
            $($(#[$attribute])* $table { from: String, to: String, $($key: $type),* },)*
        }

        impl Serialize for ProxyFault {
            fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
                let Self { from, to, kind } = self.clone();
                let table = match kind {
                    $(ProxyFaultKind::$($kind)* => Table::$table { from, to, $($key),* },)*
                };
                table.serialize(serializer)
            }
        }

        impl<'de> Deserialize<'de> for ProxyFault {
            fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
                Ok(match Table::deserialize(deserializer)? {
                    $(Table::$table { from, to, $($key),* } => {
                        Self { from, to, kind: ProxyFaultKind::$($kind)* }
                    })*
                })
            }
        }
    };
}

tables! {
    HttpErrorBefore { status: u16 } = (HttpErrorBefore(status)),
    HttpErrorAfter { status: u16 } = (HttpErrorAfter(status)),
    DuplicateRequest {} = (DuplicateRequest),
    ForgetConnection {} = (ForgetConnection),
    SqlDeadlock {} = (SqlDeadlock),
    SqlSerializationFailure {} = (SqlSerializationFailure),
    SqlShutdown {} = (SqlShutdown),
    RedisLoading {} = (RedisLoading),
    #[serde(rename = "redis-readonly")]
    RedisReadOnly {} = (RedisReadOnly),
    ConcurrentRequest {} = (ConcurrentRequest),
    QuietPeriod { minutes: u16 } = (QuietPeriod(minutes)),
    ReplicaLag { seconds: u16 } = (ReplicaLag(seconds)),
    Outage { kind: OutageKind, attempts: u16, for_us: u64 } = (Outage(Outage { kind, attempts, for_us })),
    CutResponse {} = (CutResponse),
    EndStream { events: u16 } = (EndStream(events)),
    SqlLockTimeout {} = (SqlLockTimeout),
    RetryRequest {} = (RetryRequest),
    Race { rival: u16 } = (Race(rival)),
    RaceWithRead { read: u16 } = (RaceWithRead(read)),
    RaceWithJob { job: u16 } = (RaceWithJob(job)),
    SavedError {} = (SavedError),
    HoldRequest { for_us: u64 } = (HoldRequest(for_us)),
    Takeover { successor: Successor } = (Takeover(successor)),
}
