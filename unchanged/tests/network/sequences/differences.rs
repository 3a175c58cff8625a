//! The known differences from Linux, which the comparison avoids. `docs/reference/system-calls.md`
//! lists them too.

use super::run::{Setting, Slot};
use super::script::{Call, Protocol};

/// A call that is about to be made.
pub(super) struct Attempt<'a> {
    pub(super) protocol: Protocol,
    pub(super) setting: Setting,
    pub(super) call: Call,
    pub(super) slot: &'a Slot,
    /// Whether the call names the socket's own address.
    pub(super) targets_itself: bool,
    /// Whether a connection has ended at the local address that the call uses.
    pub(super) lingers: bool,
    /// Whether another socket at the same local address has connected.
    pub(super) has_connected_twin: bool,
}

impl Attempt<'_> {
    /// The reason that the call's result would differ from Linux's, if it would.
    pub(super) fn known_difference(&self) -> Option<&'static str> {
        let Self { call, slot, .. } = *self;
        let binds = matches!(call, Call::BindFree | Call::BindTaken);
        let connects = matches!(call, Call::Connect | Call::ConnectBlocking);
        let shuts_down =
            matches!(call, Call::ShutdownRead | Call::ShutdownWrite | Call::ShutdownBoth);
        let of_tcp = [
            (
                self.lingers && (connects || matches!(call, Call::BindTaken | Call::Listen)),
                "there is no TIME_WAIT, and a closed connection does not hold its port",
            ),
            (
                connects && self.targets_itself && !slot.is_listening(),
                "simultaneous open is not simulated, so a socket cannot connect to itself",
            ),
            (
                shuts_down && slot.is_idle(),
                "Linux fails the shutdown of an unconnected socket, and still applies it",
            ),
            (
                binds && slot.has_connected && slot.has_hung_up() && !slot.is_idle(),
                "Linux lets a socket bind again once its connection has ended",
            ),
            (
                slot.is_idle()
                    && (connects && slot.has_listened
                        || call == Call::Listen && slot.has_connected),
                "Linux 7.3 does not let one socket both listen and connect, even one after the other",
            ),
            (
                connects
                    && self.setting == Setting::Program
                    && slot.was_established
                    && slot.has_hung_up(),
                "a stand-in cannot take back the hangup of an established connection",
            ),
        ];
        let of_udp = [(
            connects && self.has_connected_twin,
            "the receiver among sockets with the same two addresses depends on Linux's hash tables",
        )];
        let differences: &[_] = match self.protocol {
            Protocol::Tcp | Protocol::Tcp6 => &of_tcp,
            Protocol::Udp => &of_udp,
            Protocol::UnixStream | Protocol::UnixDatagram => &[],
        };
        differences.iter().find(|(applies, _)| *applies).map(|(_, reason)| *reason)
    }
}
