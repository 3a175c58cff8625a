//! The private system calls of isolated hosts and of the relays of stdio servers.

use holdover_engine::world::guest::Kernel;
use holdover_engine::world::isolation::TRUE;

use super::call::{Call, Effect, Outcome, Step};
use super::startup::await_server;
use crate::failure::Failure;
use crate::isolated::channel::{RESPONSE_BYTES_MAX, SYS_ADOPT, SYS_AWAIT, SYS_REQUEST};
use crate::machine::clock;
use crate::program::Limits;
use crate::sandbox::SYS_START_SERVER;
use crate::tracee::Tracee;

pub(super) fn handle(call: &mut Call<'_>) -> Option<Outcome> {
    Some(match call.number {
        SYS_ADOPT => {
            call.effect = Effect::Local;
            clock::install(&mut call.thread.tracee, call.arguments[0])
                .map(|_| Step::Return(call.kernel.boot_seed().is_some().into()))
        }
        SYS_START_SERVER => Ok(await_server(call)),
        SYS_REQUEST if call.is_ahead() => Ok(Step::CatchUp),
        SYS_REQUEST | SYS_AWAIT => {
            call.thread.wait.watches_world = true;
            respond(call.kernel, &call.thread.tracee, call.machine.limits)
                .or_else(|failure| call.fail(failure))
        }
        _ => return None,
    })
}

pub(crate) fn respond(kernel: &Kernel, tracee: &Tracee, limits: Limits) -> Result<Step, Failure> {
    let ([address, length, buffer, ..], memory) = (tracee.arguments(), tracee.memory());
    if length > limits.output_bytes {
        return Err(Failure::over_limit(
            &format!("emitted {length} bytes at once"),
            "output_bytes",
        ));
    }
    let malformed = || Failure::unsupported("a malformed request to holdover");
    let request = memory.read_array(address, length as usize).map_err(|_| malformed())?;
    let response = kernel
        .serve(&request)
        .filter(|response| response.len() <= RESPONSE_BYTES_MAX)
        .ok_or_else(malformed)?;
    if tracee.number() == SYS_AWAIT {
        return Ok(if response == TRUE { Step::Return(0) } else { Step::Park });
    }
    memory.write_array(buffer, &response).map_err(|_| malformed())?;
    Ok(Step::Return(response.len() as u64))
}
