//! Clocks, sleeps and timers.

use nix::errno::Errno;
use nix::poll::PollFlags;

use super::call::Unit::{self, Microseconds, Nanoseconds};
use super::call::{Call, Descriptor, Effect, Kind, Outcome, SUCCESS, Step, has};
use super::channel;
use crate::arch::legacy;
use crate::machine::clock::{Deadline, SECOND_NS};
use crate::machine::timer::{Notification, Timer, TimerId};
use crate::tracee::Buffers;

pub(super) fn handle(call: &mut Call<'_>) -> Option<Outcome> {
    let [first, second, third, fourth, ..] = call.arguments;
    let process = call.thread.process;
    let (alarm, posix) = (TimerId::Alarm { process }, TimerId::Posix { process, id: first as i32 });
    Some(match call.number {
        libc::SYS_clock_gettime | libc::SYS_gettimeofday | legacy::SYS_time => read_clock(call),
        libc::SYS_clock_getres => {
            call.memory.write_unless_null(second, Nanoseconds.split(1)).and(SUCCESS)
        }
        libc::SYS_nanosleep => sleep(call, None, first, second),
        libc::SYS_clock_nanosleep => {
            sleep(call, has(second, libc::TIMER_ABSTIME).then_some(first as i32), third, fourth)
        }
        legacy::SYS_alarm => {
            let (clock, timer) =
                (&call.machine.clock, call.machine.timers.0.entry(alarm).or_default());
            let left_ns = timer.deadline.map_or(0, |deadline| clock.remaining_ns(deadline));
            let deadline =
                (first as u32 != 0).then(|| clock.after(u64::from(first as u32) * SECOND_NS));
            *timer = Timer { deadline, ..Timer::default() };
            Ok(Step::Return(left_ns.div_ceil(SECOND_NS)))
        }
        libc::SYS_setitimer | libc::SYS_getitimer if first as u32 > libc::ITIMER_PROF as u32 => {
            Err(Errno::EINVAL)
        }
        // Timers on CPU time drive profilers. They never fire.
        libc::SYS_setitimer | libc::SYS_getitimer if first as i32 != libc::ITIMER_REAL => {
            let previous = if call.number == libc::SYS_setitimer { third } else { second };
            call.memory.write_unless_null(previous, [0_u64; 4]).and(SUCCESS)
        }
        libc::SYS_setitimer | libc::SYS_getitimer => {
            call.machine.timers.0.entry(alarm).or_default();
            let addresses =
                if call.number == libc::SYS_setitimer { [second, third] } else { [0, second] };
            swap_setting(call, alarm, 0, addresses, Microseconds)
        }
        libc::SYS_timer_create => create_posix_timer(call),
        libc::SYS_timer_settime => swap_setting(call, posix, second, [third, fourth], Nanoseconds),
        libc::SYS_timer_gettime => swap_setting(call, posix, 0, [0, second], Nanoseconds),
        libc::SYS_timer_getoverrun => SUCCESS,
        libc::SYS_timer_delete => {
            call.machine.timers.0.remove(&posix).map_or(Err(Errno::EINVAL), |_| Ok(Step::Pass))
        }
        libc::SYS_timerfd_create => {
            call.create_stand_in(None, second).map(|(descriptor, stand_in)| {
                call.machine.timers.0.insert(
                    TimerId::Descriptor { stand_in },
                    Timer { clock: first as i32, ..Timer::default() },
                );
                Step::Return(descriptor)
            })
        }
        libc::SYS_timerfd_settime => swap_descriptor_setting(call, second, [third, fourth]),
        libc::SYS_timerfd_gettime => swap_descriptor_setting(call, 0, [0, second]),
        _ => return None,
    })
}

fn read_clock(call: &mut Call<'_>) -> Outcome {
    let ([first, second, ..], clock) = (call.arguments, &call.machine.clock);
    call.effect = Effect::Reading;
    match call.number {
        libc::SYS_clock_gettime => {
            call.memory.write(second, Nanoseconds.split(clock.read_ns(first as i32)?))?;
        }
        libc::SYS_gettimeofday => {
            call.memory.write_unless_null(first, Microseconds.split(clock.wall_ns()))?;
            call.memory.write_unless_null(second, 0_u64)?;
        }
        _ => {
            call.memory.write_unless_null(first, clock.wall_ns() / SECOND_NS)?;
            return Ok(Step::Return(clock.wall_ns() / SECOND_NS));
        }
    }
    SUCCESS
}

