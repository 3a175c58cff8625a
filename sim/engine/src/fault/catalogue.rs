//! The fault catalogue: each fault's meaning, parameter ranges and real-world cause.
//!
//! Generated plans sample log-uniformly from these ranges. Compare them with your own timeouts: a
//! freeze tests lease expiry only if it can outlast the lease.

use std::fmt::Write as _;

use super::FaultKind;

/// The inclusive range from which generated plans sample a fault parameter.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Range {
    /// The smallest value.
    pub min: u64,
    /// The largest value.
    pub max: u64,
}

/// The duration of a fault, or the downtime after a crash.
pub const LASTS_US: Range = Range { min: 20_000, max: 1_800_000 };
/// The extra delay of a packet or a redelivered message.
pub const EXTRA_US: Range = Range { min: 20_000, max: 900_000 };
/// The number of crashes in a crash loop.
pub const CRASHES: Range = Range { min: 2, max: 4 };
/// The downtime after each crash in a crash loop.
pub const CRASH_DOWN_US: Range = Range { min: 5_000, max: 300_000 };
/// The uptime between crashes in a crash loop.
pub const CRASH_UP_US: Range = Range { min: 1_000, max: 300_000 };
/// The longest wait of a throttled process. Linux's default CPU quota period is 100 ms.
pub const TURN_US: Range = Range { min: 1_000, max: 100_000 };
/// The time from `SIGTERM` to `SIGKILL` in generated plans. It is the default of Kubernetes.
pub const GRACE_US: u64 = 30_000_000;
/// The size of a wall-clock step, in either direction.
pub const STEP_US: Range = Range { min: 1_000, max: 5_000_000 };
/// Clock drift in parts per million, in either direction. The range exceeds that of healthy
/// hardware because simulated leases are correspondingly short.
pub const DRIFT_PPM: Range = Range { min: 100, max: 300_000 };
/// The bandwidth of a slow link.
pub const BYTES_PER_S: Range = Range { min: 2_000, max: 500_000 };
/// The percentage of datagrams affected.
pub const PERCENT: Range = Range { min: 5, max: 100 };
/// The number of consecutive messages lost.
pub const MESSAGES: Range = Range { min: 1, max: 4 };
/// The time over which the pieces of a split segment arrive.
pub const SPLIT_US: Range = Range { min: 100, max: 20_000 };
/// The extra time of a slow DNS lookup.
pub const DNS_US: Range = Range { min: 20_000, max: 5_000_000 };
/// The statuses with which a proxy rejects a request.
pub const STATUSES_BEFORE: &[u16] = &[429, 503];
/// The statuses with which a proxy replaces a response.
pub const STATUSES_AFTER: &[u16] = &[500, 502, 504];

/// The number of bytes of a torn write that survive.
pub const TORN_BYTES: Range = Range { min: 1, max: 256 };
/// The extra latency of each call to a slow disk.
pub const DISK_US: Range = Range { min: 1_000, max: 64_000 };
/// The time for which a disk call blocks its thread.
pub const DISK_LATENCY_US: Range = Range { min: 1_000, max: LASTS_US.max };
/// The selector of the unsynced changes that survive a power loss.
pub const SURVIVORS: Range = Range { min: 0, max: 1_000 };
/// The free space on a disk that fills up.
pub const FREE_BYTES: Range = Range { min: 1, max: 1_024 };
/// The age of a restored backup.
pub const BACKUP_AGE_US: Range = Range { min: 1_000, max: 1_000_000 };

/// The catalogue entry for one kind of fault.
#[derive(Clone, Copy, Debug)]
pub struct Entry {
    /// The fault's effect.
    pub meaning: &'static str,
    /// The sampled parameters, by field name.
    pub ranges: &'static [(&'static str, Range)],
    /// Real-world causes.
    pub real_case: &'static str,
}

