//! The Raft transport: one HTTP request per RPC.

use std::error::Error;
use std::time::Duration;

use axum::extract::State;
use axum::routing::post;
use axum::{Json, Router};
use openraft::LogId;
use openraft::error::{
    ClientWriteError, InstallSnapshotError, NetworkError, RPCError, RaftError, RemoteError,
    Unreachable,
};
use openraft::network::{RPCOption, RaftNetwork, RaftNetworkFactory};
use openraft::raft::{
    AppendEntriesRequest, AppendEntriesResponse, ClientWriteResponse, InstallSnapshotRequest,
    InstallSnapshotResponse, VoteRequest, VoteResponse,
};
use openraft_memstore::{ClientRequest, TypeConfig};
use reqwest::Client;
use serde::Serialize;
use serde::de::DeserializeOwned;
use tokio::net::TcpListener;
use tokio::time::sleep;

use super::node::Raft;

type WriteError = RPCError<u64, (), RaftError<u64, ClientWriteError<u64, ()>>>;

/// An HTTP client, and the node that it currently targets.
#[derive(Clone, Default)]
pub struct Peers {
    client: Client,
    pub node: u64,
}

impl Peers {
    pub fn beginning_with(node: u64) -> Self {
        Self { node, ..Self::default() }
    }

    pub async fn call<A: DeserializeOwned, E: Error + DeserializeOwned>(
        &self,
        path: &str,
        request: impl Serialize,
        within: Duration,
    ) -> Result<A, RPCError<u64, (), E>> {
        let url = format!("http://node-{}/{path}", self.node);
        let request = self.client.post(url).timeout(within).json(&request);
        let response = async { request.send().await?.json::<Result<A, E>>().await };
        match response.await {
            Ok(response) => response.map_err(|error| RemoteError::new(self.node, error).into()),
            Err(error) if error.is_connect() => Err(Unreachable::new(&error).into()),
            Err(error) => Err(NetworkError::new(&error).into()),
        }
    }

    /// Retries, following leader hints, until the leader returns the entry's log id.
    pub async fn write(&mut self, entry: &ClientRequest) -> LogId<u64> {
        loop {
            let response: Result<ClientWriteResponse<TypeConfig>, WriteError> =
                self.call("write", entry, Duration::from_secs(1)).await;
            match response {
                Ok(response) => return response.log_id,
                Err(error) => {
                    let known = error.forward_to_leader().and_then(|leader| leader.leader_id);
                    self.node = known.unwrap_or(self.node % 3 + 1);
                    sleep(Duration::from_millis(50)).await;
                }
            }
        }
    }
}

impl RaftNetworkFactory<TypeConfig> for Peers {
    type Network = Self;

    async fn new_client(&mut self, node: u64, (): &()) -> Self {
        Self { node, ..self.clone() }
    }
}

impl RaftNetwork<TypeConfig> for Peers {
    async fn append_entries(
        &mut self,
        request: AppendEntriesRequest<TypeConfig>,
        option: RPCOption,
    ) -> Result<AppendEntriesResponse<u64>, RPCError<u64, (), RaftError<u64>>> {
        self.call("append", request, option.hard_ttl()).await
    }

    async fn install_snapshot(
        &mut self,
        request: InstallSnapshotRequest<TypeConfig>,
        option: RPCOption,
    ) -> Result<InstallSnapshotResponse<u64>, RPCError<u64, (), RaftError<u64, InstallSnapshotError>>>
    {
        self.call("snapshot", request, option.hard_ttl()).await
    }

    async fn vote(
        &mut self,
        request: VoteRequest<u64>,
        option: RPCOption,
    ) -> Result<VoteResponse<u64>, RPCError<u64, (), RaftError<u64>>> {
        self.call("vote", request, option.hard_ttl()).await
    }
}

/// Serves Raft RPCs and client writes.
pub async fn serve(raft: Raft) {
    let service = Router::new()
        .route(
            "/append",
            post(async |State(raft): State<Raft>, Json(request)| {
                Json(raft.append_entries(request).await)
            }),
        )
        .route(
            "/vote",
            post(async |State(raft): State<Raft>, Json(request)| Json(raft.vote(request).await)),
        )
        .route(
            "/snapshot",
            post(async |State(raft): State<Raft>, Json(request)| {
                Json(raft.install_snapshot(request).await)
            }),
        )
        .route(
            "/write",
            post(async |State(raft): State<Raft>, Json(entry)| {
                Json(raft.client_write(entry).await)
            }),
        )
        .with_state(raft);
    let listener = TcpListener::bind("0.0.0.0:80").await.unwrap();
    axum::serve(listener, service).await.unwrap();
}
