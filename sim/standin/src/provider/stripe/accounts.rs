//! The platform's account and connected ones, all of which have finished their onboarding.

use serde_json::{Value, json};

use crate::provider::refusal::Refusable;
use crate::provider::work::Work;
use crate::provider::{parameters, verbs};

const LINK_LIFETIME_S: i64 = 300;

pub(super) fn own(work: &mut Work<'_>, _: &Value) -> Refusable {
    let id = if work.account.is_empty() { &*work.catalog.own_account } else { &*work.account };
    work.find("account", &id.into())
}

pub(super) fn update(work: &mut Work<'_>, parameters: &Value) -> Refusable {
    let before = work.find_target("account")?;
    let account = verbs::update(work, "account", parameters)?;
    work.emit_change("account.updated", &before);
    Ok(account)
}

pub(super) fn create_link(work: &mut Work<'_>, parameters: &Value) -> Refusable {
    parameters::require(parameters, "account type")?;
    work.find("account", &parameters["account"])?;
    Ok(work.create("account_link", &json!({ "expires_at": work.now.unix_s + LINK_LIFETIME_S })))
}
