//! The words for a replaced worker whose late write has done harm.

use holdover_events::text::one_line;
use holdover_history::Operation;
use holdover_history::snapshot::{Collection, CollectionKind};
use holdover_history::state::Source;
use holdover_history::takeover::{ClaimOrigin, FieldChange, StaleBreach, StaleEffect};

use super::state::shown_name;
use super::{Words, credential, row_table};
use crate::evidence::Secrets;
use crate::fault::Microseconds;
use crate::interface::Interface;
use crate::rule::Explanation;

const CHANGES_SHOWN_MAX: usize = 6;

pub(super) struct TakeoverWording<'a> {
    pub(super) effect: &'a StaleEffect,
    pub(super) interface: Interface,
    pub(super) secrets: &'a Secrets,
}

/// The site of a failure in this collection, as other rules name it too.
pub(crate) fn site_label(collection: &Collection, secrets: &Secrets) -> String {
    let kind = match collection.kind {
        CollectionKind::Table => return format!("table {}", collection.name),
        CollectionKind::Records(Source::Key) => "key",
        CollectionKind::Records(Source::File) => "file",
        CollectionKind::Records(Source::Read) => "read",
        CollectionKind::Objects | CollectionKind::Effects => "object",
    };
    format!("{kind} {}", shown_name(&collection.name, secrets))
}

