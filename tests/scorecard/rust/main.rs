//! The Rust services of the blind rounds. Each has a bug, a fix and a proof of both.

use holdover_unchanged as _;

mod deposed_leader_serves_reads;
mod hold_id_per_request;
#[cfg(all(target_os = "linux", target_env = "gnu"))]
mod refresh_outlives_lock;
mod refused_renewal_is_ignored;
mod request_id_per_attempt;
mod restart_reuses_operation_id;
mod retry_overwrites_newer_file;
mod shared_job_id_queued_twice;
mod stale_tick_repeats_slot;
mod support;
mod write_outlives_lease;
