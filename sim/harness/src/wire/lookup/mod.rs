//! The lookup of a site that a user has named among those of a run.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use holdover_wire::SHAPE_MARK;

use super::listed::{self, LocalStep, LocalSteps, is_called};
use super::words::WrittenSite;
use super::{Anchors, Capture, Label, Labels, Names, Request, Site, numbered, role_of, site_role};
use crate::fault::{Fault, Trigger};

/// The most sites in a message.
const LISTED_MAX: usize = 40;

/// The sites of one run.
pub(crate) struct KnownSites {
    anchors: Anchors,
    labels: Labels,
    /// As released plans name them. This takes precedence, so that their words keep their meaning.
    released: Index,
    /// As reports name them, which may depend on later packets and on the rest of the run.
    reported: Index,
    /// As new plans name them.
    anchored: Index,
    /// The packets that only the listing of sites has these labels for, in order on each link.
    listed: Vec<ListedPacket>,
    steps: Vec<LocalStep>,
}

struct ListedPacket {
    /// It has the usual label.
    site: Site,
    nth: u64,
    labels: Vec<String>,
}

/// The decoded packets of a run, under one way to name them.
struct Index {
    /// The number and site of each packet, in order on each link.
    packets: Vec<(u64, Site)>,
    distinct: BTreeSet<Site>,
    /// Each request, by its label and the hash of its shape.
    requests: BTreeMap<(String, Option<String>), Arc<Request>>,
    names: Names,
}

