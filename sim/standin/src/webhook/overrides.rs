//! The retries that an endpoint asks of Twilio in the fragment of its URL, as in `#rc=3&rp=ct,5xx`.

use super::style::Miss;
use crate::words::is_among;

/// Twilio's limit.
const RETRIES_MAX: usize = 5;

#[derive(Clone, Debug)]
pub(super) struct Overrides {
    retry_count: usize,
    /// The kinds of failure that are retried.
    policies: Vec<String>,
    /// The keys that are not emulated, or whose values Twilio does not define.
    pub(super) ignored: Vec<String>,
}

impl Overrides {
    pub(super) fn parse(fragment: &str) -> Self {
        let mut overrides =
            Self { retry_count: 1, policies: vec!["ct".into()], ignored: Vec::new() };
        for (key, value) in form_urlencoded::parse(fragment.as_bytes()) {
            match (&*key, value.parse()) {
                ("rc", Ok(count @ ..=RETRIES_MAX)) => overrides.retry_count = count,
                ("rp", _)
                    if value.split(',').all(|policy| is_among(policy, "4xx 5xx ct rt all")) =>
                {
                    overrides.policies = value.split(',').map(Into::into).collect();
                }
                _ => overrides.ignored.push(key.into()),
            }
        }
        overrides
    }

    /// Whether another attempt follows these misses.
    pub(super) fn retries(&self, misses: &[Miss]) -> bool {
        let needed = match misses.last() {
            Some(Miss::Unreachable) => "ct",
            Some(Miss::Dropped | Miss::TimedOut) => "rt",
            Some(Miss::Status(400..500)) => "4xx",
            Some(Miss::Status(500..)) => "5xx",
            Some(Miss::Status(_)) | None => return false,
        };
        misses.len() <= self.retry_count
            && self.policies.iter().any(|policy| policy == needed || policy == "all")
    }
}