/// Returns the entry for `kind`.
pub fn entry(kind: FaultKind) -> Entry {
    match kind {
        FaultKind::Freeze => FREEZE,
        FaultKind::Stall => STALL,
        FaultKind::Crash => CRASH,
        FaultKind::CrashLoop => CRASH_LOOP,
        FaultKind::Throttle => THROTTLE,
        FaultKind::Kill => KILL,
        FaultKind::Terminate => TERMINATE,
        FaultKind::FreezeOne => FREEZE_ONE,
        FaultKind::Upgrade => UPGRADE,
        FaultKind::Rollback => ROLLBACK,
        FaultKind::ClockStep => CLOCK_STEP,
        FaultKind::ClockDrift => CLOCK_DRIFT,
        FaultKind::Suspend => SUSPEND,
        FaultKind::Partition => PARTITION,
        FaultKind::PartitionOneWay => PARTITION_ONE_WAY,
        FaultKind::PartitionGroups => PARTITION_GROUPS,
        FaultKind::Delay => DELAY,
        FaultKind::Late => LATE,
        FaultKind::SlowLink => SLOW_LINK,
        FaultKind::Reset => RESET,
        FaultKind::LoseRequest => LOSE_REQUEST,
        FaultKind::LoseResponse => LOSE_RESPONSE,
        FaultKind::LoseDatagrams => LOSE_DATAGRAMS,
        FaultKind::DuplicateDatagrams => DUPLICATE_DATAGRAMS,
        FaultKind::ReorderDatagrams => REORDER_DATAGRAMS,
        FaultKind::ShortReads => SHORT_READS,
        FaultKind::ShortWrites => SHORT_WRITES,
        FaultKind::DnsFailure => DNS_FAILURE,
        FaultKind::DnsDelay => DNS_DELAY,
        FaultKind::LoseMessage => LOSE_MESSAGE,
        FaultKind::Redeliver => REDELIVER,
        FaultKind::Tear => TEAR,
        FaultKind::Fail => FAIL,
        FaultKind::Slow => SLOW,
        FaultKind::Fill => FILL,
        FaultKind::Restore => RESTORE,
        FaultKind::PowerLoss => POWER_LOSS,
        FaultKind::FailSync => FAIL_SYNC,
        FaultKind::FailMetadata => FAIL_METADATA,
        FaultKind::Latency => LATENCY,
        FaultKind::GoneCrash => GONE_CRASH,
        FaultKind::GoneFreeze => GONE_FREEZE,
        FaultKind::GoneCutOff => GONE_CUT_OFF,
        FaultKind::GoneStall => GONE_STALL,
        FaultKind::HttpErrorBefore => HTTP_ERROR_BEFORE,
        FaultKind::HttpErrorAfter => HTTP_ERROR_AFTER,
        FaultKind::DuplicateRequest => DUPLICATE_REQUEST,
        FaultKind::ForgetConnection => FORGET_CONNECTION,
        FaultKind::OutageAfter => OUTAGE_AFTER,
        FaultKind::Outage => OUTAGE,
        FaultKind::CutResponse => CUT_RESPONSE,
        FaultKind::EndStream => END_STREAM,
        FaultKind::SqlDeadlock => SQL_DEADLOCK,
        FaultKind::SqlSerializationFailure => SQL_SERIALIZATION_FAILURE,
        FaultKind::SqlShutdown => SQL_SHUTDOWN,
        FaultKind::SqlLockTimeout => SQL_LOCK_TIMEOUT,
        FaultKind::RedisLoading => REDIS_LOADING,
        FaultKind::RedisReadOnly => REDIS_READ_ONLY,
        FaultKind::ConcurrentRequest => CONCURRENT_REQUEST,
        FaultKind::RetryRequest => RETRY_REQUEST,
        FaultKind::QuietPeriod => QUIET_PERIOD,
        FaultKind::ReplicaLag => REPLICA_LAG,
        FaultKind::Race => RACE,
        FaultKind::SavedError => SAVED_ERROR,
        FaultKind::HoldRequest => HOLD_REQUEST,
        FaultKind::Takeover => TAKEOVER,
    }
}

