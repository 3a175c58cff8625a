//! The names of the headers and fields that identify an operation. Everything that looks for an idempotency key asks here.
//!
//! Only the last words of a name count, in any case style. `variables.idempotencyKey` is a key, and
//! `idempotency_key_ttl` is not.

use crate::field_name::split;

const KEY_WORDS: [&str; 7] =
    ["idempotency", "idempotence", "idempotent", "idem", "dedup", "dedupe", "deduplication"];

/// The last words of the names of ids, and the words before them that suggest one operation.
const ID_WORDS: [&str; 6] = ["id", "uuid", "key", "token", "ref", "reference"];
const OPERATION_WORDS: [&str; 8] =
    ["operation", "op", "command", "cmd", "intent", "mutation", "request", "req"];

/// The further words that may end the name of a key, as in `X-Idempotency-Nonce`.
const VALUE_WORDS: [&str; 6] = ["code", "digest", "hash", "nonce", "string", "value"];

/// The values of an option such as `dedupe=0`.
const FLAGS: [&str; 6] = ["0", "1", "no", "off", "on", "yes"];

/// Why a value is taken for the id of an operation. The strongest reason comes first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Basis {
    /// Its name says that it is an idempotency key.
    Key,
    /// Its name is like `operation_id`. The receiver must show that it treats it as a key.
    Operation,
    /// Its name is that of any id. Fault-free runs must also show that no two requests share it.
    Other,
}

/// `None` if the name is not that of an id.
pub fn basis(name: &str) -> Option<Basis> {
    let words = split(name);
    let (last, earlier) = words.split_last()?;
    // A header has lost its capitals, so `IdempotencyKey` is one word.
    let is_whole_key = |word: &&str| {
        last.strip_prefix(word).is_some_and(|rest| rest.is_empty() || ID_WORDS.contains(&rest))
    };
    let is_ending =
        |word: &&String| ID_WORDS.contains(&word.as_str()) || VALUE_WORDS.contains(&word.as_str());
    let subject = words.iter().rev().find(|word| !is_ending(word));
    if KEY_WORDS.iter().any(is_whole_key)
        || subject.is_some_and(|word| KEY_WORDS.contains(&word.as_str()))
    {
        return Some(Basis::Key);
    }
    if !ID_WORDS.contains(&last.as_str()) {
        return None;
    }
    Some(match earlier.last().map(String::as_str) {
        Some(word) if OPERATION_WORDS.contains(&word) || is_client_token(name) => Basis::Operation,
        _ => Basis::Other,
    })
}

/// Whether a name is that of an idempotency key.
pub fn is_key(name: &str) -> bool {
    basis(name) == Some(Basis::Key)
}

/// Whether a field only turns deduplication on or off.
pub fn is_flag(name: &str, value: &str) -> bool {
    let is_bare = split(name).last().is_some_and(|word| KEY_WORDS.contains(&word.as_str()));
    let value = value.to_ascii_lowercase();
    matches!(&*value, "true" | "false") || is_bare && FLAGS.contains(&&*value)
}

/// Whether a name is AWS's for an idempotency key. Other APIs give it to a credential that their server issues.
pub fn is_client_token(name: &str) -> bool {
    let joined = split(name).concat();
    joined.ends_with("clienttoken") || joined.ends_with("clientrequesttoken")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_key_is_known_in_any_case_style_and_at_any_depth() {
        for name in [
            "Idempotency-Key",
            "idempotencykey",
            "I-Twilio-Idempotency-Token",
            "variables.idempotencyKey",
            "order[idempotency_key]",
            "deduplication_id",
            "MessageDeduplicationId",
            "dedupe",
            "X-Idempotency-Nonce",
            "idempotency_key_hash",
        ] {
            assert!(is_key(name), "{name}");
        }
        for name in ["operation_id", "X-Request-Id", "ClientToken", "ClientRequestToken"] {
            assert_eq!(basis(name), Some(Basis::Operation), "{name}");
        }
        assert_eq!(basis("order_id"), Some(Basis::Other));
        for name in ["idempotency_key_ttl", "Idempotent-Replayed", "idemnity", ""] {
            assert_eq!(basis(name), None, "{name}");
        }
    }
}
