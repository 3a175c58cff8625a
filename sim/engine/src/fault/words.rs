//! Parsing of faults and triggers as reports print them.
//!
//! There is no second grammar. Each form is the `Display` text of a sample whose fields hold
//! placeholders, so a change of wording changes the parser too. The samples in `cli/tests/released`
//! keep every released wording readable.

use std::fmt::Display;
use std::ops::Range;

use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::{Value, json};

use super::{
    Cut, DiskFault, ExecutionUnit, FOR_EVER_US, Fault, GoneFault, Outage, OutageKind, ProxyFault,
    ProxyFaultKind, Successor, Trigger,
};

/// The placeholders of a sample's numbers. They differ within each sample.
const TIME_US: u64 = 901_000_000;
const OTHER_TIME_US: u64 = 902_000_000;
const OFFSET_US: i64 = 903;
const COUNT: u16 = 904;

/// Parses a fault. Without its final `for TIME`, it lasts until everything heals.
pub fn fault(text: &str) -> Option<Fault> {
    let samples = fault_samples();
    let mut fault =
        parse(&samples, text).or_else(|| parse(&samples, &format!("{text} for ever")))?;
    // A handwritten plan has no format, so its words keep their meaning.
    if let Fault::Proxy(proxy) = &mut fault
        && let ProxyFaultKind::Race(rival) = proxy.kind
    {
        proxy.kind = ProxyFaultKind::race_in_format_2(rival);
    }
    Some(fault)
}

/// Parses a trigger. Without its count, an event or failpoint means the first occurrence.
pub fn trigger(text: &str) -> Option<Trigger> {
    let samples = trigger_samples();
    let first =
        [text.replacen(" of ", " 1 of ", 1), format!("{text} 1"), format!("{text}, time 1")];
    parse(&samples, text).or_else(|| first.iter().find_map(|text| parse(&samples, text)))
}

/// Returns every form of a fault, such as `freeze HOST for TIME`.
pub fn fault_forms() -> Vec<String> {
    let form = |sample: &Fault| {
        let times = ["901 s", "902 s", "903 us"].iter();
        let text = times.fold(sample.to_string(), |text, time| text.replace(time, "TIME"));
        text.replace(&COUNT.to_string(), "N")
    };
    fault_samples().iter().map(form).collect()
}

/// Returns a fault for each wording. Where two have the same words, the first one is parsed.
pub fn fault_samples() -> Vec<Fault> {
    let mut samples = process_samples();
    samples.extend(network_samples());
    samples.extend(disk_samples().into_iter().map(Fault::Disk));
    samples
}

fn process_samples() -> Vec<Fault> {
    let (host, point) = (|| "HOST".to_owned(), || "POINT".to_owned());
    let (for_us, by_us) = (TIME_US, OTHER_TIME_US);
    let mut samples = vec![
        Fault::Freeze { host: host(), for_us },
        Fault::Suspend { host: host(), for_us },
        Fault::Throttle { host: host(), by_us, for_us },
        Fault::Stall { host: host(), point: point(), for_us },
        Fault::CrashLoop { host: host(), times: COUNT.into(), down_us: for_us, up_us: by_us },
        Fault::ClockStep { host: host(), by_us: OFFSET_US },
        Fault::ClockDrift { host: host(), ppm: COUNT.into(), for_us },
        Fault::ShortWrites { host: host(), for_us },
        Fault::DnsFailure { host: host(), for_us },
        Fault::DnsDelay { host: host(), extra_us: by_us, for_us },
        Fault::Gone(GoneFault::Crash { host: host() }),
        Fault::Gone(GoneFault::Freeze { host: host() }),
        Fault::Gone(GoneFault::CutOff { host: host() }),
        Fault::Gone(GoneFault::Stall { host: host(), point: point() }),
    ];
    for restart_after_us in [TIME_US, FOR_EVER_US] {
        samples.push(Fault::Crash { host: host(), restart_after_us });
        samples.push(Fault::Kill { host: host(), restart_after_us });
        for grace_us in [OTHER_TIME_US, FOR_EVER_US] {
            samples.push(Fault::Terminate { host: host(), grace_us, restart_after_us });
            samples.push(Fault::Upgrade { host: host(), grace_us, restart_after_us });
            samples.push(Fault::Rollback { host: host(), grace_us, restart_after_us });
        }
    }
    for unit in [ExecutionUnit::Thread, ExecutionUnit::Process] {
        let freeze = |nth| Fault::FreezeOne { host: host(), unit, nth, for_us };
        samples.extend([None, Some(COUNT.into())].map(freeze));
    }
    samples
}

