//! The facts about a traced thread that only `/proc` has.

use std::fs::File;
use std::io::Read as _;

use nix::unistd::Pid;

/// The bit of `signal` in a signal mask.
pub(crate) const fn signal_bit(signal: i32) -> u64 {
    1 << (signal - 1)
}

/// The contents of `/proc/ID/status`. Empty if the thread is gone.
pub(crate) struct Status(String);

impl Status {
    pub(crate) fn of(thread: Pid) -> Self {
        let mut bytes = [0; 8192];
        let length =
            File::open(format!("/proc/{thread}/status")).and_then(|mut file| file.read(&mut bytes));
        Self(String::from_utf8_lossy(&bytes[..length.unwrap_or(0)]).into_owned())
    }

    fn field(&self, label: &str) -> &str {
        self.0
            .split_once(label)
            .and_then(|(_, rest)| rest.lines().next())
            .unwrap_or_default()
            .trim()
    }

    fn mask(&self, label: &str) -> u64 {
        u64::from_str_radix(self.field(label), 16).unwrap_or(0)
    }

    fn innermost_id(&self, label: &str) -> i32 {
        self.field(label).rsplit('\t').next().and_then(|id| id.parse().ok()).unwrap_or(0)
    }

    /// The thread id that the program sees.
    pub(crate) fn visible_id(&self) -> i32 {
        self.innermost_id("\nNSpid:")
    }

    /// The process group id that the program sees.
    pub(crate) fn visible_group(&self) -> i32 {
        self.innermost_id("\nNSpgid:")
    }

    /// Whether its process group is that of its session's leader.
    pub(crate) fn is_in_first_group(&self) -> bool {
        self.visible_group() == self.innermost_id("\nNSsid:")
    }

    pub(crate) fn file_mode_mask(&self) -> u64 {
        u64::from_str_radix(self.field("\nUmask:"), 8).unwrap_or(0)
    }

    /// The parent process, in the supervisor's namespace.
    pub(crate) fn parent(&self) -> Pid {
        Pid::from_raw(self.innermost_id("\nPPid:"))
    }

    pub(crate) fn is_sleeping(&self) -> bool {
        self.field("\nState:").starts_with('S')
    }

    pub(crate) fn pending(&self) -> u64 {
        self.mask("\nSigPnd:") | self.mask("\nShdPnd:")
    }

    pub(crate) fn blocked(&self) -> u64 {
        self.mask("\nSigBlk:")
    }

    /// The signals that have their default action.
    pub(crate) fn defaults(&self) -> u64 {
        !(self.mask("\nSigIgn:") | self.mask("\nSigCgt:"))
    }

    /// The signals that have no effect. The kernel still queues them for a traced thread.
    pub(crate) fn ignored(&self) -> u64 {
        let by_default =
            [libc::SIGCHLD, libc::SIGCONT, libc::SIGURG, libc::SIGWINCH].map(signal_bit);
        self.mask("\nSigIgn:") | by_default.iter().sum::<u64>() & self.defaults()
    }
}
