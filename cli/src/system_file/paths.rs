//! The keys that lay out a host's files: `cwd`, `volumes` and `mounts`.

use std::path::{Component, Path, PathBuf};

use holdover::process::Program;

use super::error::Invalid;
use super::schema::Host;
use crate::near;

/// Directories that the simulated disk does not hold. `/var/run` and `/var/lock` are links into one.
pub(super) const VOLATILE: [&str; 6] = ["/dev", "/proc", "/run", "/sys", "/var/lock", "/var/run"];

/// `directory` is that of the system file.
pub(super) fn apply(
    mut program: Program,
    host: &Host,
    directory: &Path,
) -> Result<Program, Invalid> {
    let mut targets = Vec::new();
    for volume in host.volumes.iter().map(Path::new) {
        add_target(&mut targets, volume).map_err(|problem| Invalid::at("volumes", problem))?;
        if let Some(volatile) = VOLATILE.iter().find(|volatile| volume.starts_with(volatile)) {
            let message = format!("`volumes` must be durable, but a power loss erases {volatile}");
            return Err(Invalid::at("volumes", message));
        }
        program = program.volume(volume);
    }
    let mounts = mounts(host, directory, &mut targets)?;
    // A service has received them for the preparation of its data.
    if host.service.is_none() {
        program =
            mounts.into_iter().fold(program, |all, (source, target)| all.mount(source, target));
    }
    if let Some(cwd) = host.cwd.as_ref().filter(|_| host.image.is_some()) {
        program = program.current_dir(cwd);
    } else if let Some(cwd) = &host.cwd {
        let cwd = directory.join(cwd);
        if !cwd.is_dir() && !targets.iter().any(|target| cwd.starts_with(target)) {
            let message =
                format!("`cwd`: {} is not a directory{}", cwd.display(), near::file(&cwd));
            return Err(Invalid::at("cwd", message));
        }
        program = program.current_dir(cwd);
    }
    Ok(program)
}

/// The source and target of each mount. None may overlap `targets`, to which they are added.
pub(super) fn mounts<'a>(
    host: &'a Host,
    directory: &Path,
    targets: &mut Vec<&'a Path>,
) -> Result<Vec<(PathBuf, &'a Path)>, Invalid> {
    let mut mounts = Vec::new();
    for (target, source) in &host.mounts {
        let locate = |problem| Invalid::at(target, problem).within("mounts");
        add_target(targets, Path::new(target)).map_err(locate)?;
        let source = directory.join(source);
        if !source.is_dir() && !source.is_file() {
            let (source, near) = (source.display(), near::file(&source));
            return Err(locate(format!("`mounts`: {source} is not a file or directory{near}")));
        }
        mounts.push((source, Path::new(target)));
    }
    Ok(mounts)
}

fn add_target<'a>(targets: &mut Vec<&'a Path>, target: &'a Path) -> Result<(), String> {
    let is_plain = target.is_absolute()
        && target.parent().is_some()
        && target.components().all(|part| part != Component::ParentDir)
        && !target.as_os_str().as_encoded_bytes().contains(&0);
    if !is_plain {
        return Err(format!(
            "`volumes` and `mounts` need absolute paths below `/`, without `..`; found `{}`",
            target.to_string_lossy().escape_debug()
        ));
    }
    if let Some(other) =
        targets.iter().find(|other| other.starts_with(target) || target.starts_with(other))
    {
        let (target, other) = (target.display(), other.display());
        return Err(format!(
            "`volumes` and `mounts` must not overlap, but {target} and {other} do"
        ));
    }
    targets.push(target);
    Ok(())
}