/// Renders the catalogue as `docs/reference/fault-catalogue.md`.
#[doc(hidden)]
pub fn to_markdown() -> String {
    let mut page = String::from(
        "# Fault catalogue\n\n\
         The faults that holdover can inject. A plan pairs each fault with a trigger: a time, a \
         failpoint, an outgoing\npacket or an event. Every trigger works with every fault.\n\n\
         By default, `holdover sweep` samples parameters log-uniformly from the ranges below. Times \
         are in\nmicroseconds (`_us`). Durations grow to outlast the system's \
         [timeouts](../application/sweeps.md#timeouts).\nHandwritten plans may exceed the ranges.\n\n\
         Faults named `gone.*` are permanent: the workload must complete without the host. A plan \
         may remove at most\none host, and only one that the environment declares expendable.\n\n\
         The faults from `http-error-before` on are those of [proxies and NATs](faults.md#proxies-and-nats),\n\
         [databases](faults.md#errors-of-databases) and [timing](faults.md#unusual-timing).\n\n\
         This page is generated from `sim/engine/src/fault/catalogue.rs`: `HOLDOVER_RENDER=1 cargo test -p \
         holdover-tests\n--test world faults::data`.\n",
    );
    for kind in FaultKind::ALL {
        let Entry { meaning, ranges, real_case } = entry(*kind);
        let _ = write!(page, "\n## `{kind}`\n\n{meaning}\n\n");
        for (field, Range { min, max }) in ranges {
            let _ = writeln!(page, "* `{field}`: {min} to {max}");
        }
        if !ranges.is_empty() {
            page.push('\n');
        }
        let _ = writeln!(page, "Real-world causes: {real_case}");
    }
    page
}

const FREEZE: Entry = Entry {
    meaning: "Freezes the process, as SIGSTOP does, and resumes it later. The kernel still \
              acknowledges segments and completes handshakes. Overdue timers fire when the \
              process resumes.",
    ranges: &[("for_us", LASTS_US)],
    real_case: "A garbage collection pause that outlasts a lease (Kleppmann, How to do \
                distributed locking, 2016), a VM migration, a paused container.",
};

const STALL: Entry = Entry {
    meaning: "Blocks the next task that reaches a failpoint. The process's other tasks keep \
              running.",
    ranges: &[("for_us", LASTS_US)],
    real_case: "A worker blocks on a lock or a slow call while its heartbeat thread reports it \
                healthy: a gray failure (Huang et al., HotOS 2017).",
};

const CRASH: Entry = Entry {
    meaning: "Cuts the machine's power and reboots it later. Peers see silence, not a reset, \
              until it is back. Memory and unsynced writes are lost. Packets already sent are \
              still delivered.",
    ranges: &[("restart_after_us", LASTS_US)],
    real_case: "A power failure, a kernel panic, a failed hypervisor.",
};

const CRASH_LOOP: Entry = Entry {
    meaning: "Crashes the machine several times in a row, each time shortly after it boots.",
    ranges: &[("times", CRASHES), ("down_us", CRASH_DOWN_US), ("up_us", CRASH_UP_US)],
    real_case: "CrashLoopBackOff from a record that cannot be replayed, an overly strict probe, \
                or running out of memory during recovery.",
};

const THROTTLE: Entry = Entry {
    meaning: "Starves the process of CPU. Whenever it becomes runnable it waits for a random \
              time, then handles everything pending. The kernel keeps running.",
    ranges: &[("by_us", TURN_US), ("for_us", LASTS_US)],
    real_case: "A container over its CPU quota pauses until the next 100 ms period, and some \
                paused while under it (Indeed, Unthrottled: Fixing CPU Limits in the Cloud, \
                2019). Also noisy neighbours and swapping.",
};

