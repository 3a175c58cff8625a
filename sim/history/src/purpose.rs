//! Guesses from its names what an effect is for. The guess orders a report and may keep a doubt open, but excuses nothing.

use holdover_standin::words::is_among;

use crate::compensation::is_money;
use crate::outside::OutsideWrite;

/// Words in the host or route of an API.
const PAYMENT_WORDS: &str =
    "capture charge charges pay payment payments payout payouts refund refunds transfer transfers";
const MESSAGE_WORDS: &str = "alert alerts chat discord email emails mail mails message messages notification notifications \
    notify sendmessage slack sms telegram";

/// These carry orders as well as messages.
const HOOK_WORDS: &str = "hook hooks webhook webhooks";

/// The most important comes first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) enum Purpose {
    Payment,
    Unknown,
    Notification,
}

impl Purpose {
    pub(crate) fn of(effect: &OutsideWrite) -> Self {
        if effect.write.is_mail() {
            return Self::Notification;
        }
        let has_amount = effect.write.parameters.keys().any(|name| is_money(name));
        Self::of_route(effect.route(), has_amount)
    }

    /// A receipt names an amount too, so the route counts first.
    fn of_route(route: &str, has_amount: bool) -> Self {
        let route = route.to_ascii_lowercase();
        for word in route.rsplit(|letter: char| !letter.is_ascii_alphabetic()) {
            if is_among(word, PAYMENT_WORDS) {
                return Self::Payment;
            }
            if is_among(word, MESSAGE_WORDS) || is_among(word, HOOK_WORDS) && !has_amount {
                return Self::Notification;
            }
        }
        if has_amount { Self::Payment } else { Self::Unknown }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_last_telling_word_of_a_route_decides() {
        for (route, has_amount, purpose) in [
            ("api POST /v1/payment_intents", false, Purpose::Payment),
            ("chat POST /charges", false, Purpose::Payment),
            ("api POST /ledger", true, Purpose::Payment),
            ("api POST /shipments", false, Purpose::Unknown),
            ("api POST /discharges", false, Purpose::Unknown),
            ("api POST /payloads/{id}/mailboxes", false, Purpose::Unknown),
            ("api POST /webhooks/orders", true, Purpose::Payment),
            ("pay POST /emails", true, Purpose::Notification),
            ("slack POST /services/{id}", false, Purpose::Notification),
        ] {
            assert_eq!(Purpose::of_route(route, has_amount), purpose, "{route}");
        }
    }
}
