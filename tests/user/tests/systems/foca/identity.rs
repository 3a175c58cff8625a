//! The member identity, which foca leaves to the application.

use std::net::SocketAddr;
use std::time::{SystemTime, UNIX_EPOCH};

use serde::{Deserialize, Serialize};

/// Identifies one incarnation of a member, so it changes on restart.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Identity {
    pub number: u8,
    /// The start time, in milliseconds since the Unix epoch.
    pub since: u64,
}

impl Identity {
    pub fn new(number: u8) -> Self {
        let now = SystemTime::now().duration_since(UNIX_EPOCH).unwrap();
        Self { number, since: now.as_millis().try_into().unwrap() }
    }

    pub fn address(&self) -> SocketAddr {
        ([192, 168, 0, self.number], 7000).into()
    }
}

impl foca::Identity for Identity {
    type Addr = u8;

    fn renew(&self) -> Option<Self> {
        Some(Self { since: self.since + 1, ..*self })
    }

    fn addr(&self) -> u8 {
        self.number
    }

    fn win_addr_conflict(&self, adversary: &Self) -> bool {
        self.since > adversary.since
    }
}
