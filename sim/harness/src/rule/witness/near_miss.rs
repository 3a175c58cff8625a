//! Receipts that were evidently meant for a rule, and that it cannot use.

use std::collections::BTreeSet;
use std::fmt;

use holdover_events::event::line::{Field, Fields};
use holdover_events::event::{Event, EventKind};
use holdover_events::invariant::{Link, Need};
use serde::{Deserialize, Serialize};

use crate::evidence::Secrets;
use crate::world::{ReceiptSites, SiteFlaw, StrayReceipt};

/// The most characters of a name that are reported.
const CHARS_MAX: usize = 80;

/// A mistake in the way that a receipt is logged.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
pub(crate) struct NearMiss {
    pub(super) kind: EventKind,
    /// The file and line. A program's output has none.
    source: Option<String>,
    mistake: Mistake,
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
enum Mistake {
    Site(SiteFlaw),
    /// A name has quotes that it lacks in other receipts.
    Quotes(Link),
    /// A lease's resource differs from that of an effect only in case or punctuation.
    Spelling {
        own: String,
        of_effect: String,
    },
}

impl NearMiss {
    pub(super) fn of_stray(StrayReceipt { source, kind, flaw, .. }: &StrayReceipt) -> Self {
        Self { kind: *kind, source: Some(source.clone()), mistake: Mistake::Site(flaw.clone()) }
    }
}

impl fmt::Display for NearMiss {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} ", located(self.kind, self.source.as_deref()))?;
        match &self.mistake {
            Mistake::Site(SiteFlaw::TargetAsField) => f.write_str(
                "has a field named `target`, and no rule receives it. Write `target: \"holdover\"`, with a colon",
            ),
            Mistake::Site(SiteFlaw::Target(target)) => write!(
                f,
                "has the target `{target}`, and no rule receives it. Write `target: \"holdover\"`, or change its message if it is not a receipt"
            ),
            Mistake::Site(SiteFlaw::Level(level)) => {
                write!(f, "has the level {level}, and no rule receives it. Log it with `info!`")
            }
            Mistake::Spelling { own, of_effect } => write!(
                f,
                "has the resource `{own}`, but `effect-committed` has `{of_effect}`. Use one name in both"
            ),
            Mistake::Quotes(link) => {
                let field = link.field();
                write!(f, "has quotes in its `{field}`, unlike other receipts. ")?;
                match self.source {
                    Some(_) => write!(f, "Log that field with `%` instead of `?`"),
                    None => write!(f, "Log the plain value"),
                }
            }
        }
    }
}

fn located(kind: EventKind, source: Option<&str>) -> String {
    match source {
        Some(source) => format!("`{kind}` at {source}"),
        None => format!("`{kind}`"),
    }
}

/// A receipt and an effect of one run that name different things.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
pub(crate) struct Mismatch {
    kind: EventKind,
    link: Link,
    receipt: Sample,
    effect: Sample,
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
struct Sample {
    value: String,
    source: Option<String>,
}

impl Mismatch {
    pub(super) fn need(&self) -> Need {
        Need::BesideEffect(self.kind, self.link)
    }
}

impl fmt::Display for Mismatch {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { kind, link, receipt, effect } = self;
        write!(
            f,
            "{} has the {} `{}`, but {} has `{}`",
            located(*kind, receipt.source.as_deref()),
            link.field(),
            receipt.value,
            located(EventKind::EffectCommitted, effect.source.as_deref()),
            effect.value
        )
    }
}

/// The receipts of one run.
pub(super) struct Receipts<'a> {
    pub(super) events: &'a [&'a Event],
    pub(super) sites: &'a ReceiptSites,
    pub(super) secrets: &'a Secrets,
}

