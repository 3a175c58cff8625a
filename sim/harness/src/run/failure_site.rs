//! The request behind a violation, which tells apart the bugs under one rule.

use std::cmp::Ordering;
use std::collections::BTreeSet;
use std::fmt;

use holdover_history::check::Stake;
use serde::{Deserialize, Serialize};

use super::behind::Behind;
use crate::evidence::Secrets;
use crate::wire::listed::names_of;
use crate::wire::{Call, Capture, site_role};
use crate::world::Record;

/// Follows the site of work that has not happened.
const MISSING: &str = " (missing)";

/// The site of a failure. Two are equal if they are the same operation, however their reports abbreviate it.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct FailureSite {
    /// The name of the request or, if no decoded one is behind the failure, `event NAME` or `table NAME`.
    pub(crate) label: String,
    /// The role that received the request.
    server: Option<String>,
    /// Its increasingly exact names, of which `label` is one. The last belongs to no other operation.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    names: Vec<String>,
    /// Whether it is the work that a liveness goal still waits for.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    is_missing: bool,
    /// The site that release 4821824c gave this failure, which a known failure may name.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    released: Option<Box<Self>>,
}

impl FailureSite {
    /// The site of a request. Its label tells it from the other operations among `calls`.
    pub(crate) fn of_call(call: &Call, calls: &[Call]) -> Self {
        let own = &call.request;
        let others = calls.iter().map(|call| &call.request);
        let others: BTreeSet<_> =
            others.filter(|other| other.text == own.text && other.shape != own.shape).collect();
        let taken: BTreeSet<_> = others.into_iter().flat_map(|other| names_of(other)).collect();
        let names = names_of(own);
        let label = names.iter().find(|name| !taken.contains(*name)).unwrap_or(&own.text).clone();
        let server = Some(site_role(&call.server).into());
        Self { label, server, names, is_missing: false, released: None }
    }

    /// The site of rows that are wrong.
    pub(super) fn of_table(name: &str, secrets: &Secrets) -> Self {
        Self::of_data(format!("table {}", secrets.mask(name)))
    }

    /// The site of any data that is wrong, such as `key order:*`.
    pub(super) fn of_data(label: String) -> Self {
        Self { label, server: None, names: Vec::new(), is_missing: false, released: None }
    }

    /// The site of a race that has gone wrong.
    pub(super) fn of_stake(stake: &Stake, secrets: &Secrets) -> Self {
        let (label, server) = match stake {
            Stake::Table { name, .. } => return Self::of_table(name, secrets),
            Stake::Write(write) => (&write.write.operation, &write.host),
            Stake::Response { server, request } => (request, server),
        };
        let (label, server) = (secrets.mask(label).into_owned(), Some(site_role(server).into()));
        Self { label, server, names: Vec::new(), is_missing: false, released: None }
    }

    /// The request that an event's host was handling, or else its own last write.
    pub(super) fn of(event: &Record, capture: &Capture) -> Self {
        let released = Some(Box::new(Self::coarse(event, capture)));
        Self { released, ..Self::among(event, &capture.operations_of(&event.host)) }
    }

    /// Like [`of`](Self::of), with only the request's own label. No other traffic affects that.
    pub(super) fn coarse(event: &Record, capture: &Capture) -> Self {
        Self::among(event, &capture.calls_of(&event.host)).without_details()
    }

    pub(super) fn among(event: &Record, calls: &[Call]) -> Self {
        let behind = Behind::new(event, calls).site().map(|index| &calls[index]);
        if let Some(call) = behind.filter(|call| call.protocol.is_some()) {
            return Self::of_call(call, calls);
        }
        let label = format!("event {}", event.event.kind());
        Self { label, server: None, names: Vec::new(), is_missing: false, released: None }
    }

    pub(crate) fn is_request(&self) -> bool {
        self.server.is_some()
    }

    fn without_details(mut self) -> Self {
        if let Some(shortest) = std::mem::take(&mut self.names).into_iter().next() {
            self.label = shortest;
        }
        self
    }

    /// This site as the work that is missing after an event at the site `opening`.
    pub(super) fn missing_after(self, opening: Self) -> Self {
        Self { is_missing: true, released: opening.released, ..self }
    }

    /// Adopts its name among the labels of a system's sites, if that is more exact. A run that fails early
    /// does not show the operations with which it could be confused.
    pub(crate) fn name_as_in(&mut self, labels: &[&str]) {
        let listed = self.label_and_longer().filter(|name| labels.contains(&name.as_str())).last();
        if let Some(name) = listed.cloned() {
            self.label = name;
        }
    }

    fn label_and_longer(&self) -> impl Iterator<Item = &String> {
        let longer = self.names.iter().skip_while(|name| **name != self.label).skip(1);
        [&self.label].into_iter().chain(longer)
    }

    /// Whether a user's words name this site, with or without its server.
    pub(super) fn is_named(&self, words: &str) -> bool {
        let words = words.trim().replace('`', "");
        match words.strip_suffix(MISSING) {
            Some(words) => self.is_missing && self.has_name(words),
            None => self.has_name(&words) || self.released.iter().any(|old| old.has_name(&words)),
        }
    }

    fn has_name(&self, words: &str) -> bool {
        self.names.iter().chain([&self.label]).any(|name| {
            let rest = words.strip_prefix(&name.replace('`', ""));
            let server = rest.and_then(|rest| rest.strip_prefix(" to "));
            rest == Some("") || (server.is_some() && server == self.server.as_deref())
        })
    }