const KILL: Entry = Entry {
    meaning: "Kills the process, as SIGKILL does, and restarts it later with a new process id. \
              The machine stays up: unsynced writes survive, peers see end of file or a reset \
              at once, and new connections are refused. Destructors have no effect.",
    ranges: &[("restart_after_us", LASTS_US)],
    real_case: "The out-of-memory killer, `kill -9`, a segmentation fault.",
};

const TERMINATE: Entry = Entry {
    meaning: "Sends SIGTERM, kills the process if it is still running after `grace_us` (30 s \
              in generated plans), and restarts it later. A process without a handler dies at \
              once. See [Stops and freezes](faults.md#stops-and-freezes).",
    ranges: &[("restart_after_us", LASTS_US)],
    real_case: "Every deployment, scale-down and node drain.",
};

const FREEZE_ONE: Entry = Entry {
    meaning: "Freezes one thread or process (`unit`) while the rest of the host keeps running. \
              `nth` selects it in creation order, from 1. Without `nth` it is the one that ran \
              last; at a packet trigger, its packet is held too.",
    ranges: &[("for_us", LASTS_US)],
    real_case: "A worker thread waits for a page from swap while its heartbeat thread keeps \
                running.",
};

const UPGRADE: Entry = Entry {
    meaning: "Terminates a program and restarts it on its next version, with the same disk. \
              Healing does not undo this. Sweeps generate it for hosts that name a \
              [next version](../application/describe.md#upgrades).",
    ranges: &[],
    real_case: "A rolling deployment, in which old and new workers share a queue.",
};

const ROLLBACK: Entry = Entry {
    meaning: "Terminates a program and restarts it on its first version, with the same disk.",
    ranges: &[],
    real_case: "A release is withdrawn after it has written data in a new format.",
};

const CLOCK_STEP: Entry = Entry {
    meaning: "Steps the wall clock forward or back permanently. At time 0 this is an offset for \
              the whole run. The monotonic clock and timers are unaffected.",
    ranges: &[("by_us", STEP_US)],
    real_case: "A large NTP correction, a leap second (Cloudflare DNS, 1 January 2017), an \
                operator setting the time.",
};

const CLOCK_DRIFT: Entry = Entry {
    meaning: "Makes the monotonic clock and the wall clock run fast or slow. The accumulated \
              offset remains afterwards.",
    ranges: &[("ppm", DRIFT_PPM), ("for_us", LASTS_US)],
    real_case: "Oscillators differ by tens of ppm and change with the temperature; Spanner \
                        (OSDI 2012) assumes 200 ppm. A clock inside an overcommitted virtual \
                        machine can be off by far more.",
};

const SUSPEND: Entry = Entry {
    meaning: "Suspends the machine. Peers see silence. The monotonic clock (`Instant`) and its \
              timers stop, while the wall clock and `CLOCK_BOOTTIME` keep running.",
    ranges: &[("for_us", LASTS_US)],
    real_case: "A closed laptop or a hibernated VM. A lease that is measured with `Instant` \
                still looks valid afterwards.",
};

const PARTITION: Entry = Entry {
    meaning: "Blocks traffic between two groups of hosts. TCP segments arrive after the partition \
              ends, as if retransmitted. Datagrams are dropped.",
    ranges: &[("for_us", LASTS_US)],
    real_case: "GitHub, 21 October 2018: a 43-second partition between two coasts, with writes \
                accepted on both.",
};

const PARTITION_ONE_WAY: Entry = Entry {
    meaning: "Blocks traffic from one host to another, but not the reverse. In handwritten plans, \
              `cut = \"whole\"` also blocks in-flight packets, and `cut = \"held\"` holds all \
              packets, including datagrams, until the end.",
    ranges: &[("for_us", LASTS_US)],
    real_case: "A switch that fails for some ports and directions only (Cloudflare, \
                        2 November 2020: A Byzantine failure in the real world); a firewall rule \
                        for one direction.",
};

