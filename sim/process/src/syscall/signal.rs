//! Sending and awaiting signals. The real kernel delivers them, when their thread next runs.

use nix::errno::Errno;

use super::call::{Call, Effect, Outcome, SUCCESS, Step, Unit};
use crate::arch::legacy;
use crate::failure::Failure;
use crate::machine::clock::SCRATCH;
use crate::machine::task::Serial;
use crate::tracee::Status;

pub(super) fn handle(call: &mut Call<'_>) -> Option<Outcome> {
    let [first, second, ..] = call.arguments;
    Some(match call.number {
        libc::SYS_kill | libc::SYS_rt_sigqueueinfo => send_to_processes(call, first as i32),
        libc::SYS_pidfd_send_signal if second as i32 == libc::SIGSTOP => {
            call.fail(Failure::unsupported("SIGSTOP through a pidfd"))
        }
        libc::SYS_pidfd_send_signal => {
            send(call, &call.machine.tasks.processes.keys().copied().collect::<Vec<_>>(), 1)
        }
        libc::SYS_tkill => send_to_thread(call, first as i32, 1),
        libc::SYS_tgkill | libc::SYS_rt_tgsigqueueinfo => send_to_thread(call, second as i32, 2),
        legacy::SYS_pause => call.block_unrestartably(SUCCESS, 0),
        libc::SYS_rt_sigsuspend => call.block_unrestartably(SUCCESS, first),
        libc::SYS_rt_sigtimedwait => accept(call),
        _ => return None,
    })
}

fn send_to_processes(call: &mut Call<'_>, target: i32) -> Outcome {
    let targets = call.machine.tasks.processes.iter().filter(|(serial, process)| match target {
        1.. => process.visible_id == target,
        0 => {
            Status::of(process.id).visible_group()
                == Status::of(call.thread.tracee.id).visible_group()
        }
        -1 => **serial != call.thread.process,
        _ => Status::of(process.id).visible_group() == target.wrapping_neg(),
    });
    send(call, &targets.map(|(serial, _)| *serial).collect::<Vec<_>>(), 1)
}

fn send_to_thread(call: &mut Call<'_>, target: i32, signal_index: usize) -> Outcome {
    let other = call.machine.tasks.threads.values().find(|thread| thread.visible_id == target);
    send(call, &[other.map_or(call.thread.process, |thread| thread.process)], signal_index)
}

fn send(call: &mut Call<'_>, processes: &[Serial], signal_index: usize) -> Outcome {
    let signal = call.arguments[signal_index] as i32;
    if signal == 0 {
        call.effect = Effect::Fruitless;
        return Ok(Step::Pass);
    }
    // The scheduler stops a process by not running it.
    call.execute_with(signal_index, if signal == libc::SIGSTOP { 0 } else { signal as u64 })?;
    for serial in processes {
        match signal {
            libc::SIGSTOP => call.machine.tasks.stop(*serial, signal),
            libc::SIGCONT => call.machine.tasks.resume(*serial),
            _ => {}
        }
        call.machine.tasks.alert_process(*serial);
    }
    call.thread.may_have_signal = true;
    SUCCESS
}

fn accept(call: &mut Call<'_>) -> Outcome {
    call.read_timeout(call.arguments[2], Unit::Nanoseconds)?;
    call.memory.write(SCRATCH, [0_u64; 2])?;
    match call.execute_with(2, SCRATCH) {
        Err(Errno::EAGAIN) => call.block_unrestartably(Err(Errno::EAGAIN), 0),
        result => result.map(Step::Return),
    }
}
