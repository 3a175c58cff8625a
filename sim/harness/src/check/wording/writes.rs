//! The explanations of violations by two writes, each with the remedy that fits.

use holdover_events::text::one_line;
use holdover_history::rules::{Breach, Violation};
use holdover_history::{Operation, OutsideWrite};
use holdover_standin::{Basis, Change, Role};

use super::Words;
use crate::check::settings::Settings;
use crate::interface::{Interface, Setting};
use crate::setting_text::toml_key;
use crate::stand_in::Offer;

const RECONCILE: &str = "reconcile before retrying: ask the API whether the first request has landed, \
    and do not send it again while it may still be under way";

const STABLE: &str =
    "Derive it from the intent, such as the order's id, or store it before the first attempt";

pub(super) struct WriteWording<'a> {
    pub(super) settings: &'a Settings,
    pub(super) interface: Interface,
}

impl WriteWording<'_> {
    pub(super) fn words(&self, violation: &Violation<'_>) -> Words {
        let remedies = vec![self.remedy(violation), self.offer(violation).unwrap_or_default()];
        Words::of_write(violation.pair[1], Self::evidence(violation), remedies)
    }

    /// The problem, and the two requests.
    fn evidence(violation: &Violation<'_>) -> String {
        let [first, second] = violation.pair.map(|one| one.write.request());
        let [one, other] = violation.pair.map(|OutsideWrite { write, sending, .. }| {
            if write.is_mail() {
                return format!("from {}", sending.client);
            }
            let key = write.key.as_ref().or(write.ignored_key.as_ref().map(|(_, key)| key));
            let key = key.map_or("no key".into(), |key| format!("key `{}`", key.escape_debug()));
            format!("from {}, {key}", sending.client)
        });
        let requests = if first != second {
            format!("first: {first} ({one})\n  second: {second} ({other})")
        } else if one == other {
            format!("both: {first} ({one})")
        } else {
            format!("both: {first}\n  first: {one}\n  second: {other}")
        };
        format!("{}:\n  {requests}", problem(violation))
    }

    /// The program may be right, and rely on a condition that the stand-in does not know.
    fn offer(&self, Violation { breach, pair, .. }: &Violation<'_>) -> Option<String> {
        let writes = pair.map(|one| &one.write);
        let offers = match breach {
            _ if writes[1].is_mail() => Vec::new(),
            Breach::Repeated { .. } => Offer::against_repetition(writes),
            Breach::Stale { .. } | Breach::Value { .. } => Offer::against_overwrite(writes),
            Breach::Duplicated { .. }
            | Breach::RepeatedItem { .. }
            | Breach::SecondEffect { .. }
            | Breach::SharedKey => Vec::new(),
        };
        Offer::sentences(&offers, &pair[1].host, writes[1], self.interface.is_file())
    }

    fn remedy(&self, Violation { breach, pair, .. }: &Violation<'_>) -> String {
        let last = pair[1];
        match breach {
            Breach::Repeated { .. } if last.write.is_mail() => self.against_second_mail(last),
            Breach::Repeated { .. } if last.write.basis == Basis::Declared => self.against_repetition(*pair),
            Breach::Repeated { .. } => format!("{}\n{}", self.against_repetition(*pair), self.other_classes(last)),
            Breach::Duplicated { .. } => format!(
                "Let only one worker take the job: check and claim it in one statement or script.\n{}",
                self.other_classes(last)
            ),
            Breach::RepeatedItem { .. } => {
                "Send an unconfirmed batch again unchanged, with the same key, before adding to it.".into()
            }
            Breach::SecondEffect { .. } => format!(
                "A request without a response may have landed. Retry it with its key until its outcome is \
                 definite, or {RECONCILE}."
            ),
            Breach::SharedKey => "Give each intent a stable key of its own, such as its id in your database, and \
                store its parameters with it. A clock or a counter in memory repeats itself."
                .into(),
            Breach::Stale { .. } => self.against_overwrite(*pair),
            Breach::Value { is_interleaved: true, .. } => {
                "Both senders had read the object before either wrote. Send its `ETag` in `If-Match`, and read \
                 it again after a 412."
                    .into()
            }
            Breach::Value { .. } => format!(
                "If the value is computed from the object's, a repeated job applies its change twice. Store the \
                 value before the first attempt, or note in the object which changes it has.\nIf the value may \
                 differ, {}.",
                self.exemption()
            ),
        }
    }

    fn against_second_mail(&self, mail: &OutsideWrite) -> String {
        let setting = if self.interface.is_file() {
            format!(
                "add [[hosts.{}.routes]] with `request = \"{}\"` and `repeatable = true`",
                toml_key(&mail.host),
                mail.write.operation
            )
        } else {
            "use `Route::mail().repeatable()`".into()
        };
        format!(
            "SMTP has no idempotency key, and a message without a reply may have been accepted. Store that it is \
             being sent before you send it, retry only if the server refused it or the error came before `DATA`, \
             and otherwise record it as unconfirmed.\nIf a second copy is acceptable, {setting}."
        )
    }

    fn against_repetition(&self, [first, second]: [&OutsideWrite; 2]) -> String {
        let stand_in = self.settings.stand_in(&second.host);
        let keys = stand_in.and_then(|one| one.definition.idempotency.as_ref());
        let setting = self.interface.name_of(Setting::Idempotency);
        let [first, second] = [&first.write, &second.write];
        match (keys, &second.ignored_key) {
            _ if second.change == Change::Replaces && first.path != second.path => {
                format!("Use the same path in each attempt. {STABLE}.")
            }
            _ if second.role == Role::Update
                && !second.invites_payment
                && first.object != second.object =>
            {
                format!("Give the item the same id in each attempt. {STABLE}.")
            }
            (_, Some((header, _))) => format!(
                "The stand-in ignored the header `{header}`. If the real API honours it, name it in \
                 {setting}, and send a stable key. Otherwise {RECONCILE}."
            ),
            (Some(_), _) if first.key.is_some() && first.key == second.key => {
                format!("The key had expired. Stop retrying before it does, or {RECONCILE}.")
            }
            (Some(keys), _) => format!("Send a stable key in {}. {STABLE}.", keys.place()),
            (None, _) => format!(
                "If the real API has idempotency keys, set {setting} and send a stable key. If it \
                 has none, {RECONCILE}."
            ),
        }
    }

    /// Any `POST` counts as an effect until its route says otherwise.
    fn other_classes(&self, OutsideWrite { write, host, .. }: &OutsideWrite) -> String {
        if !self.interface.is_file() {
            return "If the API ignores a repetition, use `Route::repeatable`, and if the request only reads, \
                    `Route::effect(false)`."
                .into();
        }
        let route = match &write.route {
            Some(_) => "give its route".into(),
            None => format!(
                "add [[hosts.{}.routes]] with `request = {}` and",
                toml_key(host),
                toml::Value::from(&*write.operation)
            ),
        };
        format!(
            "If the API ignores a repetition, {route} `repeatable = true`, or `effect = false` if it only reads."
        )
    }

    fn against_overwrite(&self, [newer, older]: [&OutsideWrite; 2]) -> String {
        let is_deliberate = newer.sending.client == older.sending.client
            && newer.sending.was_accepted_before(&older.sending);
        let remedy = if older.write.is_conditional {
            "Its `If-Match` held, so it read the `ETag` too late. Read that first, then check that the work is \
             still current, and check again after a 412."
        } else {
            "Use a conditional write: read the object's `ETag`, check that the work is still current, and send \
             `If-Match`. If the API has none, reconcile the older write before the next one starts."
        };
        if is_deliberate {
            format!(
                "{} sent the older value after it had seen the newer one succeed. If that is a deliberate \
                 rollback, {}. Otherwise an old job or event ran late, and must check that it is still current before it \
                 writes, with `If-Match` from before that check.",
                older.sending.client,
                self.exemption()
            )
        } else if older.write.is_conditional {
            remedy.into()
        } else {
            format!("{remedy}\nIf either order is right, {}.", self.exemption())
        }
    }

    fn exemption(&self) -> &'static str {
        if self.interface.is_file() {
            "give its route `effect = false`"
        } else {
            "use `Route::effect(false)`"
        }
    }
}

