//! Planned faults in the words of reports: the inverse of [`Labels::describe`](super::Labels::describe).

use holdover_events::text::is_layout;

use super::listed::EVENT;
use crate::fault::{Fault, PlannedFault, Trigger, words};

/// Parsing tries every split of the text.
const BYTES_MAX: usize = 1_000;

/// The words before a label, whether they mean the response, and whether they mean a later packet.
const POSITIONS: [(&str, bool, bool); 6] = [
    ("before the response to ", true, false),
    ("during the response to ", true, true),
    ("before ", false, false),
    ("at ", false, false),
    ("after ", true, false),
    ("during ", false, true),
];

/// A fault as a user wrote it.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct WrittenFault {
    pub(crate) fault: Fault,
    pub(crate) when: When,
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) enum When {
    Trigger(Trigger),
    Site(WrittenSite),
}

/// A site, whose hosts may have to be inferred.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct WrittenSite {
    pub(super) label: String,
    pub(super) is_response: bool,
    pub(super) is_continuation: bool,
    /// The sender and receiver of the packet.
    pub(super) link: Option<(String, String)>,
    /// The host of an event, a sync or a failpoint.
    pub(super) host: Option<String>,
    pub(super) occurrence: u64,
    /// The packet's number in the run of a report.
    pub(super) packet: Option<u64>,
}

/// Restores the bidirectional controls that a report has escaped.
fn with_layout(text: &str) -> String {
    let codes = text.split(r"\u{").skip(1).filter_map(|rest| Some(rest.split_once('}')?.0));
    let escaped = codes.filter_map(|code| char::from_u32(u32::from_str_radix(code, 16).ok()?));
    escaped.filter(|letter| is_layout(*letter)).fold(text.into(), |text: String, control| {
        text.replace(&control.escape_default().to_string(), &control.to_string())
    })
}

impl WrittenFault {
    /// Parses a line of a report. The error says what is accepted.
    pub(crate) fn parse(text: &str) -> Result<Self, String> {
        if text.len() > BYTES_MAX {
            return Err(format!("a fault may have at most {BYTES_MAX} bytes"));
        }
        // A report may have wrapped the line.
        let text = with_layout(&text.split_whitespace().collect::<Vec<_>>().join(" "));
        // A saved plan has the same line as a comment.
        let text = text.strip_prefix("# ").unwrap_or(&text);
        let text = text.strip_prefix("fault: ").unwrap_or(text);
        let splits = |at: &'static str| {
            text.match_indices(at).map(move |(end, _)| (&text[..end], &text[end + at.len()..]))
        };
        let trigger_first = splits(": ").map(|(when, fault)| (fault, when));
        let parsed = trigger_first.chain(splits(" ")).find_map(|(fault, when)| {
            let when = When::parse(when)?;
            Some(Self { fault: words::fault(fault)?, when })
        });
        parsed.ok_or_else(|| advice(text))
    }

    /// Parses a fault for a plan. The plan cannot run until it is completed.
    pub(crate) fn unresolved(text: &str) -> Result<PlannedFault, String> {
        let trigger = Trigger::Written { words: text.into() };
        Ok(PlannedFault { trigger, fault: Self::parse(text)?.fault })
    }

    /// The fault of a plan, which may be [unresolved](Self::unresolved).
    pub(crate) fn of(PlannedFault { trigger, fault }: &PlannedFault) -> Self {
        if let Trigger::Written { words } = trigger
            && let Ok(Self { when, .. }) = Self::parse(words)
        {
            return Self { fault: fault.clone(), when };
        }
        Self { fault: fault.clone(), when: When::Trigger(trigger.clone()) }
    }
}

impl When {
    fn parse(text: &str) -> Option<Self> {
        let (rest, is_response, is_continuation) =
            POSITIONS.iter().find_map(|(start, is_response, is_continuation)| {
                Some((text.strip_prefix(start)?, *is_response, *is_continuation))
            })?;
        // An event's name may be any text, so a trigger would take these hosts for a part of it.
        let is_listed_event = rest.starts_with(EVENT) && rest.ends_with(')');
        if !is_listed_event && let Some(trigger) = words::trigger(text) {
            return Some(Self::Trigger(trigger));
        }
        let site = WrittenSite {
            label: String::new(),
            is_response,
            is_continuation,
            link: None,
            host: None,
            occurrence: 1,
            packet: None,
        };
        let suffix = rest.strip_suffix(')').and_then(|rest| rest.rsplit_once(" ("));
        let (label, site) = suffix
            .and_then(|(label, suffix)| Some((label, site.clone().with_suffix(suffix)?)))
            .unwrap_or((rest, site));
        let label =
            label.strip_prefix('`').and_then(|rest| rest.strip_suffix('`')).unwrap_or(label);
        // A time without its unit is not a request.
        let is_label = !label.chars().all(|c| c.is_ascii_digit() || c == '.');
        is_label.then(|| Self::Site(WrittenSite { label: label.into(), ..site }))
    }
}