const PARTITION_GROUPS: Entry = Entry {
    meaning: "Splits the network into several groups. Hosts in no group stay connected to all.",
    ranges: &[("for_us", LASTS_US)],
    real_case: "A core switch reboots and isolates each rack, or a partial partition leaves a \
                node that reaches both sides (Alquraan et al., An Analysis of \
                Network-Partitioning Failures, OSDI 2018).",
};

const DELAY: Entry = Entry {
    meaning: "Adds latency to all traffic from one host to another.",
    ranges: &[("extra_us", EXTRA_US), ("for_us", LASTS_US)],
    real_case: "A congested switch, an intercontinental detour, TCP retransmissions.",
};

const LATE: Entry = Entry {
    meaning: "Delays one data packet. Later data on the same connection waits behind it; other \
              traffic overtakes it.",
    ranges: &[("extra_us", EXTRA_US)],
    real_case: "GitHub, 22 December 2012: packets were held for 90 seconds and then delivered. A \
                write delayed this way arrives after its lease expires.",
};

const SLOW_LINK: Entry = Entry {
    meaning: "Limits the bandwidth from one host to another. Queued packets are released when the \
              fault ends.",
    ranges: &[("bytes_per_s", BYTES_PER_S), ("for_us", LASTS_US)],
    real_case: "A network card that falls back to 10 Mbit/s, a backup that saturates the link, \
                throttling by a cloud provider.",
};

const RESET: Entry = Entry {
    meaning: "Resets all established connections between two hosts, at both ends.",
    ranges: &[],
    real_case: "A load balancer is replaced, or a gateway drops idle connections (after 350 \
                seconds at AWS).",
};

const LOSE_REQUEST: Entry = Entry {
    meaning: "Drops the next data a client sends and resets the connection at both ends. The \
              server never sees the request.",
    ranges: &[],
    real_case: "The connection breaks while the request is in flight. The client cannot tell this \
                from `lose-response`.",
};

const LOSE_RESPONSE: Entry = Entry {
    meaning: "Drops the next data a server sends and resets the connection at both ends. The \
              server has processed the request.",
    ranges: &[],
    real_case: "A card is charged and the response is lost. This is why payment APIs have \
                idempotency keys.",
};

const LOSE_DATAGRAMS: Entry = Entry {
    meaning: "Drops some datagrams.",
    ranges: &[("percent", PERCENT), ("for_us", LASTS_US)],
    real_case: "UDP does not guarantee delivery (RFC 768), and full buffers drop datagrams \
                silently. Health checks and gossip are affected first.",
};

const DUPLICATE_DATAGRAMS: Entry = Entry {
    meaning: "Delivers some datagrams twice.",
    ranges: &[("percent", PERCENT), ("for_us", LASTS_US)],
    real_case: "Redundant paths or link-layer retransmission (RFC 8085, section 3.3).",
};

const REORDER_DATAGRAMS: Entry = Entry {
    meaning: "Delays some datagrams so that others overtake them.",
    ranges: &[("percent", PERCENT), ("extra_us", EXTRA_US), ("for_us", LASTS_US)],
    real_case: "Multipath load balancing (RFC 4737): an old heartbeat arrives after its sender \
                has gone silent.",
};

const SHORT_READS: Entry = Entry {
    meaning: "Delivers each TCP segment from one host to another in pieces, so that a read \
              returns part of a write.",
    ranges: &[("extra_us", SPLIT_US), ("for_us", LASTS_US)],
    real_case: "TCP has no record boundaries. Proxies and small segment sizes split messages.",
};

const SHORT_WRITES: Entry = Entry {
    meaning: "Makes each non-blocking TCP write accept only half of its bytes.",
    ranges: &[("for_us", LASTS_US)],
    real_case: "A nearly full send buffer, a slow reader.",
};

const DNS_FAILURE: Entry = Entry {
    meaning: "Fails the host's lookups of other hosts with `EAI_AGAIN`.",
    ranges: &[("for_us", LASTS_US)],
    real_case: "A resolver that restarts or is overloaded.",
};

