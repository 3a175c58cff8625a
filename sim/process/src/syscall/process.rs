//! Creating, ending and awaiting threads and processes.

use nix::errno::Errno;

use super::call::{Call, Effect, Outcome, SUCCESS, Step, has};
use crate::arch::legacy;
use crate::failure::Failure;
use crate::machine::clock::SCRATCH;
use crate::machine::task::FutexKey;
use crate::sandbox::SYS_START_FAILED;
use crate::tracee::Status;

const NO_USAGE: [u8; size_of::<libc::rusage>()] = [0; _];

pub(super) fn handle(call: &mut Call<'_>) -> Option<Outcome> {
    let first = call.arguments[0];
    Some(match call.number {
        libc::SYS_clone if has(first, libc::CLONE_NEWUSER | libc::CLONE_UNTRACED) => {
            Err(Errno::EPERM)
        }
        libc::SYS_clone | legacy::SYS_fork | legacy::SYS_vfork => {
            let limit = call.machine.limits.threads;
            if call.machine.tasks.threads.len() + 1 < limit {
                return Some(Ok(Step::Pass));
            }
            call.fail(Failure::over_limit(
                &format!("started more than {limit} threads and processes"),
                "threads",
            ))
        }
        libc::SYS_set_tid_address => {
            call.thread.clear_on_exit = first;
            Ok(Step::Pass)
        }
        libc::SYS_exit => Ok(exit_thread(call)),
        libc::SYS_exit_group => Ok(Step::Pass),
        libc::SYS_wait4 | libc::SYS_waitid => await_child(call),
        libc::SYS_sched_yield => {
            call.effect = Effect::Fruitless;
            SUCCESS
        }
        SYS_START_FAILED => {
            call.fail(Failure::cannot_start(Errno::from_raw(first as i32).desc().into()))
        }
        _ => return None,
    })
}

/// Linux does not report the exit of a process's first thread before the others, and its descriptors
/// could no longer be borrowed. So that thread only appears to exit, and really does so last.
fn exit_thread(call: &mut Call<'_>) -> Step {
    let (process, tasks) = (call.thread.process, &mut call.machine.tasks);
    if call.thread.serial != process
        || tasks.threads.values().all(|thread| thread.process != process)
    {
        return Step::Pass;
    }
    let address = std::mem::take(&mut call.thread.clear_on_exit);
    let _ = call.memory.write_unless_null(address, 0_u32);
    tasks.wake_futex(&FutexKey::Private { process, address }, u32::MAX, 1);
    call.thread.wait.retries = true;
    Step::Park
}

fn await_child(call: &mut Call<'_>) -> Outcome {
    let mut arguments = call.arguments;
    let options_index = if call.number == libc::SYS_wait4 { 2 } else { 3 };
    arguments[options_index] |= libc::WNOHANG as u64;
    if arguments[2] == 0 {
        // The result of `waitid` is only in its `siginfo_t`.
        arguments[2] = SCRATCH;
    }
    let result = call.execute(call.number, &arguments)?;
    if result != 0 || call.number == libc::SYS_waitid && call.memory.read::<i32>(arguments[2])? != 0
    {
        call.memory.write_unless_null(arguments[options_index + 1], NO_USAGE)?;
        return Ok(Step::Return(result));
    }
    if let Some((child, signal)) = take_stopped_child(call) {
        call.memory.write_unless_null(arguments[1], libc::W_STOPCODE(signal))?;
        call.memory.write_unless_null(arguments[3], NO_USAGE)?;
        return Ok(Step::Return(child as u64));
    }
    if has(call.arguments[options_index], libc::WNOHANG) {
        call.effect = Effect::Fruitless;
        return SUCCESS;
    }
    // The end of any process wakes all threads.
    call.block(SUCCESS)
}

/// The id and signal of a stopped child for `wait4`. The real kernel does not know that it has stopped.
fn take_stopped_child(call: &mut Call<'_>) -> Option<(i32, i32)> {
    let [target, _, options, ..] = call.arguments;
    if call.number != libc::SYS_wait4 || !has(options, libc::WUNTRACED) {
        return None;
    }
    let processes = &mut call.machine.tasks.processes;
    let parent = processes[&call.thread.process].id;
    let mut stopped = processes.values_mut().filter(|process| process.unreported_stop.is_some());
    let child = stopped.find(|process| {
        let status = Status::of(process.id);
        status.parent() == parent
            && match target as i32 {
                -1 => true,
                0 => status.visible_group() == Status::of(parent).visible_group(),
                id @ 1.. => process.visible_id == id,
                group => status.visible_group() == group.wrapping_neg(),
            }
    })?;
    Some((child.visible_id, child.unreported_stop.take()?))
}
