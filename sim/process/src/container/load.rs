//! Finds an image by its name, and unpacks it into the cache unless it is there.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io::{self, BufRead as _, BufReader, Read as _};
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, PoisonError};

use holdover_engine::world::Pulse;
use sha2::{Digest as _, Sha256};

use super::bundle::Bundle;
use super::compression;
use super::config::Config;
use super::layer::{LIMIT_MB, LIMIT_VARIABLE, Unpacker};
use super::local::LocalImage;
use super::manifest::{Manifest, check_digest};
use super::ownership::OwnerTable;
use super::tree::Image;
use crate::fingerprint::{self, Hash};
use crate::store;

/// The contents of a cache entry.
const ROOT: &str = "root";
const CONFIG: &str = "config.json";

const ARCHIVE_SUFFIXES: [&str; 4] = [".tar", ".tar.gz", ".tgz", ".tar.zst"];

/// A relative path starts at `directory`. Every run of a sweep asks, so the result is remembered.
pub(super) fn load(name: &str, directory: &Path) -> Result<Arc<Image>, String> {
    static LOADED: Mutex<BTreeMap<String, Arc<Image>>> = Mutex::new(BTreeMap::new());
    let loaded = || LOADED.lock().unwrap_or_else(PoisonError::into_inner);
    let file = find_file(name, directory);
    let revision = file.as_ref().and_then(|(path, _)| {
        let real = fs::metadata(path.join("index.json")).or_else(|_| fs::metadata(path)).ok()?;
        Some((real.dev(), real.ino(), real.ctime(), real.ctime_nsec()))
    });
    let identity = format!("{:?}", (name, revision));
    if let Some(image) = loaded().get(&identity).filter(|image| image.root.exists()) {
        return Ok(Arc::clone(image));
    }
    let entry = Pulse::unwatched(|| match file {
        Some((path, tag)) => from_file(&path, tag),
        None if name.starts_with(['.', '/'])
            || ARCHIVE_SUFFIXES.iter().any(|suffix| name.ends_with(suffix)) =>
        {
            Err(format!(
                "there is no such archive or OCI layout; write one with `docker save --output {name} IMAGE`"
            ))
        }
        None => from_local(&LocalImage::find(name)?),
    });
    let image = Arc::new(open(&entry?.directory)?);
    loaded().insert(identity, Arc::clone(&image));
    Ok(image)
}

/// Splits `PATH` or `PATH:TAG`. A project's directory can have the name of its image, and does not count.
fn find_file<'a>(name: &'a str, directory: &Path) -> Option<(PathBuf, Option<&'a str>)> {
    let tagged = name.match_indices(':').map(|(at, _)| (&name[..at], Some(&name[at + 1..])));
    let mut readings = [(name, None)].into_iter().chain(tagged);
    readings.find_map(|(text, tag)| {
        let path = directory.join(text);
        let is_path = text.starts_with(['.', '/']) || path.extension().is_some();
        let is_bundle = path.join("oci-layout").exists() || is_path && path.exists();
        is_bundle.then_some((path, tag))
    })
}

fn key(id: &[u8]) -> Hash {
    fingerprint::of_parts([env!("CARGO_PKG_VERSION").as_bytes(), b"image", id])
}

fn from_file(path: &Path, tag: Option<&str>) -> Result<store::Entry, String> {
    if path.is_file()
        && let Ok(mut stored) = File::open(path).map(BufReader::new)
        && stored.fill_buf().is_ok_and(compression::is_compressed)
    {
        return from_compressed(path, stored, tag);
    }
    let bundle = Bundle::open(path)?;
    let manifest = Manifest::select(&bundle, tag)?;
    let id = hex::encode(Sha256::digest(&manifest.config));
    store::obtain(&key(id.as_bytes()), |output, _, _| unpack(&bundle, &manifest, output))
}