const DNS_DELAY: Entry = Entry {
    meaning: "Delays the host's lookups of other hosts.",
    ranges: &[("extra_us", DNS_US), ("for_us", LASTS_US)],
    real_case: "A lost query, which glibc retries after 5 seconds.",
};

const LOSE_MESSAGE: Entry = Entry {
    meaning: "Silently drops the next messages of one kind. The connection stays open.",
    ranges: &[("times", MESSAGES)],
    real_case: "A proxy or broker accepts a message and drops it because of an overflow, a \
                filter, or a restart without persistence.",
};

const REDELIVER: Entry = Entry {
    meaning: "Delivers the next message of one kind, then delivers it again later.",
    ranges: &[("after_us", EXTRA_US)],
    real_case: "At-least-once queues redeliver when an acknowledgement is late: Amazon SQS after \
                its visibility timeout, Kafka after a rebalance.",
};

const TEAR: Entry = Entry {
    meaning: "Cuts the power during a disk write. A prefix of the last unsynced write survives, \
              but never all of it.",
    ranges: &[("kept_bytes", TORN_BYTES), ("restart_after_us", LASTS_US)],
    real_case: "Multi-sector writes are not atomic, so a log can end in a partial record after a \
                power failure. A store that does not check reads garbage or fails to start.",
};

const FAIL: Entry = Entry {
    meaning: "Fails writes and syncs with an I/O error. Reads succeed.",
    ranges: &[("for_us", LASTS_US)],
    real_case: "A failing device or a detached volume.",
};

const SLOW: Entry = Entry {
    meaning: "Blocks the calling process on every write and sync.",
    ranges: &[("by_us", DISK_US), ("for_us", LASTS_US)],
    real_case: "A noisy neighbour, a full write cache, a RAID rebuild. A lease holder blocked in \
                fsync can resume as a stale writer.",
};

const FILL: Entry = Entry {
    meaning: "Limits the free disk space. A write that partly fits is a short write.",
    ranges: &[("free_bytes", FREE_BYTES), ("for_us", LASTS_US)],
    real_case: "Unrotated logs fill the disk until an operator frees space.",
};

const RESTORE: Entry = Entry {
    meaning: "Crashes the machine and replaces its disk with an older backup. The reference \
              system's generated plans restore only an authority with its own store, because no \
              design can recover effects that a destination has forgotten.",
    ranges: &[("age_us", BACKUP_AGE_US), ("restart_after_us", LASTS_US)],
    real_case: "A cluster restored from a snapshot reissues revisions that it has already issued.",
};

const POWER_LOSS: Entry = Entry {
    meaning: "Cuts the power like `crash`, but some unsynced changes survive. With `survivors \
              = 0` these are names and truncations, with 1 all changes, and otherwise a seeded \
              subset that the filesystem allows.",
    ranges: &[("survivors", SURVIVORS), ("restart_after_us", LASTS_US)],
    real_case: "The kernel writes changes back in its own order, so a file that was replaced \
                without a sync can be empty after a power failure.",
};

const FAIL_SYNC: Entry = Entry {
    meaning: "Fails syncs of dirty data with an I/O error and marks the pages clean. A retry \
              succeeds without writing them.",
    ranges: &[("for_us", LASTS_US)],
    real_case: "Linux does not keep pages dirty after a failed write-back. PostgreSQL used to \
                retry a failed fsync and trust the second result (2018).",
};

const FAIL_METADATA: Entry = Entry {
    meaning: "Fails metadata operations, such as creating or renaming a file, with `EIO` or, \
              if `no_space` is set, with `ENOSPC`.",
    ranges: &[("for_us", LASTS_US)],
    real_case: "A failing device, or a filesystem without free blocks or inodes.",
};

