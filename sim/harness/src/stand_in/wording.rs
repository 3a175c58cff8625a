//! The explanations of violations, each with the remedy that fits.

use holdover_standin::Change;

use super::definition::StandIn;
use super::log::Entry;
use super::rules::{DefaultRule, Violation};
use crate::interface::{Interface, Setting};

pub(crate) struct Wording<'a> {
    pub(crate) stand_ins: &'a [StandIn],
    pub(crate) interface: Interface,
}

impl Wording<'_> {
    pub(super) fn repeated(&self, pair: [&Entry; 2], count: usize, usual: usize) -> Violation {
        let Entry { write, host, .. } = pair[1];
        let usual = match usual {
            0 => "although once would be enough".into(),
            1 => "but once without faults".into(),
            _ => format!("but at most {usual} times without faults"),
        };
        let problem = format!("`{}` took effect {count} times on {host}, {usual}", write.operation);
        let remedy = format!(
            "{} If it only reads or may be repeated, {}.",
            self.against_repetition(pair),
            self.exemption()
        );
        violation(DefaultRule::EffectOnce, pair, &problem, &remedy)
    }

    fn against_repetition(&self, [first, second]: [&Entry; 2]) -> String {
        const RECONCILE: &str = "reconcile before retrying: ask the API whether the first request \
            has landed, and do not send it again while it may still be under way";
        const STABLE: &str = "Derive it from the intent, such as the order's id, or store it before \
            the first attempt";
        let stand_in = self.stand_ins.iter().find(|one| *one.name == *second.host);
        let keys = stand_in.and_then(|one| one.definition.idempotency.as_ref());
        let setting = self.interface.name_of(Setting::Idempotency);
        let [first, second] = [&first.write, &second.write];
        match (keys, &second.ignored_key) {
            _ if second.change == Change::Replaces && first.path != second.path => {
                format!("Use the same path in each attempt. {STABLE}.")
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

    fn exemption(&self) -> &'static str {
        if self.interface.is_file() {
            "give its route `effect = false`"
        } else {
            "use `Route::effect(false)`"
        }
    }

    pub(super) fn stale(&self, pair: [&Entry; 2], field: Option<&str>) -> Violation {
        let [newer, older] = pair.map(|Entry { write, .. }| match field {
            Some(field) if write.change != Change::Deletes => write.field(field),
            _ => write.operation.clone(),
        });
        let Entry { write, host, .. } = pair[1];
        let object = write.object.as_deref().unwrap_or_default().escape_debug();
        let problem = format!(
            "an older write (`{older}`) replaced a newer one (`{newer}`) in `{object}` on {host}"
        );
        let remedy = if write.is_conditional {
            "Its `If-Match` held, so it read the `ETag` too late. Read that first, then check that the \
             work is still current, and check again after a 412."
                .into()
        } else {
            format!(
                "Use a conditional write: read the object's `ETag`, check that the work is still current, \
                 and send `If-Match`. If the API has none, reconcile the older write before the next one \
                 starts. If either order is right, {}.",
                self.exemption()
            )
        };
        violation(DefaultRule::NoStaleOverwrite, pair, &problem, &remedy)
    }
}

pub(super) fn shared_key(pair: [&Entry; 2]) -> Violation {
    let [first, second] = pair.map(|entry| &entry.write);
    let mut names = first.parameters.keys().chain(second.parameters.keys());
    let field = names.find(|name| first.parameters.get(*name) != second.parameters.get(*name));
    let [one, other] = [first, second].map(|write| match field {
        Some(field) if first.path == second.path => write.field(field),
        _ => format!("{} {}", write.method, write.path.escape_debug()),
    });
    let problem = format!(
        "{} received one key for two intents (`{one}` and `{other}`), and rejected the second",
        pair[1].host
    );
    let remedy = "Give each intent a stable key of its own, such as its id in your database, and store its \
        parameters with it. A clock or a counter in memory repeats itself.";
    violation(DefaultRule::OneIntentPerKey, pair, &problem, remedy)
}

fn violation(rule: DefaultRule, pair: [&Entry; 2], problem: &str, remedy: &str) -> Violation {
    let [first, second] = pair.map(|Entry { write, sending, .. }| {
        let key = write.key.as_ref().or(write.ignored_key.as_ref().map(|(_, key)| key));
        let key = key.map_or("no key".into(), |key| format!("key `{}`", key.escape_debug()));
        format!("{} (from {}, {key})", write.request(), sending.client)
    });
    let explanation = format!("{problem}:\n  1. {first}\n  2. {second}\n{remedy}");
    Violation { rule, records: pair.map(|entry| entry.record), explanation }
}
