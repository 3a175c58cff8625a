//! The damage of an anomaly. It is partly guessed from names, so it only orders a report.

use super::anomaly::{Anomaly, Evidence, Stake};
use super::rule::DefaultRule;
use crate::compensation::is_money;
use crate::outside::OutsideWrite;
use crate::rules::Breach;
use crate::rules::races::RaceBreach;
use crate::rules::rows::RowBreach;

/// Beginnings of words in the host or route of an API.
const PAYMENT_STEMS: [&str; 5] = ["charge", "pay", "refund", "transfer", "capture"];
#[rustfmt::skip]
const MESSAGE_STEMS: [&str; 13] = [
    "alert", "chat", "discord", "email", "hook", "mail", "message", "notif", "sendmessage", "slack", "sms", "telegram", "webhook",
];

/// A kind of damage, the worst first.
#[derive(
    Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, serde::Serialize, serde::Deserialize,
)]
#[serde(rename_all = "kebab-case")]
pub enum Harm {
    Money,
    WrongData,
    LostWork,
    UnrecordedNotification,
    RepeatedNotification,
}

impl Harm {
    pub fn of(anomaly: &Anomaly) -> Self {
        if anomaly.rule == DefaultRule::WorkFinishes.into() {
            return Self::LostWork;
        }
        match &anomaly.evidence {
            Evidence::Writes { breach: Breach::Stale { .. } | Breach::Value { .. }, .. } => {
                Self::WrongData
            }
            Evidence::Writes { breach: Breach::SharedKey, pair } => {
                Self::at(&pair[1], Self::LostWork)
            }
            Evidence::Writes { pair, .. } => Self::at(&pair[1], Self::RepeatedNotification),
            Evidence::Rows { violation, .. } => match &violation.breach {
                RowBreach::Unrecorded(effect) | RowBreach::Uncompensated(effect) => {
                    Self::at(effect, Self::UnrecordedNotification)
                }
                RowBreach::Unfounded(effect) => Self::at(effect, Self::LostWork),
                _ => Self::WrongData,
            },
            Evidence::Race { violation, stake: Stake::Write(write), .. } => {
                match violation.breach {
                    RaceBreach::Effects { count, usual, .. } if count > usual[violation.order] => {
                        Self::at(write, Self::RepeatedNotification)
                    }
                    RaceBreach::Effects { .. } => Self::LostWork,
                    _ => Self::WrongData,
                }
            }
            _ => Self::WrongData,
        }
    }

    fn at(effect: &OutsideWrite, if_notification: Self) -> Self {
        if effect.write.is_mail() {
            return if_notification;
        }
        let has_amount = effect.write.parameters.keys().any(|name| is_money(name));
        Self::at_route(effect.route(), has_amount, if_notification)
    }

    /// A receipt names an amount too, so the route counts first. An unknown effect is assumed to matter.
    fn at_route(route: &str, has_amount: bool, if_notification: Self) -> Self {
        let route = route.to_ascii_lowercase();
        for word in route.rsplit(|letter: char| !letter.is_ascii_alphabetic()) {
            if PAYMENT_STEMS.iter().any(|stem| word.starts_with(stem)) {
                return Self::Money;
            }
            if MESSAGE_STEMS.iter().any(|stem| word.starts_with(stem)) {
                return if_notification;
            }
        }
        if has_amount { Self::Money } else { Self::WrongData }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_last_telling_word_of_a_route_decides() {
        for (route, has_amount, harm) in [
            ("api POST /v1/payment_intents", false, Harm::Money),
            ("chat POST /charges", false, Harm::Money),
            ("api POST /ledger", true, Harm::Money),
            ("api POST /shipments", false, Harm::WrongData),
            ("api POST /discharges", false, Harm::WrongData),
            ("pay POST /emails", true, Harm::RepeatedNotification),
            ("slack POST /services/{id}", false, Harm::RepeatedNotification),
        ] {
            assert_eq!(
                Harm::at_route(route, has_amount, Harm::RepeatedNotification),
                harm,
                "{route}"
            );
        }
    }
}