/// The remedy if each delivery of one incoming request has made the effect.
pub(super) fn redelivery_remedy(request: &Operation) -> String {
    let identity = if request.webhook.is_some() {
        "its event's id"
    } else {
        "an idempotency key from its sender"
    };
    format!(
        "The incoming `{}` was handled twice. Recognise its second delivery: store {identity} under a unique \
         constraint before the work, and derive the keys of outgoing calls from that.",
        one_line(request.label())
    )
}

fn problem(Violation { breach, pair, .. }: &Violation<'_>) -> String {
    let OutsideWrite { write, host, .. } = pair[1];
    let operation = &write.operation;
    let object = write.object.as_deref().unwrap_or_default().escape_debug();
    match breach {
        Breach::Repeated { count, usual } => {
            let usual = match usual {
                0 => "although once would be enough".into(),
                1 => "but once without faults".into(),
                _ => format!("but at most {usual} times without faults"),
            };
            format!("`{operation}` took effect {count} times on {host}, {usual}")
        }
        Breach::Duplicated { count } => {
            format!(
                "`{operation}` took effect {count} times on {host} for one request, which also happens without faults"
            )
        }
        Breach::RepeatedItem { list } => {
            format!(
                "an item of `{}` took effect in two batches of `{operation}` on {host}",
                list.escape_debug()
            )
        }
        Breach::SecondEffect { field } => format!(
            "`{operation}` on {host}, which only faults cause, took effect for `{}` beside `{}` on {}",
            write.field(field),
            pair[0].write.operation,
            pair[0].host
        ),
        Breach::SharedKey => {
            let [first, second] = pair.map(|one| &one.write);
            let mut names = first.parameters.keys().chain(second.parameters.keys());
            let field =
                names.find(|name| first.parameters.get(*name) != second.parameters.get(*name));
            let [one, other] = [first, second].map(|write| match field {
                Some(field) if first.path == second.path => write.field(field),
                _ => format!("{} {}", write.method, write.path.escape_debug()),
            });
            format!(
                "{host} received one key for two intents (`{one}` and `{other}`), and rejected the second"
            )
        }
        Breach::Stale { field } => {
            let [newer, older] = pair.map(|OutsideWrite { write, .. }| match field {
                Some(field) if write.change != Change::Deletes => write.field(field),
                _ => write.operation.clone(),
            });
            format!(
                "an older write (`{older}`) replaced a newer one (`{newer}`) in `{object}` on {host}"
            )
        }
        Breach::Value { field, usual, .. } => {
            format!(
                "`{object}` on {host} ends with `{}`, but with `{usual}` without faults",
                write.field(field)
            )
        }
    }
}