/// What a user's words select.
enum Selection<'a> {
    Site(&'a Site),
    /// The occurrence of a site that is nearest to the written packet number.
    Packet(&'a Site, u64),
}

/// The reason why words do not name one site, with the sites that they could name.
pub(crate) enum Miss {
    Unknown(String),
    Ambiguous(String),
}

impl KnownSites {
    pub(crate) fn of(capture: &Capture) -> Self {
        let (anchors, labels) = (capture.anchors(), capture.labels());
        let index = |form: fn(&Request) -> &Request| {
            let whole = labels.decoded.values().map(|label| form(&label.request));
            Index::new(
                Names::of(whole),
                anchors.packets().map(|(nth, sent)| {
                    let request = Arc::new(form(&sent.label.request).clone());
                    ((&*sent.from, &*sent.to, nth), Label { request, ..sent.label })
                }),
            )
        };
        let (released, anchored) = (index(Request::released), index(|request| request));
        // A response is one occurrence, even if it is sent in several bursts.
        let response_starts: BTreeSet<_> = labels
            .exchanges
            .iter()
            .filter_map(|((from, to, _), exchange)| {
                Some((to, from, exchange.response_nths.first()?))
            })
            .collect();
        let reported = labels.decoded.iter().map(|((from, to, nth), label)| {
            let is_continuation = if label.is_response {
                !response_starts.contains(&(from, to, nth))
            } else {
                label.is_continuation
            };
            ((&**from, &**to, *nth), Label { is_continuation, ..label.clone() })
        });
        let reported = Index::new(anchored.names.clone(), reported);
        let listed = listed_packets(capture, &labels, &anchored.names);
        Self { anchors, labels, released, reported, anchored, listed, steps: Vec::new() }
    }

    /// Adds the sites that are no packets.
    pub(crate) fn with_steps(self, steps: &LocalSteps) -> Self {
        Self { steps: steps.take(), ..self }
    }

    /// The trigger of the numbered packet, if it is the named request in this run too.
    pub(crate) fn exact_packet(&self, written: &WrittenSite) -> Option<Trigger> {
        let written = &self.masked(written);
        let ((from, to), nth) = (written.link.as_ref()?, written.packet?);
        let label = self.labels.get(from, to, nth)?;
        let site = Site::new(from, to, label);
        let released = Label { request: Arc::new(label.request.released().clone()), ..*label };
        let fits = self.reported.fits(&site, written)
            || self.released.fits(&Site::new(from, to, &released), written);
        fits.then(|| self.packet_trigger(&site, nth))
    }

    /// Words may spell out a private value that labels mask.
    fn masked(&self, written: &WrittenSite) -> WrittenSite {
        WrittenSite { label: self.labels.secrets.mask(&written.label).into(), ..written.clone() }
    }

    fn packet_trigger(&self, Site { from, to, .. }: &Site, nth: u64) -> Trigger {
        self.anchors.anchor(&Trigger::BeforePacket { from: from.clone(), to: to.clone(), nth })
    }

    /// Whether these words are resolved by counting this run's packets, which other faults may shift.
    pub(crate) fn depends_on_run(&self, written: &WrittenSite, fault: &Fault) -> bool {
        let written = &self.with_actual_hosts(written, fault);
        self.released.select(written, fault).is_err()
            && (self.reported.select(written, fault).is_ok() || self.is_listed(written, fault))
    }

    /// The problem with words that fit several sites, unless a run with other faults could settle it.
    pub(crate) fn ambiguity(&self, written: &WrittenSite, fault: &Fault) -> Option<String> {
        if written.packet.is_some() || self.depends_on_run(written, fault) {
            return None;
        }
        match self.find(written, fault) {
            Err(Miss::Ambiguous(problem)) => Some(problem),
            Ok(_) | Err(Miss::Unknown(_)) => None,
        }
    }

    fn is_listed(&self, written: &WrittenSite, fault: &Fault) -> bool {
        !self.listed_packets(written, fault).is_empty()
            || !self.local_steps(written, fault).is_empty()
    }

    fn knows(&self, written: &WrittenSite, fault: &Fault) -> bool {
        let indices = [&self.released, &self.anchored, &self.reported];
        indices.iter().any(|index| !matches!(index.select(written, fault), Err(Miss::Unknown(_))))
            || self.is_listed(written, fault)
    }

    /// Replaces the hosts as a listing has them, by their roles and in the direction of the request, with the
    /// sender and recipient of a packet. Among replicas, those of the fault are preferred.
    fn with_actual_hosts(&self, written: &WrittenSite, fault: &Fault) -> WrittenSite {
        let written = &self.masked(written);
        let Some((from, to)) = &written.link else { return written.clone() };
        if written.packet.is_some() || self.knows(written, fault) {
            return written.clone();
        }
        let is_meant = |site: &&Site| {
            let is_link = |from, to| is_called(&site.from, from) && is_called(&site.to, to);
            site.is_response == written.is_response
                && (is_link(from, to) || site.is_response && is_link(to, from))
        };
        let all =
            self.reported.distinct.iter().chain(self.listed.iter().map(|packet| &packet.site));
        let links: BTreeSet<_> = all
            .filter(is_meant)
            .filter_map(|site| Some((Reverse(relevance(site, fault)?), link(site))))
            .collect();
        let mut readings = links.into_iter().map(|(_, (from, to))| WrittenSite {
            link: Some((from.clone(), to.clone())),
            ..written.clone()
        });
        readings.find(|reading| self.knows(reading, fault)).unwrap_or_else(|| written.clone())
    }

    fn listed_packets(&self, written: &WrittenSite, fault: &Fault) -> Vec<&ListedPacket> {
        let mut packets: Vec<_> = self.listed.iter().collect();
        packets.retain(|ListedPacket { site, labels, .. }| {
            has_place(site, written) && labels.iter().any(|label| is_same(label, &written.label))
        });
        let is_exact = |packet: &&ListedPacket| is_same(&packet.site.request, &written.label);
        if packets.iter().any(is_exact) {
            packets.retain(is_exact);
        }
        if written.link.is_none() {
            let best = packets.iter().filter_map(|packet| relevance(&packet.site, fault)).max();
            packets.retain(|packet| best.is_some() && relevance(&packet.site, fault) == best);
        }
        packets
    }

    fn local_steps(&self, written: &WrittenSite, fault: &Fault) -> Vec<&LocalStep> {
        let with_label = |words: &str, host: Option<&str>| -> Vec<_> {
            let words = words.trim_matches('`');
            let fits = |step: &&LocalStep| {
                step.labels.iter().any(|label| is_same(label, words))
                    && host.is_none_or(|name| is_called(&step.host, name))
            };
            self.steps.iter().filter(fits).collect()
        };
        let sender = written.link.as_ref().map(|(from, _)| from);
        let mut steps =
            with_label(&written.label, written.host.as_ref().or(sender).map(String::as_str));
        let suffix = written.label.strip_suffix(')').and_then(|rest| rest.rsplit_once(" ("));
        if let Some((label, host)) = suffix.filter(|_| steps.is_empty()) {
            steps = with_label(label, Some(host));
        }
        let is_target = |step: &&LocalStep| fault.hosts().contains(&&*step.host);
        if steps.iter().any(is_target) {
            steps.retain(is_target);
        }
        steps
    }

    /// Finds a site by a label that only the listing has. `None` if the words are no such label.
    fn find_listed(
        &self,
        written: &WrittenSite,
        fault: &Fault,
    ) -> Option<Result<(Trigger, Option<String>), Miss>> {
        let packets = self.listed_packets(written, fault).into_iter().map(
            |ListedPacket { site, nth, .. }| {
                (
                    format!("`{}` ({} -> {})", site.request, site.from, site.to),
                    self.packet_trigger(site, *nth),
                )
            },
        );
        let mut moments: Vec<_> = packets.collect();
        if moments.is_empty() {
            let steps = self.local_steps(written, fault);
            let first = steps.first()?;
            // A listing has one line for all replicas.
            let is_other_replica = |step: &LocalStep| {
                step.host != first.host && site_role(&step.host) == site_role(&first.host)
            };
            let steps = steps.iter().filter(|step| !is_other_replica(step));
            moments.extend(steps.map(|step| {
                (format!("`{}` ({})", step.labels[0], step.host), step.trigger.clone())
            }));
        }
        let label = &written.label;
        let choices: BTreeSet<_> = moments.iter().map(|(words, _)| &**words).collect();
        if choices.len() > 1 {
            let choices = choices.into_iter().take(LISTED_MAX).collect::<Vec<_>>().join(" or ");
            return Some(Err(Miss::Ambiguous(format!("`{label}` is ambiguous; write {choices}"))));
        }
        let found = moments.iter().zip(1..).find(|(_, count)| *count == written.occurrence);
        Some(
            found
                .map(|((_, trigger), _)| (trigger.clone(), timing_note(trigger, written)))
                .ok_or_else(|| {
                    let WrittenSite { occurrence, .. } = written;
                    Miss::Unknown(format!(
                        "`{label}` has no occurrence {occurrence}; expected 1 to {}",
                        moments.len()
                    ))
                }),
        )
    }

    /// Finds the site at which `fault` is meant to be injected. A packet number of another run selects
    /// the nearest occurrence, and a note says so.
    pub(crate) fn find(
        &self,
        written: &WrittenSite,
        fault: &Fault,
    ) -> Result<(Trigger, Option<String>), Miss> {
        let written = &self.with_actual_hosts(written, fault);
        match self.find_request(written, fault) {
            Err(Miss::Unknown(problem)) => {
                self.find_listed(written, fault).unwrap_or(Err(Miss::Unknown(problem)))
            }
            found => found,
        }
    }

    fn find_request(
        &self,
        written: &WrittenSite,
        fault: &Fault,
    ) -> Result<(Trigger, Option<String>), Miss> {
        let is_counted = self.released.select(written, fault).is_err()
            && self.reported.select(written, fault).is_ok();
        let index = if is_counted {
            &self.reported
        } else {
            let mut stored = [&self.released, &self.anchored].into_iter();
            stored.find(|index| index.select(written, fault).is_ok()).unwrap_or(&self.reported)
        };
        match index.select(written, fault)? {
            Selection::Packet(site, nth) => {
                let note = |wanted| {
                    format!(
                        "packet {wanted} is another request in this run, so the fault is at the nearest {}, \
                         packet {nth}. To repeat a reported run exactly, replay its plan",
                        index.name(site)
                    )
                };
                Ok((
                    self.packet_trigger(site, nth),
                    written.packet.filter(|wanted| *wanted != nth).map(note),
                ))
            }
            Selection::Site(site) if is_counted => Ok((
                self.packet_trigger(site, index.packet_number(site, written.occurrence)?),
                None,
            )),
            Selection::Site(site) => Ok((index.shortest(site).trigger(written.occurrence), None)),
        }
    }

    /// The number of packets at a site.
    pub(crate) fn occurrences(&self, site: &Site) -> u64 {
        self.anchors.packets().filter(|(_, sent)| site.includes(sent)).count() as u64
    }

    /// See [`Index::list`].
    pub(crate) fn list(&self, label: &str) -> String {
        self.reported.list(label)
    }
}

impl Index {
    fn new<'a>(
        names: Names,
        labelled: impl Iterator<Item = ((&'a str, &'a str, u64), Label)>,
    ) -> Self {
        let (mut packets, mut requests) = (Vec::new(), BTreeMap::new());
        for ((from, to, nth), label) in labelled {
            let site = Site::new(from, to, &label);
            requests.insert((site.request.clone(), site.shape.clone()), label.request);
            packets.push((nth, site));
        }
        let distinct = packets.iter().map(|(_, site)| site.clone()).collect();
        Self { packets, distinct, requests, names }
    }

    fn request(&self, site: &Site) -> Option<&Request> {
        self.requests.get(&(site.request.clone(), site.shape.clone())).map(Arc::as_ref)
    }

    /// Whether a user's words name a site: as reports do, or by any of its labels, with or without its hash.
    fn is_named(&self, site: &Site, words: &str) -> bool {
        let is_reported = |request: &Request| {
            is_same(self.names.get(request), words) || is_same(self.names.general(request), words)
        };
        if let Some(own) = self.request(site)
            && self.requests.values().any(|request| is_reported(request))
        {
            return is_reported(own);
        }
        let label = match words.rsplit_once(SHAPE_MARK) {
            Some((label, hash)) if site.shape.as_deref() == Some(hash) => label,
            _ => words,
        };
        let exact = self.request(site).and_then(Request::with_actions);
        let forms = self.request(site).into_iter().chain(&exact);
        let texts = forms.flat_map(|form| form.longer_texts.iter().chain([&form.text]));
        texts.chain([&site.request]).any(|text| is_same(text, label))
    }

    fn fits(&self, site: &Site, written: &WrittenSite) -> bool {
        has_place(site, written) && self.is_named(site, &written.label)
    }

    fn select(&self, written: &WrittenSite, fault: &Fault) -> Result<Selection<'_>, Miss> {
        let mut sites: Vec<_> =
            self.distinct.iter().filter(|site| self.fits(site, written)).collect();
        if written.link.is_none() {
            let best = sites.iter().filter_map(|site| relevance(site, fault)).max();
            sites.retain(|site| best.is_some() && relevance(site, fault) == best);
        }
        let has_one_link = sites.windows(2).all(|two| link(two[0]) == link(two[1]));
        if let Some(wanted) = written.packet.filter(|_| has_one_link) {
            let packets = self.packets.iter().filter(|(_, site)| sites.contains(&site));
            if let Some((nth, site)) = packets.min_by_key(|(nth, _)| nth.abs_diff(wanted)) {
                return Ok(Selection::Packet(site, *nth));
            }
        }
        match sites[..] {
            [] => Err(Miss::Unknown(self.absence(written, fault))),
            [site] => Ok(Selection::Site(site)),
            _ => {
                let choices: Vec<_> =
                    sites.iter().take(LISTED_MAX).map(|site| self.with_link(site)).collect();
                let (label, choices) = (&written.label, choices.join(" or "));
                Err(Miss::Ambiguous(format!("`{label}` is ambiguous; write {choices}")))
            }
        }
    }

    fn packet_number(&self, site: &Site, occurrence: u64) -> Result<u64, Miss> {
        let numbers = || self.packets.iter().filter(|(_, sent)| sent == site).map(|(nth, _)| *nth);
        let found = numbers().zip(1..).find(|(_, count)| *count == occurrence);
        found.map(|(nth, _)| nth).ok_or_else(|| {
            let (name, count) = (self.with_link(site), numbers().count());
            Miss::Unknown(format!("{name} has no occurrence {occurrence}; expected 1 to {count}"))
        })
    }

    /// Lists the requests by their hosts. If there are too many, those most like `label` are kept.
    fn list(&self, label: &str) -> String {
        let mut requests: Vec<_> = self
            .distinct
            .iter()
            .filter(|site| !site.is_response && !site.is_continuation)
            .collect();
        if requests.is_empty() {
            return "no request was decoded, so there are no known sites; use a time, an event or \
                    `before data packet N FROM -> TO`"
                .into();
        }
        let omitted = requests.len().saturating_sub(LISTED_MAX);
        requests.sort_by_key(|site| strsim::levenshtein(&site.request, label));
        let mut links = BTreeMap::<_, BTreeSet<_>>::new();
        for site in requests.into_iter().take(LISTED_MAX) {
            links.entry(link(site)).or_default().insert(self.name(site));
        }
        let line = |((from, to), names): ((_, _), BTreeSet<String>)| {
            format!("{from} -> {to}: {}", Vec::from_iter(names).join(", "))
        };
        let mut parts: Vec<_> = links.into_iter().map(line).collect();
        parts.extend((omitted > 0).then(|| format!("and {omitted} more")));
        format!("the known sites are {}", parts.join("; "))
    }

    fn absence(&self, written: &WrittenSite, fault: &Fault) -> String {
        let label = &written.label;
        let unlinked = WrittenSite { link: None, ..written.clone() };
        let mut elsewhere: Vec<_> =
            self.distinct.iter().filter(|site| self.fits(site, &unlinked)).collect();
        elsewhere.sort_by_key(|site| Reverse(relevance(site, fault)));
        let problem = if let Some(site) = elsewhere.first() {
            format!("`{label}` occurs only between other hosts, as in {}", self.with_link(site))
        } else if !self.distinct.iter().any(|site| self.is_named(site, label)) {
            format!("unknown site `{label}`")
        } else if written.is_continuation {
            format!("`{label}` has no later packet for `during`")
        } else {
            format!("`{label}` has no response")
        };
        format!("{problem}; {}", self.list(label))
    }

    /// The site without its hash, unless another statement has its label.
    fn shortest(&self, site: &Site) -> Site {
        let general = Site { shape: None, ..site.clone() };
        let is_shared = self
            .distinct
            .iter()
            .any(|other| other != site && general == Site { shape: None, ..other.clone() });
        if is_shared { site.clone() } else { general }
    }

    fn name(&self, site: &Site) -> String {
        format!(
            "`{}`",
            self.request(site).map_or(&*site.request, |request| self.names.get(request))
        )
    }

    fn with_link(&self, site: &Site) -> String {
        format!("{} ({} -> {})", self.name(site), site.from, site.to)
    }
}

