//! openraft: three nodes replicate a log over HTTP, with an in-memory or file-backed store.
//!
//! The in-memory store is openraft's own, and survives crashes here. See `README.md`.

#![allow(clippy::result_large_err, reason = "openraft's traits prescribe its errors")]

mod journal;
mod network;
mod node;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use holdover::prelude::*;
use holdover::system::Closure;
use holdover::world::fail_stop;
use openraft::{EntryPayload, LogId, RaftLogReader, RaftStorage, ServerState};
use openraft_memstore::{ClientRequest, MemStore, TypeConfig};
use serde::Serialize;
use tokio::time::sleep;

use self::journal::{Journal, Sync};
use self::network::Peers;
use self::node::start;
use super::runs;

const NODES: [&str; 3] = ["node-1", "node-2", "node-3"];

#[derive(Debug, Serialize)]
enum Event {
    Leads {
        term: u64,
        node: u64,
    },
    /// A node applied a log entry, or a client received its acknowledgement.
    Committed {
        index: u64,
        term: u64,
        entry: String,
    },
}

fn committed(at: LogId<u64>, entry: &EntryPayload<TypeConfig>) -> Event {
    Event::Committed { index: at.index, term: at.leader_id.term, entry: format!("{entry:?}") }
}

/// Runs a node and emits its leaderships and commits. Returns if a disk error stops the node.
async fn node(id: u64, mut store: impl RaftStorage<TypeConfig, LogReader = Arc<MemStore>>) {
    let mut log = store.get_log_reader().await;
    let raft = start(id, store).await;
    let mut metrics = raft.metrics();
    let mut next = 0;
    loop {
        let now = metrics.borrow_and_update().clone();
        if now.state == ServerState::Leader {
            emit(Event::Leads { term: now.current_term, node: id });
        }
        if let Some(last) = now.last_applied.filter(|last| last.index >= next) {
            for entry in log.try_get_log_entries(next..=last.index).await.unwrap() {
                emit(committed(entry.log_id, &entry.payload));
            }
            next = last.index + 1;
        }
        if now.running_state.is_err() || metrics.changed().await.is_err() {
            return;
        }
    }
}

/// Writes ten entries in order, retrying each until it is acknowledged.
async fn write(client: &str) {
    let mut leader = Peers::beginning_with(1);
    for serial in 1..=10 {
        let entry = ClientRequest { client: client.into(), serial, status: String::new() };
        let at = leader.write(&entry).await;
        emit(committed(at, &EntryPayload::Normal(entry)));
    }
}

/// Three nodes that start `apart_ms` apart. Without `file`, they use the in-memory store.
fn cluster(file: Option<Sync>, apart_ms: u64) -> Closure {
    holdover::system("openraft", move |world| {
        for (name, id) in NODES.into_iter().zip(1..) {
            let memory = Arc::new(MemStore::new());
            world.host(name, move || {
                let memory = Arc::clone(&memory);
                async move {
                    sleep(Duration::from_millis(apart_ms * id)).await;
                    match file.map(Journal::open) {
                        None => node(id, memory).await,
                        Some(journal) => {
                            if let Ok(journal) = journal.await {
                                node(id, journal).await;
                            }
                        }
                    }
                    // Models a restart by a supervisor.
                    match fail_stop(Duration::from_millis(500)).await {}
                }
            });
        }
        for client in ["anna", "ben"] {
            world.client(client, move || write(client));
        }
    })
    .rule(|| {
        let leaders = BTreeMap::new();
        Rule::new("one-leader", "A term has one leader.", leaders).on(|leaders, event: &Event| {
            let Event::Leads { term, node } = event else { return Ok(()) };
            let first = *leaders.entry(*term).or_insert(*node);
            holds(first == *node, || format!("{first} and {node} lead in term {term}"))
        })
    })
    .rule(|| {
        let log = BTreeMap::new();
        Rule::new("one-log", "Committed entries never change.", log).on(|log, event: &Event| {
            let Event::Committed { index, term, entry } = event else { return Ok(()) };
            let new = (*term, entry.clone());
            let known = log.entry(*index).or_insert_with(|| new.clone());
            holds(*known == new, || format!("entry {index} was {known:?}, and is {new:?}"))?;
            let terms: Vec<_> = log.values().map(|(term, _)| *term).collect();
            holds(terms.is_sorted(), || format!("with entry {index} the terms are {terms:?}"))
        })
    })
    .environment(Environment::default().one_may_be_gone(NODES))
}

#[test]
fn nodes_with_durable_stores_agree() {
    for file in [None, Some(Sync::BeforeItCounts)] {
        cluster(file, 50).sweep().runs(runs(20)).assert_holds();
    }
}

/// A follower loses entries that it acknowledged, which makes the leader panic.
#[test]
fn a_file_that_is_not_synced_is_found() {
    let cluster = cluster(Some(Sync::SomeTime), 50);
    let failure =
        cluster.sweep().runs(1_000).first_failure().expect("a node loses acknowledged entries");
    assert!(["one-leader", "one-log", "panic"].contains(&failure.finding.class()), "{failure:?}");
}

/// openraft draws each node's election timeout once and checks it every 1.5 heartbeats, so nodes
/// that start together can split the vote forever. Version 0.10 redraws it for each election.
#[test]
fn an_endless_split_vote_is_found() {
    let lively = cluster(None, 0).settles_within(Duration::from_secs(5));
    let failure = lively.sweep().seeds(0..200).first_failure().expect("no leader is elected");
    assert_eq!(failure.finding.class(), "everything-settles");
}