fn from_local(image: &LocalImage<'_>) -> Result<store::Entry, String> {
    store::obtain(&key(image.id.trim_start_matches("sha256:").as_bytes()), |output, work, _| {
        unpack_saved(|archive| image.save(archive), None, output, work)
    })
}

/// The key is the archive's hash, because finding the image's id would mean decompressing it each time.
fn from_compressed(
    path: &Path,
    mut stored: BufReader<File>,
    tag: Option<&str>,
) -> Result<store::Entry, String> {
    let failed =
        |error: io::Error| format!("cannot decompress it: {}", error.to_string().escape_debug());
    let id = format!("{:?}", (fingerprint::of_contents(path).map_err(failed)?, tag));
    let limit_bytes = store::limit_bytes(LIMIT_VARIABLE, LIMIT_MB)?;
    let save = |archive: &Path| {
        let mut plain = compression::decoder(&mut stored).map_err(failed)?.take(limit_bytes);
        File::create(archive)
            .and_then(|mut file| io::copy(&mut plain, &mut file))
            .map_err(failed)?;
        if plain.limit() == 0 {
            return Err(format!("it exceeds {} MB; raise {LIMIT_VARIABLE}", limit_bytes >> 20));
        }
        Ok(())
    };
    store::obtain(&key(id.as_bytes()), |output, work, _| unpack_saved(save, tag, output, work))
}

/// Unpacks the archive that `save` writes to a temporary file.
fn unpack_saved(
    save: impl FnOnce(&Path) -> Result<(), String>,
    tag: Option<&str>,
    output: &Path,
    work: &Path,
) -> io::Result<Result<(), String>> {
    let archive = work.join("image.tar");
    let bundle = save(&archive).and_then(|()| Bundle::open(&archive));
    match bundle.and_then(|bundle| Ok((Manifest::select(&bundle, tag)?, bundle))) {
        Ok((manifest, bundle)) => unpack(&bundle, &manifest, output),
        Err(reason) => Ok(Err(reason)),
    }
}

fn unpack(bundle: &Bundle, manifest: &Manifest, output: &Path) -> io::Result<Result<(), String>> {
    let root = output.join(ROOT);
    fs::create_dir(&root)?;
    let owners = match apply_layers(bundle, manifest, &root) {
        Ok(owners) => owners,
        Err(reason) => return Ok(Err(reason)),
    };
    fs::write(output.join(OwnerTable::FILE), owners.encode())?;
    fs::write(output.join(CONFIG), &manifest.config).map(Ok)
}

fn apply_layers(bundle: &Bundle, manifest: &Manifest, root: &Path) -> Result<OwnerTable, String> {
    let digests = Config::parse(&manifest.config)?.rootfs.diff_ids.unwrap_or_default();
    let count = manifest.layers.len();
    if digests.len() != count {
        return Err(format!(
            "it has {count} layers, but its configuration lists {}",
            digests.len()
        ));
    }
    let mut unpacker = Unpacker::new(root, store::limit_bytes(LIMIT_VARIABLE, LIMIT_MB)?);
    for (number, (name, digest)) in (1..).zip(manifest.layers.iter().zip(&digests)) {
        check_digest(digest)?;
        let result = bundle.read(name).and_then(|file| unpacker.apply(name, file, digest));
        result.map_err(|reason| format!("layer {number} of {count}: {reason}"))?;
    }
    Ok(unpacker.owners)
}

fn open(entry: &Path) -> Result<Image, String> {
    let read = |name| {
        fs::read(entry.join(name))
            .map_err(|error| format!("cannot read `{}`: {error}; delete it", entry.display()))
    };
    let config = read(CONFIG)?;
    Ok(Image {
        root: entry.join(ROOT),
        digest: Sha256::digest(&config).into(),
        owners: OwnerTable::decode(&read(OwnerTable::FILE)?),
        process: Config::parse(&config)?.process.unwrap_or_default(),
    })
}
