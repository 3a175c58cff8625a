//! Finds the earlier response from which a request took a value.
//!
//! A generated value, such as a token, is traced wherever it is equal. A short one may be equal by chance, so the names
//! must agree too: the 7 of `/orders/7` comes from `order_id`, or from the `id` of `POST /orders`, but not from `total`.
//! A value that the browser sent before any response had it is the user's own, and stays as recorded.

use std::collections::{BTreeMap, BTreeSet};

use percent_encoding::percent_decode_str;
use url::form_urlencoded;

use super::har::Exchange;
use super::offers::{self, Offer, Source};
use super::python::{Expression, Names};
use super::{html, pattern, shape};

/// Each value may be searched in each earlier response. This bounds the product.
const SEARCH_BYTES_MAX: u64 = 1 << 30;

#[derive(Clone, Copy, PartialEq)]
pub(super) enum Location {
    Path,
    Query,
    Header,
    Form,
    JsonText,
    JsonNumber,
}

/// The place of a value in a request.
#[derive(Clone, Copy)]
pub(super) struct Slot<'a> {
    pub(super) location: Location,
    /// The field's name, or the preceding segment of a path.
    pub(super) name: &'a str,
    /// The noun of the enclosing object or route, for a name such as `id`.
    pub(super) owner: Option<&'a str>,
}

impl Slot<'_> {
    fn noun(self) -> Option<String> {
        shape::noun_of_path(self.name).or(self.owner.map(String::from))
    }

    /// A name for its variable. A preceding segment may itself be a token.
    fn label(self) -> String {
        if self.location == Location::Path
            || shape::is_id(self.name) && shape::noun(self.name).is_none()
        {
            format!("{} id", self.noun().unwrap_or_default())
        } else {
            self.name.into()
        }
    }

    fn words(self) -> String {
        match (self.location, self.noun()) {
            (Location::Path, Some(noun)) => format!("the path's value for `{noun}`"),
            (Location::Path, None) => "a part of the path".into(),
            _ if self.name.is_empty() => "an item of the body".into(),
            _ => format!("`{}`", self.name),
        }
    }
}

/// What surrounds the call of one request.
#[derive(Default)]
pub(super) struct Step {
    pub(super) notes: BTreeSet<String>,
    /// The variables that are assigned before the request, by their expressions.
    pub(super) inputs: BTreeMap<Expression, String>,
    /// The variables that are read from its response.
    pub(super) outputs: BTreeMap<Expression, String>,
}

pub(super) struct Tracer<'a> {
    exchanges: &'a [Exchange],
    /// The index of the request whose values are being traced.
    current: usize,
    pub(super) steps: Vec<Step>,
    offers: offers::Index,
    /// The values of all requests. No other offer is kept.
    sent: BTreeSet<String>,
    /// The first pass traces nothing, and only fills `sent`.
    is_first_pass: bool,
    /// The decoded value of each cookie that a response has set.
    cookies: BTreeMap<String, String>,
    /// Each name and value that a response has set, or that the browser had from the start.
    given_cookies: BTreeSet<(String, String)>,
    /// The cookies that have a note.
    untraced_cookies: BTreeSet<String>,
    /// The values that came from no response: the user's own, and those of mails.
    known: BTreeMap<String, Expression>,
    /// The variable of each credential, by its value.
    pub(super) secrets: BTreeMap<String, String>,
    /// The variables of [`in_lost_responses`](Self::in_lost_responses), by label and recorded value.
    looked_up: BTreeMap<(String, String), Expression>,
    /// The names of the inputs of type `password` on earlier pages, in any language.
    password_fields: BTreeSet<String>,
    pub(super) reads_mail: bool,
    names: Names,
    searched_bytes: u64,
}

impl<'a> Tracer<'a> {
    pub(super) fn new(exchanges: &'a [Exchange]) -> Self {
        Self {
            exchanges,
            current: 0,
            steps: exchanges.iter().map(|_| Step::default()).collect(),
            offers: offers::Index::default(),
            sent: BTreeSet::new(),
            is_first_pass: true,
            cookies: BTreeMap::new(),
            given_cookies: BTreeSet::new(),
            untraced_cookies: BTreeSet::new(),
            known: BTreeMap::new(),
            secrets: BTreeMap::new(),
            looked_up: BTreeMap::new(),
            password_fields: BTreeSet::new(),
            reads_mail: false,
            names: Names::default(),
            searched_bytes: 0,
        }
    }

