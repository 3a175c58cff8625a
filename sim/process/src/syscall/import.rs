//! Gives Python the bytecode of modules that have no valid `.pyc` file.
//!
//! The interpreter asks for the status of a source and then opens its `.pyc` file. The first such request
//! adds a seccomp filter that traps the process's read-only opens. If the file is missing or
//! outdated, the open returns a file in memory, so the host's disk does not change.
//!
//! Loading bytecode leaves objects at other addresses than compiling does, which can change a run.
//! Only worlds with a boot seed do this, so plans without one keep their digests.

use std::ffi::OsStr;
use std::fs::{self, File, Metadata};
use std::io::Read as _;
use std::os::unix::fs::{FileExt as _, MetadataExt as _};
use std::path::PathBuf;

use seccompiler::{
    BpfProgram, SeccompAction, SeccompCmpArgLen, SeccompCmpOp, SeccompCondition, SeccompFilter,
    SeccompRule,
};

use super::call::{Call, Outcome, Step};
use crate::arch::calls::{FILTER_TARGET, O_LARGEFILE};
use crate::arch::legacy;
use crate::bytecode::{self, Module};
use crate::machine::clock::SCRATCH;
use crate::machine::engine::errno;

/// All flags of `open` but `O_LARGEFILE`, which only musl passes.
const FLAGS_MASK: u32 = !O_LARGEFILE;
const READ_ONLY: u32 = (libc::O_RDONLY | libc::O_CLOEXEC) as u32;

const SOURCE_BYTES_MAX: u64 = 16 << 20;

/// Answers trapped opens. It only watches the `stat` calls, so it must precede their family.
pub(super) fn handle(call: &mut Call<'_>) -> Option<Outcome> {
    let address = match call.number {
        legacy::SYS_stat | legacy::SYS_open => Some(call.arguments[0]),
        libc::SYS_newfstatat | libc::SYS_statx | libc::SYS_openat => {
            (call.arguments[0] as i32 == libc::AT_FDCWD).then_some(call.arguments[1])
        }
        _ => return None,
    };
    if is_trapped_open(call) {
        return Some(address.map_or(Ok(Step::Pass), |address| open(call, address)));
    }
    if !matches!(call.number, legacy::SYS_open | libc::SYS_openat) {
        notice_import(call, address?);
    }
    None
}

/// Whether the call stopped only because of the added filter.
pub(super) fn is_trapped_open(call: &Call<'_>) -> bool {
    let flags = match call.number {
        legacy::SYS_open => call.arguments[1],
        libc::SYS_openat => call.arguments[2],
        _ => return false,
    };
    flags as u32 & FLAGS_MASK == READ_ONLY
}

fn notice_import(call: &mut Call<'_>, address: u64) -> Option<()> {
    // An image's interpreter cannot run outside its sandbox.
    if call.machine.container.is_some()
        || call.machine.tasks.processes[&call.thread.process].traps_opens
        || call.path(address).ok()?.extension()? != "py"
    {
        return None;
    }
    call.kernel.boot_random("bytecode")?;
    interpreter(call)?;
    trap_opens(call).ok()
}

fn trap_opens(call: &mut Call<'_>) -> nix::Result<()> {
    let program = filter().expect("the filter is constant and valid");
    let header = [program.len() as u64, SCRATCH + size_of::<libc::sock_fprog>() as u64];
    let instructions = program.iter().map(|one| {
        u64::from(one.code)
            | u64::from(one.jt) << 16
            | u64::from(one.jf) << 24
            | u64::from(one.k) << 32
    });
    call.memory
        .write_array(SCRATCH, &header.into_iter().chain(instructions).collect::<Vec<_>>())?;
    let flags = libc::SECCOMP_FILTER_FLAG_TSYNC | libc::SECCOMP_FILTER_FLAG_SPEC_ALLOW;
    call.execute(libc::SYS_seccomp, &[libc::SECCOMP_SET_MODE_FILTER.into(), flags, SCRATCH])?;
    let process = call.machine.tasks.processes.entry(call.thread.process);
    process.and_modify(|process| process.traps_opens = true);
    Ok(())
}

