//! The lookup of a site that a user has named among those of a run.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use super::site::{SHAPE, shape_hash};
use super::words::WrittenSite;
use super::{Anchors, Capture, Labels, Request, Site, role_of};
use crate::fault::{Fault, Trigger};

/// The most sites in a message.
const LISTED_MAX: usize = 40;

/// The sites of one run.
pub(crate) struct KnownSites {
    anchors: Anchors,
    labels: Labels,
    distinct: BTreeSet<Site>,
    /// Each request, by its label and the hash of its shape.
    requests: BTreeMap<(String, Option<String>), Arc<Request>>,
}

/// The reason why words do not name one site, with the sites that they could name.
pub(crate) enum Miss {
    Unknown(String),
    Ambiguous(String),
}

impl KnownSites {
    pub(crate) fn of(capture: &Capture) -> Self {
        let anchors = capture.anchors();
        let distinct = anchors.packets().map(|(_, site)| site.clone()).collect();
        let labels = capture.labels_for(&[]);
        let requests: BTreeSet<_> = labels.decoded.values().map(|label| &label.request).collect();
        let keyed = |request: &Arc<Request>| {
            ((request.text.clone(), Some(shape_hash(request))), Arc::clone(request))
        };
        let requests = requests.into_iter().map(keyed).collect();
        Self { anchors, labels, distinct, requests }
    }

    fn request(&self, site: &Site) -> Option<&Request> {
        self.requests.get(&(site.request.clone(), site.shape.clone())).map(Arc::as_ref)
    }

    /// Whether a user's words name a site: as reports do, or by any of its labels, with or without its hash.
    fn is_named(&self, site: &Site, words: &str) -> bool {
        let is_reported = |request: &Request| self.labels.name(request).eq_ignore_ascii_case(words);
        if let Some(own) = self.request(site)
            && self.requests.values().any(|request| is_reported(request))
        {
            return is_reported(own);
        }
        let label = match words.rsplit_once(SHAPE) {
            Some((label, hash)) if site.shape.as_deref() == Some(hash) => label,
            _ => words,
        };
        let longer = self.request(site).into_iter().flat_map(|request| &request.longer_texts);
        longer.chain([&site.request]).any(|text| text.eq_ignore_ascii_case(label))
    }

    fn fits(&self, site: &Site, written: &WrittenSite) -> bool {
        (site.is_response, site.is_continuation) == (written.is_response, written.is_continuation)
            && written.link.as_ref().is_none_or(|(from, to)| (from, to) == link(site))
            && self.is_named(site, &written.label)
    }

    /// The trigger of the numbered packet, if it is the named request in this run too.
    pub(crate) fn exact_packet(&self, written: &WrittenSite) -> Option<Trigger> {
        let ((from, to), nth) = (written.link.clone()?, written.packet?);
        let site = Site::new(&from, &to, self.labels.get(&from, &to, nth)?);
        self.fits(&site, written)
            .then(|| self.anchors.anchor(&Trigger::BeforePacket { from, to, nth }))
    }

    /// Finds the site at which `fault` is meant to be injected. A packet number of another run selects
    /// the nearest occurrence, and a note says so.
    pub(crate) fn find(
        &self,
        written: &WrittenSite,
        fault: &Fault,
    ) -> Result<(Trigger, Option<String>), Miss> {
        let mut sites: Vec<_> =
            self.distinct.iter().filter(|site| self.fits(site, written)).collect();
        if written.link.is_none() {
            let best = sites.iter().filter_map(|site| relevance(site, fault)).max();
            sites.retain(|site| best.is_some() && relevance(site, fault) == best);
        }
        let has_one_link = sites.windows(2).all(|two| link(two[0]) == link(two[1]));
        let packet = written.packet.filter(|_| has_one_link);
        if let Some(nearest) = packet.and_then(|packet| self.nearest(&sites, packet)) {
            return Ok(nearest);
        }
        match sites[..] {
            [] => Err(Miss::Unknown(self.absence(written, fault))),
            [site] => Ok((self.shortest(site).trigger(written.occurrence), None)),
            _ => {
                let choices: Vec<_> =
                    sites.iter().take(LISTED_MAX).map(|site| self.with_link(site)).collect();
                let (label, choices) = (&written.label, choices.join(" or "));
                Err(Miss::Ambiguous(format!("`{label}` is ambiguous; write {choices}")))
            }
        }
    }

    fn nearest(&self, sites: &[&Site], wanted: u64) -> Option<(Trigger, Option<String>)> {
        let packets = self.anchors.packets().filter(|(_, site)| sites.contains(site));
        let (nth, site) = packets.min_by_key(|(nth, _)| nth.abs_diff(wanted))?;
        let (from, to) = (site.from.clone(), site.to.clone());
        let note = format!(
            "packet {wanted} is another request in this run, so the fault is at the nearest {}, packet \
             {nth}. To repeat a reported run exactly, replay its plan",
            self.name(site)
        );
        let trigger = self.anchors.anchor(&Trigger::BeforePacket { from, to, nth });
        Some((trigger, (nth != wanted).then_some(note)))
    }

    /// The number of packets at a site.
    pub(crate) fn occurrences(&self, site: &Site) -> u64 {
        self.anchors.packets().filter(|(_, sent)| site.includes(sent)).count() as u64
    }

    /// Lists the requests by their hosts. If there are too many, those most like `label` are kept.
    pub(crate) fn list(&self, label: &str) -> String {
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
        let is_shared = self.distinct.iter().any(|other| general.includes(other) && other != site);
        if is_shared { site.clone() } else { general }
    }

    fn name(&self, site: &Site) -> String {
        if let Some(request) = self.request(site) {
            return format!("`{}`", self.labels.name(request));
        }
        match self.shortest(site) {
            Site { request, shape: Some(hash), .. } => format!("`{request}{SHAPE}{hash}`"),
            Site { request, .. } => format!("`{request}`"),
        }
    }

    fn with_link(&self, site: &Site) -> String {
        format!("{} ({} -> {})", self.name(site), site.from, site.to)
    }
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