    /// The `site` of a known failure that names this site, and none of the others in `all`.
    pub(crate) fn entry(&self, all: &BTreeSet<Self>) -> String {
        let words = |name: &String| name.clone() + &self.ending();
        let is_own = |words: &String| all.iter().all(|site| site == self || !site.is_named(words));
        let mut entries = self.label_and_longer().map(words);
        entries.find(is_own).unwrap_or_else(|| words(&self.label))
    }

    fn ending(&self) -> String {
        let server = self.server.iter().map(|server| format!(" to {server}"));
        server.collect::<String>() + if self.is_missing { MISSING } else { "" }
    }

    fn key(&self) -> (&str, Option<&str>, bool) {
        (self.names.last().unwrap_or(&self.label), self.server.as_deref(), self.is_missing)
    }

    /// The words that follow a rule's name in reports, if its failure has a site.
    pub(crate) fn suffix(site: Option<&Self>) -> String {
        site.map_or_default(|site| format!(" at {site}"))
    }
}

impl PartialEq for FailureSite {
    fn eq(&self, other: &Self) -> bool {
        self.key() == other.key()
    }
}

impl Eq for FailureSite {}

impl PartialOrd for FailureSite {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl Ord for FailureSite {
    fn cmp(&self, other: &Self) -> Ordering {
        self.key().cmp(&other.key())
    }
}

impl fmt::Display for FailureSite {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "`{}`{}", self.label, self.ending())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The sites of these requests, each to the host before it.
    fn sites(requests: &[(&str, &str)]) -> Vec<FailureSite> {
        let texts: Vec<_> =
            requests.iter().map(|(_, start)| format!("{start} HTTP/1.1\r\n\r\n")).collect();
        let parts = (0..).zip(requests).zip(&texts);
        let parts =
            parts.map(|((number, (host, _)), text)| (number, "app", *host, true, text.as_bytes()));
        let calls = Capture::of_parts(parts).operations_of("app");
        calls.iter().map(|call| FailureSite::of_call(call, &calls)).collect()
    }

    #[test]
    fn each_operation_has_a_site_and_an_entry_of_its_own() {
        let sites = sites(&[
            ("api", "POST /rpc?op=email&to=ann"),
            ("api", "POST /rpc?op=payout"),
            ("api", "POST /orders"),
            ("api", "POST /orders?coupon=1"),
            ("mail", "POST /messages"),
            ("sms", "POST /messages"),
        ]);
        let all = BTreeSet::from_iter(sites.clone());
        assert_eq!(all.len(), sites.len());
        assert_eq!(sites[0].to_string(), "`POST /rpc op=email` to api");
        assert_eq!(sites[4].to_string(), "`POST /messages` to mail");
        for site in &sites {
            for words in [site.to_string(), site.entry(&all)] {
                let named: Vec<_> = sites.iter().filter(|other| other.is_named(&words)).collect();
                assert_eq!(named, [site], "{words}");
            }
        }
        let count = |words| sites.iter().filter(|site| site.is_named(words)).count();
        let coarse =
            ["POST /rpc", "POST /rpc to api", "POST /messages", "POST /rp", "POST /rpc to sms"];
        assert_eq!(coarse.map(count), [2, 2, 2, 0, 0]);
    }

    #[test]
    fn an_action_keeps_its_released_entries() {
        let reset = ("api", "POST /api/auth/reset-password");
        let mut alone = sites(&[reset]).remove(0);
        alone.name_as_in(&[reset.1]);
        assert_eq!(alone.label, reset.1);
        let both = sites(&[reset, ("api", "POST /api/auth/change-email?email=1")]);
        assert_eq!(both[0].label, reset.1);
        for (words, expected) in [
            ("POST /api/auth/reset-password to api", [true, false]),
            ("POST /api/auth/{id} #ac5fdf to api", [true, false]),
            ("POST /api/auth/{id} with email", [false, true]),
            ("POST /api/auth/{id}", [true, true]),
        ] {
            assert_eq!([0, 1].map(|index| both[index].is_named(words)), expected, "{words}");
        }
    }

    #[test]
    fn a_site_is_the_same_whatever_else_its_run_has_sent() {
        let email = ("api", "POST /rpc?op=email&to=ann");
        let mut alone = sites(&[email]).remove(0);
        assert_eq!(alone, sites(&[("api", "POST /rpc?op=payout"), email])[1]);
        assert_eq!(alone.label, "POST /rpc");
        alone.name_as_in(&["POST /rpc op=payout", "POST /rpc op=email"]);
        assert_eq!(alone.label, "POST /rpc op=email");
    }

    #[test]
    fn missing_work_keeps_its_released_site_but_has_an_entry_without_it() {
        let sites = sites(&[("mail", "POST /mail"), ("ship", "POST /shipments")]);
        let after_mail = FailureSite {
            released: Some(Box::new(sites[0].clone().without_details())),
            ..sites[0].clone()
        };
        let [mail, shipment] =
            [0, 1].map(|index| sites[index].clone().missing_after(after_mail.clone()));
        assert!(mail.is_named("POST /mail") && shipment.is_named("POST /mail"));
        let entry = mail.entry(&BTreeSet::from([mail.clone(), shipment.clone()]));
        assert_eq!(entry, "POST /mail to mail (missing)");
        assert!(mail.is_named(&entry) && !shipment.is_named(&entry));
    }
}
