//! Reads an HTTP Archive, as Chrome, Firefox and Playwright write it. An error never quotes its text.

use std::collections::BTreeSet;

use jiff::Timestamp;
use regex::{Captures, Regex};
use serde_json::Value;
use url::Url;

use super::body::{self, Body};

pub(super) struct Recording {
    /// In the order of their starts.
    pub(super) exchanges: Vec<Exchange>,
    /// Whether it is Chrome's default export, which lacks cookies and `Authorization`.
    pub(super) is_sanitised: bool,
}

pub(super) struct Exchange {
    pub(super) start: Option<Timestamp>,
    /// The browser's word for the purpose, such as `document` or `image`.
    pub(super) purpose: String,
    pub(super) method: String,
    pub(super) url: Url,
    pub(super) headers: Headers,
    pub(super) body: Body,
    /// `None` if the browser gave up.
    pub(super) status: Option<u16>,
    pub(super) response_headers: Headers,
    pub(super) response_type: String,
    /// `None` if the browser did not keep it.
    pub(super) response_text: Option<String>,
    /// The time for which the browser had been repeating this read.
    pub(super) polled_s: i64,
    /// The field that changed meanwhile, with its last state.
    pub(super) awaited: Option<(String, String)>,
    /// The other statuses that it got meanwhile, such as 202.
    pub(super) pending: BTreeSet<u16>,
}

impl Exchange {
    /// The status for the script, which has no cache.
    pub(super) fn expected_status(&self) -> Option<u16> {
        if self.status == Some(304) { Some(200) } else { self.status }
    }

    /// Whether the browser repeated this read until its response changed.
    pub(super) fn is_poll(&self) -> bool {
        let awaits_status =
            !self.pending.is_empty() && self.status.is_none_or(|status| status < 500);
        self.method == "GET" && (self.awaited.is_some() || awaits_status)
    }

    pub(super) fn is_write(&self) -> bool {
        !matches!(&*self.method, "GET" | "HEAD" | "OPTIONS")
    }

    pub(super) fn is_redirect(&self) -> bool {
        matches!(self.status, Some(301..=303 | 307 | 308))
    }

    /// Chrome forgets the bodies of responses when it leaves their page.
    pub(super) fn has_lost_response(&self) -> bool {
        self.response_text.is_none()
            && matches!(self.status, Some(200..=202))
            && (self.is_page() || self.response_type.contains("json"))
    }

    pub(super) fn is_page(&self) -> bool {
        self.response_type.contains("html") && !self.is_redirect()
    }
}

pub(super) struct Headers(pub(super) Vec<(String, String)>);

impl Headers {
    fn of(message: &Value) -> Self {
        let all = message["headers"].as_array().into_iter().flatten();
        Self(
            all.filter_map(|header| {
                Some((header["name"].as_str()?.into(), header["value"].as_str()?.into()))
            })
            .collect(),
        )
    }

    pub(super) fn all(&self, name: &'static str) -> impl Iterator<Item = &str> {
        self.0
            .iter()
            .filter(move |(own, _)| own.eq_ignore_ascii_case(name))
            .map(|(_, value)| value.as_str())
    }

    pub(super) fn get(&self, name: &'static str) -> Option<&str> {
        self.all(name).next()
    }
}

pub(super) fn parse(text: &str) -> Result<Recording, String> {
    let file: Value = serde_json::from_str(&without_lone_surrogates(text))
        .map_err(|error| format!("the recording is damaged, so export it again: {error}"))?;
    let entries = file["log"]["entries"]
        .as_array()
        .ok_or("expected a HAR file, with a list at `log.entries`")?;
    let mut exchanges = Vec::new();
    for (index, entry) in entries.iter().enumerate() {
        exchanges.extend(exchange(entry).map_err(|error| format!("log.entries[{index}].{error}"))?);
    }
    if exchanges.iter().all(|exchange| exchange.start.is_some()) {
        exchanges.sort_by_key(|exchange| exchange.start);
    }
    let has_login = |exchange: &Exchange| {
        exchange.headers.get("cookie").or(exchange.headers.get("authorization")).is_some()
    };
    let is_sanitised =
        file["log"]["creator"]["name"] == "WebInspector" && !exchanges.iter().any(has_login);
    Ok(Recording { exchanges, is_sanitised })
}

/// JavaScript's strings may have half a character, as at the end of a body that was cut. Rust's may not.
fn without_lone_surrogates(json: &str) -> std::borrow::Cow<'_, str> {
    let escape = Regex::new(
        r"(?i-u)\\\\|\\ud[89ab][0-9a-f]{2}\\ud[c-f][0-9a-f]{2}|(\\ud[89a-f][0-9a-f]{2})",
    )
    .expect("the pattern is a valid constant");
    escape.replace_all(json, |found: &Captures<'_>| {
        if found.get(1).is_some() { r"\ufffd".to_owned() } else { found[0].to_owned() }
    })
}

/// Returns `None` for a URL such as `data:`, which reaches no server.
fn exchange(entry: &Value) -> Result<Option<Exchange>, &'static str> {
    let request = &entry["request"];
    let response = &entry["response"];
    if request["url"] == "" {
        return Ok(None);
    }
    let url = request["url"].as_str().and_then(|url| Url::parse(url).ok());
    let mut url = url.ok_or("request.url: expected an absolute URL")?;
    if !matches!(url.scheme(), "http" | "https" | "ws" | "wss") {
        return Ok(None);
    }
    url.set_fragment(None);
    // jQuery defeats caches with the time.
    if let Some(query) = url.query() {
        let kept =
            query.split('&').filter(|pair| !pair.starts_with("_=")).collect::<Vec<_>>().join("&");
        url.set_query(Some(&*kept).filter(|kept| !kept.is_empty()));
    }
    let is_method =
        |word: &&str| !word.is_empty() && word.bytes().all(|byte| byte.is_ascii_alphabetic());
    let method = request["method"]
        .as_str()
        .filter(is_method)
        .ok_or("request.method: expected a word such as POST")?;
    let status = response["status"].as_i64().ok_or("response.status: expected a number")?;
    let content = &response["content"];
    if content["_file"].is_string() || request["postData"]["_file"].is_string() {
        return Err(
            "response.content: it is in another file; record with Playwright's `content: \"embed\"`",
        );
    }
    let headers = Headers::of(request);
    let response_headers = Headers::of(response);
    let response_type = response_headers.get("content-type").or(content["mimeType"].as_str());
    let response_text = match content["text"].as_str() {
        None | Some("") => None,
        Some(text) if content["encoding"] == "base64" => {
            // Firefox cuts a long body at any place.
            let bytes = data_encoding::BASE64_MIME.decode(text.as_bytes()).ok();
            bytes.map(|bytes| String::from_utf8_lossy(&bytes).into())
        }
        Some(text) => Some(text.into()),
    };
    Ok(Some(Exchange {
        start: entry["startedDateTime"].as_str().and_then(|time| time.parse().ok()),
        purpose: entry["_resourceType"]
            .as_str()
            .or(headers.get("sec-fetch-dest"))
            .unwrap_or_default()
            .into(),
        method: method.to_ascii_uppercase(),
        url,
        body: body::read(request, headers.get("content-type"), headers.get("content-length")),
        headers,
        status: u16::try_from(status).ok().filter(|status| *status != 0),
        response_type: response_type.unwrap_or_default().to_ascii_lowercase(),
        response_headers,
        response_text,
        polled_s: 0,
        awaited: None,
        pending: BTreeSet::new(),
    }))
}
