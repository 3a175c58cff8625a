//! The name of a kind of fault in a system file.

use holdover::fault::FaultKind;
use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde::Deserialize;

#[derive(Clone, Copy, Deserialize, JsonSchema)]
pub(super) struct Kind(#[schemars(schema_with = "fault_kinds")] pub(super) FaultKind);

fn fault_kinds(_: &mut SchemaGenerator) -> Schema {
    json_schema!({ "enum": FaultKind::ALL })
}
