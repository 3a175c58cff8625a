//! The faults to try at each kind of trigger, most effective first.

use crate::fault::{Cut, DiskFault, Fault, GoneFault};

/// Fault durations for the matrix. They are chosen to outlast the system's timeouts, because a
/// shorter fault only delays the same behaviour.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[doc(alias = "FaultDurations")]
pub struct Ways {
    /// The duration of a fast restart. It is also the delay of a redelivered message, which arrives
    /// while the effects of the first copy are in flight.
    pub boot_us: u64,
    /// Longer than the shortest timeout.
    pub short_us: u64,
    /// Between the shortest and the longest timeout.
    pub middle_us: u64,
    /// Longer than every timeout.
    pub long_us: u64,
}

impl Default for Ways {
    fn default() -> Self {
        Self { boot_us: 10_000, short_us: 300_000, middle_us: 600_000, long_us: 1_200_000 }
    }
}

/// The bandwidth of a slow link, in bytes per second.
const SLOW: u64 = 2_000;

/// The clock drift, in parts per million.
const PPM: i32 = 300_000;

pub(super) fn freeze(host: &str, for_us: u64) -> Fault {
    Fault::Freeze { host: host.into(), for_us }
}

fn crash(host: &str, restart_after_us: u64) -> Fault {
    Fault::Crash { host: host.into(), restart_after_us }
}

fn stall(host: &str, point: &str, for_us: u64) -> Fault {
    Fault::Stall { host: host.into(), point: point.into(), for_us }
}

impl Ways {
    /// The faults for a named message that is about to be sent: those to try first, and the rest.
    /// `opens` is whether the sender opened the connection; `others` are the other hosts.
    pub fn about_a_message(
        &self,
        (from, to, kind): (&str, &str, &str),
        opens: bool,
        others: Vec<String>,
    ) -> (Vec<Fault>, Vec<Fault>) {
        let Self { boot_us, short_us, middle_us, long_us } = *self;
        let (f, t, point) = (|| from.to_owned(), || to.to_owned(), format!("before-{kind}"));
        let lose = |times| Fault::LoseMessage { from: f(), to: t(), kind: kind.into(), times };
        let again = Fault::Redeliver { from: f(), to: t(), kind: kind.into(), after_us: boot_us };
        let first = if opens {
            vec![
                freeze(from, middle_us),
                again,
                lose(1),
                crash(from, boot_us),
                freeze(from, long_us),
            ]
        } else {
            let broken = Fault::LoseResponse { from: t(), to: f() };
            vec![lose(1), crash(from, boot_us), broken, again]
        };
        let mut rest = vec![
            Fault::PartitionOneWay { from: f(), to: t(), for_us: short_us, cut: Cut::Ahead },
            lose(2),
            stall(from, &point, long_us),
            Fault::Late { from: f(), to: t(), extra_us: short_us },
            crash(to, boot_us),
            freeze(from, short_us),
            crash(from, short_us),
            Fault::Partition { a: vec![f()], b: others, for_us: long_us },
            freeze(to, long_us),
            Fault::Reset { a: f(), b: t() },
            Fault::Delay { from: f(), to: t(), extra_us: short_us, for_us: short_us },
            Fault::SlowLink { from: f(), to: t(), bytes_per_s: SLOW, for_us: long_us },
        ];
        rest.push(if opens {
            Fault::LoseRequest { from: f(), to: t() }
        } else {
            freeze(from, long_us)
        });
        (first, rest)
    }

    /// The faults for a data packet that is about to be sent.
    pub(crate) fn about_a_packet(&self, (from, to): (&str, &str), opens: bool) -> Vec<Fault> {
        let Self { boot_us, short_us, middle_us, long_us } = *self;
        let (f, t) = (|| from.to_owned(), || to.to_owned());
        let first = if opens {
            vec![
                Fault::LoseRequest { from: f(), to: t() },
                freeze(from, middle_us),
                crash(to, boot_us),
                Fault::Late { from: f(), to: t(), extra_us: long_us },
            ]
        } else {
            // The client cannot tell whether its request took effect.
            vec![
                Fault::LoseResponse { from: t(), to: f() },
                freeze(from, middle_us),
                crash(from, boot_us),
                Fault::Late { from: f(), to: t(), extra_us: long_us },
            ]
        };
        let rest = [
            freeze(from, long_us),
            freeze(to, long_us),
            crash(from, long_us),
            Fault::Late { from: f(), to: t(), extra_us: short_us },
            Fault::PartitionOneWay { from: f(), to: t(), for_us: long_us, cut: Cut::Ahead },
            Fault::Reset { a: f(), b: t() },
            freeze(from, short_us),
            Fault::Delay { from: f(), to: t(), extra_us: short_us, for_us: short_us },
            Fault::SlowLink { from: f(), to: t(), bytes_per_s: SLOW, for_us: long_us },
        ];
        first.into_iter().chain(rest).collect()
    }

