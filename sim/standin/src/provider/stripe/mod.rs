//! Stripe: its catalog, and the hooks for what data cannot say.
//!
//! Objects have the fields of both the versions before `2025-03-31.basil` and the later ones, such as a
//! subscription's `current_period_end` and that of its items. Nothing renews and no trial ends, because a run looks a
//! day ahead, and must end as its references do.

mod accounts;
mod cards;
mod charges;
mod checkout;
mod customers;
mod decimal;
mod intents;
mod invoice_items;
mod invoices;
mod prices;
mod refunds;
mod setups;
mod subscription_changes;
mod subscriptions;
#[cfg(test)]
mod tests;

use std::sync::LazyLock;

use super::catalog::Catalog;
use super::work::Hook;

pub(super) static CATALOG: LazyLock<Catalog> =
    LazyLock::new(|| Catalog::parse(include_str!("catalog.json"), include_str!("parameters.json")));

pub(super) fn hook(name: &str) -> Option<Hook> {
    Some(match name {
        "advance_invoice" => invoices::advance,
        "attach_method" => cards::attach_method,
        "authenticate_intent" => intents::authenticate,
        "authenticate_setup" => setups::authenticate,
        "cancel_intent" => intents::cancel,
        "cancel_subscription" => subscription_changes::cancel,
        "capture_charge" => charges::capture_charge,
        "capture_intent" => intents::capture,
        "confirm_intent" => intents::confirm,
        "confirm_setup" => setups::confirm,
        "create_account_link" => accounts::create_link,
        "create_charge" => charges::create,
        "create_customer" => customers::create,
        "create_intent" => intents::create,
        "create_invoice" => invoices::create,
        "create_invoice_item" => invoice_items::create,
        "create_item" => subscription_changes::create_item,
        "create_method" => cards::create_method,
        "create_price" => prices::create,
        "create_product" => prices::create_product,
        "create_refund" => refunds::create,
        "create_session" => checkout::create,
        "create_setup" => setups::create,
        "create_source" => cards::create_source,
        "create_subscription" => subscriptions::create,
        "create_token" => cards::create_token,
        "delete_customer" => customers::delete,
        "delete_invoice_item" => invoice_items::delete,
        "delete_item" => subscription_changes::delete_item,
        "detach_method" => cards::detach_method,
        "expire_session" => checkout::expire,
        "finalize_invoice" => invoices::finalize_invoice,
        "list_prices" => prices::list,
        "own_account" => accounts::own,
        "pay_invoice" => invoices::pay,
        "pay_session" => checkout::pay_unprompted,
        "preview_invoice" => subscriptions::preview_invoice,
        "retrieve_method" => cards::retrieve_method,
        "send_invoice" => invoices::send,
        "settle_charge" => charges::settle,
        "update_account" => accounts::update,
        "update_customer" => customers::update,
        "update_intent" => intents::update,
        "update_item" => subscription_changes::update_item,
        "update_subscription" => subscription_changes::update,
        "visit_invoice" => invoices::visit,
        "visit_portal" => customers::visit_portal,
        "visit_session" => checkout::visit,
        "void_invoice" => invoices::void,
        _ => return None,
    })
}