pub(crate) fn filter() -> Result<BpfProgram, seccompiler::BackendError> {
    let is_read_only = |argument| {
        let test = SeccompCmpOp::MaskedEq(FLAGS_MASK.into());
        let size = SeccompCmpArgLen::Dword;
        SeccompRule::new(vec![SeccompCondition::new(argument, size, test, READ_ONLY.into())?])
    };
    let rules =
        [(legacy::SYS_open, vec![is_read_only(1)?]), (libc::SYS_openat, vec![is_read_only(2)?])];
    let (other, matching) = (SeccompAction::Allow, SeccompAction::Trace(0));
    SeccompFilter::new(rules.into(), other, matching, FILTER_TARGET)?.try_into()
}

/// The process's executable, if it is a Python interpreter that is installed on the real machine.
/// It will run outside the sandbox, so a program that only embeds Python does not qualify.
fn interpreter(call: &Call<'_>) -> Option<PathBuf> {
    let link = format!("/proc/{}/exe", call.thread.tracee.id);
    let path = fs::read_link(&link).ok()?;
    let version = path.file_name()?.to_str()?.strip_prefix("python")?;
    let is_python = version.chars().all(|part| part.is_ascii_digit() || ".dmt".contains(part));
    let revision = |file: Metadata| (file.len(), file.mtime(), file.mtime_nsec());
    let (running, installed) = (fs::metadata(link).ok()?, fs::metadata(&path).ok()?);
    (is_python && revision(running) == revision(installed)).then_some(path)
}

fn open(call: &mut Call<'_>, address: u64) -> Outcome {
    let Some(bytecode) = substitute(call, address) else { return Ok(Step::Pass) };
    call.memory.write_array(SCRATCH, b"bytecode\0")?;
    let descriptor = call.execute(libc::SYS_memfd_create, &[SCRATCH, libc::MFD_CLOEXEC.into()])?;
    File::from(call.borrow(descriptor)?).write_all_at(&bytecode, 0).map_err(errno)?;
    Ok(Step::Return(descriptor))
}

/// The contents that replace the file at this path, if it is a missing or outdated `.pyc` file.
fn substitute(call: &Call<'_>, address: u64) -> Option<Vec<u8>> {
    let mut path = call.path(address).ok()?;
    let directory = path.parent().filter(|parent| parent.ends_with("__pycache__"));
    let (name, optimization) = directory.and(path.file_name()).and_then(parse_name)?;
    if path.is_relative() {
        path = fs::read_link(format!("/proc/{}/cwd", call.thread.tracee.id)).ok()?.join(path);
    }
    let view = &call.machine.disk.view;
    let (source, status) = view.open_regular(&path.parent()?.with_file_name(name))?;
    if status.len() > SOURCE_BYTES_MAX
        || view.open_regular(&path).is_some_and(|(file, _)| is_current(&file, &status))
    {
        return None;
    }
    let mut text = Vec::new();
    source.take(status.len()).read_to_end(&mut text).ok()?;
    let module = Module { interpreter: &interpreter(call)?, optimization, source: &text };
    bytecode::compile(&module, &|| call.kernel.beat())
}

/// Turns `NAME.cpython-311.opt-1.pyc` into `NAME.py` and the optimization level. Tools that rewrite
/// modules, such as pytest, use other tags.
fn parse_name(name: &OsStr) -> Option<(String, u8)> {
    let (module, tag) = name.to_str()?.strip_suffix(".pyc")?.rsplit_once(".cpython-3")?;
    let optimization = match tag.trim_start_matches(|digit: char| digit.is_ascii_digit()) {
        "" => 0,
        ".opt-1" => 1,
        ".opt-2" => 2,
        _ => return None,
    };
    Some((format!("{module}.py"), optimization))
}

/// Whether a `.pyc` file has the time and size of its source, or is based on a hash (PEP 552).
fn is_current(file: &File, source: &Metadata) -> bool {
    let mut header = [[0; 4]; 4];
    let is_whole = file.read_exact_at(header.as_flattened_mut(), 0).is_ok();
    let [_, flags, time, size] = header.map(u32::from_le_bytes);
    is_whole && (flags != 0 || (time, size) == (source.mtime() as u32, source.len() as u32))
}