    /// The faults for a failpoint. `syncs` is whether it lies between a disk write and its sync.
    pub fn at_a_point(&self, host: &str, name: &str, syncs: bool) -> Vec<Fault> {
        let Self { boot_us, short_us, long_us, .. } = *self;
        let mut ways = vec![
            freeze(host, long_us),
            crash(host, boot_us),
            freeze(host, short_us),
            stall(host, name, long_us),
        ];
        if syncs {
            ways.extend(self.disk_faults(host));
        }
        ways
    }

    /// The faults between a disk write and its sync, where a task cannot be stalled.
    pub fn before_a_sync(&self, host: &str) -> Vec<Fault> {
        let crashes = [crash(host, self.boot_us), crash(host, self.short_us)];
        crashes.into_iter().chain(self.disk_faults(host)).collect()
    }

    fn disk_faults(&self, host: &str) -> impl Iterator<Item = Fault> {
        let Self { boot_us, short_us, .. } = *self;
        let h = || host.to_owned();
        let faults = [
            DiskFault::Tear { host: h(), kept_bytes: 7, restart_after_us: boot_us },
            DiskFault::Fail { host: h(), for_us: short_us },
            DiskFault::Fill { host: h(), free_bytes: 7, for_us: short_us },
            DiskFault::Slow { host: h(), by_us: short_us / 4, for_us: short_us },
        ];
        faults.into_iter().map(Fault::Disk)
    }

    /// The faults after an event. `can_be_restored` allows restoring the host's disk from a backup.
    pub fn after_an_event(&self, host: &str, can_be_restored: bool) -> Vec<Fault> {
        let Self { boot_us, short_us, long_us, .. } = *self;
        let h = || host.to_owned();
        let step = |by_us| Fault::ClockStep { host: h(), by_us };
        let drift = |ppm| Fault::ClockDrift { host: h(), ppm, for_us: long_us };
        // The state that an event reports must survive a crash.
        let mut ways = vec![crash(host, boot_us)];
        if can_be_restored {
            let restore =
                |age_us| DiskFault::Restore { host: h(), age_us, restart_after_us: boot_us };
            ways.extend([restore(boot_us), restore(long_us)].map(Fault::Disk));
        }
        let by_us = i64::try_from(long_us).unwrap_or(i64::MAX);
        ways.extend([
            step(by_us),
            step(-by_us),
            drift(PPM),
            drift(-PPM),
            Fault::CrashLoop { host: h(), times: 3, down_us: boot_us, up_us: boot_us },
            Fault::Throttle { host: h(), by_us: short_us / 4, for_us: long_us },
        ]);
        ways
    }

    /// The permanent failures of a host, optionally at a failpoint.
    pub fn for_good(&self, host: &str, point: Option<&str>) -> Vec<Fault> {
        let h = || host.to_owned();
        let stall = point.map(|point| GoneFault::Stall { host: h(), point: point.into() });
        let gone = [
            GoneFault::Crash { host: h() },
            GoneFault::CutOff { host: h() },
            GoneFault::Freeze { host: h() },
        ];
        stall.into_iter().chain(gone).map(Fault::Gone).collect()
    }
}

#[cfg(test)]
mod tests {

    use super::*;
    use crate::fault::FaultKind;

    #[test]
    fn requests_and_responses_are_lost_first() {
        let first = |packet, opens| Ways::default().about_a_packet(packet, opens)[0].to_string();
        assert_eq!(first(("buyer", "till"), true), "lose a request buyer -> till");
        assert_eq!(first(("till", "buyer"), false), "lose a response till -> buyer");
    }

    #[test]
    fn a_sync_can_tear_but_not_stall() {
        let faults = Ways::default().before_a_sync("till");
        assert!(faults.iter().any(|fault| fault.kind() == FaultKind::Tear));
        assert!(faults.iter().all(|fault| fault.kind() != FaultKind::Stall));
    }

    #[test]
    fn only_a_restorable_disk_is_restored() {
        let has_backup = |can_be_restored| {
            let faults = Ways::default().after_an_event("till", can_be_restored);
            faults.iter().any(|fault| fault.kind() == FaultKind::Restore)
        };
        assert!(has_backup(true) && !has_backup(false));
    }
}