const LATENCY: Entry = Entry {
    meaning: "Blocks the calling thread on every write and sync. The clock advances during the \
              call.",
    ranges: &[("by_us", DISK_LATENCY_US), ("for_us", LASTS_US)],
    real_case: "A worker is stuck in fsync while another thread keeps renewing its lease.",
};

const GONE_CRASH: Entry = Entry {
    meaning: "Cuts the machine's power. It never reboots.",
    ranges: &[],
    real_case: "A reclaimed spot instance, a node removed by the autoscaler, a hardware failure. \
                Takeover exists for this case.",
};

const GONE_FREEZE: Entry = Entry {
    meaning: "Freezes the process permanently. The kernel keeps its connections open, but requests \
              get no response.",
    ranges: &[],
    real_case: "Uninterruptible sleep on an unreachable file server, or a VM that is suspended \
                and never resumed.",
};

const GONE_CUT_OFF: Entry = Entry {
    meaning: "Permanently blocks all traffic to and from a host, which keeps running.",
    ranges: &[],
    real_case: "A changed security group, a failed network card, a reassigned address. The old \
                holder keeps working and cannot be told to stop.",
};

const GONE_STALL: Entry = Entry {
    meaning: "Permanently blocks the next task that reaches a failpoint. The process's other \
              tasks keep answering health checks and renewing leases.",
    ranges: &[],
    real_case: "A job deadlocks or makes a call without a timeout while a separate thread keeps \
                renewing its lease.",
};

const HTTP_ERROR_BEFORE: Entry = Entry {
    meaning: "Responds to the next HTTP request with an error status and `Retry-After: 1`. The \
              server never sees the request. Generated plans use 429 and 503.",
    ranges: &[],
    real_case: "A rate limiter, or a load balancer without a healthy backend.",
};

const HTTP_ERROR_AFTER: Entry = Entry {
    meaning: "Delivers the next HTTP request, and replaces its response with an error status. \
              The server has processed the request. Generated plans use 500, 502 and 504.",
    ranges: &[],
    real_case: "A gateway that times out or loses its backend's response, or a handler that fails \
                after its commit.",
};

const DUPLICATE_REQUEST: Entry = Entry {
    meaning: "Delivers the next HTTP request, discards its response, and delivers the request \
              again over a new connection. The client receives only the second response.",
    ranges: &[],
    real_case: "The automatic retry of a reverse proxy or service mesh.",
};

const SQL_DEADLOCK: Entry = Entry {
    meaning: "PostgreSQL or MySQL aborts a transaction that waits for a lock, as the victim of a deadlock.",
    ranges: &[],
    real_case: "Another transaction, a report or a migration that locks the same rows in another order.",
};

const SQL_SERIALIZATION_FAILURE: Entry = Entry {
    meaning: "PostgreSQL or MariaDB aborts a transaction whose isolation level allows a serialization failure.",
    ranges: &[],
    real_case: "A concurrent change of the same rows under `REPEATABLE READ` or `SERIALIZABLE`.",
};

const SQL_LOCK_TIMEOUT: Entry = Entry {
    meaning: "MySQL refuses a statement that waits for a lock. Its transaction stays open.",
    ranges: &[],
    real_case: "Another transaction that holds a lock for longer than `innodb_lock_wait_timeout`.",
};

const SQL_SHUTDOWN: Entry = Entry {
    meaning: "PostgreSQL or MySQL answers with its shutdown error, rolls back and closes the connection.",
    ranges: &[],
    real_case: "A restart for maintenance, a failover, `pg_terminate_backend`.",
};

const REDIS_LOADING: Entry = Entry {
    meaning: "Redis answers one command or pipeline with `LOADING`.",
    ranges: &[],
    real_case: "A restarted server that reads its snapshot, a replica in a full resynchronization.",
};

const REDIS_READ_ONLY: Entry = Entry {
    meaning: "Redis answers every further write of one connection with `READONLY`. New connections work.",
    ranges: &[],
    real_case: "A failover behind a DNS name, after which old connections stay with the demoted primary.",
};

