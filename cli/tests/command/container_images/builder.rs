//! Writes small images, and runs them with a cache of their own.

use std::collections::BTreeSet;
use std::io::Write as _;
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::{env, fs};

use serde_json::{Value, json};
use sha2::{Digest as _, Sha256};
use tar::{EntryType, Header};
use tempfile::TempDir;

use crate::command::host_keys::project;
use crate::command::text;

pub(crate) const ARCHITECTURE: &str = if cfg!(target_arch = "aarch64") { "arm64" } else { "amd64" };

#[derive(Default)]
pub(super) struct Layer(pub(super) Vec<u8>);

impl Layer {
    /// Programs of this machine in `/bin`, their libraries, and the users `root` and `app`.
    pub(super) fn with_tools(programs: &[&str]) -> Self {
        let paths: Vec<_> = programs.iter().map(|name| Path::new("/usr/bin").join(name)).collect();
        let listing = text(&Command::new("ldd").args(&paths).output().unwrap().stdout);
        let is_library = |word: &&str| word.starts_with('/') && !word.ends_with(':');
        let libraries: BTreeSet<_> = listing.split_whitespace().filter(is_library).collect();
        let mut layer = Self::default()
            .file("etc/passwd", "root:x:0:0::/root:/bin/sh\napp:x:70:71::/home/app:/bin/sh\n")
            .file("etc/group", "root:x:0:\napp:x:71:\nstaff:x:50:app\n");
        for path in &paths {
            let name = path.file_name().unwrap().display();
            layer = layer.file(&format!("bin/{name}"), fs::read(path).unwrap());
        }
        libraries.iter().fold(layer, |layer, path| layer.file(&path[1..], fs::read(path).unwrap()))
    }

    /// Unlike `tar::Builder`, this accepts any name. `content` is the target of a link.
    pub(super) fn entry(mut self, kind: EntryType, path: &str, content: &[u8], owner: u64) -> Self {
        let mut header = Header::new_gnu();
        header.as_old_mut().name[..path.len()].copy_from_slice(path.as_bytes());
        let data = if kind.is_file() { content } else { &[] };
        if !kind.is_file() {
            header.set_link_name_literal(content).unwrap();
        }
        header.set_entry_type(kind);
        header.set_size(data.len() as u64);
        header.set_mode(0o755);
        header.set_mtime(1_000_000_000);
        header.set_uid(owner);
        header.set_gid(owner);
        header.set_cksum();
        self.0.extend([header.as_bytes(), data].concat());
        self.0.resize(self.0.len().next_multiple_of(512), 0);
        self
    }

    pub(super) fn file(self, path: &str, content: impl AsRef<[u8]>) -> Self {
        self.entry(EntryType::Regular, path, content.as_ref(), 0)
    }

    pub(super) fn symlink(self, path: &str, target: &str) -> Self {
        self.entry(EntryType::Symlink, path, target.as_bytes(), 0)
    }

    pub(super) fn hard_link(self, path: &str, target: &str) -> Self {
        self.entry(EntryType::Link, path, target.as_bytes(), 0)
    }
}

fn digest(bytes: &[u8]) -> String {
    hex::encode(Sha256::digest(bytes))
}

pub(super) fn gzip(bytes: &[u8]) -> Vec<u8> {
    let mut encoder = flate2::write::GzEncoder::new(Vec::new(), flate2::Compression::fast());
    encoder.write_all(bytes).unwrap();
    encoder.finish().unwrap()
}

/// Two frames and a skippable one, as in `zstd:chunked`.
pub(super) fn zstd(bytes: &[u8]) -> Vec<u8> {
    let frame =
        |part| ruzstd::encoding::compress_to_vec(part, ruzstd::encoding::CompressionLevel::Fastest);
    let (first, second) = bytes.split_at(bytes.len() / 2);
    [frame(first), frame(second), b"\x50\x2a\x4d\x18\x01\0\0\0x".into()].concat()
}

pub(super) struct Image {
    pub(super) config: Value,
    /// As they are stored.
    pub(super) layers: Vec<Vec<u8>>,
}

impl Image {
    /// `process` is the key `config` of the configuration.
    pub(super) fn new(process: &Value, layers: impl IntoIterator<Item = Layer>) -> Self {
        let layers: Vec<_> =
            layers.into_iter().map(|layer| [layer.0, vec![0; 1024]].concat()).collect();
        let ids: Vec<_> = layers.iter().map(|layer| format!("sha256:{}", digest(layer))).collect();
        let rootfs = json!({ "type": "layers", "diff_ids": ids });
        let config = json!({ "architecture": ARCHITECTURE, "os": "linux", "config": process, "rootfs": rootfs });
        Self { config, layers }
    }

