//! Choosing the interceptor of a connection from its first bytes.

use crate::buffer::KEPT_BYTES_MAX;
use crate::codec::Side;
use crate::interceptor::Interceptor;
use crate::protocols::Protocol;

/// Finds the interceptor of a connection, if its protocol has one.
#[derive(Default)]
pub struct InterceptorDetector {
    opening: [Vec<u8>; 2],
    is_decided: bool,
}

impl InterceptorDetector {
    /// Returns the interceptor once, when `bytes` reveal the protocol. It has read everything before them.
    pub fn detect(&mut self, from: Side, bytes: &[u8]) -> Option<Box<dyn Interceptor>> {
        if self.is_decided {
            return None;
        }
        let earlier_bytes = self.opening[from].len();
        self.opening[from].extend(bytes);
        let candidate =
            Protocol::candidate(&self.opening[Side::Client], &self.opening[Side::Server]);
        self.is_decided = !matches!(candidate, Some((_, false))) || earlier_bytes > KEPT_BYTES_MAX;
        let mut opening = self.is_decided.then(|| std::mem::take(&mut self.opening))?;
        let (protocol, true) = candidate? else { return None };
        let mut interceptor = protocol.interceptor?();
        opening[from].truncate(earlier_bytes);
        for side in [Side::Server, Side::Client] {
            interceptor.feed(side, &opening[side]);
        }
        interceptor.flush();
        Some(interceptor)
    }
}
