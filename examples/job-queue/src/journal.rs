//! An append-only file whose entries survive a crash.

use std::io::{self, Write as _};
use std::marker::PhantomData;
use std::path::Path;

use holdover::fs::{self, File, OpenOptions};
use serde::Serialize;
use serde::de::DeserializeOwned;

/// An open journal of entries, each a line of JSON.
pub(crate) struct Journal<E> {
    file: File,
    entries: PhantomData<E>,
}

impl<E: Serialize + DeserializeOwned> Journal<E> {
    /// Opens or creates the journal in a directory, and returns its entries.
    pub(crate) fn open(directory: &Path) -> io::Result<(Self, Vec<E>)> {
        let path = directory.join("journal");
        let file = OpenOptions::new().append(true).create(true).open(&path)?;
        let text = fs::read(&path)?;
        // A crash may have torn the last line. It was never acknowledged, so drop it.
        // Sectors that did not reach the disk read as zeros.
        let written = text.split(|byte| *byte == 0).next().unwrap_or_default();
        let whole = written.iter().rposition(|byte| *byte == b'\n').map_or(0, |end| end + 1);
        file.set_len(whole as u64)?;
        file.sync_all()?;
        fs::sync_dir(directory)?;
        let lines = text[..whole].split_inclusive(|byte| *byte == b'\n');
        let entries = lines.map(serde_json::from_slice).collect::<Result<_, _>>()?;
        Ok((Self { file, entries: PhantomData }, entries))
    }

    /// Appends an entry. After an error, the state of the file is unknown, so reopen it.
    pub(crate) fn append(&mut self, entry: &E) -> io::Result<()> {
        let mut line = serde_json::to_vec(entry)?;
        line.push(b'\n');
        self.file.write_all(&line)?;
        self.file.sync_data()
    }
}
