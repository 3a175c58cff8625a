//! The explanations of ids that do not stand for one intent, each with its remedy.

use holdover_events::text::one_line;
use holdover_history::rules::ids::{Answer, IdBreach, IdViolation, KeyedRequest};

use super::Words;
use super::credential::is_in_record;
use crate::evidence::Secrets;

/// The most fields of a request that are shown, and the most characters of each.
const FIELDS_MAX: usize = 6;
const VALUE_CHARS_MAX: usize = 60;

const CONCEALED: &str = "<credential>";

const OWN_ID: &str = "Give each intent an id of its own, such as a random UUID or the key of its row, and store it with \
    the intent. A counter in memory repeats itself in another replica and after a restart, and so does a clock or a hash \
    of some fields.";

const STABLE_ID: &str = "Choose the id once, store it with the intent before the first attempt, and send it in every \
    attempt, also after a takeover or a restart. A request without a response may have taken effect.";

const RECOGNITION: &str = "Store the id with its result, in the transaction of its effect, and answer a repetition with \
    that result.";

const REFUSAL: &str = "Store the payload or its hash with the id. If the id comes again with another one, refuse the \
    request, as with 409 or 422.";

pub(super) fn words(violation: &IdViolation, secrets: &Secrets) -> Words {
    let IdViolation { breach, pair: [first, second], .. } = violation;
    let host = &second.receiver.role;
    let label = one_line(&second.label);
    let name = one_line(&second.id.name);
    let (problem, remedy) = match *breach {
        IdBreach::Shared(answer) => (
            format!(
                "two intents reached {host} with one `{name}` in `{label}`, and {}",
                outcome(answer)
            ),
            OWN_ID,
        ),
        IdBreach::Renewed { count, usual } => (
            format!(
                "`{label}` took effect again on {host}, because a second attempt had a new `{name}`. \
                 {host} accepted {count} such requests, but {usual} without faults"
            ),
            STABLE_ID,
        ),
        IdBreach::Unrecognised => (
            format!(
                "a second attempt at `{label}` had the same `{name}`, but got a new result from {host}"
            ),
            RECOGNITION,
        ),
        IdBreach::Redrawn => (
            format!(
                "a second attempt at `{label}` had the same `{name}` but a new generated value, and {host} did not return the first one's result"
            ),
            STABLE_ID,
        ),
        IdBreach::Changed { answer, .. } => (
            format!(
                "{host} did not refuse `{label}` with a used `{name}` and another payload, and {}",
                outcome(answer)
            ),
            REFUSAL,
        ),
    };
    let is_probe = matches!(breach, IdBreach::Changed { is_probe: true, .. });
    let sender =
        if is_probe { "holdover, after a run without faults" } else { &second.sender.name };
    let problem = format!(
        "{problem}:\n  first: {}\n  second: {}",
        request([first, second], &first.sender.name, secrets),
        request([second, first], sender, secrets)
    );
    Words {
        host: host.to_string(),
        subject: second.label.clone(),
        problem: problem.into(),
        remedies: vec![remedy.into()],
    }
}

fn outcome(answer: Answer) -> &'static str {
    match answer {
        Answer::FirstResult => "the second got the first one's result",
        Answer::SameResponse => "both got the same response",
        Answer::OwnResult => "both were carried out",
        Answer::Unclear => "both got a status of success",
        Answer::Refused => "the second was refused",
        Answer::Open => "the second got no definite response",
    }
}

/// The fields in which it differs from the `other` come first.
fn request([own, other]: [&KeyedRequest; 2], sender: &str, secrets: &Secrets) -> String {
    let mut fields: Vec<_> = own.payload.iter().collect();
    fields.sort_by_key(|(name, value)| other.payload.get(*name) == Some(value));
    let has_named_credential = |value: &str| {
        own.payload
            .values()
            .any(|name| name != value && crate::evidence::announces_credential(name))
    };
    let shown = fields.iter().take(FIELDS_MAX).map(|(name, value)| {
        let is_credential = is_in_record(&own.label, name, value, has_named_credential(value));
        format!(
            " {}={}",
            one_line(name),
            if is_credential { CONCEALED.into() } else { shortened(value, secrets) }
        )
    });
    let mut text = one_line(&secrets.mask_displayed(&own.target)) + &shown.collect::<String>();
    if fields.len() > FIELDS_MAX {
        text += " ...";
    }
    let id = if own.id.may_be_credential() {
        CONCEALED.into()
    } else {
        shortened(&own.id.value, secrets)
    };
    format!("{text} (from {sender}, id `{id}`)")
}

/// A secret is masked first, because a part of one is not recognised.
fn shortened(value: &str, secrets: &Secrets) -> String {
    let masked = one_line(&secrets.mask_displayed(value));
    match masked.char_indices().nth(VALUE_CHARS_MAX) {
        Some((end, _)) => format!("{}...", &masked[..end]),
        None => masked,
    }
}
