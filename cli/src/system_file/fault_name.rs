//! The name of a kind of fault in a system file.

use holdover_engine::fault::{FaultKind, FaultName, ProxyFaultKind};
use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde::Deserialize;

#[derive(Clone, Copy, Deserialize, JsonSchema)]
pub(super) struct Kind(#[schemars(schema_with = "fault_kinds")] FaultName);

impl Kind {
    pub(super) fn plain(kinds: &[Self]) -> Vec<FaultKind> {
        kinds.iter().filter_map(|kind| kind.0.kind()).collect()
    }

    pub(super) fn of_proxies(kinds: &[Self]) -> Vec<ProxyFaultKind> {
        kinds.iter().filter_map(|kind| kind.0.proxy_kind()).collect()
    }
}

fn fault_kinds(_: &mut SchemaGenerator) -> Schema {
    json_schema!({ "enum": FaultName::all().collect::<Vec<_>>() })
}
