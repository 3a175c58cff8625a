//! The experiment in which holdover sends a client's id again with another payload, once for each route.
//!
//! It follows a fault-free run. The request is first sent unchanged, which shows the result that its id now has. Then one
//! field at a time is changed, because a server may compare only some. Last, each changed request is sent with a new id:
//! if the server refuses that too, it has objected to the value, and its first refusal shows nothing.

use bytes::Bytes;
use memchr::memmem;

use super::changed::is_wrong;
use super::links::{Answer, Links};
use super::request::{self, Basis, KeyedRequest, steady};
use super::{IdBreach, IdViolation};
use crate::operation::HostKind;
use crate::rules::Doubt;
use crate::state::read_back::Message;
use crate::text::group;

/// The most fields of one request that are changed.
const FIELDS_MAX: usize = 6;

/// A longer id may have a fixed length, as a UUID does, so a new one replaces its end.
const SHORT_ID_CHARS_MAX: usize = 15;

/// The requests for one route.
pub(crate) struct Probe {
    pub(crate) original: KeyedRequest,
    /// The unchanged request, the changed ones, and those with new ids. Empty if no field can be changed.
    requests: Vec<Bytes>,
}

/// The result of a probe.
pub(crate) enum Finding {
    Refused,
    Accepted(Box<IdViolation>),
    /// The server has not answered, or no changed payload was valid.
    Unjudged,
    /// It has carried out each request, so an id whose name only suggests a key is none.
    NoKey,
}

/// Whether a run has a request to probe. A fault may have kept it from being accepted.
pub(crate) fn applies(links: &Links<'_>) -> bool {
    links
        .sent_by(HostKind::Client)
        .any(|request| !request.payload.is_empty() && links.is_keyed(request))
}

/// The first accepted request of each route with a key.
fn originals<'a>(links: &'a Links<'_>) -> Vec<&'a KeyedRequest> {
    let accepted = links
        .sent_by(HostKind::Client)
        .filter(|request| request.is_accepted() && request.id.basis != Basis::Other);
    let routes =
        group(accepted, |request| (&request.receiver.role, &request.label, &request.id.name));
    // A request without a payload has nothing that could differ.
    let firsts = routes
        .into_values()
        .filter_map(|all| all.into_iter().find(|request| !request.payload.is_empty()));
    firsts.filter(|request| links.is_keyed(request)).collect()
}

/// The probes for a fault-free run.
pub(crate) fn of(links: &Links<'_>) -> Vec<Probe> {
    let probe = |(route, original): (usize, &KeyedRequest)| Probe {
        original: original.clone(),
        requests: requests(links, original, route).unwrap_or_default(),
    };
    originals(links).into_iter().enumerate().map(probe).collect()
}

/// The bytes of all requests in order, each after the index of the client's call that it varies.
pub(crate) fn sendings(probes: &[Probe]) -> Vec<(usize, Bytes)> {
    let all = probes
        .iter()
        .flat_map(|probe| probe.requests.iter().map(|bytes| (probe.original.call, bytes.clone())));
    all.collect()
}

/// The finding of each probe, from the run that has ended with their [`sendings`].
pub(crate) fn findings(probes: &[Probe], links: Option<&Links<'_>>) -> Vec<Finding> {
    let count: usize = probes.iter().map(|probe| probe.requests.len()).sum();
    let Some(links) = links.filter(|links| links.run.retries.len() == count) else {
        return probes.iter().map(|_| Finding::Unjudged).collect();
    };
    let mut calls = &links.run.retries[..];
    let finding = |probe: &Probe| {
        let own = calls.split_off(..probe.requests.len()).unwrap_or_default();
        let find = |call: &usize| {
            links
                .requests
                .iter()
                .find(|request| request.call == *call && request.id.name == probe.original.id.name)
        };
        let sent: Option<Vec<_>> = own.iter().map(find).collect();
        sent.and_then(|sent| judge(links, find(&probe.original.call), &sent))
            .unwrap_or(Finding::Unjudged)
    };
    probes.iter().map(finding).collect()
}

