//! Gives a read the ids and credentials that its client would send now.

use std::collections::{BTreeMap, BTreeSet};

use holdover_standin::words;

use super::exchange::Exchange;
use super::message::{Message, is_cleared};
use crate::state::leaves::Leaf;
use crate::text::{group, has_digit, is_name};

/// The characters around an id or a token.
const DELIMITERS: [char; 11] = [' ', '/', '?', '&', '=', ';', ',', '"', '\\', '(', ')'];

/// The characters between an id and a format or a verb, as in `7.json` and `7:cancel`.
const SUFFIX_MARKS: [char; 2] = ['.', ':'];

/// A shorter word may be anything, so it is replaced only where its route says that it is an id.
const UNIQUE_CHARS_MIN: usize = 6;

/// The values of a run that stand for those of the model.
#[derive(Default)]
pub(super) struct Renaming {
    unique: BTreeMap<String, String>,
    /// Each short id, by a part of the route that has returned it and its value in the model.
    serial: BTreeMap<(String, String), String>,
}

impl Renaming {
    /// Compares one exchange of the model with that of the run.
    pub(super) fn learn(&mut self, model: &Exchange, own: &Exchange) {
        let responses = model.success().zip(own.success());
        for (usual, other) in [(&model.request, &own.request)].into_iter().chain(responses) {
            let fields = group(other.values(), |leaf| leaf.path.clone());
            for (path, usual) in group(usual.values(), |leaf| leaf.path.clone()) {
                let others = fields.get(&path).filter(|others| others.len() == usual.len());
                for (leaf, other) in usual.iter().zip(others.into_iter().flatten()) {
                    self.learn_value(model, leaf, &other.value);
                }
            }
        }
    }

    /// Renames each id of the `model` that the run has never got, if another object has that id there.
    ///
    /// For example, the first of two invoices is 2 after a retry, and the second was never sent. Its read then takes the
    /// 1 that is left over, which finds an invoice only if the first attempt has stored one.
    pub(super) fn swap_taken_ids(&mut self, model: &[Exchange]) {
        let mut sources = BTreeMap::new();
        for ((owner, usual), own) in &self.serial {
            sources.insert((owner.clone(), own.clone()), usual.clone());
        }
        for key in Self::serial_ids(model) {
            if self.serial.contains_key(&key) {
                continue;
            }
            let mut free = key.clone();
            while let Some(usual) = sources.remove(&free) {
                free.1 = usual;
            }
            if free != key {
                self.serial.insert(key, free.1);
            }
        }
    }

    /// The short ids in the responses to some writes, each after a part of its route.
    fn serial_ids(exchanges: &[Exchange]) -> impl Iterator<Item = (String, String)> {
        let mut issued = Self::default();
        for write in exchanges.iter().filter(|exchange| exchange.label.writes) {
            for leaf in write.success().map_or_default(Message::values) {
                issued.learn_value(write, &leaf, &leaf.value);
            }
        }
        issued.serial.into_keys()
    }

    fn learn_value(&mut self, model: &Exchange, leaf: &Leaf, own: &str) {
        let [old, new] = [&*leaf.value, own].map(|text| text.split(DELIMITERS).collect::<Vec<_>>());
        if old.len() != new.len() {
            // Base64 has delimiters of its own.
            let [old, new] =
                [&*leaf.value, own].map(|text| text.rsplit(' ').next().unwrap_or(text));
            if old.len() >= 2 * UNIQUE_CHARS_MIN {
                self.unique.entry(old.into()).or_insert_with(|| new.into());
            }
            return;
        }
        let pairs = old.iter().copied().zip(new).enumerate();
        let stems =
            pairs.clone().map(|(place, (piece, other))| (place, (stem(piece), stem(other))));
        // Only a link has a suffix after its id.
        let stems = stems.take(if leaf.value.contains('/') { old.len() } else { 0 });
        for (place, (piece, other)) in pairs.chain(stems) {
            // A state such as `pending` differs too, and names nothing.
            let is_state = piece.bytes().all(|byte| byte.is_ascii_lowercase())
                && words::has_any(&leaf.path, "state status");
            if piece.len() >= UNIQUE_CHARS_MIN && !is_state {
                self.unique.entry(piece.into()).or_insert_with(|| other.into());
            } else if has_digit(piece) && model.label.writes {
                let route = model.request.head.target.split('?').next().unwrap_or_default();
                let mut owners = Vec::from_iter(place.checked_sub(1).map(|before| old[before]));
                if words::has_any(&leaf.path, "id pk number") {
                    owners.extend(route.rsplit('/').find(|part| !part.is_empty()));
                    owners.push("");
                }
                for owner in owners {
                    let key = (owner.into(), piece.into());
                    self.serial.entry(key).or_insert_with(|| other.into());
                }
            }
        }
    }

