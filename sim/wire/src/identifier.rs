//! The names of queues, collections and fields. Unlike a path or key, such a name is usually a constant.

use crate::words::ID;

/// The longest name in AMQP and MongoDB.
const BYTES_MAX: usize = 255;

/// Replaces the generated parts of a name, and keeps words with digits, such as `s3`.
pub(crate) fn without_values(name: &str) -> String {
    // An address has dots on both sides of its `@`, so it is unclear where one starts.
    if name.contains('@') || name.len() > BYTES_MAX {
        return ID.into();
    }
    name.split('.').map(segment_without_values).collect::<Vec<_>>().join(".")
}

/// Everything from the first value to the last is one, because a group of a UUID may look like a word.
fn segment_without_values(segment: &str) -> String {
    let (mut start, mut values) = (0, None);
    for word in segment.split(['-', '_', ':', '/', ' ']) {
        if is_value(word) {
            values.get_or_insert(start..start).end = start + word.len();
        }
        start += word.len() + 1;
    }
    let mut text = segment.to_owned();
    if let Some(values) = values {
        text.replace_range(values, ID);
    }
    text
}

fn is_value(word: &str) -> bool {
    let count = |test: fn(&u8) -> bool| word.bytes().filter(test).count();
    let (digits, capitals) = (count(u8::is_ascii_digit), count(u8::is_ascii_uppercase));
    let is_hex = count(u8::is_ascii_hexdigit) == word.len();
    let has_random_case = capitals * 3 > word.len() && count(u8::is_ascii_lowercase) > 0;
    digits > 2
        || word.starts_with(|c: char| c.is_ascii_digit())
        || (word.len() >= 8 && (is_hex || has_random_case))
}

#[cfg(test)]
mod tests {
    use super::without_values;

    #[test]
    fn constants_stay_and_generated_parts_go() {
        for name in ["s3-uploads", "orders.v2", "lastPaymentAttemptAt", "$set", "EMAIL_OUTBOX", ""]
        {
            assert_eq!(without_values(name), name);
        }
        for (name, expected) in [
            ("order.17.paid", "order.{id}.paid"),
            ("tenant_42_jobs", "tenant_{id}_jobs"),
            ("reply-fbad1eaf-beef-4bad-face-0123456789ab", "reply-{id}"),
            ("balances.cus_NffrFeUfNVbHib", "balances.cus_{id}"),
            ("ann.smith@example.com", "{id}"),
        ] {
            assert_eq!(without_values(name), expected);
        }
    }
}