fn judge(
    links: &Links<'_>,
    original: Option<&KeyedRequest>,
    sent: &[&KeyedRequest],
) -> Option<Finding> {
    let (copy, rest) = sent.split_first()?;
    // A server may answer each repetition with 409.
    let first = if copy.is_accepted() { *copy } else { original? };
    let (changed, controls) = rest.split_at(rest.len() / 2);
    let answer = |second| match links.answer([first, second]) {
        // The copy has written nothing either.
        Answer::SameResponse
            if original.is_some_and(|original| links.skips_writes([original, second])) =>
        {
            Answer::FirstResult
        }
        other => other,
    };
    let answers: Vec<_> =
        changed.iter().map(|second| ([first, *second], answer(*second))).collect();
    let has_refusal = changed
        .iter()
        .zip(controls)
        .any(|(second, control)| !second.is_accepted() && control.is_accepted());
    let wrong = answers
        .iter()
        .filter_map(|(pair, answer)| Some((*pair, *answer, is_wrong(links, *pair, *answer)?)));
    let wrong: Vec<_> = wrong.collect();
    let Some(&(pair, answer, is_certain)) = wrong.iter().min_by_key(|(.., is_certain)| !is_certain)
    else {
        if has_refusal {
            return Some(Finding::Refused);
        }
        return changed.iter().any(|second| second.is_accepted()).then_some(Finding::NoKey);
    };
    // One field may name the user, whose keys are kept apart. And one that the server does not compare, beside others
    // that it does, may be a remark.
    let are_all_new =
        wrong.len() > 1 && wrong.iter().all(|(_, answer, _)| *answer == Answer::OwnResult);
    let is_certain = if has_refusal { echoes_first(pair) } else { is_certain || are_all_new };
    let breach = IdBreach::Changed { answer, is_probe: true };
    Some(Finding::Accepted(
        IdViolation::new(breach, pair, is_certain, Doubt::ChangedPayload).into(),
    ))
}

/// Whether the response has the first request's value in the field that was changed, so that it is a part of the result.
fn echoes_first([first, second]: [&KeyedRequest; 2]) -> bool {
    let response = || second.response.iter().flatten();
    first.changes(second).iter().any(|change| {
        response().any(|(name, value)| name == change.name && value == change.values[0])
    })
}

/// `None` unless it is HTTP/1, and has a field that can be changed. `route` keeps the new ids of probes apart.
fn requests(links: &Links<'_>, original: &KeyedRequest, route: usize) -> Option<Vec<Bytes>> {
    let message = Message::of_request(&links.run.operations[original.call].sent.concat())?;
    // A time or a random value may be a nonce, which each attempt draws anew.
    let fields = original
        .payload
        .iter()
        .filter(|(_, value)| steady(value) == **value && !value.contains('*'));
    let changed = fields.filter_map(|(name, old)| {
        let others = links.accepted_like(original).filter_map(|other| other.payload.get(name));
        let mut values = others
            .filter(|other| *other != old && !other.contains('*'))
            .cloned()
            .chain(neighbour(old));
        values.find_map(|new| with_field(&message, name, [old, &new]))
    });
    let changed: Vec<_> = changed.take(FIELDS_MAX).collect();
    let controls = changed
        .iter()
        .enumerate()
        .map(|(place, message)| with_new_id(message, original, route * FIELDS_MAX + place));
    let controls: Vec<_> = controls.collect::<Option<_>>()?;
    let all = [&message].into_iter().chain(&changed).chain(&controls);
    (!changed.is_empty()).then(|| all.map(|message| message.encode().into()).collect())
}

/// A value of the same type and form.
fn neighbour(value: &str) -> Option<String> {
    if let Ok(flag) = value.parse::<bool>() {
        return Some((!flag).to_string());
    }
    let place =
        value.rfind(|letter: char| letter.is_ascii_alphanumeric()).filter(|_| value != "null")?;
    let last = value.as_bytes()[place];
    let next = if matches!(last, b'9' | b'z' | b'Z') { last - 1 } else { last + 1 };
    Some(format!("{}{}{}", &value[..place], char::from(next), &value[place + 1..]))
}

fn with_new_id(message: &Message, original: &KeyedRequest, number: usize) -> Option<Message> {
    let id = &original.id;
    // Digits fit a number and a UUID.
    let ending = format!("9{number:03}");
    let kept = if id.value.len() > SHORT_ID_CHARS_MAX {
        id.value.len() - ending.len()
    } else {
        id.value.len()
    };
    let new = format!("{}{ending}", id.value.get(..kept)?);
    if !id.is_header {
        return with_field(message, &id.name, [&id.value, &new]);
    }
    let mut message = message.clone();
    message.head.headers.iter_mut().find(|(name, _)| *name == id.name)?.1 = new;
    Some(message)
}

/// Edits the bytes in place, which keeps the encoding and the order of secrets. `None` unless only that field changes.
fn with_field(message: &Message, name: &str, [old, new]: [&str; 2]) -> Option<Message> {
    /// A value such as `1` may occur all over a long body.
    const PLACES_MAX: usize = 100;
    let mut wanted = request::fields(message.clone())?;
    wanted.insert(name.into(), new.into());
    let edits = |bytes: &[u8]| -> Vec<_> {
        let places = memmem::find_iter(bytes, old.as_bytes()).take(PLACES_MAX);
        places
            .map(|place| [&bytes[..place], new.as_bytes(), &bytes[place + old.len()..]].concat())
            .collect()
    };
    let in_body =
        edits(&message.body).into_iter().map(|body| Message { head: message.head.clone(), body });
    let in_query = edits(message.head.target.as_bytes()).into_iter().filter_map(|target| {
        let mut edited = message.clone();
        edited.head.target = String::from_utf8(target).ok()?;
        Some(edited)
    });
    in_body.chain(in_query).find(|edited| request::fields(edited.clone()).as_ref() == Some(&wanted))
}
