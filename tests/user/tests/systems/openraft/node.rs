//! Node configuration and startup.

use std::collections::BTreeSet;
use std::sync::Arc;

use openraft::storage::Adaptor;
use openraft::{Config, RaftStorage, SnapshotPolicy};
use openraft_memstore::TypeConfig;

use super::network::{Peers, serve};

pub type Raft = openraft::Raft<TypeConfig>;

/// Starts a node of a cluster of three.
pub async fn start(id: u64, store: impl RaftStorage<TypeConfig>) -> Raft {
    let config = Config {
        heartbeat_interval: 100,
        election_timeout_min: 300,
        election_timeout_max: 600,
        // Low enough that short runs take snapshots.
        snapshot_policy: SnapshotPolicy::LogsSinceLast(8),
        max_in_snapshot_log_to_keep: 2,
        ..Config::default()
    };
    let (log, machine) = Adaptor::new(store);
    let raft = Raft::new(id, Arc::new(config), Peers::default(), log, machine).await.unwrap();
    tokio::spawn(serve(raft.clone()));
    // Every node may initialize with the same membership. The call fails after a restart.
    let _ = raft.initialize(BTreeSet::from([1, 2, 3])).await;
    raft
}