/// The requests and responses that have labels of their own in a listing.
fn listed_packets(capture: &Capture, labels: &Labels, names: &Names) -> Vec<ListedPacket> {
    let mut packets = Vec::new();
    let mut add = |from: &str, to: &str, nth: u64, is_response: bool, labels: &[String]| {
        if let Some(request) = labels.first().cloned() {
            let site = Site {
                from: from.into(),
                to: to.into(),
                request,
                shape: None,
                is_response,
                is_continuation: false,
            };
            packets.push(ListedPacket { site, nth, labels: labels.into() });
        }
    };
    for ((from, to, nth), exchange) in &labels.exchanges {
        let own = listed::of_exchange(exchange, labels.get(from, to, *nth), names);
        add(from, to, *nth, false, &own);
        if let Some(first) = exchange.response_nths.first() {
            add(to, from, *first, true, &own);
        }
    }
    // Datagrams have no connection, so the host that sends first is taken for the client.
    let mut askers = BTreeSet::new();
    let all = capture.packets();
    for (nth, packet) in numbered(&all).filter(|(_, packet)| packet.connection.is_none()) {
        let is_response = packet.from != packet.to && askers.contains(&(&packet.to, &packet.from));
        if !is_response {
            askers.insert((&packet.from, &packet.to));
        }
        add(&packet.from, &packet.to, nth, is_response, &[listed::undecoded(0)]);
    }
    packets.sort_by_key(|packet| packet.nth);
    packets
}