impl WrittenSite {
    /// Reads `packet 17 worker-1 -> db` or `occurrence 2 worker-1 -> db`. Either half may be missing.
    fn with_suffix(mut self, suffix: &str) -> Option<Self> {
        let suffix = suffix.replace("->", " -> ");
        let words: Vec<_> = suffix.split_whitespace().collect();
        let link = match words[..] {
            ["packet", nth, ref link @ ..] if nth != "->" => {
                self.packet = Some(nth.parse().ok()?);
                link
            }
            ["occurrence", nth, ref link @ ..] if nth != "->" => {
                self.occurrence = nth.parse().ok()?;
                link
            }
            ref link => link,
        };
        // A single word without a count may be the end of a label, which only a run can show.
        let has_count = link.len() < words.len();
        self.link = match *link {
            [from, "->", to] => Some((from.into(), to.into())),
            [] => None,
            [host] if has_count => {
                self.host = Some(host.into());
                None
            }
            _ => return None,
        };
        Some(self)
    }
}

/// Says which half of `text` is not understood, and what it may be.
fn advice(text: &str) -> String {
    let has_position =
        text.match_indices(' ').any(|(at, _)| When::parse(&text[at + 1..]).is_some());
    if words::fault(text).is_some() || !has_position && starts_with_fault(text) {
        return "expected the moment after the fault, such as `before UPDATE jobs`, `after COMMIT`, \
                `at 3s`, `at event NAME` or `at point NAME of HOST`"
            .into();
    }
    let forms = words::fault_forms();
    let verb = |form: &str| form.split(' ').next().unwrap_or_default().to_lowercase();
    let similarity = |form: &String| strsim::jaro_winkler(&verb(form), &verb(text));
    let best = forms.iter().map(similarity).fold(0.8, f64::max);
    let mut similar: Vec<_> = forms.iter().filter(|form| similarity(form) >= best).collect();
    if similar.is_empty() {
        let mut verbs = std::collections::BTreeSet::new();
        similar = forms.iter().filter(|form| verbs.insert(verb(form))).collect();
    }
    let similar: Vec<_> = similar.iter().map(|form| format!("`{form}`")).collect();
    format!(
        "unknown fault; expected {}, and then a moment such as `before UPDATE jobs` or `at 3s`. A TIME \
         needs a unit",
        similar.join(" or ")
    )
}