fn network_samples() -> Vec<Fault> {
    let (from, to, kind) = (|| "FROM".to_owned(), || "TO".to_owned(), || "KIND".to_owned());
    let (for_us, extra_us, percent) = (TIME_US, OTHER_TIME_US, COUNT.into());
    let mut samples = vec![
        Fault::Partition { a: vec!["HOSTS".into()], b: vec!["OTHERS".into()], for_us },
        Fault::PartitionGroups { groups: vec![vec!["GROUPS".into()]], for_us },
        Fault::LoseRequest { from: from(), to: to() },
        Fault::LoseResponse { from: to(), to: from() },
        Fault::Delay { from: from(), to: to(), extra_us, for_us },
        Fault::Late { from: from(), to: to(), extra_us },
        Fault::Reset { a: from(), b: to() },
        Fault::SlowLink { from: from(), to: to(), bytes_per_s: COUNT.into(), for_us },
        Fault::ShortReads { from: from(), to: to(), extra_us, for_us },
        Fault::LoseDatagrams { from: from(), to: to(), percent, for_us },
        Fault::DuplicateDatagrams { from: from(), to: to(), percent, for_us },
        Fault::ReorderDatagrams { from: from(), to: to(), percent, extra_us, for_us },
        Fault::LoseMessage { from: from(), to: to(), kind: kind(), times: COUNT.into() },
        Fault::Redeliver { from: from(), to: to(), kind: kind(), after_us: for_us },
        ProxyFault::new(from(), to(), ProxyFaultKind::HttpErrorBefore(COUNT)).into(),
        ProxyFault::new(to(), from(), ProxyFaultKind::HttpErrorAfter(COUNT)).into(),
        ProxyFault::new(from(), to(), ProxyFaultKind::DuplicateRequest).into(),
        ProxyFault::new(from(), to(), ProxyFaultKind::ForgetConnection).into(),
        ProxyFault::new(to(), from(), ProxyFaultKind::CutResponse).into(),
        ProxyFault::new(to(), from(), ProxyFaultKind::EndStream(COUNT)).into(),
    ];
    let of_stores_and_timing = [
        ProxyFaultKind::SqlDeadlock,
        ProxyFaultKind::SqlSerializationFailure,
        ProxyFaultKind::SqlShutdown,
        ProxyFaultKind::SqlLockTimeout,
        ProxyFaultKind::RedisLoading,
        ProxyFaultKind::RedisReadOnly,
        ProxyFaultKind::ConcurrentRequest,
        ProxyFaultKind::RetryRequest,
        ProxyFaultKind::QuietPeriod(COUNT),
        ProxyFaultKind::ReplicaLag(COUNT),
        ProxyFaultKind::Race(COUNT),
        ProxyFaultKind::RaceWithRead(COUNT),
        ProxyFaultKind::RaceWithJob(COUNT),
        ProxyFaultKind::SavedError,
        ProxyFaultKind::HoldRequest(for_us),
        ProxyFaultKind::Takeover(Successor::Working),
        ProxyFaultKind::Takeover(Successor::Finished),
    ];
    samples
        .extend(of_stores_and_timing.map(|kind| Fault::from(ProxyFault::new(from(), to(), kind))));
    for kind in OutageKind::ALL {
        let outage = ProxyFaultKind::Outage(Outage::new(*kind, COUNT, for_us));
        samples.push(ProxyFault::new(from(), to(), outage).into());
    }
    let one_way = |cut| Fault::PartitionOneWay { from: from(), to: to(), for_us, cut };
    samples.extend([Cut::Ahead, Cut::Whole, Cut::Held].map(one_way));
    samples
}

