//! Builds a host's file system: the files of the machine or of an image, with all changes kept in memory.
//!
//! An unprivileged overlay cannot cover a directory that contains mount points. So the root is a
//! tmpfs that repeats those directories, with an overlay on each subtree that has none. A read-only
//! bind mount would not do, because it lets a program reach real servers through sockets and FIFOs.

use std::ffi::OsString;
use std::fs::{self, DirBuilder, Permissions};
use std::io;
use std::os::unix::ffi::OsStringExt as _;
use std::os::unix::fs::{DirBuilderExt as _, PermissionsExt as _, symlink};
use std::path::{Path, PathBuf};
use std::time::UNIX_EPOCH;

use nix::NixPath as _;
use nix::errno::Errno;
use nix::mount::{MntFlags, MsFlags, mount, umount2};
use nix::unistd::{chdir, pivot_root};

use super::owners::Owners;
use crate::container::Container;

/// The mount point of the tmpfs while the root is built. Hosts do not see its real contents anyway.
const STAGE: &str = "/sys";
const NEW_ROOT: &str = "/sys/root";

/// Directories that show nothing of the machine, and whose contents a power loss erases.
pub(crate) const VOLATILE: [&str; 4] = ["/dev", "/proc", "/run", "/sys"];

/// Directories in which services expect to create files, even if another user owns the real ones.
const WRITABLE: [&str; 5] = ["/tmp", "/var/cache", "/var/lib", "/var/log", "/var/tmp"];

/// Files outside any overlay are copied up to this size. Larger ones are read-only.
const COPY_BYTES_MAX: u64 = 1 << 20;

/// A mount point inside the working directory leaves no overlay for the rest of it. Up to this many
/// bytes of that rest are copied, so that larger files are writable too, and renames work.
const PROJECT_COPY_BYTES_MAX: u64 = 32 << 20;

/// A subdirectory with more entries in all gets an overlay, which is quicker.
const PROJECT_COPY_ENTRIES_MAX: usize = 200;

const NONE: Option<&str> = None;

