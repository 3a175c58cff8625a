//! One function per field, so that a value of the wrong type does not compile.

use std::fmt::Display;

use tracing::Value;
use tracing::field::display;

macro_rules! fields {
    ($($kind:ident: $($name:ident)*;)*) => {
        $($($kind!($name);)*)*
    };
}

macro_rules! text {
    ($name:ident) => {
        #[allow(missing_docs)]
        pub fn $name(text: &(impl Display + ?Sized)) -> impl Value {
            display(text)
        }
    };
}

macro_rules! number {
    ($name:ident) => {
        #[allow(missing_docs)]
        pub fn $name(number: &u64) -> &u64 {
            number
        }
    };
}

macro_rules! attempt {
    ($name:ident) => {
        #[allow(missing_docs)]
        pub fn $name(attempt: &u32) -> &u32 {
            attempt
        }
    };
}

macro_rules! flag {
    ($name:ident) => {
        #[allow(missing_docs)]
        pub fn $name(flag: &bool) -> &bool {
            flag
        }
    };
}

macro_rules! version {
    ($name:ident) => {
        #[allow(missing_docs)]
        pub fn $name<V: Version>(version: &V) -> &V {
            version
        }
    };
}

fields! {
    text: resource worker operation_id intent_hash run_id call_id approval_id outcome cause asked_for_worker from to
        first_intent_hash first_resource payload_hash reason receipt_operation_id receipt_intent_hash receipt_resource
        receipt_worker receipt_payload_hash;
    number: epoch expires_at_ns granted_at_ns asked_for_epoch lapsed_at_ns below_epoch admits_epoch receipt_epoch;
    attempt: attempt_id repeated_attempt_id receipt_attempt_id;
    flag: dispatch_blocked committed;
    version: version version_before version_after expected receipt_version_before receipt_version_after;
}

/// A resource version: a number, or a string with the incarnation, such as `v1.4`.
pub trait Version: Value {}

impl Version for u64 {}
impl Version for &str {}
impl Version for String {}
