//! An image's documents, and layers whose links and whiteouts must not affect a file outside the root.

#![no_main]
#![allow(dead_code, reason = "the modules are private to the supervisor")]

mod fingerprint {
    pub(crate) type Hash = [u8; 32];
}

#[path = "../../../../sim/process/src/container"]
mod container {
    mod account;
    mod bundle;
    mod compression;
    mod config;
    mod layer;
    mod manifest;
    mod ownership;
    mod tree;

    use std::fs;
    use std::path::Path;

    use tar::{Builder, EntryType, Header};

    pub(crate) fn read_documents(directory: &Path, data: &[u8]) {
        let _ = config::Config::parse(data);
        ownership::OwnerTable::decode(data);
        let name = if data.starts_with(b"[") { "manifest.json" } else { "index.json" };
        let file = directory.join(name);
        fs::write(&file, data).unwrap();
        let _ = account::look_up("app:staff", |_| Some(file.clone()));
        for bundle in [directory, &file].map(bundle::Bundle::open).into_iter().flatten() {
            let _ = manifest::Manifest::select(&bundle, None);
        }
    }

    /// Each entry takes three bytes: its type, its name and the target of a link. All paths stay
    /// within `directory`, even if the unpacker follows them.
    pub(crate) fn unpack(directory: &Path, data: &[u8]) {
        let parent = directory.join("p/".repeat(64));
        let (root, outside) = (parent.join("root"), parent.join("a"));
        fs::create_dir_all(&root).unwrap();
        fs::write(&outside, "kept").unwrap();
        let path = |byte: u8| {
            let parts = ["", "a", "b", "..", ".", ".wh.a", ".wh..wh..opq", ".wh..."];
            let words = [byte & 7, byte >> 3 & 7, byte >> 6].map(|index| parts[usize::from(index)]);
            words.join("/").trim_matches('/').to_owned()
        };
        let mut unpacker = layer::Unpacker::new(&root, 1 << 20);
        for entries in data.chunks(12).take(3) {
            let mut layer = Builder::new(Vec::new());
            for [kind, name, target] in entries.as_chunks().0 {
                let kinds =
                    [EntryType::Regular, EntryType::Directory, EntryType::Symlink, EntryType::Link];
                let mut header = Header::new_gnu();
                let (name, target) = (path(*name), path(*target));
                header.as_old_mut().name[..name.len()].copy_from_slice(name.as_bytes());
                header.set_link_name_literal(target).unwrap();
                header.set_entry_type(kinds[usize::from(kind % 4)]);
                header.set_mode(0o755);
                header.set_uid(u64::from(kind >> 7));
                header.set_gid(0);
                header.set_mtime(0);
                header.set_size(0);
                header.set_cksum();
                layer.append(&header, &[][..]).unwrap();
            }
            if unpacker.apply("layer", &*layer.into_inner().unwrap(), "layer").is_err() {
                break;
            }
        }
        assert_eq!(fs::read(outside).unwrap(), b"kept");
        assert_eq!(fs::read_dir(parent).unwrap().count(), 2);
    }
}

libfuzzer_sys::fuzz_target!(|data: &[u8]| {
    let directory = tempfile::tempdir().unwrap();
    match data {
        [0, entries @ ..] => container::unpack(directory.path(), entries),
        _ => container::read_documents(directory.path(), data),
    }
});
