//! The names under which faults are counted, reported and excluded.

use std::fmt;

use serde::{Deserialize, Deserializer, Serialize, Serializer, de};

use super::{Fault, FaultKind, ProxyFaultKind};

/// A [`FaultKind`] or a kind of [proxy fault](super::ProxyFault). It is serialized as its name.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct FaultName(Kind);

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
enum Kind {
    Plain(FaultKind),
    /// One of [`ProxyFaultKind::ALL`], so that the status makes no difference.
    Proxy(ProxyFaultKind),
}

impl FaultName {
    /// Every name.
    pub fn all() -> impl Iterator<Item = Self> {
        let plain = FaultKind::ALL.iter().copied().map(Self::from);
        plain.chain(ProxyFaultKind::ALL.iter().copied().map(Self::from))
    }

    /// Returns the name of a fault.
    pub fn of(fault: &Fault) -> Self {
        fault.as_proxy().map_or_else(|| fault.kind().into(), |proxy| proxy.kind.into())
    }

    /// Returns the text, such as `lose-response` or `http-error-after`.
    pub fn name(self) -> &'static str {
        match self.0 {
            Kind::Plain(kind) => kind.name(),
            Kind::Proxy(kind) => kind.name(),
        }
    }

    /// Returns the kind, unless this names a proxy fault.
    pub fn kind(self) -> Option<FaultKind> {
        if let Kind::Plain(kind) = self.0 { Some(kind) } else { None }
    }

    /// Returns the kind of proxy fault with a typical status, if this names one.
    pub fn proxy_kind(self) -> Option<ProxyFaultKind> {
        if let Kind::Proxy(kind) = self.0 { Some(kind) } else { None }
    }
}

impl From<FaultKind> for FaultName {
    fn from(kind: FaultKind) -> Self {
        Self(Kind::Plain(kind))
    }
}

impl From<ProxyFaultKind> for FaultName {
    fn from(kind: ProxyFaultKind) -> Self {
        Self(Kind::Proxy(ProxyFaultKind::named(kind.name()).unwrap_or(kind)))
    }
}

impl fmt::Display for FaultName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(self.name())
    }
}

impl Serialize for FaultName {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_str(self.name())
    }
}

impl<'de> Deserialize<'de> for FaultName {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let text = String::deserialize(deserializer)?;
        let found = Self::all().find(|one| one.name() == text);
        found.ok_or_else(|| {
            let names: Vec<_> = Self::all().map(|name| format!("`{name}`")).collect();
            de::Error::custom(format!(
                "unknown variant `{text}`, expected one of {}",
                names.join(", ")
            ))
        })
    }
}
