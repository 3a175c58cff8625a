//! Telling the messages and confirmations of a subscriber from replies.
//!
//! RESP3 gives them a type of their own, and allows any command between them. In RESP2 they are arrays, but no
//! other array can look like them while the connection has a subscription, because it may run few commands.

use bytes::Bytes;
use resp_rs::resp3::parse_frame;

use crate::buffer::take_line;

/// The prefixes of the commands and messages for channels, patterns and shard channels.
const FAMILIES: [&str; 3] = ["", "p", "s"];

/// A command that changes subscriptions.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) struct Change {
    /// The index in `FAMILIES`.
    family: usize,
    adds: bool,
}

impl Change {
    pub(super) fn named(name: &[u8]) -> Option<Self> {
        let name = name.to_ascii_lowercase();
        let prefix = name.strip_suffix(b"subscribe")?;
        let removal = prefix.strip_suffix(b"un");
        Some(Self { family: family(removal.unwrap_or(prefix))?, adds: removal.is_none() })
    }
}

fn family(prefix: &[u8]) -> Option<usize> {
    FAMILIES.iter().position(|known| known.as_bytes() == prefix)
}

/// What an unanswered command does to the subscriptions.
#[derive(Clone, Copy)]
pub(super) enum Pending {
    /// With the number of channels that it names.
    Change(Change, usize),
    Reset,
    Other,
}

#[derive(Default)]
pub(super) struct Subscriptions {
    counts: [usize; 3],
    is_resp3: bool,
    /// Redis confirms each channel separately. The first confirmation counts as the reply.
    confirmations_left: usize,
}

impl Subscriptions {
    /// Whether the server's next value answers the oldest `pending` command. Its start is enough.
    pub(super) fn is_reply(&mut self, value: &Bytes, pending: Option<Pending>) -> bool {
        let is_push = value.starts_with(b">");
        let awaits_confirmation = matches!(pending, Some(Pending::Change(..)));
        let is_subscriber = !self.is_resp3 && self.counts != [0; 3];
        let may_be_push = is_subscriber || awaits_confirmation || self.confirmations_left > 0;
        if is_push || (value.starts_with(b"*") && (may_be_push || pending.is_none())) {
            let mut rest = value.slice(take_line(&mut &**value).len()..);
            let mut items = std::iter::from_fn(|| {
                let (item, after) = parse_frame(rest.clone()).ok()?;
                rest = after;
                Some(item)
            });
            let heading =
                items.next().and_then(|item| item.as_bytes().cloned()).unwrap_or_default();
            if let Some(change) = Change::named(&heading) {
                let total = items.nth(1).and_then(|item| item.as_integer()?.try_into().ok());
                self.is_resp3 = is_push;
                return self.confirm(change, total.unwrap_or(0), pending);
            }
            if is_push || heading.strip_suffix(b"message").and_then(family).is_some() {
                return false;
            }
        }
        if matches!(pending, Some(Pending::Reset)) && value.starts_with(b"+") {
            *self = Self::default();
        }
        // An attribute describes the reply that follows it.
        !value.starts_with(b"|")
    }

    /// Returns whether the confirmation is the first of its command.
    fn confirm(&mut self, change: Change, total: usize, pending: Option<Pending>) -> bool {
        // The total includes both channels and patterns.
        let others = [self.counts[1], self.counts[0], 0][change.family];
        let before =
            std::mem::replace(&mut self.counts[change.family], total.saturating_sub(others));
        match pending {
            Some(Pending::Change(asked, named))
                if asked == change && self.confirmations_left == 0 =>
            {
                // Without names, a command removes every subscription of its family.
                self.confirmations_left = if named == 0 { before } else { named }.saturating_sub(1);
                true
            }
            _ => {
                self.confirmations_left = self.confirmations_left.saturating_sub(1);
                false
            }
        }
    }
}
