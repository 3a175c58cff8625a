//! Which request a host is handling when it acts. The search and the site of a failure must agree on that.

/// A handler that responds first prints its event within this time.
pub const AFTER_RESPONSE_NS: u64 = 1_000_000;

/// The evidence that a request has caused a step of its recipient, strongest first. The greatest value wins, and
/// the latest request breaks a tie.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
#[expect(clippy::struct_excessive_bools, reason = "each is an independent fact")]
pub struct Handling {
    /// The step is known to be on the thread that responded.
    pub shares_thread: bool,
    /// Both have the same id.
    pub shares_value: bool,
    /// The response had not been sent yet.
    pub is_pending: bool,
    /// The request may change data.
    pub writes: bool,
}
