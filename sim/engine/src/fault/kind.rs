//! The kinds of fault, by name.

use std::fmt;

use serde::{Deserialize, Serialize};

use super::{DiskFault, Fault, GoneFault};

macro_rules! kinds {
    (
        $($kind:ident = $name:literal),* $(,)?;
        disk: $($disk:ident = $disk_name:literal),* $(,)?;
        gone: $($gone:ident, $gone_kind:ident = $gone_name:literal),* $(,)?
    ) => {
        /// A kind of fault: what it is, without whom it strikes and how hard.
        ///
        /// ```
        /// use holdover::fault::FaultKind;
        /// use holdover::system::Environment;
        ///
        /// // No clock of the shop drifts, but somebody may set one.
        /// let environment = Environment::default().without([FaultKind::ClockDrift]);
        /// assert!(!environment.has(FaultKind::ClockDrift));
        /// assert!(environment.has(FaultKind::ClockStep));
        /// ```
        #[derive(
            Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize,
        )]
        #[allow(missing_docs, reason = "each is described at the fault and in the catalogue")]
        pub enum FaultKind {
            $(#[serde(rename = $name)] $kind,)*
            $(#[serde(rename = $disk_name)] $disk,)*
            $(#[serde(rename = $gone_name)] $gone_kind),*
        }

        impl FaultKind {
            /// Every kind.
            ///
            /// ```
            /// use holdover::fault::FaultKind;
            /// use holdover::system::Environment;
            ///
            /// // All that can happen to a shop without a disk.
            /// let all = FaultKind::ALL.iter().copied();
            /// let of_disks = all.filter(|kind| kind.name().starts_with("disk."));
            /// let shop = Environment::default().without(of_disks);
            /// assert!(!shop.has(FaultKind::Tear) && shop.has(FaultKind::Crash));
            /// ```
            pub const ALL: &'static [Self] =
                &[$(Self::$kind,)* $(Self::$disk,)* $(Self::$gone_kind),*];

            /// The name, as plans have it: a dot leads into a table of its own.
            ///
            /// ```
            /// use holdover::fault::FaultKind;
            ///
            /// assert_eq!(FaultKind::LoseResponse.name(), "lose-response");
            /// assert_eq!(FaultKind::Tear.name(), "disk.tear"); // In a plan: `fault.disk.tear`.
            /// ```
            pub fn name(self) -> &'static str {
                match self {
                    $(Self::$kind => $name,)*
                    $(Self::$disk => $disk_name,)*
                    $(Self::$gone_kind => $gone_name),*
                }
            }

            /// Whether no heal ends it.
            ///
            /// ```
            /// use holdover::fault::FaultKind;
            ///
            /// assert!(!FaultKind::Crash.is_for_good()); // The machine boots again.
            /// assert!(FaultKind::GoneCrash.is_for_good());
            /// ```
            pub fn is_for_good(self) -> bool {
                matches!(self, $(Self::$gone_kind)|*)
            }
        }

        impl Fault {
            /// Which kind of fault it is.
            ///
            /// ```
            /// use holdover::fault::{Fault, FaultKind};
            ///
            /// let fault = Fault::Crash { host: "shop".into(), restart_after_us: 500_000 };
            /// assert_eq!(fault.kind(), FaultKind::Crash);
            /// ```
            pub fn kind(&self) -> FaultKind {
                match self {
                    $(Self::$kind { .. } => FaultKind::$kind,)*
                    Self::Disk(fault) => fault.kind(),
                    Self::Gone(fault) => fault.kind(),
                }
            }
        }

        impl DiskFault {
            /// Which kind of fault it is.
            ///
            /// ```
            /// use holdover::fault::{DiskFault, FaultKind};
            ///
            /// let fault = DiskFault::Fail { host: "shop".into(), for_us: 1_000_000 };
            /// assert_eq!(fault.kind(), FaultKind::Fail);
            /// ```
            pub fn kind(&self) -> FaultKind {
                match self { $(Self::$disk { .. } => FaultKind::$disk),* }
            }
        }

        impl GoneFault {
            /// Which kind of fault it is.
            ///
            /// ```
            /// use holdover::fault::{FaultKind, GoneFault};
            ///
            /// let fault = GoneFault::Crash { host: "shop".into() };
            /// assert_eq!(fault.kind(), FaultKind::GoneCrash); // It does not boot again.
            /// ```
            pub fn kind(&self) -> FaultKind {
                match self { $(Self::$gone { .. } => FaultKind::$gone_kind),* }
            }
        }
    };
}

kinds! {
    Freeze = "freeze",
    Stall = "stall",
    Crash = "crash",
    CrashLoop = "crash-loop",
    Throttle = "throttle",

    ClockStep = "clock-step",
    ClockDrift = "clock-drift",

    Partition = "partition",
    PartitionOneWay = "partition-one-way",
    PartitionGroups = "partition-groups",
    Delay = "delay",
    Late = "late",
    SlowLink = "slow-link",
    Reset = "reset",
    LoseRequest = "lose-request",
    LoseResponse = "lose-response",
    LoseDatagrams = "lose-datagrams",
    DuplicateDatagrams = "duplicate-datagrams",
    ReorderDatagrams = "reorder-datagrams",

    LoseMessage = "lose-message",
    Redeliver = "redeliver";

    disk:
    Tear = "disk.tear",
    Fail = "disk.fail",
    Slow = "disk.slow",
    Fill = "disk.fill",
    Restore = "disk.restore";

    gone:
    Crash, GoneCrash = "gone.crash",
    Freeze, GoneFreeze = "gone.freeze",
    CutOff, GoneCutOff = "gone.cut-off",
    Stall, GoneStall = "gone.stall",
}

impl fmt::Display for FaultKind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(self.name())
    }
}
