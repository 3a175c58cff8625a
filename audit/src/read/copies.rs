//! Detection of duplicate files, such as a rotated file next to its compressed copy.

use std::collections::BTreeMap;
use std::fs::File;
use std::io::{self, BufRead, Read};
use std::path::{Path, PathBuf};

use super::unpack::unpack;

/// Files are only compared in full if this much of their first line is equal.
const HEAD_BYTES: u64 = 4 << 10;

/// Removes each file that is a copy or a prefix of another, and returns it with its original.
pub(super) fn without_copies(logs: &mut Vec<Vec<PathBuf>>) -> Vec<(PathBuf, PathBuf)> {
    let mut alike: BTreeMap<Vec<u8>, Vec<PathBuf>> = BTreeMap::new();
    // A pipe can only be read once.
    for file in logs.iter().flatten().filter(|file| file.is_file()) {
        // Errors are reported when the file is read.
        if let Some(head) = head(file).ok().filter(|head| !head.is_empty()) {
            alike.entry(head).or_default().push(file.clone());
        }
    }
    let mut copies: Vec<(PathBuf, PathBuf)> = Vec::new();
    for files in alike.into_values() {
        for (place, file) in files.iter().enumerate() {
            for other in &files[..place] {
                let is_copy = |path| copies.iter().any(|(copy, _)| copy == path);
                if is_copy(file) || is_copy(other) {
                    continue;
                }
                match longer(other, file) {
                    Ok(Some(Longer::First)) => copies.push((file.clone(), other.clone())),
                    Ok(Some(Longer::Second)) => copies.push((other.clone(), file.clone())),
                    Ok(None) | Err(_) => {}
                }
            }
        }
    }
    for log in logs.iter_mut() {
        log.retain(|file| copies.iter().all(|(copy, _)| copy != file));
    }
    logs.retain(|log| !log.is_empty());
    copies
}

fn head(file: &Path) -> io::Result<Vec<u8>> {
    let mut head = Vec::new();
    unpack(File::open(file)?)?.take(HEAD_BYTES).read_until(b'\n', &mut head)?;
    Ok(head)
}

/// The file that contains the other.
enum Longer {
    First,
    Second,
}

/// Returns the file that starts with the whole other file; the first if they are equal.
fn longer(first: &Path, second: &Path) -> io::Result<Option<Longer>> {
    let (mut first, mut second) = (unpack(File::open(first)?)?, unpack(File::open(second)?)?);
    loop {
        let (one, other) = (first.fill_buf()?, second.fill_buf()?);
        let length = one.len().min(other.len());
        if length == 0 {
            return Ok(Some(if other.is_empty() { Longer::First } else { Longer::Second }));
        }
        if one[..length] != other[..length] {
            return Ok(None);
        }
        first.consume(length);
        second.consume(length);
    }
}
