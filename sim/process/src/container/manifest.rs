//! Selects one image of a bundle, and verifies the documents that describe it.

use std::collections::BTreeMap;

use serde::Deserialize;
use serde::de::DeserializeOwned;
use sha2::{Digest as _, Sha256};

use super::bundle::Bundle;
use super::config::{PLATFORM, wrong_platform};

const TAG_ANNOTATIONS: [&str; 2] =
    ["org.opencontainers.image.ref.name", "io.containerd.image.name"];

/// An index can list further indices.
const DEPTH_MAX: usize = 4;

pub(super) struct Manifest {
    pub(super) config: Vec<u8>,
    /// The names of the layers' files, lowest first.
    pub(super) layers: Vec<String>,
}

/// An element of `manifest.json`, as `docker save` writes it.
#[derive(Deserialize)]
#[serde(rename_all = "PascalCase")]
struct Saved {
    config: String,
    repo_tags: Option<Vec<String>>,
    layers: Vec<String>,
}

/// An OCI index or manifest.
#[derive(Deserialize)]
struct Document {
    manifests: Option<Vec<Descriptor>>,
    config: Option<Descriptor>,
    layers: Option<Vec<Descriptor>>,
}

#[derive(Deserialize)]
struct Descriptor {
    digest: String,
    platform: Option<Platform>,
    #[serde(default)]
    annotations: BTreeMap<String, String>,
}

#[derive(Deserialize)]
struct Platform {
    os: String,
    architecture: String,
}

impl Descriptor {
    fn file(&self) -> Result<String, String> {
        check_digest(&self.digest).map(|hex| format!("blobs/sha256/{hex}"))
    }

    fn tags(&self) -> Vec<String> {
        TAG_ANNOTATIONS.iter().filter_map(|key| self.annotations.get(*key).cloned()).collect()
    }
}

fn is_digest(text: &str) -> bool {
    text.len() == 64 && text.bytes().all(|byte| byte.is_ascii_hexdigit())
}

/// Returns the digits of `sha256:DIGITS`.
pub(super) fn check_digest(digest: &str) -> Result<&str, String> {
    let hex = digest.strip_prefix("sha256:").filter(|hex| is_digest(hex));
    hex.ok_or_else(|| format!("the digest {digest:?} is not a SHA-256"))
}

/// Compares a hash with the digest in a file's name, if that has one.
pub(super) fn verify(name: &str, found: &[u8]) -> Result<(), String> {
    let stem = name.rsplit(['/', ':']).next().unwrap_or(name).trim_end_matches(".json");
    let found = hex::encode(found);
    if is_digest(stem) && !stem.eq_ignore_ascii_case(&found) {
        return Err(format!(
            "wrong digest: expected sha256:{stem}, but the contents have sha256:{found}; export the image again"
        ));
    }
    Ok(())
}

fn read(bundle: &Bundle, name: &str) -> Result<Vec<u8>, String> {
    let bytes = bundle.document(name)?;
    verify(name, &Sha256::digest(&bytes)).map(|()| bytes)
}

fn parse<T: DeserializeOwned>(bundle: &Bundle, name: &str) -> Result<T, String> {
    serde_json::from_slice(&read(bundle, name)?)
        .map_err(|error| format!("its file {name:?} is invalid: {error}"))
}

impl Manifest {
    pub(super) fn select(bundle: &Bundle, tag: Option<&str>) -> Result<Self, String> {
        if bundle.has("manifest.json") {
            let all: Vec<Saved> = parse(bundle, "manifest.json")?;
            let Saved { config, layers, .. } =
                choose(all, tag, |saved| saved.repo_tags.clone().unwrap_or_default())?;
            return Ok(Self { config: read(bundle, &config)?, layers });
        }
        if !bundle.has("index.json") {
            return Err("it has neither `index.json` nor `manifest.json`; expected an OCI layout or the output \
                 of `docker save`, not of `docker export`"
                .into());
        }
        let (mut name, mut tag) = ("index.json".to_owned(), tag);
        for _ in 0..DEPTH_MAX {
            let Document { manifests, config, layers } = parse(bundle, &name)?;
            if let Some(config) = config {
                let layers =
                    layers.iter().flatten().map(Descriptor::file).collect::<Result<_, _>>()?;
                return Ok(Self { config: read(bundle, &config.file()?)?, layers });
            }
            let mut native = for_this_platform(manifests.unwrap_or_default())?;
            // Variants for newer processors follow the baseline.
            native
                .dedup_by(|later, first| later.platform.is_some() && later.tags() == first.tags());
            name = choose(native, tag.take(), Descriptor::tags)?.file()?;
        }
        Err("its indices are nested too deeply".into())
    }
}

fn for_this_platform(all: Vec<Descriptor>) -> Result<Vec<Descriptor>, String> {
    let name = |one: &Descriptor| {
        one.platform.as_ref().map(|Platform { os, architecture }| format!("{os}/{architecture}"))
    };
    let (native, foreign): (Vec<_>, Vec<_>) =
        all.into_iter().partition(|one| name(one).is_none_or(|name| name == PLATFORM));
    match foreign.first().and_then(name) {
        Some(found) if native.is_empty() => Err(wrong_platform(&found)),
        _ => Ok(native),
    }
}

fn choose<T>(
    all: Vec<T>,
    tag: Option<&str>,
    tags: impl Fn(&T) -> Vec<String>,
) -> Result<T, String> {
    let known: Vec<_> = all.iter().flat_map(&tags).collect();
    let is_wanted = |one: &T| {
        let is_named =
            |tag| tags(one).iter().any(|own| own == tag || own.ends_with(&format!(":{tag}")));
        tag.is_none_or(is_named)
    };
    let mut wanted = all.into_iter().filter(is_wanted);
    match (wanted.next(), wanted.next(), tag) {
        (Some(only), None, _) => Ok(only),
        (None, _, None) => Err("it lists no image".into()),
        (None, _, Some(tag)) => Err(format!("it has no tag {tag:?}; its tags are {known:?}")),
        _ => Err(format!("it has several images; add `:TAG` to its path, with one of {known:?}")),
    }
}
