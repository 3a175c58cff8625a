//! Size-limited reading and writing of plan files.

use std::fs::{self, File};
use std::io::{self, ErrorKind, Read, Write};
use std::path::{Path, PathBuf};

use super::PlanError;

/// The size limit of a saved plan: 4 MiB. A typical plan takes 3 KiB.
pub const PLAN_BYTES_MAX: usize = 4 << 20;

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
    check_size(text.len()).and_then(|()| fs::write(path, text)).map_err(at(path))
}

/// Writes `text` to the first of `STEM.toml`, `STEM-2.toml` and so on that is free or identical.
pub(super) fn create(folder: &Path, stem: &str, text: &str) -> Result<PathBuf, PlanError> {
    let mut path = folder.join(format!("{stem}.toml"));
    // A file that cannot be loaded would block every later sweep of this corpus.
    check_size(text.len()).map_err(at(&path))?;
    fs::create_dir_all(folder).map_err(at(folder))?;
    let mut number = 1;
    loop {
        match File::create_new(&path).and_then(|mut file| file.write_all(text.as_bytes())) {
            Err(error) if error.kind() != ErrorKind::AlreadyExists => return Err(at(&path)(error)),
            Err(_) if !read(&path).is_ok_and(|existing| existing == text) => number += 1,
            _ => return Ok(path),
        }
        path = folder.join(format!("{stem}-{number}.toml"));
    }
}

fn at(path: &Path) -> impl Fn(io::Error) -> PlanError {
    |error| PlanError::File { file: path.display().to_string(), error }
}