fn sleep(
    call: &mut Call<'_>,
    absolute_clock: Option<i32>,
    request: u64,
    remainder: u64,
) -> Outcome {
    let time_ns = call.read_time_ns(request, Nanoseconds)?;
    match absolute_clock {
        Some(clock) => call.set_deadline(Deadline { clock, at_ns: time_ns }),
        None => call.set_timeout(time_ns),
    }
    let outcome = call.block_unrestartably(SUCCESS, 0);
    if outcome == Err(Errno::EINTR) && absolute_clock.is_none() {
        call.memory.write_unless_null(remainder, Nanoseconds.split(call.remaining_ns()))?;
    }
    outcome
}

/// The real kernel validates the request and picks the id. Its timer is never armed.
fn create_posix_timer(call: &mut Call<'_>) -> Outcome {
    let [clock, event, id_address, ..] = call.arguments;
    call.execute_unchanged()?;
    let id: i32 = call.memory.read(id_address)?;
    let (value, [signal, method, thread]) = match event {
        0 => (id as u64, [libc::SIGALRM, libc::SIGEV_SIGNAL, 0]),
        _ => (call.memory.read(event)?, call.memory.read(event + 8)?),
    };
    let visible_thread = (method == libc::SIGEV_THREAD_ID).then_some(thread);
    let is_cpu_time = matches!(
        clock as i32,
        ..0 | libc::CLOCK_PROCESS_CPUTIME_ID | libc::CLOCK_THREAD_CPUTIME_ID
    );
    let notification = (method != libc::SIGEV_NONE && !is_cpu_time).then_some(Notification {
        signal,
        value,
        visible_thread,
    });
    let timer = Timer { clock: clock as i32, notification, ..Timer::default() };
    call.machine.timers.0.insert(TimerId::Posix { process: call.thread.process, id }, timer);
    SUCCESS
}

/// Reports a timer's interval and remaining time, and replaces them. Both addresses are optional.
fn swap_setting(
    call: &mut Call<'_>,
    id: TimerId,
    flags: u64,
    [new, old]: [u64; 2],
    unit: Unit,
) -> Outcome {
    let setting = match new {
        0 => None,
        _ => Some((call.read_time_ns(new, unit)?, call.read_time_ns(new + 16, unit)?)),
    };
    let (clock, timer) =
        (&call.machine.clock, call.machine.timers.0.get_mut(&id).ok_or(Errno::EINVAL)?);
    let left_ns = timer.deadline.map_or(0, |deadline| clock.remaining_ns(deadline));
    call.memory.write_unless_null(old, [unit.split(timer.interval_ns), unit.split(left_ns)])?;
    if let Some((interval_ns, at_ns)) = setting {
        let deadline = if has(flags, libc::TIMER_ABSTIME) {
            Deadline { clock: timer.clock, at_ns }
        } else {
            clock.after(at_ns)
        };
        (timer.deadline, timer.interval_ns, timer.expirations) =
            ((at_ns != 0).then_some(deadline), interval_ns, 0);
    }
    SUCCESS
}

fn swap_descriptor_setting(call: &mut Call<'_>, flags: u64, addresses: [u64; 2]) -> Outcome {
    let descriptor = call.descriptor(call.arguments[0])?;
    let Kind::Timer { stand_in } = descriptor.kind else { return Err(Errno::EINVAL) };
    if addresses[0] != 0 {
        call.machine.stand_ins.lower(stand_in, PollFlags::empty(), &descriptor.file);
    }
    swap_setting(call, TimerId::Descriptor { stand_in }, flags, addresses, Nanoseconds)
}

pub(super) fn read_timer(
    call: &mut Call<'_>,
    descriptor: Descriptor,
    stand_in: u64,
    buffers: &Buffers,
) -> Outcome {
    let timer = call.machine.timers.0.get_mut(&TimerId::Descriptor { stand_in });
    let timer = timer.filter(|_| buffers.length() >= size_of::<u64>()).ok_or(Errno::EINVAL)?;
    if timer.expirations == 0 {
        return channel::await_ready(call, descriptor.file, PollFlags::POLLIN, 0);
    }
    call.memory.scatter(buffers, &std::mem::take(&mut timer.expirations).to_ne_bytes())?;
    call.machine.stand_ins.lower(stand_in, PollFlags::empty(), &descriptor.file);
    Ok(Step::Return(size_of::<u64>() as u64))
}
