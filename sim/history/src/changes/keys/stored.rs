//! The value of one key of Redis, and the commands that change it.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::ops::{Bound, Range, RangeBounds as _};
use std::str::FromStr;

use bytes::Bytes;

use crate::state::Content;

#[derive(Clone)]
pub(super) enum Stored {
    String(Bytes),
    Hash(BTreeMap<Bytes, Bytes>),
    List(VecDeque<Bytes>),
    Set(BTreeSet<Bytes>),
    Scores(BTreeMap<Bytes, f64>),
    /// The fields of each entry, by its id.
    Stream(BTreeMap<(u64, u64), Vec<[Bytes; 2]>>),
    Unknown,
}

impl Stored {
    /// The value of a new key. The first letter of a command shows its type.
    pub(super) fn empty_for(verb: &str) -> Self {
        match verb.chars().next() {
            Some('H') => Self::Hash(BTreeMap::new()),
            Some('L' | 'R') => Self::List(VecDeque::new()),
            Some('S') => Self::Set(BTreeSet::new()),
            Some('X') => Self::Stream(BTreeMap::new()),
            Some('Z') => Self::Scores(BTreeMap::new()),
            _ => Self::String(Bytes::new()),
        }
    }

    /// Applies a command, whose `arguments` follow its key. `None` if it is not known.
    pub(super) fn change(&mut self, verb: &str, arguments: &[Bytes]) -> Option<()> {
        match self {
            Self::String(value) => change_string(value, verb, arguments),
            Self::Hash(fields) => change_hash(fields, verb, arguments),
            Self::List(items) => change_list(items, verb, arguments),
            Self::Set(members) => change_set(members, verb, arguments),
            Self::Scores(scores) => change_scores(scores, verb, arguments),
            Self::Stream(entries) => change_stream(entries, verb, arguments),
            Self::Unknown => None,
        }
    }

    /// `None` if it is unknown.
    pub(super) fn content(&self) -> Option<Content> {
        Some(match self {
            Self::String(value) => Content::String(value.clone()),
            Self::Hash(fields) => Content::Hash(
                fields.iter().map(|(field, value)| [field.clone(), value.clone()]).collect(),
            ),
            Self::List(members) => Content::Members(members.iter().cloned().collect()),
            Self::Set(members) => Content::Members(members.iter().cloned().collect()),
            Self::Scores(scores) => Content::Scores(
                scores.iter().map(|(name, score)| [name.clone(), text_of(score)]).collect(),
            ),
            Self::Stream(entries) => {
                Content::Entries(entries.values().flatten().cloned().collect())
            }
            Self::Unknown => return None,
        })
    }

    /// Whether Redis removes its key.
    pub(super) fn is_empty(&self) -> bool {
        match self {
            Self::Hash(fields) => fields.is_empty(),
            Self::List(members) => members.is_empty(),
            Self::Set(members) => members.is_empty(),
            Self::Scores(scores) => scores.is_empty(),
            Self::String(_) | Self::Stream(_) | Self::Unknown => false,
        }
    }
}

fn change_string(value: &mut Bytes, verb: &str, arguments: &[Bytes]) -> Option<()> {
    *value = match (verb, arguments) {
        ("APPEND", [end]) => [&value[..], end].concat().into(),
        ("INCR", []) => added(value, 1)?,
        ("DECR", []) => added(value, -1)?,
        ("INCRBY", [step]) => added(value, number(step)?)?,
        ("DECRBY", [step]) => added(value, number::<i64>(step)?.checked_neg()?)?,
        _ => return None,
    };
    Some(())
}

fn change_hash(fields: &mut BTreeMap<Bytes, Bytes>, verb: &str, arguments: &[Bytes]) -> Option<()> {
    match (verb, arguments) {
        ("HMSET" | "HSET" | "HSETNX", pairs) => {
            fields.extend(pairs.as_chunks::<2>().0.iter().cloned().map(<(_, _)>::from));
        }
        ("HDEL", names) => {
            for name in names {
                fields.remove(name);
            }
        }
        ("HINCRBY", [name, step]) => {
            let value = fields.entry(name.clone()).or_default();
            *value = added(value, number(step)?)?;
        }
        _ => return None,
    }
    Some(())
}

fn change_list(items: &mut VecDeque<Bytes>, verb: &str, arguments: &[Bytes]) -> Option<()> {
    match (verb, arguments) {
        ("LPUSH" | "LPUSHX", new) => {
            for item in new {
                items.push_front(item.clone());
            }
        }
        ("RPUSH" | "RPUSHX", new) => items.extend(new.iter().cloned()),
        ("LPOP", rest) => drop(items.drain(..count(rest)?.min(items.len()))),
        ("RPOP", rest) => items.truncate(items.len().saturating_sub(count(rest)?)),
        ("LSET", [index, item]) => {
            let place = ranks(index, index, items.len())?.next()?;
            items[place] = item.clone();
        }
        ("LTRIM", [first, last]) => {
            let kept = ranks(first, last, items.len())?;
            items.truncate(kept.end);
            items.drain(..kept.start);
        }
        ("LINSERT", [side, pivot, item]) => {
            let place = items.iter().position(|other| other == pivot)?;
            items.insert(place + usize::from(is(side, "AFTER")), item.clone());
        }
        ("LREM", [count, item]) => {
            let count = isize::try_from(number::<i64>(count)?).ok()?;
            let equal_count = items.iter().filter(|other| *other == item).count();
            let removed = match count {
                0 => 0..equal_count,
                1.. => 0..count.unsigned_abs(),
                _ => equal_count.saturating_sub(count.unsigned_abs())..equal_count,
            };
            let mut places = 0..;
            items.retain(|other| {
                other != item || places.next().is_none_or(|place| !removed.contains(&place))
            });
        }
        _ => return None,
    }
    Some(())
}