#[derive(Debug)]
pub(crate) struct Layout {
    pub(crate) directory: PathBuf,
    pub(crate) mounts: Vec<(PathBuf, PathBuf)>,
    /// Like `mounts`, but empty if there is no source.
    pub(crate) volumes: Vec<(Option<PathBuf>, PathBuf)>,
    /// Files that replace the machine's.
    pub(crate) files: Vec<(&'static str, String)>,
    pub(crate) size_bytes: u64,
    pub(crate) owners: Owners,
    /// Replaces the machine's files.
    pub(crate) container: Option<Container>,
}

/// Adds the failed step to an error.
pub(super) fn during<T>(step: &str, result: Result<T, impl Into<io::Error>>) -> io::Result<T> {
    result.map_err(|error| io::Error::other(format!("cannot {step}: {}", error.into())))
}

fn staged(path: impl AsRef<Path>) -> PathBuf {
    Path::new(NEW_ROOT).join(path.as_ref().strip_prefix("/").unwrap_or(path.as_ref()))
}

/// Replaces the root of the calling process, which must have a mount namespace of its own.
pub(super) fn enter(layout: &Layout) -> io::Result<()> {
    during(
        "make mounts private",
        mount(NONE, "/", NONE, MsFlags::MS_REC | MsFlags::MS_PRIVATE, NONE),
    )?;
    let image = layout.container.as_ref().map(|container| &*container.image.root);
    let mut builder = Builder {
        source: image.unwrap_or(Path::new("/")),
        mount_points: if image.is_some() { Vec::new() } else { mount_points()? },
        overlays: 0,
        project: image.is_none().then_some(&layout.directory),
        spare_bytes: PROJECT_COPY_BYTES_MAX.min(layout.size_bytes / 4),
    };
    let options = format!("size={},nr_inodes=200000", layout.size_bytes);
    during(
        "mount a tmpfs",
        mount(Some("disk"), STAGE, Some("tmpfs"), MsFlags::MS_NOATIME, Some(&*options)),
    )?;
    for directory in VOLATILE.iter().chain(&["/dev/shm", "/run/lock"]) {
        fs::create_dir_all(staged(directory))?;
    }
    if let Some(image) = image {
        repeat_directories(&image.join("run"), &staged("/run"))?;
        fs::create_dir_all(staged(&layout.directory))?;
    } else {
        for directory in WRITABLE.iter().map(Path::new).chain([&*layout.directory]) {
            if fs::canonicalize(directory).is_ok_and(|real| real == directory) {
                fs::create_dir_all(staged(directory))?;
            }
        }
    }
    for (path, content) in &layout.files {
        let path = staged(path);
        path.parent().map(fs::create_dir_all).transpose()?;
        fs::write(&path, content)?;
        // An overlay would show the real time.
        fs::File::open(path)?.set_modified(UNIX_EPOCH)?;
    }
    // From here on the new root has links into the real one, so mount targets come first.
    let empty = Path::new(STAGE).join("empty");
    DirBuilder::new().mode(0o700).create(&empty)?;
    let volumes =
        layout.volumes.iter().map(|(source, target)| (source.as_ref().unwrap_or(&empty), target));
    let mounts = volumes.chain(layout.mounts.iter().map(|(source, target)| (source, target)));
    let (files, directories): (Vec<_>, Vec<_>) = mounts.partition(|(source, _)| source.is_file());
    for (_, target) in &directories {
        during(&format!("create `{}`", target.display()), fs::create_dir_all(staged(target)))?;
    }
    for (source, target) in files {
        during(&format!("mount `{}`", source.display()), copy_file(source, &staged(target)))?;
    }
    builder.repeat(Path::new("/"))?;
    if image.is_none() && VOLATILE.iter().any(|volatile| layout.directory.starts_with(volatile)) {
        builder.overlay(&layout.directory, &staged(&layout.directory), &layout.directory)?;
    }
    for (index, (source, target)) in directories.into_iter().enumerate() {
        let upper = Path::new(STAGE).join(format!("upper{index}"));
        fs::create_dir(&upper)?;
        builder.overlay(source, &upper, target)?;
    }
    add_devices()?;
    mount_proc(&staged("/proc"))?;
    mount(Some(NEW_ROOT), NEW_ROOT, NONE, MsFlags::MS_BIND | MsFlags::MS_REC, NONE)?;
    chdir(NEW_ROOT)?;
    during("change the root", pivot_root(".", "."))?;
    umount2(".", MntFlags::MNT_DETACH)?;
    Ok(chdir("/")?)
}

/// Images create the directories for their sockets, such as `/run/postgresql`.
fn repeat_directories(source: &Path, target: &Path) -> io::Result<()> {
    if fs::symlink_metadata(source).is_ok_and(|real| real.is_dir()) {
        fs::create_dir_all(target)?;
        for child in fs::read_dir(source)? {
            let name = child?.file_name();
            repeat_directories(&source.join(&name), &target.join(&name))?;
        }
    }
    Ok(())
}

fn copy_file(source: &Path, target: &Path) -> io::Result<()> {
    target.parent().map(fs::create_dir_all).transpose()?;
    fs::copy(source, target)?;
    // Programs see the real modification times of the machine's files.
    fs::File::open(target)?.set_modified(fs::metadata(source)?.modified()?)
}

fn mount_proc(target: &Path) -> io::Result<()> {
    let flags = MsFlags::MS_NOSUID | MsFlags::MS_NODEV | MsFlags::MS_NOEXEC | MsFlags::MS_RDONLY;
    during("mount /proc", mount(Some("proc"), target, Some("proc"), flags, NONE))
}

/// Shows the calling process's id namespace in a root that was built for another.
pub(super) fn replace_proc() -> io::Result<()> {
    // The kernel allows a new `/proc` only while an old one is visible.
    mount_proc(Path::new(STAGE))?;
    umount2("/proc", MntFlags::MNT_DETACH)?;
    Ok(mount(Some(STAGE), "/proc", NONE, MsFlags::MS_MOVE, NONE)?)
}

struct Builder<'a> {
    /// The real directory that becomes the root.
    source: &'a Path,
    mount_points: Vec<PathBuf>,
    overlays: usize,
    /// The working directory, if it is one of the machine's.
    project: Option<&'a PathBuf>,
    /// The remainder of [`PROJECT_COPY_BYTES_MAX`].
    spare_bytes: u64,
}