/// Says so if the fault cannot be on the side of a local step that the words ask for.
fn timing_note(trigger: &Trigger, written: &WrittenSite) -> Option<String> {
    let is_before_step = matches!(trigger, Trigger::Point { .. });
    let label = &written.label;
    (is_before_step && written.is_response)
        .then(|| format!("a fault at `{label}` comes just before it"))
}

/// Whether a site is the written part of an exchange, between the written hosts.
fn has_place(site: &Site, written: &WrittenSite) -> bool {
    (site.is_response, site.is_continuation) == (written.is_response, written.is_continuation)
        && written.link.as_ref().is_none_or(|(from, to)| (from, to) == link(site))
}

/// Compares a label with words that a report may have wrapped.
fn is_same(label: &str, words: &str) -> bool {
    label
        .split_whitespace()
        .map(str::to_ascii_lowercase)
        .eq(words.split_whitespace().map(str::to_ascii_lowercase))
}

fn link(site: &Site) -> (&String, &String) {
    (&site.from, &site.to)
}

/// Ranks a fault's match with a site's hosts. Returns `None` if it must target another site.
fn relevance(site: &Site, fault: &Fault) -> Option<(bool, bool)> {
    let (client, server) =
        if site.is_response { (&*site.to, &*site.from) } else { (&*site.from, &*site.to) };
    let hosts = fault.hosts();
    // Pausing one worker before the request of another would pass for the wrong reason.
    let is_other_replica =
        |end: &str| !hosts.contains(&end) && hosts.iter().any(|host| role_of(host) == role_of(end));
    let is_concerned = (hosts.contains(&client), hosts.contains(&server));
    let is_for_one_link = matches!(
        fault,
        Fault::LoseRequest { .. } | Fault::LoseResponse { .. } | Fault::Late { .. }
    ) || fault.as_proxy().is_some();
    let is_elsewhere = match is_concerned {
        (true, true) => false,
        (false, false) => is_for_one_link || is_other_replica(client) || is_other_replica(server),
        _ => is_for_one_link,
    };
    (!is_elsewhere).then_some(is_concerned)
}

#[cfg(test)]
mod tests;