impl Receipts<'_> {
    /// Whether a receipt records the same step as this event.
    pub(super) fn has_equivalent(&self, event: &Event) -> bool {
        let own = Fields::from(event);
        let mut alike = self.events.iter().filter(|other| other.kind() == event.kind());
        alike.any(|other| {
            let has_same_names = [Link::Resource, Link::Operation].into_iter().all(|link| {
                let name = link.value(other);
                name == link.value(event) || name == unquoted(link, event)
            });
            has_same_names && {
                let other = Fields::from(*other);
                [Field::IntentHash, Field::Epoch, Field::To]
                    .into_iter()
                    .all(|field| own.get(field) == other.get(field))
            }
        })
    }

    /// The receipts whose name is that of another in `Debug` form, as `"job-1"` and `Some("job-1")` are of `job-1`.
    pub(super) fn quoted(&self, link: Link) -> Vec<NearMiss> {
        let mut suspects =
            self.events.iter().filter_map(|event| Some((event, unquoted(link, event)?))).peekable();
        if suspects.peek().is_none() {
            return Vec::new();
        }
        let values: BTreeSet<_> = self.events.iter().filter_map(|one| link.value(one)).collect();
        let near_miss = |(event, _): (&&Event, _)| NearMiss {
            kind: event.kind(),
            source: self.source(event.kind(), |first| unquoted(link, first).is_some()),
            mistake: Mistake::Quotes(link),
        };
        suspects.filter(|(_, plain)| values.contains(plain)).map(near_miss).collect()
    }

    fn changed_resources(&self) -> BTreeSet<&str> {
        let effects = self.events.iter().filter(|event| event.kind() == EventKind::EffectCommitted);
        effects.filter_map(|effect| Link::Resource.value(effect)).collect()
    }

    /// Whether two resources with effects differ only in their spelling, which is then no mistake.
    pub(super) fn has_similar_resources(&self) -> bool {
        let changed = self.changed_resources();
        changed.iter().map(|name| plain_spelling(name)).collect::<BTreeSet<_>>().len()
            < changed.len()
    }

    /// The first receipt of this kind whose resource has no effect, although another spelling of it has.
    pub(super) fn misspelt(&self, kind: EventKind) -> Option<NearMiss> {
        let changed = self.changed_resources();
        let other_spelling = |event: &Event| {
            let own = Link::Resource.value(event).filter(|own| !changed.contains(own))?;
            let plain = plain_spelling(own);
            let of_effect = changed.iter().find(|other| plain_spelling(other) == plain)?;
            Some(Mistake::Spelling { own: self.shown(own), of_effect: self.shown(of_effect) })
        };
        let mistake = self
            .events
            .iter()
            .copied()
            .filter(|event| event.kind() == kind)
            .find_map(other_spelling)?;
        let source = self.source(kind, |first| other_spelling(first).is_some());
        Some(NearMiss { kind, source, mistake })
    }

    fn shown(&self, name: &str) -> String {
        format!("{:.CHARS_MAX$}", self.secrets.mask_displayed(name))
    }

    /// The first receipt of a kind and the first effect, in a run in which no two of them are linked.
    pub(super) fn mismatch(&self, kind: EventKind, link: Link) -> Option<Mismatch> {
        let sample = |kind| {
            let first = self.events.iter().find(|event| event.kind() == kind)?;
            let value = self.shown(link.value(first)?);
            let source = self.source(kind, |logged| logged == *first);
            Some(Sample { value, source })
        };
        let receipt = sample(kind)?;
        Some(Mismatch { kind, link, receipt, effect: sample(EventKind::EffectCommitted)? })
    }

    fn source(&self, kind: EventKind, is_wanted: impl Fn(&Event) -> bool) -> Option<String> {
        let mut sites = self.sites.proper.iter();
        let site = sites.find(|site| site.event.kind() == kind && is_wanted(&site.event))?;
        Some(site.source.clone())
    }
}

/// The text between the quotes of a name, if that is all of the name apart from a type around it.
fn unquoted(link: Link, event: &Event) -> Option<&str> {
    let value = link.value(event)?.trim_end_matches(')');
    let quote = value.chars().next_back().filter(|last| matches!(last, '"' | '\''))?;
    let (wrapper, plain) = value.strip_suffix(quote)?.split_once(quote)?;
    (wrapper.is_empty() || wrapper.ends_with('(')).then_some(plain)
}

fn plain_spelling(name: &str) -> String {
    name.to_lowercase().replace(|letter: char| !letter.is_alphanumeric(), "-")
}
