//! The damage of an anomaly. It is partly guessed from names, so it only orders a report.

use super::anomaly::{Anomaly, Evidence, Stake};
use super::rule::DefaultRule;
use crate::outside::OutsideWrite;
use crate::purpose::Purpose;
use crate::rules::Breach;
use crate::rules::races::RaceBreach;
use crate::rules::rows::RowBreach;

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

    /// An unknown effect is assumed to matter.
    fn at(effect: &OutsideWrite, if_notification: Self) -> Self {
        match Purpose::of(effect) {
            Purpose::Payment => Self::Money,
            Purpose::Unknown => Self::WrongData,
            Purpose::Notification => if_notification,
        }
    }
}
