//! The name of a kind of fault in a system file.

use std::sync::LazyLock;

use holdover::fault::{FaultKind, ProxyFaultKind};
use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde::{Deserialize, Deserializer, de};

#[derive(Clone, Copy, JsonSchema)]
pub(super) struct Kind(#[schemars(schema_with = "fault_kinds")] Named);

#[derive(Clone, Copy)]
enum Named {
    Plain(FaultKind),
    Proxy(ProxyFaultKind),
}

impl Kind {
    pub(super) fn plain(kinds: &[Self]) -> Vec<FaultKind> {
        let plain = |kind: &Self| if let Named::Plain(kind) = kind.0 { Some(kind) } else { None };
        kinds.iter().filter_map(plain).collect()
    }

    pub(super) fn of_proxies(kinds: &[Self]) -> Vec<ProxyFaultKind> {
        let proxy = |kind: &Self| if let Named::Proxy(kind) = kind.0 { Some(kind) } else { None };
        kinds.iter().filter_map(proxy).collect()
    }
}

impl<'de> Deserialize<'de> for Kind {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let name = String::deserialize(deserializer)?;
        let plain = FaultKind::ALL.iter().copied().find(|kind| kind.name() == name);
        let named = plain.map(Named::Plain).or(ProxyFaultKind::named(&name).map(Named::Proxy));
        named.map(Self).ok_or_else(|| de::Error::unknown_variant(&name, NAMES.as_slice()))
    }
}

static NAMES: LazyLock<Vec<&str>> = LazyLock::new(|| {
    let plain = FaultKind::ALL.iter().map(|kind| kind.name());
    plain.chain(ProxyFaultKind::ALL.iter().map(|kind| kind.name())).collect()
});

fn fault_kinds(_: &mut SchemaGenerator) -> Schema {
    json_schema!({ "enum": *NAMES })
}
