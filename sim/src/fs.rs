//! A replacement for `std::fs` that uses the simulated disk.
//!
//! See [`holdover_engine::fs`](mod@holdover_engine::fs) for an introduction.

#[doc(inline)]
pub use holdover_engine::fs::{
    DirEntry, File, FileType, Metadata, OpenOptions, ReadDir, SYNC, WRITE, canonicalize, copy,
    create_dir, create_dir_all, exists, hard_link, metadata, read, read_dir, read_link,
    read_to_string, remove_dir, remove_dir_all, remove_file, rename, set_permissions, symlink,
    symlink_metadata, sync_dir, write,
};
