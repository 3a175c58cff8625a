//! The facts about a traced thread that only `/proc` has.

use std::fs::{self, File};
use std::io::Read as _;
use std::ops::Range;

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

/// A line of `/proc/ID/maps`.
pub(crate) struct Mapping {
    pub(crate) addresses: Range<u64>,
    pub(crate) is_writable: bool,
    pub(crate) is_shared: bool,
    pub(crate) offset: u64,
    /// The device and inode.
    pub(crate) object: (String, u64),
    pub(crate) path: String,
}

pub(crate) fn mappings(thread: Pid) -> Vec<Mapping> {
    let hex = |text| u64::from_str_radix(text, 16).ok();
    let bytes = fs::read(format!("/proc/{thread}/maps")).unwrap_or_default();
    let text = String::from_utf8_lossy(&bytes);
    let parsed = text.lines().filter_map(move |line| {
        let mut fields = line.splitn(6, ' ');
        let (start, end) = fields.next()?.split_once('-')?;
        let permissions = fields.next()?;
        Some(Mapping {
            addresses: hex(start)?..hex(end)?,
            is_writable: permissions.contains('w'),
            is_shared: permissions.ends_with('s'),
            offset: hex(fields.next()?)?,
            object: (fields.next()?.into(), fields.next()?.parse().ok()?),
            path: fields.next().unwrap_or_default().trim_start().into(),
        })
    });
    parsed.collect()
}