const CONCURRENT_REQUEST: Entry = Entry {
    meaning: "The server or another replica receives a copy of an HTTP/1 request while it is being handled.",
    ranges: &[],
    real_case: "A double click, two deliveries of a webhook, a hedged request.",
};

const RETRY_REQUEST: Entry = Entry {
    meaning: "If the server's connection ends before it responds to the next HTTP/1 request, delivers \
              the request again once the server accepts connections. The client receives the second \
              response.",
    ranges: &[],
    real_case: "A provider that delivers a webhook again, a load balancer that retries after a crash.",
};

const QUIET_PERIOD: Entry = Entry {
    meaning: "The client does nothing for a number of minutes, while the servers keep running.",
    ranges: &[],
    real_case: "A lunch break or a night, in which tokens, cache entries and idle connections expire.",
};

const REPLICA_LAG: Entry = Entry {
    meaning: "A replica receives nothing from its primary for a number of seconds.",
    ranges: &[],
    real_case: "A burst of writes, a long query on the replica, a slow link between zones.",
};

const RACE: Entry = Entry {
    meaning: "Holds a write back while another request or a job runs. See \
              [races](../application/databases.md#races).",
    ranges: &[],
    real_case: "Two users edit one record, or one cancels a job while a worker starts it.",
};

const SAVED_ERROR: Entry = Entry {
    meaning: "A stand-in carries out the next write, but answers with a 500 of its own. It saves \
              that under the request's idempotency key, so a retry gets it too. See \
              [Stripe](../application/providers.md#stripe).",
    ranges: &[],
    real_case: "Stripe stores the first response to a key, even if that is a 500.",
};

const TAKEOVER: Entry = Entry {
    meaning: "Stalls a worker before a step of its job until another has claimed that job, or has \
              finished it. See [`no-stale-effect`](automatic-rules.md#no-stale-effect).",
    ranges: &[],
    real_case: "A garbage collection, a full swap or a paused virtual machine outlasts a lease.",
};

const HOLD_REQUEST: Entry = Entry {
    meaning: "A proxy keeps the next request, and delivers it later even if its sender has given \
              up. See [late writes](faults.md#late-writes).",
    ranges: &[],
    real_case: "A gateway or a sidecar queues a write. The worker times out and is replaced, and \
                the write still lands.",
};

const OUTAGE: Entry = Entry {
    meaning: "Fails the next request and its retries with errors, timeouts or refused \
              connections, up to a number of attempts and a duration. The server sees none of \
              them. See [outages](faults.md#outages).",
    ranges: &[],
    real_case: "An incident at a provider, or a deployment without a healthy backend.",
};

const OUTAGE_AFTER: Entry = Entry {
    meaning: "Like `outage` with errors or timeouts, but the server processes the first attempt.",
    ranges: &[],
    real_case: "A backend that becomes unreachable between its commit and its response.",
};

const CUT_RESPONSE: Entry = Entry {
    meaning: "Delivers the head of the next HTTP response and a part of its body, and then closes \
              the connection or resets the HTTP/2 stream. The announced length stays the same.",
    ranges: &[],
    real_case: "A server or proxy that stops while it sends a response.",
};

const END_STREAM: Entry = Entry {
    meaning: "Ends the next stream of server-sent events or JSON lines after a number of events, \
              with valid framing. Any other HTTP response is cut as by `cut-response`.",
    ranges: &[],
    real_case: "A streaming handler that returns after an error, or a gateway that takes its \
                backend's close for the end of the response.",
};

const FORGET_CONNECTION: Entry = Entry {
    meaning: "Delivers the request that triggers it, and then drops its TCP connection without \
              notice. An end that sends data, a close or a keepalive probe receives a reset. With \
              any other trigger, it drops all established connections between the two hosts. \
              Healing does not restore them.",
    ranges: &[],
    real_case: "The idle timeout or restart of a NAT gateway, firewall or load balancer.",
};
