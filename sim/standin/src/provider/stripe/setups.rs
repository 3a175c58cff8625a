//! Setup intents, which save a card without charging it.

use serde_json::{Value, json};

use super::cards::{self, Conduct};
use super::charges::{self, Owner};
use crate::provider::parameters::text;
use crate::provider::refusal::{Refusable, Refusal};
use crate::provider::work::Work;

pub(super) fn create(work: &mut Work<'_>, parameters: &Value) -> Refusable {
    let mut fields = work.initial_fields("setup_intent", parameters)?;
    if let Some(method) = cards::given(work, parameters)? {
        fields["payment_method"] = method["id"].clone();
        fields["status"] = "requires_confirmation".into();
    }
    fields["_return_url"] = parameters["return_url"].clone();
    let setup = work.create("setup_intent", &fields);
    work.emit("setup_intent.created", &setup);
    if parameters["confirm"] == true { attempt(work, &setup, Owner::Reachable) } else { Ok(setup) }
}

pub(super) fn confirm(work: &mut Work<'_>, parameters: &Value) -> Refusable {
    let setup = work.find_target("setup_intent")?;
    work.continue_from(&setup);
    let mut fields = json!({ "_return_url": parameters["return_url"] });
    if let Some(method) = cards::given(work, parameters)? {
        fields["payment_method"] = method["id"].clone();
    }
    let setup = work.change(&setup, &fields);
    attempt(work, &setup, Owner::Reachable)
}

pub(super) fn attempt(work: &mut Work<'_>, setup: &Value, owner: Owner) -> Refusable {
    if setup["payment_method"].is_null() {
        let message = "This setup intent has no payment method.";
        return Err(Refusal::rejected("setup_intent_unexpected_state", message));
    }
    let method = cards::method(work, &setup["payment_method"])?;
    let setup = &work.change(setup, &json!({ "last_setup_error": null, "next_action": null }));
    match cards::conduct(&method) {
        Conduct::Declines(decline) => {
            let mut refusal = cards::refusal(decline);
            let failure = json!({
                "status": "requires_payment_method", "payment_method": null, "last_setup_error": refusal.error,
            });
            let failed = work.announce("setup_intent.setup_failed", setup, &failure);
            refusal.error["setup_intent"] = work.catalog.view(&failed);
            Err(refusal)
        }
        Conduct::Authenticates | Conduct::AuthenticatesOnce if owner != Owner::Present => {
            let action = charges::next_action("setup", setup);
            let fields = json!({ "status": "requires_action", "next_action": action });
            Ok(work.announce("setup_intent.requires_action", setup, &fields))
        }
        _ => {
            if !setup["customer"].is_null() {
                cards::attach(work, &method, &setup["customer"])?;
            }
            work.change(&method, &json!({ "_is_set_up": true }));
            let fields = json!({ "status": "succeeded", "payment_method": method["id"] });
            let setup = work.announce("setup_intent.succeeded", setup, &fields);
            for subscription in work.having("subscription", "pending_setup_intent", &setup["id"]) {
                let fields =
                    json!({ "pending_setup_intent": null, "default_payment_method": method["id"] });
                work.update(&subscription, &fields);
            }
            Ok(setup)
        }
    }
}

/// The page on which the owner of a card authenticates its setup.
pub(super) fn authenticate(work: &mut Work<'_>, _: &Value) -> Refusable {
    let mut setup = work.find_target("setup_intent")?;
    if setup["status"] == "requires_action" {
        setup = attempt(work, &setup, Owner::Present)?;
    }
    Ok(leave_authentication(setup))
}

/// The address to which the page of either kind of intent returns, or else the intent.
pub(super) fn leave_authentication(intent: Value) -> Value {
    let Some(url) = intent["_return_url"].as_str() else { return intent };
    let separator = if url.contains('?') { '&' } else { '?' };
    let [kind, id, secret] = ["object", "id", "client_secret"].map(|name| text(&intent[name]));
    format!("{url}{separator}{kind}={id}&{kind}_client_secret={secret}&redirect_status=succeeded")
        .into()
}