impl Builder<'_> {
    fn real(&self, path: &Path) -> PathBuf {
        self.source.join(path.strip_prefix("/").unwrap_or(path))
    }

    /// Makes the entries of a directory appear in the new root.
    fn repeat(&mut self, directory: &Path) -> io::Result<()> {
        let entries = fs::read_dir(self.real(directory))?.flatten();
        let mut entries: Vec<_> = entries.map(|entry| directory.join(entry.file_name())).collect();
        entries.sort();
        for path in entries
            .iter()
            .filter(|path| !VOLATILE.iter().any(|volatile| path.starts_with(volatile)))
        {
            // Unreadable directories and file systems without overlay support appear empty.
            let result = self.add(path);
            if self.project.is_some_and(|project| project.starts_with(path))
                || path == Path::new("/usr")
            {
                result?;
            }
        }
        Ok(())
    }

    fn add(&mut self, path: &Path) -> io::Result<()> {
        let (source, target) = (self.real(path), staged(path));
        let real = fs::symlink_metadata(&source)?;
        if real.is_dir() {
            fs::create_dir_all(&target)?;
            if self.mount_points.iter().any(|point| point != path && point.starts_with(path))
                || self.is_small_part_of_project(path)
            {
                self.repeat(path)?;
            } else if fs::read_dir(&source).map_or(true, |mut entries| entries.next().is_some()) {
                self.overlay(&source, &target, path)?;
            }
        } else if real.is_symlink() {
            symlink(fs::read_link(source)?, target)?;
        } else if real.is_file() && !target.exists() {
            // GPU runtimes mount single files among thousands of programs and libraries.
            let is_installed = path.starts_with("/usr") && !self.is_in_project(path);
            if self.is_in_project(path) && real.len() <= self.spare_bytes {
                self.spare_bytes -= real.len();
                fs::copy(source, target)?;
            } else if real.len() <= COPY_BYTES_MAX && !is_installed {
                fs::copy(source, target)?;
            } else {
                bind_read_only(&source, &target)?;
            }
        }
        Ok(())
    }

    fn is_in_project(&self, path: &Path) -> bool {
        self.project.is_some_and(|project| {
            path.starts_with(project) && path != project && project.parent().is_some()
        })
    }

    fn is_small_part_of_project(&self, directory: &Path) -> bool {
        if !self.is_in_project(directory)
            || self.mount_points.iter().any(|point| point == directory)
        {
            return false;
        }
        let (mut pending, mut entries, mut bytes) = (vec![directory.to_owned()], 0, 0);
        while let Some(directory) = pending.pop() {
            let Ok(listing) = fs::read_dir(directory) else { return false };
            for entry in listing.flatten() {
                let Ok(real) = entry.metadata() else { return false };
                (entries, bytes) = (entries + 1, bytes + real.len());
                if entries > PROJECT_COPY_ENTRIES_MAX || bytes > self.spare_bytes {
                    return false;
                }
                pending.extend(real.is_dir().then(|| entry.path()));
            }
        }
        true
    }

    fn overlay(&mut self, lower: &Path, upper: &Path, target: &Path) -> io::Result<()> {
        let step = format!("mount an overlay of `{}`", lower.display());
        let work = Path::new(STAGE).join(self.overlays.to_string());
        self.overlays += 1;
        fs::create_dir(&work)?;
        // A link and the working directory keep users' paths out of the option syntax.
        symlink(upper, work.join("upper"))?;
        during(&step, chdir(lower))?;
        fs::set_permissions(
            upper,
            Permissions::from_mode(fs::metadata(".")?.permissions().mode() | 0o700),
        )?;
        let options =
            format!("lowerdir=.,upperdir={0}/upper,workdir={0},userxattr", work.display());
        let flags = MsFlags::MS_NOATIME | MsFlags::MS_NODEV | MsFlags::MS_NOSUID;
        during(&step, mount(Some("disk"), &staged(target), Some("overlay"), flags, Some(&*options)))
    }
}

fn add_devices() -> io::Result<()> {
    for device in ["/dev/full", "/dev/null", "/dev/random", "/dev/urandom", "/dev/zero"] {
        during("add a device", bind_read_only(Path::new(device), &staged(device)))?;
    }
    for (name, target) in [("fd", ""), ("stdin", "/0"), ("stdout", "/1"), ("stderr", "/2")] {
        symlink(format!("/proc/self/fd{target}"), staged("/dev").join(name))?;
    }
    Ok(())
}

fn bind_read_only(source: &Path, target: &Path) -> io::Result<()> {
    fs::write(target, "")?;
    mount(Some(source), target, NONE, MsFlags::MS_BIND, NONE)?;
    // Unlike a remount, this keeps the flags that a user namespace may not clear.
    let change = libc::mount_attr {
        attr_set: libc::MOUNT_ATTR_RDONLY,
        attr_clr: 0,
        propagation: 0,
        userns_fd: 0,
    };
    // SAFETY: the path and the structure are valid for the call.
    let result = target.with_nix_path(|target| unsafe {
        libc::syscall(
            libc::SYS_mount_setattr,
            libc::AT_FDCWD,
            target.as_ptr(),
            0,
            &raw const change,
            size_of_val(&change),
        )
    })?;
    if let Err(error) = Errno::result(result) {
        umount2(target, MntFlags::MNT_DETACH)?;
        return Err(error.into());
    }
    Ok(())
}

fn mount_points() -> io::Result<Vec<PathBuf>> {
    let table = fs::read("/proc/self/mounts")?;
    let fields = table
        .split(|byte| *byte == b'\n')
        .filter_map(|line| line.split(|byte| *byte == b' ').nth(1));
    Ok(fields.map(unescape).collect())
}

/// Decodes the three-digit octal escapes of the mount table.
fn unescape(field: &[u8]) -> PathBuf {
    let mut parts = field.split(|byte| *byte == b'\\');
    let mut path = parts.next().unwrap_or_default().to_vec();
    for (digits, rest) in parts.filter_map(|part| part.split_at_checked(3)) {
        path.push(digits.iter().fold(0, |value, digit| value << 3 | digit & 7));
        path.extend(rest);
    }
    OsString::from_vec(path).into()
}
