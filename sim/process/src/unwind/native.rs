//! The stacks of native threads and of goroutines.

use std::collections::BTreeMap;
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};
use std::rc::Rc;

use super::authorship::{self, namespace};
use super::binary::{Binary, Language};
use super::call_frames::Registers;
use super::frame::{Frame, Origin, Stack};
use super::process::Process;
use crate::arch::{self, calls};

const DEPTH_MAX: usize = 256;
const GOROUTINES_MAX: u64 = 10_000;

/// Functions of Go's runtime that switch stacks, which their call frame information omits.
const STACK_SWITCHES: [&str; 8] = [
    "runtime.asmcgocall",
    "runtime.clone",
    "runtime.goexit",
    "runtime.mcall",
    "runtime.morestack",
    "runtime.mstart",
    "runtime.sigtramp",
    "runtime.systemstack",
];

#[derive(Default)]
pub(super) struct Native {
    /// The key has the inode and the time of the last change, because a program may replace a file.
    binaries: BTreeMap<(PathBuf, u64, i64, i64), Option<Rc<Binary>>>,
}

impl Native {
    pub(super) fn thread(&mut self, process: &Process<'_>, registers: &arch::Registers) -> Stack {
        let previous = process.memory.read(registers.call_site());
        self.walk(process, Registers::of_thread(registers), previous == Ok(calls::INSTRUCTION))
    }

    /// The stacks of the goroutines that are on no thread.
    pub(super) fn goroutines(&mut self, process: &Process<'_>) -> Option<Vec<Stack>> {
        let start = process.mappings.iter().find(|it| Path::new(&it.path) == process.executable)?;
        let binary = self.binary(process, &process.executable)?;
        let Language::Go { goroutines: Some(list), .. } = binary.language else { return None };
        let bias = start.addresses.start.wrapping_sub(binary.address_of(start.offset)?);
        let [first, count] = process.memory.read::<[u64; 2]>(list.wrapping_add(bias)).ok()?;
        let all =
            process.memory.read_array::<u64>(first, count.min(GOROUTINES_MAX) as usize).ok()?;
        let stacks = all.into_iter().filter_map(|goroutine| {
            // The start of `runtime.g`. Its pointer to itself confirms the layout.
            let [.., thread, stack_pointer, instruction, itself] =
                process.memory.read::<[u64; 10]>(goroutine).ok()?;
            let stack = (thread == 0 && itself == goroutine)
                .then(|| self.walk(process, Registers::new(stack_pointer, instruction), true))?;
            // One that has not started or has ended is not inside the runtime, or has no other frame.
            stack.0.first().is_some_and(|it| it.function.starts_with("runtime.")).then_some(stack)
        });
        Some(stacks.collect())
    }

    /// `follows_call` tells whether the registers point behind the instruction that is in progress.
    fn walk(
        &mut self,
        process: &Process<'_>,
        mut registers: Registers,
        follows_call: bool,
    ) -> Stack {
        let mut frames: Vec<Frame> = Vec::new();
        for depth in 0..DEPTH_MAX {
            let back = u64::from(follows_call || depth > 0);
            let instruction = registers.instruction().and_then(|it| it.checked_sub(back));
            let Some((binary, path, address)) = instruction.and_then(|it| self.find(process, it))
            else {
                break;
            };
            for call in binary.calls(address) {
                let frame = authorship::frame(process, &binary, path, call);
                if frames.last().is_some_and(|callee| ends_stack(callee, &frame)) {
                    return Stack(frames);
                }
                frames.push(frame);
            }
            let mut tables = binary.call_frames.iter();
            match tables.find_map(|table| table.caller(address, &registers, process.memory)) {
                Some(caller) => registers = caller,
                None => break,
            }
        }
        Stack(frames)
    }

    /// The file that holds an instruction, its path, and the instruction's address in it.
    fn find<'a>(
        &mut self,
        process: &'a Process<'_>,
        instruction: u64,
    ) -> Option<(Rc<Binary>, &'a Path, u64)> {
        let mapping = process.mappings.iter().find(|mapping| {
            mapping.addresses.contains(&instruction) && mapping.protection & libc::PROT_EXEC != 0
        })?;
        let path = Path::new(&mapping.path);
        let binary = self.binary(process, path)?;
        let address = binary.address_of(instruction - mapping.addresses.start + mapping.offset)?;
        Some((binary, path, address))
    }

    fn binary(&mut self, process: &Process<'_>, path: &Path) -> Option<Rc<Binary>> {
        let entry = process.view.entry(path).ok().filter(|_| path.is_absolute())?;
        let status = std::fs::symlink_metadata(entry).ok()?;
        let key = (path.into(), status.ino(), status.ctime(), status.ctime_nsec());
        let read = || Binary::read(process.view, path).map(Rc::new);
        self.binaries.entry(key).or_insert_with(read).clone()
    }
}

/// Whether the frames from `outer` outwards would mislead.
fn ends_stack(inner: &Frame, outer: &Frame) -> bool {
    let function = inner.function.trim_end_matches(".abi0");
    // `#[tokio::main]` attributes its call to the last line of the function.
    let starts_tokio = namespace(function) == "tokio" || inner.path.ends_with("runtime/runtime.rs");
    // Without debug information, an inlined `block_on` leaves no frame, but the idle runtime does.
    let is_idle = function.starts_with("tokio::runtime::")
        && (function.contains("::park") || function.ends_with("Driver::turn"));
    STACK_SWITCHES.contains(&function)
        || is_idle
        || starts_tokio && function.contains("block_on") && outer.origin == Origin::User
}