/// Whether `text` is a fault followed by the first word of a moment.
fn starts_with_fault(text: &str) -> bool {
    [" at", " before", " after", " during"]
        .iter()
        .any(|word| text.rsplit_once(word).is_some_and(|(fault, _)| words::fault(fault).is_some()))
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use rand_core::Rng;
    use serde::{Serialize, de::DeserializeOwned};
    use serde_json::{Value, json};

    use super::*;
    use crate::fault::{FOR_EVER_US, FaultKind};
    use crate::random::Seed;
    use crate::wire::{Labels, Site};

    const HOSTS: [&str; 5] = ["db", "worker-1", "api.example.com", "thread", "x_2"];

    fn pick<T: Clone>(random: &mut impl Rng, among: &[T]) -> T {
        among[random.next_u32() as usize % among.len()].clone()
    }

    /// Gives each field of a sample a random value, chosen by the field's name.
    fn varied<T: Serialize + DeserializeOwned>(sample: &T, random: &mut impl Rng) -> T {
        fn vary(name: &str, data: &mut Value, random: &mut impl Rng) {
            let small = u64::from(random.next_u32() % 3_000);
            let time_us = small * pick(random, &[1, 7, 1_000, 1_000_000]);
            let mut hosts = || json!(HOSTS[..pick(random, &[1, 2, 5])]);
            *data = match (name, &mut *data) {
                (_, Value::Object(fields)) => {
                    return fields.iter_mut().for_each(|(name, data)| vary(name, data, random));
                }
                // Two groups have the words and the effect of a plain partition.
                ("groups", _) => json!([hosts(), hosts(), hosts()]),
                (_, Value::Array(_)) => hosts(),
                ("host" | "from" | "to" | "a" | "b", _) => json!(pick(random, &HOSTS)),
                ("kind", data) if *data != "KIND" => return,
                ("kind" | "point" | "name", _) => json!(pick(random, &["paid", "a (b), c: d"])),
                ("times", data) if *data == 1 => return,
                ("by_us", data) if *data == 903 => json!(time_us.cast_signed() - 1_500),
                ("ppm", _) => json!(small.cast_signed() - 1_500),
                (_, data) if *data == FOR_EVER_US || !data.is_number() => return,
                _ if name.ends_with("_us") => json!(time_us),
                _ => json!(small),
            };
        }
        let mut data = json!(sample);
        vary("", &mut data, random);
        serde_json::from_value(data).unwrap()
    }

    #[test]
    fn every_fault_and_trigger_survives_its_description() {
        let (faults, random) = (words::fault_samples(), &mut Seed(1).stream("faults"));
        let kinds: BTreeSet<_> = faults.iter().map(Fault::kind).collect();
        assert_eq!(kinds, FaultKind::ALL.iter().copied().collect());
        for sample in faults.iter().cycle().take(20 * faults.len()) {
            let fault = varied(sample, random);
            let trigger = varied(&pick(random, &words::trigger_samples()), random);
            let site = Site {
                from: pick(random, &HOSTS).into(),
                to: pick(random, &HOSTS).into(),
                request: pick(random, &["COMMIT", "BEGIN; UPDATE jobs", "POST /a/{id} (b)"]).into(),
                shape: None,
                is_response: pick(random, &[false, true]),
                is_continuation: pick(random, &[false, true]),
            };
            let written = WrittenSite {
                label: site.request.clone(),
                is_response: site.is_response,
                is_continuation: site.is_continuation,
                link: Some((site.from.clone(), site.to.clone())),
                host: None,
                occurrence: pick(random, &[1, 17]),
                packet: None,
            };
            let at_site = (site.trigger(written.occurrence), When::Site(written));
            for (trigger, when) in [(trigger.clone(), When::Trigger(trigger)), at_site] {
                let text =
                    Labels::default().describe(&PlannedFault { trigger, fault: fault.clone() });
                let expected = Ok(WrittenFault { fault: fault.clone(), when });
                assert_eq!(WrittenFault::parse(&format!("fault: {text}")), expected, "{text}");
                assert_eq!(WrittenFault::parse(&text.replace('`', "")), expected, "{text}");
            }
        }
    }

    #[test]
    fn short_forms_have_defaults() {
        for (short, long) in [
            ("freeze a for 1m30s at 1.5s", "at 1500 ms: freeze a for 90 s"),
            ("freeze a before GET", "freeze a for ever\n    before `GET` (occurrence 1)"),
            ("kill a restart after 1s at event paid", "at event paid 1: kill a, restart after 1 s"),
            ("kill a at event paid of a", "at event paid 1 of a: kill a"),
            ("crash a at point sync of a", "at point sync of a, time 1: crash a"),
            ("partition a,b|c for 2s at 0s", "at 0 ms: partition a, b | c for 2 s"),
            ("lose a request a->b at GET (a->b)", "lose a request a -> b at GET (a -> b)"),
        ] {
            assert_eq!(WrittenFault::parse(short).unwrap(), WrittenFault::parse(long).unwrap());
        }
    }

    #[test]
    fn an_error_says_what_is_accepted() {
        for (text, advice) in [
            ("kill a", "expected the moment"),
            ("kill a at 3", "expected the moment"),
            ("freeze a for 31 before GET", "`freeze HOST for TIME`"),
            ("freez a for 3s at 1s", "`freeze HOST for TIME`"),
            ("freeze a for 99999999999999999999h at 1s", "unknown fault"),
            ("freeze a for 0.5us at 1s", "unknown fault"),
            ("partition a for 1s at 1s", "`partition HOSTS | OTHERS for TIME`"),
            ("é -> ) %", "`kill HOST, restart after TIME`"),
            ("", "unknown fault"),
        ] {
            let error = WrittenFault::parse(text).unwrap_err();
            assert!(error.contains(advice), "{text}: {error}");
        }
    }
}
