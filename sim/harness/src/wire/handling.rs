//! Which request a host is handling when it acts. The search and the site of a failure must agree on that.

/// A handler that responds first prints its event within this time.
pub(crate) const AFTER_RESPONSE_US: u64 = 1_000;

/// The evidence that a request has caused a step of its recipient, strongest first. The greatest value wins, and
/// the latest request breaks a tie.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
#[expect(clippy::struct_excessive_bools, reason = "each is an independent fact")]
pub(crate) struct Handling {
    /// The step is known to be on the thread that responded.
    pub(crate) shares_thread: bool,
    pub(crate) shares_value: bool,
    /// The response had not been sent yet.
    pub(crate) is_pending: bool,
    pub(crate) writes: bool,
}