fn change_set(members: &mut BTreeSet<Bytes>, verb: &str, arguments: &[Bytes]) -> Option<()> {
    for member in arguments {
        match verb {
            "SADD" => members.insert(member.clone()),
            "SREM" => members.remove(member),
            _ => return None,
        };
    }
    Some(())
}

fn change_scores(scores: &mut BTreeMap<Bytes, f64>, verb: &str, arguments: &[Bytes]) -> Option<()> {
    let length = scores.len();
    match (verb, arguments) {
        ("ZADD", _) => add_scores(scores, arguments)?,
        ("ZINCRBY", [step, member]) => {
            *scores.entry(member.clone()).or_default() += number::<f64>(step)?;
        }
        ("ZREM", members) => {
            for member in members {
                scores.remove(member);
            }
        }
        ("ZPOPMIN", rest) => remove_ranks(scores, 0..count(rest)?.min(length)),
        ("ZPOPMAX", rest) => remove_ranks(scores, length.saturating_sub(count(rest)?)..length),
        ("ZREMRANGEBYRANK", [first, last]) => remove_ranks(scores, ranks(first, last, length)?),
        ("ZREMRANGEBYSCORE", [least, most]) => {
            let bound = |text: &Bytes| match text.strip_prefix(b"(") {
                Some(open) => number::<f64>(open).map(Bound::Excluded),
                None => number(text).map(Bound::Included),
            };
            let removed = (bound(least)?, bound(most)?);
            scores.retain(|_, score| !removed.contains(score));
        }
        _ => return None,
    }
    Some(())
}

fn remove_ranks(scores: &mut BTreeMap<Bytes, f64>, ranks: Range<usize>) {
    let mut order: Vec<_> = scores.clone().into_iter().collect();
    order.sort_by(|(_, one), (_, other)| one.total_cmp(other));
    for (member, _) in &order[ranks] {
        scores.remove(member);
    }
}

/// The conditions of `ZADD` apply to each member, so the file has some that have failed.
fn add_scores(scores: &mut BTreeMap<Bytes, f64>, arguments: &[Bytes]) -> Option<()> {
    let first = arguments.iter().position(|word| number::<f64>(word).is_some())?;
    let (options, pairs) = arguments.split_at(first);
    let has = |name| options.iter().any(|option| is(option, name));
    for [score, member] in pairs.as_chunks().0 {
        let old = scores.get(member).copied();
        let new = number::<f64>(score)? + old.filter(|_| has("INCR")).unwrap_or(0.0);
        let is_refused = match old {
            Some(old) => has("NX") || has("GT") && new <= old || has("LT") && new >= old,
            None => has("XX"),
        };
        if !is_refused {
            scores.insert(member.clone(), new);
        }
    }
    Some(())
}

fn change_stream(
    entries: &mut BTreeMap<(u64, u64), Vec<[Bytes; 2]>>,
    verb: &str,
    mut arguments: &[Bytes],
) -> Option<()> {
    if verb == "XDEL" {
        for id in arguments {
            entries.remove(&entry_id(id)?);
        }
        return Some(());
    }
    let (mut length_max, mut least_id) = (usize::MAX, (0, 0));
    while let [option, rest @ ..] = arguments {
        // The file has the exact result of an approximate limit.
        let values = if rest.first().is_some_and(|sign| is(sign, "=")) { &rest[1..] } else { rest };
        if is(option, "NOMKSTREAM") {
            arguments = rest;
            continue;
        } else if is(option, "MAXLEN") {
            length_max = number(values.first()?)?;
        } else if is(option, "MINID") {
            least_id = entry_id(values.first()?)?;
        } else if !is(option, "LIMIT") {
            break;
        }
        arguments = values.get(1..)?;
    }
    match (verb, arguments) {
        ("XADD", [id, fields @ ..]) => {
            entries.insert(entry_id(id)?, fields.as_chunks().0.to_vec());
        }
        ("XTRIM", []) => {}
        _ => return None,
    }
    while entries.len() > length_max || entries.keys().next().is_some_and(|id| *id < least_id) {
        entries.pop_first();
    }
    Some(())
}

fn entry_id(text: &[u8]) -> Option<(u64, u64)> {
    let text = str::from_utf8(text).ok()?;
    let (time, sequence) = text.split_once('-').unwrap_or((text, "0"));
    Some((time.parse().ok()?, sequence.parse().ok()?))
}

/// The places from one index to another, of which a negative one counts from the end.
fn ranks(first: &[u8], last: &[u8], length: usize) -> Option<Range<usize>> {
    let length = i64::try_from(length).ok()?;
    let place = |index: i64| if index < 0 { index + length } else { index };
    let end = place(number(last)?).saturating_add(1).clamp(0, length);
    let start = place(number(first)?).clamp(0, end);
    Some(start.try_into().ok()?..end.try_into().ok()?)
}

/// The optional count of a command that pops.
fn count(arguments: &[Bytes]) -> Option<usize> {
    arguments.first().map_or(Some(1), |count| number(count))
}

/// An empty value is a new one.
fn added(value: &[u8], step: i64) -> Option<Bytes> {
    let old: i64 = if value.is_empty() { 0 } else { number(value)? };
    Some(text_of(&old.checked_add(step)?))
}

fn text_of(number: &impl ToString) -> Bytes {
    number.to_string().into()
}

pub(super) fn number<T: FromStr>(text: &[u8]) -> Option<T> {
    str::from_utf8(text).ok()?.parse().ok()
}

pub(super) fn is(word: &[u8], name: &str) -> bool {
    word.eq_ignore_ascii_case(name.as_bytes())
}
