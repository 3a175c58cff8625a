//! Size-limited reading and writing of plan files.

use std::fs::{self, File};
use std::io::{self, ErrorKind, Read};
use std::path::{Path, PathBuf};

use super::{PlanError, atomic};

/// The size limit of a saved plan: 4 MiB. A typical plan takes 3 KiB.
pub(crate) const PLAN_BYTES_MAX: usize = 4 << 20;

pub(super) fn check_size(bytes: usize) -> io::Result<()> {
    if bytes <= PLAN_BYTES_MAX {
        return Ok(());
    }
    let problem = format!("larger than the limit of {} MiB for a plan", PLAN_BYTES_MAX >> 20);
    Err(io::Error::new(ErrorKind::FileTooLarge, problem))
}

pub(super) fn read(path: &Path) -> Result<String, PlanError> {
    let mut bytes = Vec::new();
    // A pipe has no length to check in advance.
    File::open(path)
        .and_then(|file| file.take(PLAN_BYTES_MAX as u64 + 1).read_to_end(&mut bytes))
        .and_then(check_size)
        .map_err(at(path))?;
    String::from_utf8(bytes).map_err(|_| {
        at(path)(io::Error::new(ErrorKind::InvalidData, "not UTF-8 text; save the plan as UTF-8"))
    })
}

pub(super) fn overwrite(path: &Path, text: &str) -> Result<(), PlanError> {
    check_size(text.len()).and_then(|()| atomic::write(path, text)).map_err(at(path))
}

/// The path `STEM.toml` for number 1, `STEM-2.toml` for number 2, and so on.
fn numbered(directory: &Path, stem: &str, number: u64) -> PathBuf {
    directory.join(if number == 1 {
        format!("{stem}.toml")
    } else {
        format!("{stem}-{number}.toml")
    })
}

fn contains(path: &Path, text: &str) -> bool {
    read(path).is_ok_and(|existing| existing == text)
}

/// Writes `text` to the first numbered path that is free or identical.
pub(super) fn create(directory: &Path, stem: &str, text: &str) -> Result<PathBuf, PlanError> {
    let mut number = 1;
    // A file that cannot be loaded would block every later sweep of this corpus.
    check_size(text.len()).map_err(at(&numbered(directory, stem, number)))?;
    fs::create_dir_all(directory).map_err(at(directory))?;
    loop {
        let path = numbered(directory, stem, number);
        match atomic::create(&path, text) {
            Err(error) if error.kind() != ErrorKind::AlreadyExists => return Err(at(&path)(error)),
            Err(_) if !contains(&path, text) => number += 1,
            _ => return Ok(path),
        }
    }
}

/// Like [`create`], but takes the place of the file `old` if that still contains `old_text`.
///
/// Other sweeps may share the directory and print its paths, so no other file is moved or removed.
pub(super) fn supersede(
    (old, old_text): (&Path, &str),
    directory: &Path,
    stem: &str,
    text: &str,
) -> Result<PathBuf, PlanError> {
    if !contains(old, old_text) {
        return create(directory, stem, text);
    }
    let paths = (1..).map(|number| numbered(directory, stem, number));
    if let Some(same) = paths.take_while(|path| path.exists()).find(|path| contains(path, text)) {
        if same != old {
            // A leftover plan does no harm.
            let _ = fs::remove_file(old);
        }
        return Ok(same);
    }
    overwrite(old, text).map(|()| old.into())
}

fn at(path: &Path) -> impl Fn(io::Error) -> PlanError {
    |error| PlanError::File { file: path.display().to_string(), error }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Three sweeps save the same unshrunk plan, and then replace it one after another.
    #[test]
    fn sweeps_that_share_a_directory_keep_each_others_plans() {
        let directory = tempfile::tempdir().unwrap();
        let directory = directory.path();
        let unshrunk = create(directory, "shop", "long").unwrap();
        let finals = ["short", "short", "other"];
        let paths =
            finals.map(|text| supersede((&unshrunk, "long"), directory, "shop", text).unwrap());
        assert_eq!(paths.each_ref().map(|path| read(path).unwrap()), finals);
        assert_eq!((&paths[0], &paths[1]), (&unshrunk, &unshrunk));

        let repeated = create(directory, "shop", "long").unwrap();
        assert_eq!(supersede((&repeated, "long"), directory, "shop", "short").unwrap(), unshrunk);
        assert_eq!(fs::read_dir(directory).unwrap().count(), 2);
    }
}
