//! Who the members are, which each user of foca says for itself.

use std::net::SocketAddr;
use std::time::{SystemTime, UNIX_EPOCH};

use serde::{Deserialize, Serialize};

/// Who somebody is: after a restart somebody else.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Identity {
    pub number: u8,
    /// In milliseconds after 1970.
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
