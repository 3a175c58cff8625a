//! What a stand-in has left out, and which entries of its settings were used. Nothing is ignored in silence.

use serde::{Deserialize, Serialize};

/// One thing that a report may have to name. Watchers receive it as `Sight::Shown`.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
#[doc(hidden)]
pub struct Notice {
    pub kind: NoticeKind,
    /// The parameter, tool, type of event or entry.
    pub name: String,
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
#[doc(hidden)]
pub enum NoticeKind {
    /// The real provider may do work that no rule has seen.
    BlindSpot(Omission),
    /// A parameter of this operation was ignored, but decides no verdict.
    IgnoredParameter(String),
    /// The provider would run the tool itself.
    HostedTool,
    /// An option in the fragment of an endpoint's URL was ignored.
    IgnoredOverride,
    /// The user has written this entry.
    Listed(List),
    /// The name has occurred, so an entry could match it.
    Seen(List),
}

/// The kind of thing that a stand-in does not emulate.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
#[doc(hidden)]
pub enum Omission {
    /// A parameter of this operation, which can move money.
    Parameter(String),
    /// A write that the provider's catalog lacks.
    Operation,
    /// A type of event that the endpoint subscribes to.
    Event,
    /// A tool that the application runs.
    Tool,
}

/// A list of names in the user's settings.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
#[doc(hidden)]
pub enum List {
    Events,
    /// A reply's name is its position, from 1.
    Replies,
    /// The tools that replies call or follow.
    ReplyTools,
    /// The requests with which a client plays a provider.
    Webhooks,
}

impl NoticeKind {
    pub fn about(self, name: impl Into<String>) -> Notice {
        Notice { kind: self, name: name.into() }
    }
}