    pub(super) fn apply(&self, request: &Message) -> Message {
        let mut renamed = request.clone();
        renamed.head.target = self.text(&request.head.target, true);
        for (_, value) in renamed.head.headers.iter_mut().filter(|(name, _)| name != "host") {
            *value = self.text(value, false);
        }
        if let Ok(body) = str::from_utf8(&request.body) {
            renamed.body = self.text(body, true).into();
        }
        renamed
    }

    fn text(&self, text: &str, has_ids: bool) -> String {
        let mut text = text.to_owned();
        for (old, new) in self.unique.iter().filter(|(old, _)| old.contains(DELIMITERS)) {
            text = text.replace(old, new);
        }
        let mut renamed = String::new();
        let mut before = "";
        for part in text.split_inclusive(DELIMITERS) {
            let piece = part.trim_end_matches(DELIMITERS);
            // `POST /exports` may return the id for `GET /jobs/7`, but none for `?page=1`.
            let is_id = renamed.ends_with('/') || words::has_any(before, "id");
            let own_id = |id: &str| {
                let serial = |owner: &str| self.serial.get(&(owner.into(), id.into()));
                let new = self.unique.get(id).or(serial(before));
                Some([new.or(if is_id { serial("") } else { None })?, &piece[id.len()..]].concat())
            };
            let new = if has_ids {
                own_id(piece).or_else(|| own_id(stem(piece))).or_else(|| self.within(piece))
            } else {
                self.unique.get(piece).cloned()
            };
            renamed.extend([new.as_deref().unwrap_or(piece), &part[piece.len()..]]);
            if piece.contains(char::is_alphanumeric) {
                before = piece;
            }
        }
        renamed
    }

    /// Replaces the longest id within a longer piece, such as `invoice-ID.pdf` or `%22ID%22`.
    fn within(&self, piece: &str) -> Option<String> {
        let ids = self.unique.iter().filter(|(old, new)| old != new && has_part(piece, old));
        let (old, new) = ids.max_by_key(|(old, _)| old.len())?;
        Some(piece.replace(old, new))
    }

    /// The pieces of a request's target and body that no exchange of the run accounts for.
    fn unknown_pieces<'a>(&self, request: &'a Message) -> impl Iterator<Item = &'a str> {
        let body = str::from_utf8(&request.body).unwrap_or_default();
        let pieces = request.head.target.split(DELIMITERS).chain(body.split(DELIMITERS));
        pieces.filter(|piece| ![piece, stem(piece)].iter().any(|id| self.unique.contains_key(*id)))
    }

    /// Whether the run has its own value for each of the `issued` ids in a request.
    pub(super) fn knows_ids(&self, request: &Message, issued: &BTreeSet<String>) -> bool {
        let lacking: Vec<_> = issued.iter().filter(|id| !self.unique.contains_key(*id)).collect();
        !self.unknown_pieces(request).any(|piece| lacking.iter().any(|id| has_part(piece, id)))
    }

    /// Whether a request has something like an id, for which the run has no value of its own.
    pub(super) fn has_untraced_id(&self, request: &Message) -> bool {
        let is_id = |word: &str| {
            word.starts_with(char::is_numeric) || word.len() >= UNIQUE_CHARS_MIN && !is_name(word)
        };
        self.unknown_pieces(request).flat_map(words::tokens).any(is_id)
    }
}

