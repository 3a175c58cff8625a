//! The parts of an image's configuration that holdover uses.
//!
//! The OCI specification defines all but the health check, which is Docker's.

use std::collections::BTreeMap;
use std::str::FromStr as _;

use nix::sys::signal::Signal;
use serde::Deserialize;

#[derive(Deserialize)]
pub(super) struct Config {
    architecture: String,
    os: String,
    #[serde(rename = "config")]
    pub(super) process: Option<Process>,
    pub(super) rootfs: Layers,
}

#[derive(Deserialize)]
pub(super) struct Layers {
    /// The digests of the uncompressed layers.
    pub(super) diff_ids: Option<Vec<String>>,
}

/// Docker writes `null` for an empty list.
#[derive(Deserialize, Default)]
#[serde(rename_all = "PascalCase")]
pub(super) struct Process {
    pub(super) entrypoint: Option<Vec<String>>,
    pub(super) cmd: Option<Vec<String>>,
    env: Option<Vec<String>>,
    pub(super) working_dir: Option<String>,
    pub(super) user: Option<String>,
    pub(super) volumes: Option<BTreeMap<String, serde_json::Value>>,
    stop_signal: Option<String>,
    healthcheck: Option<HealthCheck>,
}

#[derive(Deserialize)]
struct HealthCheck {
    #[serde(rename = "Test")]
    test: Option<Vec<String>>,
}

/// The platform of the images that can run here.
pub(super) const PLATFORM: &str =
    if cfg!(target_arch = "aarch64") { "linux/arm64" } else { "linux/amd64" };

impl Config {
    pub(super) fn parse(bytes: &[u8]) -> Result<Self, String> {
        let config: Self = serde_json::from_slice(bytes)
            .map_err(|error| format!("its configuration is invalid: {error}"))?;
        let Self { os, architecture, .. } = &config;
        let platform = format!("{os}/{architecture}");
        if platform != PLATFORM {
            return Err(wrong_platform(&platform));
        }
        Ok(config)
    }
}

pub(super) fn wrong_platform(found: &str) -> String {
    format!(
        "it is for {}, but holdover runs {PLATFORM}; pull or build it with `--platform {PLATFORM}`",
        found.escape_debug()
    )
}

impl Process {
    pub(super) fn variables(&self) -> impl Iterator<Item = (&str, &str)> {
        self.env.iter().flatten().filter_map(|assignment| assignment.split_once('='))
    }

    pub(super) fn health_check(&self) -> Option<Vec<String>> {
        let (kind, words) = self.healthcheck.as_ref()?.test.as_ref()?.split_first()?;
        match &**kind {
            "CMD" if !words.is_empty() => Some(words.into()),
            "CMD-SHELL" => Some(vec!["/bin/sh".into(), "-c".into(), words.join(" ")]),
            _ => None,
        }
    }

    pub(super) fn stop_signal(&self) -> Result<i32, String> {
        let Some(text) = self.stop_signal.as_ref().filter(|text| !text.is_empty()) else {
            return Ok(libc::SIGTERM);
        };
        let name = format!("SIG{}", text.to_uppercase().trim_start_matches("SIG"));
        let real_time =
            || libc::SIGRTMIN().checked_add(name.strip_prefix("SIGRTMIN+")?.parse().ok()?);
        let number = Signal::from_str(&name).ok().map(|signal| signal as i32);
        number
            .or_else(real_time)
            .or_else(|| text.parse().ok())
            .filter(|number| (1..=libc::SIGRTMAX()).contains(number))
            .ok_or_else(|| format!("its stop signal {text:?} is unknown; give the host another"))
    }
}
