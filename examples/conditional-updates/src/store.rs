//! Durable storage for the bill: an append-only log, synced after each line.

use std::collections::BTreeMap;
use std::io::{self, Write as _};
use std::path::Path;

use holdover::fs::{self, File, OpenOptions};
use serde::{Deserialize, Serialize};

/// The buggy and fixed ways to persist an idempotency key.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Form {
    /// Buggy: in a separate write after the update. A crash in between loses the key.
    KeyAfterEffect,
    /// Fixed: in the same write as the update.
    KeyWithEffect,
}

/// An update became durable.
#[derive(Debug, Serialize)]
pub struct Updated {
    /// The idempotency key.
    pub key: String,
    /// The resulting version.
    pub version: u64,
}

/// The customer's balance.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct Bill {
    /// The number of updates so far.
    pub version: u64,
    /// The total.
    pub cents: u64,
}

/// A log entry.
#[derive(Serialize, Deserialize)]
enum Entry {
    Bill(Bill),
    /// The update with this key produced this version.
    Key(String, u64),
}

/// The bill and the keys of all applied updates.
#[derive(Debug)]
pub struct Store {
    form: Form,
    log: File,
    bill: Bill,
    keys: BTreeMap<String, u64>,
}

impl Store {
    /// Recovers the store from the log in this directory, truncating a torn last line.
    ///
    /// # Errors
    ///
    /// Fails on a disk error or a malformed log.
    pub fn open(directory: &Path, form: Form) -> io::Result<Self> {
        let path = directory.join("bill.log");
        let log = OpenOptions::new().create(true).append(true).open(&path)?;
        fs::sync_dir(directory)?;
        let mut text = fs::read(&path)?;
        // Sectors that did not reach the disk read as zeros.
        let written = text.split(|byte| *byte == 0).next().unwrap_or_default();
        let whole = written.iter().rposition(|byte| *byte == b'\n').map_or(0, |end| end + 1);
        // After a kill, even a complete last line may be unsynced.
        if !text.is_empty() {
            text.truncate(whole);
            log.set_len(whole as u64)?;
            log.sync_all()?;
        }
        let mut store = Self { form, log, bill: Bill::default(), keys: BTreeMap::new() };
        for line in text.split_inclusive(|byte| *byte == b'\n') {
            store.remember(serde_json::from_slice(line)?);
        }
        Ok(store)
    }

    /// Returns the current bill.
    pub fn bill(&self) -> Bill {
        self.bill
    }

    /// Returns the version produced by the update with this key, if any.
    pub fn version_of(&self, key: &str) -> Option<u64> {
        self.keys.get(key).copied()
    }

    /// Updates the bill and returns its new version.
    ///
    /// # Errors
    ///
    /// Fails on a disk error. The state of the log is then unknown, so reopen the store.
    pub fn update(&mut self, key: &str, cents: u64) -> io::Result<u64> {
        let version = self.bill.version + 1;
        let bill = Entry::Bill(Bill { version, cents });
        let known = Entry::Key(key.to_owned(), version);
        let updated = Updated { key: key.to_owned(), version };
        match self.form {
            Form::KeyAfterEffect => {
                self.write(vec![bill])?;
                holdover::emit(updated);
                self.write(vec![known])?;
            }
            Form::KeyWithEffect => {
                self.write(vec![bill, known])?;
                holdover::emit(updated);
            }
        }
        Ok(version)
    }

    /// Writes entries atomically, as one line.
    fn write(&mut self, entries: Vec<Entry>) -> io::Result<()> {
        let mut line = serde_json::to_vec(&entries)?;
        line.push(b'\n');
        self.log.write_all(&line)?;
        self.log.sync_all()?;
        self.remember(entries);
        Ok(())
    }

    fn remember(&mut self, entries: Vec<Entry>) {
        for entry in entries {
            match entry {
                Entry::Bill(bill) => self.bill = bill,
                Entry::Key(key, version) => {
                    self.keys.insert(key, version);
                }
            }
        }
    }
}