/// A piece without a suffix of letters.
fn stem(piece: &str) -> &str {
    let parts = piece.split_once(SUFFIX_MARKS);
    parts.filter(|(_, suffix)| suffix.starts_with(char::is_alphabetic)).map_or(piece, |(id, _)| id)
}

/// Whether a piece has an id between punctuation, which may be escaped.
fn has_part(piece: &str, id: &str) -> bool {
    piece.match_indices(id).any(|(at, _)| {
        let before = &piece[..at];
        let follows_escape = before.bytes().nth_back(2) == Some(b'%');
        (follows_escape || !before.ends_with(char::is_alphanumeric))
            && !piece[at + id.len()..].starts_with(char::is_alphanumeric)
            && !is_name(id)
    })
}

/// What becomes of a response that clears some cookie.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Clearing {
    /// It may be a logout, after which the old cookies may still be valid.
    Skipped,
    /// Each of its cookies is stored or removed, as a browser does.
    Followed,
}

/// The long ids in the responses of a run.
pub(super) fn issued_ids(all: &[Exchange]) -> BTreeSet<String> {
    let mut issued = BTreeSet::new();
    let mut chosen = BTreeSet::new();
    let ids = |message: &Message| -> BTreeSet<String> {
        let values = message.values();
        let pieces = values.iter().flat_map(|leaf| leaf.value.split(DELIMITERS));
        let ids = pieces.filter(|piece| piece.len() >= UNIQUE_CHARS_MIN && has_digit(piece));
        ids.map(Into::into).collect()
    };
    for exchange in all {
        chosen.extend(ids(&exchange.request));
        issued.extend(exchange.success().into_iter().flat_map(|answer| &ids(answer) - &chosen));
    }
    issued
}

/// Follows the cookies and the token of a request through its client's exchanges. A test may have several users, so only
/// an exchange of the same session renews them.
pub(super) fn renew_credentials(request: &mut Message, all: &[&Exchange], clearing: Clearing) {
    for (index, exchange) in all.iter().enumerate() {
        let Some(response) = exchange.success() else { continue };
        let is_same_session = request.cookies().next().is_some()
            && request.cookies().all(|own| exchange.request.cookies().any(|other| other == own));
        let clears = response.cookies().any(|(_, value)| is_cleared(value));
        if is_same_session && (!clears || clearing == Clearing::Followed) {
            request.adopt_cookies(response);
        }
        if let Some((_, header)) =
            request.head.headers.iter_mut().find(|(name, _)| name == "authorization")
            && let Some(token) = header.rsplit(' ').next().filter(|token| !token.is_empty())
            && exchange.label.writes
            && let Some(new) = successor(token, all, index)
        {
            *header = header.replace(token, &new);
        }
    }
}

/// The token that an exchange returns for an earlier one: it repeats the login, or sends what the login has returned.
fn successor(token: &str, all: &[&Exchange], index: usize) -> Option<String> {
    let uses_token =
        |one: &&Exchange| one.request.headers("authorization").any(|line| line.ends_with(token));
    if all[index + 1..].iter().any(uses_token) {
        return None;
    }
    let (login, issued, path) = all[..index].iter().find_map(|login| {
        let issued = login.success()?.values();
        let path = issued.iter().find(|leaf| leaf.value == token)?.path.clone();
        Some((login, issued, path))
    })?;
    let sent = all[index].request.values();
    let is_sent = |leaf: &Leaf| {
        (leaf.value == token || words::has_any(&leaf.path, "refresh token"))
            && leaf.value.len() >= UNIQUE_CHARS_MIN
            && sent.iter().any(|other| other.value.ends_with(&leaf.value))
    };
    if !all[index].repeats(login) && !issued.iter().any(is_sent) {
        return None;
    }
    Some(all[index].success()?.values().into_iter().find(|leaf| leaf.path == path)?.value)
}
