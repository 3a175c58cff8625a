//! Tells a back-off that each claim raises from an amount that each claim adds.
//!
//! Both may end as 60 instead of 30. But a back-off also lengthens the delay between a claim and the time that it sets for
//! the next attempt. Beside an amount, that delay is a lease, and is as long as in the reference.
//!
//! The number is assumed to count seconds or a smaller unit. A clock step lengthens the delay too, so this raises a doubt.

use super::times::unix_ms;
use crate::history::History;
use crate::rows::{RowDifference, RowWrite, kinds};
use crate::text::Words;

/// The most by which latency changes a delay.
const LATENCY_MS_MAX: i64 = 250;

/// Whether a column that a `claim` of the reference sets may be its back-off. The clients have `sent` these amounts.
pub(super) fn may_be_back_off(
    claim: &RowWrite,
    row: &RowDifference,
    column: &str,
    sent: &Words,
    [run, reference]: [&History; 2],
) -> bool {
    let whole_part = |value: Option<&str>| value?.split('.').next()?.parse::<i64>().ok();
    let [Some(own), Some(usual)] = row.values_of(column).map(whole_part) else { return false };
    if own <= usual || sent.contains(&own.abs_diff(usual).to_string()) {
        return false;
    }
    let [own_claims_ms, usual_claims_ms] = [run, reference].map(|history| -> Vec<i64> {
        let claims = kinds::with_statement(history, claim);
        claims.filter_map(|claim| i64::try_from(claim.at_ns / 1_000_000).ok()).collect()
    });
    let mut assigned = row.own.iter().flatten().filter(|(other, _)| claim.assigns(&other.name));
    assigned.any(|(time, _)| {
        let [Some(own_ms), Some(usual_ms)] = row.values_of(&time.name).map(|time| unix_ms(time?))
        else {
            return false;
        };
        let rounding_ms = if own_ms % 1_000 == 0 && usual_ms % 1_000 == 0 { 1_000 } else { 0 };
        // Any claim of each run may be the row's last.
        let mut growths_ms = own_claims_ms.iter().flat_map(|own_claim_ms| {
            usual_claims_ms
                .iter()
                .map(move |usual_claim_ms| (own_ms - own_claim_ms) - (usual_ms - usual_claim_ms))
        });
        growths_ms.clone().all(|growth_ms| growth_ms.abs() > LATENCY_MS_MAX + rounding_ms)
            && growths_ms.any(|growth_ms| growth_ms > 0 && growth_ms / 1_000 <= own)
    })
}
