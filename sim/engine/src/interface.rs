//! The way in which the user defines a system, and the names that its settings have there.

use serde::{Deserialize, Serialize};

/// Shard results store whether it is a system file.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug, Serialize, Deserialize)]
#[serde(from = "bool", into = "bool")]
pub enum Interface {
    #[default]
    Rust,
    SystemFile,
}

/// A setting that a message recommends.
#[derive(Clone, Copy)]
pub enum Setting {
    AllowAbsent,
    /// An instruction, with its verb.
    DeclareWebhook,
    Ext4,
    FaultModel,
    Forward,
    Idempotency,
    LongestFault,
    MayFail,
    NoBootImages,
    NotInProcess,
    NoExpiry,
    NoRevocation,
    WeakerFence,
}

impl Interface {
    pub fn is_file(self) -> bool {
        self == Self::SystemFile
    }

    pub fn name_of(self, setting: Setting) -> &'static str {
        let (in_file, in_rust) = match setting {
            Setting::AllowAbsent => ("`allow-absent = true`", "`Rule::allow_absent`"),
            Setting::DeclareWebhook => {
                ("list it in its client's `webhooks`", "use `Environment::with_webhook`")
            }
            Setting::Ext4 => ("`faults.filesystem = \"ext4\"`", "`Environment::filesystem`"),
            Setting::FaultModel => ("`[faults]`", "the `Environment`"),
            Setting::Forward => ("`forward`", "`Program::forward`"),
            Setting::Idempotency => ("`idempotency`", "`StandIn::idempotency`"),
            Setting::LongestFault => ("`faults.longest`", "`Environment::longest_fault`"),
            Setting::MayFail => ("`may-fail = true`", "`World::may_fail`"),
            Setting::NotInProcess => {
                ("`in-process = false`", "`World::set_in_process(name, false)`")
            }
            Setting::NoExpiry => ("`guarantee.expiry = false`", "`Guarantee::expiry` to `false`"),
            Setting::NoRevocation => {
                ("`guarantee.revocation = false`", "`Guarantee::revocation` to `false`")
            }
            Setting::WeakerFence => (
                "`guarantee.fenced-from` to `first-write` or `never`",
                "`Guarantee::fenced_from` to `FirstWrite` or `Never`",
            ),
            Setting::NoBootImages => {
                ("--no-boot-images", "`Sweep::without_boot_images` or --no-boot-images")
            }
        };
        match self {
            Self::SystemFile => in_file,
            Self::Rust => in_rust,
        }
    }
}

impl From<bool> for Interface {
    fn from(is_file: bool) -> Self {
        if is_file { Self::SystemFile } else { Self::Rust }
    }
}

impl From<Interface> for bool {
    fn from(interface: Interface) -> Self {
        interface.is_file()
    }
}
