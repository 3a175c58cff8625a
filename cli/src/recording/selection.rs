//! Chooses the application's origin, and leaves out assets, streams and repeated reads.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::LazyLock;

use regex::Regex;
use url::{Host, Url};

use super::har::Exchange;
use super::shape;

/// Each run of a sweep repeats all of them.
const REQUESTS_MAX: usize = 500;

const ASSET_PURPOSES: [&str; 11] = [
    "audio",
    "font",
    "image",
    "manifest",
    "media",
    "script",
    "serviceworker",
    "style",
    "stylesheet",
    "video",
    "worker",
];
const ASSET_TYPES: [&str; 6] = ["audio/", "font", "image/", "text/css", "video/", "wasm"];
const ASSET_ENDINGS: [&str; 10] =
    [".css", ".ico", ".jpg", ".js", ".map", ".mjs", ".png", ".svg", ".webmanifest", ".woff2"];

pub(super) struct Selection {
    /// Never empty.
    pub(super) exchanges: Vec<Exchange>,
    /// The number of requests that are left out for each reason.
    pub(super) left_out: BTreeMap<String, usize>,
}

pub(super) fn origin_of(url: &Url) -> String {
    url.origin().ascii_serialization()
}

pub(super) fn select(mut all: Vec<Exchange>, wanted: Option<&Url>) -> Result<Selection, String> {
    let mut left_out = BTreeMap::new();
    let mut leave_out = |reason: &str| *left_out.entry(reason.to_owned()).or_default() += 1;
    all.retain(|exchange| reason_to_skip(exchange).map(&mut leave_out).is_none());
    let likely = likely_origin(&all)
        .ok_or("it has no request to an application; start recording before you open the page")?;
    let origin = wanted.map_or(likely.clone(), origin_of);
    let mut exchanges: Vec<Exchange> = Vec::new();
    for mut exchange in all {
        let own = origin_of(&exchange.url);
        if own != origin {
            leave_out(&format!(
                "{} {own}",
                if exchange.is_write() { "writes to" } else { "reads of" }
            ));
            continue;
        }
        let is_repeated = |last: &mut Exchange| {
            !last.is_write()
                && !last.is_redirect()
                && last.method == exchange.method
                && last.url == exchange.url
                && last.headers.get("accept") == exchange.headers.get("accept")
                && !last.is_page()
        };
        if let Some(last) = exchanges.pop_if(is_repeated) {
            let gap_s = exchange
                .start
                .zip(last.start)
                .map_or(0, |(new, old)| new.as_second() - old.as_second());
            exchange.polled_s = last.polled_s + gap_s;
            let status = exchange.expected_status();
            let earlier = last.pending.iter().copied().chain(last.expected_status());
            // A server's error is no progress to tolerate.
            exchange.pending =
                earlier.filter(|other| *other < 500 && Some(*other) != status).collect();
            exchange.awaited = changed_state(&last, &exchange);
            // The result of a job may lack the field that showed its progress.
            if exchange.awaited.is_none() && last.expected_status() == status {
                exchange.awaited = last.awaited;
            }
            exchange.response_text = exchange.response_text.or(last.response_text);
            leave_out("repeated reads");
        }
        exchanges.push(exchange);
    }
    match exchanges.len() {
        0 => Err(format!("it has no request to {origin}; try --origin {likely}")),
        1..=REQUESTS_MAX => Ok(Selection { exchanges, left_out }),
        count => Err(format!(
            "it has {count} requests to {origin}, and the limit is {REQUESTS_MAX}; record one task at a time"
        )),
    }
}

/// A field of a JSON response that has a new word, such as `paid` or `true`.
fn changed_state(earlier: &Exchange, later: &Exchange) -> Option<(String, String)> {
    static STATE: LazyLock<Regex> = LazyLock::new(|| {
        Regex::new(r#""([A-Za-z_]+)":\s*(?:"([A-Za-z_-]{1,20})"|(true|false))"#)
            .expect("the pattern is a valid constant")
    });
    let states = |text| STATE.captures_iter(text).map(|found| found.extract::<2>().1);
    let known: BTreeSet<_> = states(earlier.response_text.as_deref()?).collect();
    let is_new = |state: &[&str; 2]| {
        !known.contains(state)
            && known.iter().any(|[name, _]| *name == state[0])
            && !shape::is_credential(state[0], state[1])
    };
    let [name, state] = states(later.response_text.as_deref()?).find(is_new)?;
    Some((name.into(), state.into()))
}

fn reason_to_skip(exchange: &Exchange) -> Option<&'static str> {
    let is_asset = ASSET_PURPOSES.contains(&&*exchange.purpose)
        || ASSET_TYPES.iter().any(|part| exchange.response_type.contains(part))
        || exchange.response_type.contains("javascript")
            && exchange.headers.get("x-requested-with").is_none()
        || !exchange.response_type.contains("json")
            && ASSET_ENDINGS.iter().any(|ending| exchange.url.path().ends_with(ending));
    let is_socket_io = exchange.url.query_pairs().any(|(name, _)| name == "EIO");
    if is_socket_io || exchange.url.scheme().starts_with("ws") || exchange.status == Some(101) {
        Some("WebSockets")
    } else if exchange.is_write() {
        None
    } else if exchange.response_type.contains("event-stream") {
        Some("event streams")
    } else if exchange.method == "OPTIONS" {
        Some("preflights")
    } else if is_asset {
        Some("assets")
    } else {
        exchange.status.is_none().then_some("cancelled reads")
    }
}

/// The origin with the most writes, within the site of the first page. A tracker may get more writes, but is elsewhere.
fn likely_origin(all: &[Exchange]) -> Option<String> {
    let first = all.iter().min_by_key(|exchange| {
        (
            !exchange.is_page() && !exchange.is_write(),
            site(&exchange.url).is_some(),
            !exchange.is_page(),
        )
    })?;
    let mut counts = BTreeMap::<_, (usize, usize)>::new();
    for exchange in all.iter().filter(|exchange| site(&exchange.url) == site(&first.url)) {
        let (writes, requests) = counts.entry(origin_of(&exchange.url)).or_default();
        *writes += usize::from(exchange.is_write());
        *requests += 1;
    }
    counts.into_iter().max_by_key(|(_, count)| *count).map(|(origin, _)| origin)
}

/// The last two labels of the host, or `None` for a developer's machine.
fn site(url: &Url) -> Option<Vec<&str>> {
    let Host::Domain(name) = url.host()? else { return None };
    let labels: Vec<_> = name.rsplit('.').take(2).collect();
    (labels[0] != "localhost").then_some(labels)
}