    /// Starts again with what this pass has learnt.
    pub(super) fn next_pass(self) -> Self {
        let mut next = Self { sent: self.sent, is_first_pass: false, ..Self::new(self.exchanges) };
        if !self.is_first_pass {
            for (value, name) in &self.secrets {
                next.declare_secret(name, value);
            }
        }
        next
    }

    pub(super) fn note_sent(&mut self, value: &str) {
        if self.is_first_pass {
            self.sent.insert(value.into());
            self.sent.extend(shape::inner_id(value).map(|id| id.as_str().to_owned()));
        }
    }

    /// Takes in the current request's response, and moves on to the next request.
    pub(super) fn advance(&mut self) -> Result<(), String> {
        if self.searched_bytes > SEARCH_BYTES_MAX || self.offers.is_full() {
            return Err("it has too many values to trace; record one task at a time".into());
        }
        let exchange = &self.exchanges[self.current];
        if !self.is_first_pass {
            self.offers.add(self.current, exchange, &self.sent);
        }
        if let Some(page) = exchange.response_text.as_ref().filter(|_| exchange.is_page()) {
            let inputs = html::elements(page).filter(|element| element.input_type() == "password");
            self.password_fields.extend(inputs.filter_map(|input| input.get("name")));
        }
        // Firefox joins repeated headers with line breaks.
        for line in exchange.response_headers.all("set-cookie").flat_map(str::lines) {
            if let Some((name, value)) =
                line.split(';').next().and_then(|pair| pair.split_once('='))
            {
                self.cookies.insert(name.trim().into(), decode(value.trim()));
                self.given_cookies.insert((name.trim().into(), decode(value.trim())));
            }
        }
        self.current += 1;
        Ok(())
    }

