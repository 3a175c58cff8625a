//! Assembles the script and its report.

use std::collections::{BTreeMap, BTreeSet};

use holdover_wire::field_name;

use super::call::{CallWriter, UsualHeaders};
use super::har::Exchange;
use super::offers::{self, Offer, Source};
use super::python::{Expression, visible};
use super::selection::{Selection, origin_of};
use super::shape;
use super::tracer::Tracer;

/// A valid script, whose constants and session are replaced.
const TEMPLATE: &str = include_str!("runtime.py");
const TEMPLATE_START: &str = "HOST = ";
const TEMPLATE_END: &str = "\n\n\n# The rest";

const PAUSE_S_MAX: i64 = 60;

/// A script that repeats a recording.
pub struct Script {
    pub text: String,
    /// The variables from which it reads credentials.
    pub secrets: Vec<String>,
    pub reads_mail: bool,
    /// The port of the recorded server.
    pub port: u16,
    pub report: String,
}

struct Call {
    authorization: Option<Expression>,
    expression: Expression,
}

pub(super) fn write(selection: &Selection, is_sanitised: bool) -> Result<Script, String> {
    let exchanges = &selection.exchanges;
    let usual = UsualHeaders::of(exchanges);
    // One pass finds the values that are sent, and one the credentials, so that `confirm` is hidden even before `password`.
    let mut tracer = Tracer::new(exchanges);
    for _ in 0..2 {
        calls(exchanges, &mut tracer, usual, is_sanitised)?;
        tracer = tracer.next_pass();
    }
    let calls = calls(exchanges, &mut tracer, usual, is_sanitised)?;

    let (head, rest) = TEMPLATE.split_once(TEMPLATE_START).expect("the template has its constants");
    let (_, tail) = rest.split_once(TEMPLATE_END).expect("the template has its runtime");
    let url = &exchanges[0].url;
    let origin = origin_of(url);
    let page_origin =
        exchanges.iter().find_map(|exchange| exchange.headers.get("origin")?.parse().ok());
    let mut lines: Vec<_> = head.lines().map(String::from).collect();
    for (label, value) in [
        ("HOST = ", origin.split_once("://").unwrap_or_default().1),
        ("ORIGIN = ", &origin_of(page_origin.as_ref().unwrap_or(url))),
        ("ACCEPT = ", usual.types),
        ("USER_AGENT = ", usual.agent),
    ] {
        lines.push(Expression::text(value).wrapped(label, 0));
    }
    lines.extend(["", "", "def session(browser: Browser) -> None:"].map(String::from));
    let mut secrets = Vec::new();
    for name in tracer.secrets.values().collect::<BTreeSet<_>>() {
        let variable = format!("RECORDED_{}", name.to_ascii_uppercase());
        lines.push(format!("    {name} = secret(\"{variable}\")"));
        secrets.push(variable);
    }
    let notes = add_session(&mut lines, exchanges, &calls, &tracer);
    Ok(Script {
        text: format!("{}{TEMPLATE_END}{tail}", lines.join("\n")),
        report: report(selection, &notes, &secrets),
        secrets,
        reads_mail: tracer.reads_mail,
        port: url.port().unwrap_or(80),
    })
}

fn calls(
    exchanges: &[Exchange],
    tracer: &mut Tracer<'_>,
    usual: UsualHeaders<'_>,
    is_sanitised: bool,
) -> Result<Vec<Call>, String> {
    let mut calls = Vec::new();
    let mut guessed_login = None;
    let mut location = None;
    for (step, exchange) in exchanges.iter().enumerate() {
        let mut writer = CallWriter::new(tracer, exchange);
        let mut authorization = writer.authorization(guessed_login.as_ref());
        let expression = writer.call(location.as_deref() == Some(exchange.url.path()), usual);
        if is_sanitised && exchange.status != Some(401) {
            authorization.clone_from(&guessed_login);
        }
        if is_sanitised && let Some(offer) = access_token(exchange) {
            // Django REST framework's tokens have a scheme of their own.
            let is_django =
                offer.value.len() == 40 && offer.value.bytes().all(|byte| byte.is_ascii_hexdigit());
            let scheme = Expression::text(if is_django { "Token " } else { "Bearer " });
            guessed_login =
                Some(Expression::joined([scheme, tracer.bind(step, offer.reader, &offer.name)]));
            tracer.note(format!(
                "Guess: later requests send `{}` as `Authorization`, which Chrome has removed.",
                offer.name
            ));
        }
        let sends_header = is_sanitised
            || exchanges[step..].iter().any(|later| later.headers.get("authorization").is_some());
        if sends_header && is_login(exchange) && exchange.has_lost_response() && !exchange.is_page()
        {
            guessed_login = Some(tracer.bind(
                step,
                Expression::call("reply.login", [Expression::code(&"browser.authorization")]),
                "login",
            ));
            tracer.note(
                "Guess: later requests send any token of this response, which the recording lacks."
                    .into(),
            );
        }
        let target = exchange
            .response_headers
            .get("location")
            .and_then(|target| exchange.url.join(target).ok());
        location =
            if exchange.is_redirect() { target.map(|url| url.path().to_owned()) } else { None };
        calls.push(Call { authorization, expression });
        tracer.advance()?;
    }
    Ok(calls)
}

