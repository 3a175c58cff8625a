//! Sites: the distinct requests and responses that a host sends, without their values.
//!
//! A fault that is anchored to a site keeps its place when unrelated traffic is added.

use std::fmt;
use std::sync::Arc;

use holdover_wire::{ID, SHAPE_MARK};

use super::{Label, Request};
use crate::evidence::Secrets;
use crate::fault::Trigger;

/// A kind of packet from one host to another.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) struct Site {
    pub(crate) from: String,
    pub(crate) to: String,
    /// The label of the request, such as `UPDATE jobs`.
    pub(crate) request: String,
    /// A hash that tells apart statements with one label. `None` matches all of them.
    pub(crate) shape: Option<String>,
    pub(crate) is_response: bool,
    pub(crate) is_continuation: bool,
}

impl Site {
    pub(super) fn new(from: &str, to: &str, label: &Label) -> Self {
        Self {
            from: from.into(),
            to: to.into(),
            request: label.request.text.clone(),
            shape: Some(label.request.shape_hash()),
            is_response: label.is_response,
            is_continuation: label.is_continuation,
        }
    }

    #[cfg(test)]
    pub(crate) fn of_request(from: &str, to: &str, request: &str, shape: Option<&str>) -> Self {
        let (from, to, request, shape) =
            (from.into(), to.into(), request.into(), shape.map(Into::into));
        Self { from, to, request, shape, is_response: false, is_continuation: false }
    }

    /// Returns the site and occurrence of a trigger, if it is anchored.
    pub(crate) fn of(trigger: &Trigger) -> Option<(Self, u64)> {
        let Trigger::Site { from, to, request, shape, is_response, is_continuation, nth } =
            trigger.clone()
        else {
            return None;
        };
        Some((Self { from, to, request, shape, is_response, is_continuation }, nth))
    }

    /// The trigger for an occurrence of this site.
    pub(crate) fn trigger(&self, nth: u64) -> Trigger {
        let Self { from, to, request, shape, is_response, is_continuation } = self.clone();
        Trigger::Site { from, to, request, shape, is_response, is_continuation, nth }
    }

    /// The forms of a packet's request that have this label, if it is the same part. Released plans have older
    /// labels, and did not mask every private value.
    fn forms<'a>(&self, sent: &'a SentSite) -> impl Iterator<Item = &'a Request> {
        let SentSite { label, markers, .. } = sent;
        let is_same_part =
            (self.is_response, self.is_continuation) == (label.is_response, label.is_continuation);
        let (masked, unmasked) = (&*label.request, label.request.unmasked());
        let lacks_secret = is_same_part && Secrets::could_become(&masked.text, &self.request);
        [masked, masked.released(), unmasked, unmasked.released()]
            .into_iter()
            .filter(move |form| is_same_part && self.has_label(&form.text, markers))
            .chain(lacks_secret.then_some(masked))
    }

    /// A rotated secret may look like an id, which a label leaves out. `markers` are those of the request's secrets.
    fn has_label(&self, text: &str, markers: &[String]) -> bool {
        self.request == text
            || markers.iter().any(|marker| self.request.replace(marker, ID) == text)
    }

    /// Whether both are the same part of requests with one label, on any hosts.
    pub(crate) fn has_label_of(&self, sent: &SentSite) -> bool {
        self.forms(sent).next().is_some()
    }

    /// Whether a packet is an occurrence of this site.
    pub(crate) fn includes(&self, sent: &SentSite) -> bool {
        let has_shape =
            |form: &Request| self.shape.as_ref().is_none_or(|hash| *hash == form.shape_hash());
        (&*self.from, &*self.to) == (&*sent.from, &*sent.to) && self.forms(sent).any(has_shape)
    }

    /// The label, with the hash if there is one.
    pub(super) fn name(&self) -> String {
        match &self.shape {
            Some(hash) => format!("{}{SHAPE_MARK}{hash}", self.request),
            None => self.request.clone(),
        }
    }
}

/// The site of a packet that was sent.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct SentSite {
    pub(super) from: Arc<str>,
    pub(super) to: Arc<str>,
    pub(super) label: Label,
    /// The markers of the secrets in its request.
    pub(super) markers: Arc<[String]>,
}

impl fmt::Display for Site {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { from, to, request, .. } = self;
        let response = if self.is_response { "the response to " } else { "" };
        write!(f, "{response}`{request}` from {from} to {to}")
    }
}