    pub(super) fn earlier(&self) -> &'a [Exchange] {
        &self.exchanges[..self.current]
    }

    pub(super) fn has_offer(&self, value: &str) -> bool {
        !self.offers.get(value).is_empty()
    }

    pub(super) fn note(&mut self, text: String) {
        self.steps[self.current].notes.insert(text);
    }

    /// Returns the expression for a value that is not a constant of the script.
    pub(super) fn trace(&mut self, slot: Slot<'_>, value: &str) -> Option<Expression> {
        self.note_sent(value);
        // A password may equal a word of the protocol.
        if self.is_first_pass || value.is_empty() || slot.name == "grant_type" {
            return None;
        }
        let is_path = slot.location == Location::Path;
        let is_credential = !is_path
            && (shape::is_credential(slot.name, value) || self.password_fields.contains(slot.name));
        let is_unique =
            shape::is_generated(value) || shape::is_csrf(slot.name) && !is_path && value.len() >= 8;
        // With admin/admin, the user and the role have the same value by chance.
        let is_other_word = value.chars().all(char::is_lowercase)
            && !["confirm", "repeat", "again", "verif", "retype"]
                .iter()
                .any(|word| slot.name.to_lowercase().contains(word));
        if self.secrets.contains_key(value)
            && (is_credential
                || is_unique
                || !is_path && !shape::is_number(value) && !is_other_word)
        {
            return Some(self.secret(slot, value));
        }
        let is_id = shape::is_id(slot.name) && !is_path || is_path && shape::is_number(value);
        match self.known.get(value) {
            // An id may equal an amount that the user has entered.
            Some(Expression::Text(_)) if is_id && !is_unique && shape::is_number(value) => {}
            Some(Expression::Text(_)) => return is_credential.then(|| self.secret(slot, value)),
            Some(variable) => return Some(typed(variable.clone(), slot, false)),
            None => {}
        }
        let found = self.in_offers(slot, value, is_unique).or_else(|| {
            let text = if is_unique {
                self.in_responses(slot, value)
                    .or_else(|| self.in_unrecorded(slot))
                    // No part of a credential is copied.
                    .or_else(|| if is_credential { None } else { self.around_id(slot, value) })
                    .or_else(|| self.in_mail(slot, value))
            } else if is_id
                || is_path
                    && value.contains(|letter: char| letter.is_ascii_digit())
                    && value.len() >= 4
            {
                self.in_links(slot, value)
            } else {
                None
            };
            Some(typed(text?, slot, false))
        });
        if found.is_some() {
            return found;
        }
        if (is_id || is_unique)
            && !is_credential
            && let Some(guess) = self.in_lost_responses(slot, value)
        {
            return Some(typed(guess, slot, false));
        }
        if is_id && let Some(guess) = self.among_ids(slot, value) {
            return Some(guess);
        }
        if is_credential || shape::may_be_credential(slot.name, value) {
            return Some(self.secret(slot, value));
        }
        let is_returned = shape::is_reference(value) && self.has_offer(value);
        if is_unique
            || is_returned
            || is_id && value.contains(|letter: char| letter.is_ascii_digit())
        {
            self.note_untraced(slot);
        }
        if is_unique
            || (!shape::is_number(value) || shape::is_reference(value) && !is_returned && !is_id)
                && !is_path
                && self.exchanges[self.current].is_write()
        {
            self.known.insert(value.into(), Expression::text(value));
        }
        None
    }

    /// Traces a part of a longer text. Only a named value is a source, since a text has too many parts to search for.
    pub(super) fn trace_part(&mut self, slot: Slot<'_>, part: &str) -> Option<Expression> {
        if shape::is_uuid(part) {
            return self.trace(slot, part);
        }
        if !shape::is_generated(part) {
            return None;
        }
        self.note_sent(part);
        if let Some(variable) = self.secrets.get(part) {
            return Some(Expression::Variable(variable.clone()));
        }
        let found = match self.known.get(part) {
            Some(Expression::Text(_)) => return None,
            Some(variable) => Some(variable.clone()),
            None => self.in_offers(slot, part, true),
        };
        if found.is_none() && shape::is_random_word(part) {
            self.note_untraced(slot);
        }
        found
    }

    /// Traces a cookie that the page has set. Any cookie may be a login, so none is sent as recorded.
    pub(super) fn trace_cookie(&mut self, name: &str, value: &str) -> Option<Expression> {
        let cookie = (name.to_owned(), value.to_owned());
        // The report warns of the first request's cookies.
        if self.current == 0 {
            self.given_cookies.insert(cookie);
            return None;
        }
        if value.is_empty() || self.given_cookies.contains(&cookie) {
            return None;
        }
        if shape::may_be_credential("", name) {
            self.note_untraced_cookie("a cookie with a random name");
            return None;
        }
        self.note_sent(value);
        let slot = Slot { location: Location::Header, name, owner: None };
        let found = self.in_offers(slot, value, shape::is_generated(value));
        if found.is_none() {
            self.note_untraced_cookie(&format!("the cookie `{name}`"));
        }
        found
    }

    fn note_untraced(&mut self, slot: Slot<'_>) {
        self.note(format!("Not traced: {} is sent as recorded.", slot.words()));
    }

    /// Only the first request with the cookie gets the note.
    fn note_untraced_cookie(&mut self, cookie: &str) {
        if self.untraced_cookies.insert(cookie.into()) {
            self.note(format!("Not traced: {cookie} is sent only if the server sets it."));
        }
    }

    /// Returns the variable of a credential.
    pub(super) fn declare_secret(&mut self, label: &str, value: &str) -> String {
        self.secrets.entry(value.into()).or_insert_with(|| self.names.reserve(label)).clone()
    }

    fn secret(&mut self, slot: Slot<'_>, value: &str) -> Expression {
        let name = self.declare_secret(&slot.label(), value);
        if shape::may_be_credential("", value)
            && !name.contains("pass")
            && self.known.insert(value.into(), Expression::text("")).is_none()
        {
            self.note(format!(
                "Not traced: {} comes from a variable, because it may be a credential.",
                slot.words()
            ));
        }
        typed(Expression::Variable(name), slot, false)
    }

    /// Reads a value from the response of `step`, into a variable.
    pub(super) fn bind(&mut self, step: usize, reader: Expression, label: &str) -> Expression {
        let name =
            self.steps[step].outputs.entry(reader).or_insert_with(|| self.names.reserve(label));
        Expression::Variable(name.clone())
    }

    fn accept(&mut self, (step, offer): (usize, Offer), slot: Slot<'_>) -> Expression {
        let label = match (shape::noun(&offer.name), offer.nouns.first()) {
            (None, Some(noun)) => format!("{noun} {}", offer.name),
            _ => offer.name,
        };
        typed(self.bind(step, offer.reader, &label), slot, offer.source == Source::JsonNumber)
    }

    fn in_offers(&mut self, slot: Slot<'_>, value: &str, is_unique: bool) -> Option<Expression> {
        let offers = self.offers.get(value);
        let noun = slot.noun();
        let has_digit = value.contains(|letter: char| letter.is_ascii_digit());
        // The page's own field and a version are read last, and an id where it first appears.
        let is_sent_back = |offer: &Offer| match offer.source {
            Source::HiddenField => {
                offer.name == slot.name
                    && slot.location != Location::Path
                    && (is_unique || has_digit)
            }
            Source::Choice => {
                offer.name == slot.name
                    && slot.location == Location::Form
                    && shape::is_number(value)
            }
            Source::JsonText | Source::JsonNumber | Source::Header => {
                shape::is_version(slot.name) && shape::is_version(&offer.name)
            }
        };
        let is_same_id = |offer: &Offer| {
            is_unique
                || shape::is_id(&offer.name)
                    && noun.as_ref().is_some_and(|noun| offer.nouns.contains(noun))
                || shape::is_reference(value)
                    && offer.source != Source::Header
                    && (offer.name == slot.name || !shape::is_number(value))
                || offer.name == slot.name && shape::is_credential(slot.name, value)
        };
        let latest = offers
            .iter()
            .rev()
            .filter(|(_, offer)| is_sent_back(offer))
            .max_by_key(|(step, _)| *step);
        let (step, offer) =
            *latest.or_else(|| offers.iter().find(|(_, offer)| is_same_id(offer)))?;
        let found = (step, offer.clone());
        Some(self.accept(found, slot))
    }

    /// Takes an id of another name, as `assignee_id` is a user's.
    fn among_ids(&mut self, slot: Slot<'_>, value: &str) -> Option<Expression> {
        let offer =
            self.offers.get(value).into_iter().rfind(|(_, offer)| shape::is_id(&offer.name));
        let found = match offer.map(|(step, offer)| (step, offer.clone())) {
            Some(offer) => self.accept(offer, slot),
            None => typed(self.in_texts(slot, "-id=\"", value)?, slot, false),
        };
        self.note(format!(
            "Guess: {} is {}, which had the same value.",
            slot.words(),
            found.flat()
        ));
        Some(found)
    }

    /// Searches for a generated value that is not among the offers.
    fn in_responses(&mut self, slot: Slot<'_>, value: &str) -> Option<Expression> {
        self.in_cookies(value)
            .or_else(|| self.in_links(slot, value))
            .or_else(|| self.in_texts(slot, "", value))
    }

    /// Traces the id in a value such as `QRx7Kd+`, and keeps the rest.
    fn around_id(&mut self, slot: Slot<'_>, value: &str) -> Option<Expression> {
        let id = shape::inner_id(value)?;
        if shape::WORD.find_iter(value).any(|word| self.secrets.contains_key(word.as_str())) {
            return None;
        }
        let found = match self.known.get(id.as_str()) {
            Some(Expression::Text(_)) => return None,
            Some(variable) => variable.clone(),
            None => self
                .in_offers(slot, id.as_str(), true)
                .or_else(|| self.in_responses(slot, id.as_str()))?,
        };
        Some(Expression::joined([
            Expression::text(&value[..id.start()]),
            found,
            Expression::text(&value[id.end()..]),
        ]))
    }

    fn in_cookies(&self, value: &str) -> Option<Expression> {
        let (name, _) = self.cookies.iter().find(|(_, own)| *own == value)?;
        Some(Expression::call("browser.cookie", [Expression::text(name)]))
    }

    fn in_links(&mut self, slot: Slot<'_>, value: &str) -> Option<Expression> {
        let mut leads = vec![if slot.location == Location::Path {
            format!("/{}/", slot.name)
        } else {
            format!("{}=", slot.name)
        }];
        leads.extend(
            slot.noun().iter().flat_map(|noun| [format!("/{noun}s/"), format!("/{noun}/")]),
        );
        leads.iter().find_map(|lead| self.in_texts(slot, lead, value))
    }

    fn in_texts(&mut self, slot: Slot<'_>, lead: &str, value: &str) -> Option<Expression> {
        let spellings = spellings(value);
        for (step, exchange) in self.exchanges[..self.current].iter().enumerate() {
            let headers = exchange
                .response_headers
                .0
                .iter()
                .filter(|(name, _)| !name.eq_ignore_ascii_case("set-cookie"));
            let headers = headers.map(|(name, text)| (Some(name), text));
            // Firefox gives a redirect the body of its target.
            let body = if exchange.is_redirect() { None } else { exchange.response_text.as_ref() };
            for (header, text) in headers.chain(body.map(|text| (None, text))) {
                self.searched_bytes += text.len() as u64 + 100;
                if self.searched_bytes > SEARCH_BYTES_MAX {
                    return None;
                }
                let Some(found) =
                    spellings.iter().find_map(|value| pattern::find(text, lead, value))
                else {
                    continue;
                };
                let position = (found.position != 0).then(|| Expression::code(&found.position));
                let mut reader = Expression::call(
                    "reply.find",
                    [Expression::Text(found.text)].into_iter().chain(position),
                );
                if let Some(name) = header {
                    reader.pass("header", Expression::text(name));
                }
                return Some(self.bind(step, reader, &slot.label()));
            }
        }
        None
    }

    /// Chrome drops cookies, and the text of a page that it has left. A CSRF token has its usual places there.
    fn in_unrecorded(&mut self, slot: Slot<'_>) -> Option<Expression> {
        if !shape::is_csrf(slot.name) || slot.location == Location::Path {
            return None;
        }
        self.note(format!(
            "Guess: {} comes from a page or a cookie that the recording lacks.",
            slot.words()
        ));
        Some(Expression::call("browser.csrf_token", [Expression::text(slot.name)]))
    }

    /// Lets the script search for an id or a form's field in the responses that the recording lacks.
    fn in_lost_responses(&mut self, slot: Slot<'_>, value: &str) -> Option<Expression> {
        let is_reference = match slot.location {
            Location::Path | Location::Form => true,
            Location::Header => false,
            // A bare `id` may be the client's own choice for a new record.
            Location::Query | Location::JsonText | Location::JsonNumber => {
                shape::is_id(slot.name) && shape::noun(slot.name).is_some()
            }
        };
        if !is_reference || !self.earlier().iter().any(Exchange::has_lost_response) {
            return None;
        }
        let noun = slot.noun()?;
        let key = (noun.clone(), value.to_owned());
        if let Some(variable) = self.looked_up.get(&key) {
            return Some(variable.clone());
        }
        let name = if shape::is_generated(slot.name) { &noun } else { slot.name };
        let mut reader = Expression::call("browser.look_up", [Expression::text(name)]);
        if slot.location == Location::Path || shape::is_id(slot.name) {
            reader.pass("id_of", Expression::text(&noun));
        }
        if !shape::may_be_credential(slot.name, value) {
            reader.pass("recorded", Expression::text(value));
        } else if slot.location != Location::Path {
            return None;
        }
        let variable = self.assign(reader, &slot.label());
        self.looked_up.insert(key, variable.clone());
        self.note(format!(
            "Guess: {} comes from a response that the recording lacks.",
            slot.words()
        ));
        Some(variable)
    }

    /// Assigns a variable before the current request.
    fn assign(&mut self, reader: Expression, label: &str) -> Expression {
        let name = self.steps[self.current]
            .inputs
            .entry(reader)
            .or_insert_with(|| self.names.reserve(label));
        Expression::Variable(name.clone())
    }

    /// A page that is opened from elsewhere after a write, with an unknown token, is taken for a link in a mail.
    fn in_mail(&mut self, slot: Slot<'_>, value: &str) -> Option<Expression> {
        let exchange = &self.exchanges[self.current];
        let origin = exchange.url.origin().ascii_serialization() + "/";
        let is_from_elsewhere =
            !exchange.headers.get("referer").is_some_and(|page| page.starts_with(&origin));
        let is_opened = !exchange.is_write()
            && exchange.headers.get("accept").is_some_and(|types| types.starts_with("text/html"));
        if !is_opened
            || !is_from_elsewhere
            || !self.exchanges[..self.current].iter().any(Exchange::is_write)
        {
            return None;
        }
        let found = spellings(value)
            .iter()
            .find_map(|value| pattern::find(exchange.url.as_str(), "", value))?;
        let variable =
            self.assign(Expression::call("find_in_mail", [Expression::Text(found.text)]), "mailed");
        self.reads_mail = true;
        self.known.insert(value.into(), variable.clone());
        self.note(format!("Guess: {} comes from a link in a mail.", slot.words()));
        Some(variable)
    }
}

/// Converts a variable where JSON needs the other type.
fn typed(variable: Expression, slot: Slot<'_>, is_number: bool) -> Expression {
    match (slot.location, is_number) {
        (Location::JsonNumber, false) => Expression::call("json.loads", [variable]),
        (Location::JsonText, true) => Expression::call("str", [variable]),
        _ => variable,
    }
}

fn spellings(value: &str) -> BTreeSet<String> {
    [value.into(), form_urlencoded::byte_serialize(value.as_bytes()).collect()].into()
}

pub(super) fn decode(text: &str) -> String {
    percent_decode_str(text).decode_utf8_lossy().into()
}