fn disk_samples() -> Vec<DiskFault> {
    let host = || "HOST".to_owned();
    let (for_us, by_us, restart_after_us) = (TIME_US, OTHER_TIME_US, TIME_US);
    let mut samples = vec![
        DiskFault::Tear { host: host(), kept_bytes: COUNT.into(), restart_after_us },
        DiskFault::Fail { host: host(), for_us },
        DiskFault::Slow { host: host(), by_us, for_us },
        DiskFault::Fill { host: host(), free_bytes: COUNT.into(), for_us },
        DiskFault::Restore { host: host(), age_us: by_us, restart_after_us },
        DiskFault::FailSync { host: host(), for_us },
        DiskFault::FailMetadata { host: host(), no_space: true, for_us },
        DiskFault::FailMetadata { host: host(), no_space: false, for_us },
        DiskFault::Latency { host: host(), by_us, for_us },
    ];
    let power_loss = |survivors| DiskFault::PowerLoss { host: host(), survivors, restart_after_us };
    samples.extend([0, 1, COUNT.into()].map(power_loss));
    samples
}

/// Returns a trigger for each wording.
pub fn trigger_samples() -> Vec<Trigger> {
    let nth = COUNT.into();
    vec![
        Trigger::At { at_us: TIME_US },
        Trigger::After { at_us: Some(TIME_US) },
        Trigger::After { at_us: None },
        Trigger::Point { host: "HOST".into(), name: "POINT".into(), nth },
        Trigger::BeforePacket { from: "FROM".into(), to: "TO".into(), nth },
        Trigger::Event { kind: "KIND".into(), nth, host: Some("HOST".into()) },
        Trigger::Event { kind: "KIND".into(), nth, host: None },
    ]
}

/// A part of a form.
enum Part<'a> {
    Word(&'a str),
    /// A placeholder, and the parser of the text that replaces it.
    Field(Value, fn(&str) -> Option<Value>),
}

fn parse<T: Display + Serialize + DeserializeOwned>(samples: &[T], text: &str) -> Option<T> {
    let given = tokens(text);
    samples.iter().find_map(|sample| {
        let fields = read(&parts(&sample.to_string()), text, &given)?;
        let mut data = json!(sample);
        fill(&mut data, &fields);
        serde_json::from_value(data).ok()
    })
}

fn parts(form: &str) -> Vec<Part<'_>> {
    let mut words = tokens(form).into_iter().map(|token| &form[token]);
    let mut parts = Vec::new();
    while let Some(word) = words.next() {
        parts.push(match word {
            "HOST" | "FROM" | "TO" => Part::Field(json!(word), |text| Some(host(text)?.into())),
            "HOSTS" | "OTHERS" => Part::Field(json!([word]), hosts),
            "GROUPS" => Part::Field(json!([[word]]), groups),
            "POINT" | "KIND" => Part::Field(json!(word), |text| Some(text.into())),
            _ => match word.parse::<i64>() {
                Ok(count) if count == i64::from(COUNT) => Part::Field(json!(count), number),
                Ok(OFFSET_US) => {
                    words.next();
                    Part::Field(json!(OFFSET_US), offset)
                }
                Ok(seconds) => {
                    words.next();
                    Part::Field(json!(seconds * 1_000_000), |text| Some(duration_us(text)?.into()))
                }
                Err(_) => Part::Word(word),
            },
        });
    }
    parts
}

/// Splits text into words, punctuation and arrows.
fn tokens(text: &str) -> Vec<Range<usize>> {
    const MARKS: [&str; 7] = ["<->", "->", ",", "|", "(", ")", "%"];
    let mark = |at: usize| MARKS.iter().find(|mark| text[at..].starts_with(**mark));
    let (mut tokens, mut is_in_word) = (Vec::<Range<usize>>::new(), false);
    for (at, character) in text.char_indices() {
        let end = at + character.len_utf8();
        match (tokens.last_mut(), mark(at)) {
            (Some(last), _) if at < last.end => continue,
            (_, Some(mark)) => tokens.push(at..at + mark.len()),
            _ if character.is_whitespace() => {}
            (Some(last), None) if is_in_word => last.end = end,
            _ => tokens.push(at..end),
        }
        is_in_word = mark(at).is_none() && !character.is_whitespace();
    }
    tokens
}

