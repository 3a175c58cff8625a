//! The JSON format of shard results and checkpoints.
//!
//! The state is under the key `shard_data`, so that it can accompany a sweep's JSON report. It is
//! a string, which keeps its checksum valid when another tool reformats the file.

use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};

use super::identity::Identity;
use super::migration;
use crate::plan::format_2::migrate_roles;
use crate::search::Shard;
use crate::sweep::execution::Checkpoint;
use crate::sweep::results::Results;

const FORMAT: u32 = 1;

/// The saved state of one shard.
#[derive(Serialize, Deserialize)]
#[non_exhaustive]
pub struct ShardFile {
    /// The sweep that the shard is part of.
    pub identity: Identity,
    /// The shard.
    pub shard: Shard,
    /// Its progress.
    pub state: ShardState,
}

/// The progress of a shard.
#[derive(Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
pub enum ShardState {
    /// The shard is running, or was killed.
    Unfinished(Box<Checkpoint>),
    /// The shard has made its report.
    Finished(Box<Results>),
}

#[derive(Serialize, Deserialize)]
#[serde(expecting = "a JSON object")]
struct Envelope {
    shard: Option<Shard>,
    shard_format: Option<u32>,
    shard_sha256: Option<String>,
    shard_data: Option<String>,
}

impl ShardFile {
    /// Creates the file of a shard.
    pub fn new(identity: Identity, shard: Shard, state: ShardState) -> Self {
        Self { identity, shard, state }
    }

    /// The keys that [`parse`](Self::parse) reads.
    pub(crate) fn envelope(&self) -> impl Serialize + use<> {
        let data = serde_json::to_string(self).expect("a shard's state is plain data");
        Envelope {
            shard: Some(self.shard),
            shard_format: Some(FORMAT),
            shard_sha256: Some(hex::encode(Sha256::digest(&data))),
            shard_data: Some(data),
        }
    }

    /// Reads a result or a checkpoint.
    ///
    /// # Errors
    ///
    /// Describes the problem if the file is truncated, damaged, or of another kind or format.
    pub fn parse(bytes: &[u8]) -> Result<Self, String> {
        const EXPECTED: &str = "expected the output of `sweep --shard I/N --json`, in UTF-8";
        let bytes = bytes.strip_prefix("\u{feff}".as_bytes()).unwrap_or(bytes);
        let envelope: Envelope = serde_json::from_slice(bytes).map_err(|error| {
            if error.is_eof() {
                format!("truncated after {} bytes", bytes.len())
            } else {
                format!("not a shard result: {:.200}; {EXPECTED}", error.to_string())
            }
        })?;
        match envelope.shard_format {
            Some(FORMAT) => {}
            Some(format) => {
                return Err(format!(
                    "it has format {format}, and this version of holdover reads format {FORMAT}"
                ));
            }
            None => return Err(format!("not a shard result; {EXPECTED}")),
        }
        let data = envelope.shard_data.unwrap_or_default();
        if envelope.shard_sha256 != Some(hex::encode(Sha256::digest(&data))) {
            return Err("damaged: `shard_data` does not match its checksum".into());
        }
        let malformed =
            |error: serde_json::Error| format!("`shard_data`: {:.200}", error.to_string());
        let mut data = serde_json::from_str(&data).map_err(malformed)?;
        migration::migrate(&mut data);
        let mut file: Self = serde_json::from_value(data).map_err(malformed)?;
        if let ShardState::Finished(results) = &mut file.state {
            migrate_classes(results);
        }
        Ok(file)
    }
}

/// The releases that wrote plan format 2 listed proxy faults among the roles of a class.
fn migrate_classes(results: &mut Results) {
    for record in &mut results.classes {
        migrate_roles(&mut record.class.faults, &mut record.class.roles);
        migrate_roles(&mut record.expected.fault_kinds, &mut record.expected.roles);
    }
    for record in &mut results.corpus {
        migrate_roles(&mut record.expected.fault_kinds, &mut record.expected.roles);
    }
}
