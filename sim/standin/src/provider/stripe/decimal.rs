//! Amounts and quantities with up to 12 decimal places, in exact arithmetic.

use serde_json::Value;

use crate::provider::refusal::{Refusable, Refusal};

const PLACES: usize = 12;
const WHOLE_DIGITS_MAX: usize = 12;
const ONE: i128 = 1_000_000_000_000;

/// A number of trillionths.
#[derive(Clone, Copy, Default)]
pub(super) struct Decimal(i128);

impl From<i64> for Decimal {
    fn from(whole: i64) -> Self {
        Self(i128::from(whole) * ONE)
    }
}

impl Decimal {
    /// The integer field `name`, or else its twin that ends in `_decimal`.
    pub(super) fn read(fields: &Value, name: &str) -> Refusable<Option<Self>> {
        if let Some(whole) = fields[name].as_i64() {
            return Ok(Some(whole.into()));
        }
        let name = format!("{name}_decimal");
        if fields[&name].is_null() {
            return Ok(None);
        }
        fields[&name].as_str().and_then(Self::parse).map(Some).ok_or_else(|| {
            let message =
                format!("Invalid {name}: expected a decimal with at most {PLACES} places.");
            Refusal::invalid("", &name, &message)
        })
    }

    fn parse(text: &str) -> Option<Self> {
        let (whole, fraction) = text.split_once('.').unwrap_or((text, ""));
        let fraction = fraction.trim_end_matches('0');
        let digit_count = whole.trim_start_matches('-').len();
        if !(1..=WHOLE_DIGITS_MAX).contains(&digit_count) || fraction.len() > PLACES {
            return None;
        }
        format!("{whole}{fraction:0<PLACES$}").parse().ok().map(Self)
    }

    pub(super) fn is_negative(self) -> bool {
        self.0 < 0
    }

    /// Its value without the fraction.
    pub(super) fn truncated(self) -> i64 {
        i64::try_from(self.0 / ONE).unwrap_or(i64::MAX)
    }

    /// Its value, unless it has a fraction.
    pub(super) fn whole(self) -> Option<i64> {
        (self.0 % ONE == 0).then(|| self.truncated())
    }

    /// The product, rounded to the nearest integer. It saturates far above any amount that can be charged.
    pub(super) fn times(self, other: Self) -> i64 {
        let product = self.0.saturating_mul(other.0) / ONE;
        Self(product + product.signum() * ONE / 2).truncated()
    }
}