impl TakeoverWording<'_> {
    pub(super) fn words(&self) -> Words {
        let StaleEffect { collection, write, .. } = self.effect;
        let (host, subject) = match collection {
            Some(collection) => {
                (collection.role.to_string(), shown_name(&collection.name, self.secrets))
            }
            None => (peer_role(write).into(), one_line(write.label())),
        };
        let changes: String = self.changes().collect();
        Words {
            problem: Explanation::from(self.consequence(&subject, &host) + ":")
                .with_steps(self.steps())
                .with_evidence(&changes),
            remedies: self.remedies(),
            host,
            subject,
        }
    }

    fn consequence(&self, subject: &str, host: &str) -> String {
        let worker = &self.effect.stalled.host.name;
        match &self.effect.breach {
            StaleBreach::Destination(destination) => {
                format!(
                    "{worker} wrote to the destination {destination} after it had been replaced"
                )
            }
            StaleBreach::FreedClaim(_) => {
                format!(
                    "{worker} freed the claim of its successor, so two attempts held it at once"
                )
            }
            StaleBreach::Result => {
                format!(
                    "{worker} changed the result in `{subject}` on {host} after it had been replaced"
                )
            }
        }
    }

    /// In the order of the diagnosis: the two claims and the late write. The report adds the stall.
    fn steps(&self) -> Vec<String> {
        let StaleEffect { first_claim, stalled, write, succession, has_finished, breach, .. } =
            self.effect;
        let second_claim = &succession.second_claim;
        let worker = &stalled.host.name;
        let successor = self.name_beside(second_claim, stalled);
        let waited_us = second_claim.end_ns().saturating_sub(stalled.at_ns) / 1_000;
        let waited = Microseconds(waited_us.next_multiple_of(1_000_000));
        let progress =
            if *has_finished { "and finished the job" } else { "and was still working on it" };
        let write = self.effect.disk_write.as_deref().map_or_else(|| request(write), in_own_file);
        let mut last = format!("{worker} resumed, and its old attempt's {write} took effect");
        if let StaleBreach::FreedClaim(third) = breach {
            last.extend([format!(". {} then claimed it a third time", third.host.name)]);
        }
        let [first, second] = match &succession.origin {
            ClaimOrigin::Disk(label) => [label, label].map(|label| in_own_file(label)),
            ClaimOrigin::Call | ClaimOrigin::Handlers(_) => {
                [first_claim, second_claim].map(request)
            }
        };
        if let ClaimOrigin::Handlers(requests) = &succession.origin {
            let [own, rival] = requests.each_ref().map(|request| one_line(request));
            return vec![
                format!("{worker} took a lock for `{own}` with {first}"),
                format!(
                    "within {waited}, {successor} took it for `{rival}` with {second}, and finished"
                ),
                last,
            ];
        }
        vec![
            format!("{worker} claimed a job with {first}"),
            format!("within {waited}, {successor} took over with {second}, {progress}"),
            last,
        ]
    }

    fn has_rival(&self) -> bool {
        matches!(self.effect.succession.origin, ClaimOrigin::Handlers(_))
    }

    fn name_beside(&self, call: &Operation, other: &Operation) -> String {
        let host = self.secrets.mask(&call.host.name);
        if call.host.name == other.host.name {
            format!("another attempt on {host}")
        } else {
            host.into()
        }
    }

    fn changes(&self) -> impl Iterator<Item = String> {
        let StaleEffect { changes, collection, breach, stalled, .. } = self.effect;
        let name = collection.as_ref().map_or("", |collection| &collection.name);
        let otherwise = if self.has_rival() {
            "if the requests take turns".to_owned()
        } else {
            format!("if {} never resumes", stalled.host.name)
        };
        let more = changes.len().checked_sub(CHANGES_SHOWN_MAX + 1);
        let lines = changes.iter().take(CHANGES_SHOWN_MAX).map(move |change| {
            let values = [&change.with, &change.without].map(Option::as_deref);
            let [with, without] = self.shown(name, &change.field, values);
            let place = self.place(name, change);
            if change.field.is_empty() {
                let amount = if change.with.is_some() { "more" } else { "less" };
                format!(
                    "\n  `{}` ends with {amount} in it than {otherwise}.",
                    shown_name(name, self.secrets)
                )
            } else if let StaleBreach::Result = breach {
                format!("\n  {place} ends as {with}, but as {without} {otherwise}.")
            } else {
                format!("\n  {place} went from {without} to {with}.")
            }
        });
        lines.chain(more.map(|more| format!("\n  {} more fields differ.", more + 1)))
    }

    fn place(&self, collection: &str, change: &FieldChange) -> String {
        let name = shown_name(collection, self.secrets);
        let is_table =
            self.effect.collection.as_ref().is_some_and(|one| one.kind == CollectionKind::Table);
        let field = match &*change.field {
            "value" | "[]" if !is_table => String::new(),
            field => format!(".{}", shown_name(field, self.secrets)),
        };
        match &change.key {
            Some(key) if is_table => {
                let [key, _] = self.shown(collection, "id", [Some(key), None]);
                format!("`{name}{field}` of the row {key}")
            }
            None if is_table && !self.has_rival() => format!("`{name}{field}` of a new row"),
            _ => format!("`{name}{field}`"),
        }
    }

    fn shown(&self, collection: &str, field: &str, values: [Option<&str>; 2]) -> [String; 2] {
        let shown = row_table::cells(field, values, self.secrets);
        [0, 1].map(|side| match values[side] {
            None => "nothing".into(),
            Some(value)
                if credential::is_in_record(
                    collection,
                    field,
                    value,
                    self.effect.names_credential,
                ) =>
            {
                row_table::MASKED.into()
            }
            Some(_) => format!("`{}`", shown[side]),
        })
    }

    fn remedies(&self) -> Vec<String> {
        let remedy = match self.effect.breach {
            StaleBreach::Destination(_) => {
                "Give each claim a higher number, send it with every write, and let the destination refuse a lower one. \
                 The successor must raise that fence before it does anything else."
            }
            StaleBreach::FreedClaim(_) => {
                "Give each claim a token of its own, and release, retry or renew it only if the stored token is still \
                 that one, in a single statement or script."
            }
            StaleBreach::Result => {
                "Make the write depend on the claim in a single statement or script, as with `WHERE id = $1 AND \
                 attempt = $2`, and stop the attempt if it is refused. An earlier check does not help."
            }
        };
        let known = if self.interface.is_file() {
            "list the failure under [[known]]"
        } else {
            "add a `KnownFailure`"
        };
        vec![remedy.into(), format!("If a replaced worker may do this, {known}.")]
    }
}

fn peer_role(call: &Operation) -> &str {
    call.peer.as_ref().map_or("", |peer| &peer.role)
}

fn request(call: &Operation) -> String {
    format!("`{}` to {}", one_line(call.label()), call.peer_name().unwrap_or_default())
}

fn in_own_file(label: &str) -> String {
    format!("`{}` in its own file", one_line(label))
}