    /// Adds the image to an OCI layout, and returns the file of its last layer.
    pub(super) fn write_layout(&self, layout: &Path, tag: &str) -> PathBuf {
        let (blobs, index_path) = (layout.join("blobs/sha256"), layout.join("index.json"));
        fs::create_dir_all(&blobs).unwrap();
        let store = |bytes: &[u8]| {
            let name = digest(bytes);
            fs::write(blobs.join(&name), bytes).unwrap();
            json!({ "digest": format!("sha256:{name}"), "size": bytes.len() })
        };
        let layers: Vec<_> = self.layers.iter().map(|layer| store(layer)).collect();
        let manifest =
            json!({ "config": store(self.config.to_string().as_bytes()), "layers": layers });
        let mut descriptor = store(manifest.to_string().as_bytes());
        descriptor["annotations"] = json!({ "org.opencontainers.image.ref.name": tag });
        let mut index = fs::read(&index_path).map_or_else(
            |_| json!({ "manifests": [] }),
            |bytes| serde_json::from_slice(&bytes).unwrap(),
        );
        index["manifests"].as_array_mut().unwrap().push(descriptor);
        fs::write(index_path, index.to_string()).unwrap();
        fs::write(layout.join("oci-layout"), r#"{"imageLayoutVersion":"1.0.0"}"#).unwrap();
        blobs.join(digest(self.layers.last().unwrap()))
    }

    /// Writes what `docker save` does for the image `shop:1`, and returns the image's id.
    pub(super) fn write_archive(&self, path: &Path) -> String {
        let config = self.config.to_string();
        let id = digest(config.as_bytes());
        let names: Vec<_> =
            (0..self.layers.len()).map(|index| format!("{index}/layer.tar")).collect();
        let manifest =
            json!([{ "Config": format!("{id}.json"), "RepoTags": ["shop:1"], "Layers": names }]);
        let layers = names.iter().zip(&self.layers);
        let archive = layers
            .fold(Layer::default(), |archive, (name, layer)| archive.file(name, layer))
            .file(&format!("{id}.json"), config)
            .file("manifest.json", manifest.to_string());
        fs::write(path, archive.0).unwrap();
        id
    }
}

/// A system file, with a cache in `cache`, and only `tools` in its `PATH`.
pub(super) struct Project(TempDir);

impl Project {
    pub(super) fn new(system: &str) -> Self {
        Self(project(system, &[]))
    }

    /// The image is the layout `image`.
    pub(super) fn with_image(image: &Image, system: &str) -> Self {
        let project = Self::new(system);
        image.write_layout(&project.path("image"), "latest");
        project
    }

    pub(super) fn path(&self, name: &str) -> PathBuf {
        self.0.path().join(name)
    }

    pub(super) fn write(&self, name: &str, content: &str) {
        fs::create_dir_all(self.path(name).parent().unwrap()).unwrap();
        fs::write(self.path(name), content).unwrap();
    }

    pub(super) fn set_system(&self, system: &str) {
        self.write("holdover.toml", &format!("name = 'shop'\n{system}\n"));
    }

    pub(super) fn command(&self, arguments: &str) -> Command {
        let mut command = Command::new(env!("CARGO_BIN_EXE_holdover"));
        command.args(arguments.split(' ')).current_dir(self.0.path());
        command.env("HOLDOVER_CACHE", self.path("cache")).env("HOLDOVER_IMAGE_MB", "32");
        command.env("PATH", self.path("tools")).env("PYTHONPATH", "of the machine");
        command
    }

    /// The exit code, and both streams without line breaks.
    pub(super) fn output(&self, arguments: &str) -> (i32, String) {
        let output = self.command(arguments).output().unwrap();
        let all = text(&output.stderr) + &text(&output.stdout);
        (output.status.code().unwrap(), all.split_whitespace().collect::<Vec<_>>().join(" "))
    }

    /// The lines that hosts print in a fault-free run.
    #[track_caller]
    pub(super) fn printed(&self) -> Vec<String> {
        let output = self.command("run holdover.toml").output().unwrap();
        let report = text(&output.stderr) + &text(&output.stdout);
        assert!(output.status.code() != Some(2) && !report.contains("FAILED"), "{report}");
        report.lines().filter_map(|line| Some(line.split_once(" | ")?.1.into())).collect()
    }

    /// The inode numbers of the cache's entries.
    pub(super) fn entries(&self) -> BTreeSet<u64> {
        let entries = fs::read_dir(self.path("cache/prepared")).into_iter().flatten().flatten();
        let entries = entries.filter(|entry| entry.file_name().to_string_lossy().contains('-'));
        entries.map(|entry| entry.metadata().unwrap().ino()).collect()
    }

    /// Checks for an error of one line, after which the cache has nothing.
    #[track_caller]
    pub(super) fn assert_refused(&self, parts: &[&str]) {
        let output = self.command("run holdover.toml").output().unwrap();
        let error = text(&output.stderr);
        assert_eq!((output.status.code(), error.lines().count()), (Some(2), 1), "{error}");
        for part in parts {
            assert!(error.contains(part), "no {part:?} in {error}");
        }
        let mut left = fs::read_dir(self.path("cache/prepared")).into_iter().flatten().flatten();
        assert!(left.all(|entry| entry.path().is_file()), "{error}");
    }
}