fn is_login(exchange: &Exchange) -> bool {
    exchange.is_write() && shape::is_login(exchange.url.path())
}

/// The token in the response to a login. An invitation may have a `token` too.
fn access_token(exchange: &Exchange) -> Option<Offer> {
    let ranked = offers::of(exchange).into_iter().filter_map(|offer| {
        let rank = match &*field_name::split(&offer.name).concat() {
            "accesstoken" | "authtoken" | "jwt" => 0,
            "token" | "access" if is_login(exchange) || offer.value.starts_with("eyJ") => 1,
            _ => return None,
        };
        (offer.source == Source::JsonText && shape::is_generated(&offer.value))
            .then_some((rank, offer))
    });
    ranked.min_by_key(|(rank, _)| *rank).map(|(_, offer)| offer)
}

/// Returns each note with the numbers of its lines.
fn add_session(
    lines: &mut Vec<String>,
    exchanges: &[Exchange],
    calls: &[Call],
    tracer: &Tracer<'_>,
) -> BTreeMap<String, Vec<usize>> {
    let mut notes = BTreeMap::<_, Vec<_>>::new();
    let mut authorization = &None;
    for ((exchange, call), step) in exchanges.iter().zip(calls).zip(&tracer.steps) {
        if exchange.polled_s > 0 && !exchange.is_poll() {
            lines.push(format!("    time.sleep({})", exchange.polled_s.min(PAUSE_S_MAX)));
        }
        if call.authorization != *authorization {
            authorization = &call.authorization;
            lines.push(
                authorization
                    .as_ref()
                    .unwrap_or(&Expression::text(""))
                    .wrapped("browser.authorization = ", 1),
            );
        }
        for note in &step.notes {
            if !notes.contains_key(note) {
                lines.push(format!("    # {}", visible(note)));
            }
        }
        for note in &step.notes {
            notes.entry(note.clone()).or_default().push(lines.len() + 1);
        }
        let assign =
            |(reader, name): (&Expression, &String)| reader.wrapped(&format!("{name} = "), 1);
        let call =
            call.expression.wrapped(if step.outputs.is_empty() { "" } else { "reply = " }, 1);
        for statement in
            step.inputs.iter().map(assign).chain([call]).chain(step.outputs.iter().map(assign))
        {
            lines.extend(statement.lines().map(String::from));
        }
    }
    notes
}

fn report(
    selection: &Selection,
    notes: &BTreeMap<String, Vec<usize>>,
    secrets: &[String],
) -> String {
    let exchanges = &selection.exchanges;
    let writes = exchanges.iter().filter(|exchange| exchange.is_write()).count();
    let origin = origin_of(&exchanges[0].url);
    let mut lines = vec![format!(
        "kept: reads ({}) and writes ({writes}) of {origin}",
        exchanges.len() - writes
    )];
    if !selection.left_out.is_empty() {
        let counts: Vec<_> = selection
            .left_out
            .iter()
            .map(|(reason, count)| format!("{reason} ({count})"))
            .collect();
        lines.push(format!("left out: {}", counts.join(", ")));
    }
    let mut notes = Vec::from_iter(notes);
    notes.sort_by_key(|(_, numbers)| *numbers);
    for (note, numbers) in notes {
        let numbers: Vec<_> = numbers.iter().map(ToString::to_string).collect();
        lines.push(format!("line {}: {note}", numbers.join(", ")));
    }
    let lost = exchanges.iter().filter(|exchange| exchange.has_lost_response()).count();
    if lost > 0 {
        lines.push(format!("The recording lacks the bodies of some responses ({lost}). Chrome drops them when it leaves a page."));
    }
    if writes == 0 {
        lines.push(
            "warning: the recording has no write, so a sweep may have nothing to check".into(),
        );
    }
    if exchanges[0].headers.get("cookie").is_some() {
        lines.push("warning: the script starts without the first request's cookies; if you were logged in, record again in a private window".into());
    }
    if !secrets.is_empty() {
        lines.push(format!("Export these credentials before each run: {}", secrets.join(", ")));
    }
    lines.push("Credentials are recognised by their names and shapes, so read the script before you commit it.".into());
    lines.iter().map(|line| visible(line)).collect::<Vec<_>>().join("\n")
}