/// Matches all of `given`, and returns each placeholder with its value. A form's commas are optional.
fn read(parts: &[Part<'_>], text: &str, given: &[Range<usize>]) -> Option<Vec<(Value, Value)>> {
    let Some((part, rest)) = parts.split_first() else { return given.is_empty().then(Vec::new) };
    let first = given.first()?;
    match part {
        Part::Word(word) if word.eq_ignore_ascii_case(&text[first.clone()]) => {
            read(rest, text, &given[1..])
        }
        Part::Word(word) => (*word == ",").then(|| read(rest, text, given))?,
        Part::Field(placeholder, parse) => (1..=given.len()).find_map(|length| {
            let value = parse(&text[first.start..given[length - 1].end])?;
            let mut fields = read(rest, text, &given[length..])?;
            fields.push((placeholder.clone(), value));
            Some(fields)
        }),
    }
}

fn fill(data: &mut Value, fields: &[(Value, Value)]) {
    match (fields.iter().find(|(placeholder, _)| placeholder == data), data) {
        (Some((_, value)), data) => *data = value.clone(),
        (None, Value::Object(inner)) => inner.values_mut().for_each(|data| fill(data, fields)),
        _ => {}
    }
}

fn host(text: &str) -> Option<&str> {
    let is_word = tokens(text).len() == 1 && text.contains(char::is_alphanumeric);
    is_word.then(|| text.trim())
}

fn hosts(text: &str) -> Option<Value> {
    text.split(',').map(host).collect::<Option<Vec<_>>>().map(Value::from)
}

/// A single group would separate nothing.
fn groups(text: &str) -> Option<Value> {
    let groups: Vec<_> = text.split('|').map(hosts).collect::<Option<_>>()?;
    (groups.len() > 1).then(|| groups.into())
}

fn number(text: &str) -> Option<Value> {
    text.parse::<u64>().map(Value::from).or_else(|_| text.parse::<i64>().map(Value::from)).ok()
}

fn offset(text: &str) -> Option<Value> {
    let us = i64::try_from(duration_us(text.strip_prefix(['+', '-']).unwrap_or(text))?).ok()?;
    Some(if text.starts_with('-') { -us } else { us }.into())
}

/// Parses `31s`, `1.500 ms`, `1h30m` or `ever`.
fn duration_us(text: &str) -> Option<u64> {
    if text == "ever" {
        return Some(FOR_EVER_US);
    }
    let (mut rest, mut total_us) = (text, None::<u64>);
    while !rest.is_empty() {
        let (amount, after) = rest.split_at(rest.find(|c: char| !c.is_ascii_digit() && c != '.')?);
        let after = after.trim_start();
        let (unit, after) =
            after.split_at(after.find(|c: char| !c.is_alphabetic()).unwrap_or(after.len()));
        let unit_us: u64 = match unit {
            "us" | "µs" => 1,
            "ms" => 1_000,
            "s" => 1_000_000,
            "m" | "min" => 60_000_000,
            "h" => 3_600_000_000,
            _ => return None,
        };
        let (whole, fraction) = amount.split_once('.').unwrap_or((amount, ""));
        let scale = 10_u128.checked_pow(fraction.len().try_into().ok()?)?;
        let scaled =
            [whole, fraction].concat().parse::<u128>().ok()?.checked_mul(unit_us.into())?;
        let us = u64::try_from(scaled / scale).ok().filter(|_| scaled.is_multiple_of(scale))?;
        (rest, total_us) = (after.trim_start(), Some(total_us.unwrap_or(0).checked_add(us)?));
    }
    total_us.filter(|us| *us <= FOR_EVER_US)
}
