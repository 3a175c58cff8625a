//! Finds and records the real files behind the paths that a sandbox uses.

use std::path::{Path, PathBuf};

use seccompiler::BpfProgram;

use super::filter;
use super::root::{Layout, VOLATILE};
use crate::arch::legacy;
use crate::inputs::Inputs;
use crate::sources::Sources;

/// The calls that name or list files, and that the usual filter may let through.
#[rustfmt::skip]
pub(crate) const READING: [i64; 5] =
    [legacy::SYS_access, libc::SYS_getdents64, legacy::SYS_open, libc::SYS_openat, legacy::SYS_readlink];

/// Files that a sandbox replaces entirely. Container runtimes rewrite the real ones at each start.
const REPLACED: [&str; 3] = ["/etc/hostname", "/etc/hosts", "/etc/resolv.conf"];

/// Records the real files that the programs of a sandbox use.
#[derive(Clone)]
pub(crate) struct Reads {
    purpose: Purpose,
    directory: PathBuf,
    mounts: Vec<(PathBuf, PathBuf)>,
    volumes: Vec<PathBuf>,
    has_image: bool,
}

#[derive(Clone)]
enum Purpose {
    /// Cached data depends on every use of a path, so a further filter stops them all.
    Preparation(Inputs, BpfProgram),
    Sweep(Sources),
}

impl Reads {
    pub(crate) fn of_preparation(inputs: &Inputs, layout: &Layout) -> Self {
        // A mounted file is copied at the boot, long before a program opens it.
        for (source, _) in &layout.mounts {
            inputs.add(source, false);
        }
        Self::new(Purpose::Preparation(inputs.clone(), filter::trapping(&READING)), layout)
    }

    pub(crate) fn of_sweep(sources: &Sources, layout: &Layout) -> Self {
        Self::new(Purpose::Sweep(sources.clone()), layout)
    }

    pub(crate) fn traps_all(&self) -> bool {
        matches!(self.purpose, Purpose::Preparation(..))
    }

    fn new(purpose: Purpose, layout: &Layout) -> Self {
        Self {
            purpose,
            directory: layout.directory.clone(),
            mounts: layout.mounts.clone(),
            volumes: layout.volumes.iter().map(|(_, target)| target.clone()).collect(),
            has_image: layout.container.is_some(),
        }
    }

    /// Adds the filter to the calling process, before the usual one.
    pub(super) fn install(&self) -> nix::Result<()> {
        match &self.purpose {
            Purpose::Preparation(_, filter) => filter::install(filter),
            Purpose::Sweep(_) => Ok(()),
        }
    }

    /// Records an absolute path of the sandbox.
    pub(crate) fn add(&self, path: &Path, is_listed: bool) {
        if let Some(real) = self.real(path) {
            match &self.purpose {
                Purpose::Preparation(inputs, _) => inputs.add(&real, is_listed),
                Purpose::Sweep(sources) => sources.add(&real),
            }
        }
    }

    fn real(&self, path: &Path) -> Option<PathBuf> {
        if self.volumes.iter().any(|volume| path.starts_with(volume)) {
            return None;
        }
        for (source, target) in self.mounts.iter().rev() {
            if let Ok(rest) = path.strip_prefix(target) {
                return Some(source.components().chain(rest.components()).collect());
            }
        }
        let is_volatile = |path: &Path| VOLATILE.iter().any(|volatile| path.starts_with(volatile));
        let is_shown = is_volatile(&self.directory) && path.starts_with(&self.directory);
        let is_hidden = is_volatile(path) || REPLACED.iter().any(|file| path == Path::new(file));
        (!self.has_image && (is_shown || !is_hidden)).then(|| path.into())
    }
}
