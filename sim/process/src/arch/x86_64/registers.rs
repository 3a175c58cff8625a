//! A thread's general registers, and its current system call.

use libc::user_regs_struct;
use nix::sys::ptrace;
use nix::unistd::Pid;

use super::calls;
use crate::arch::ERESTARTSYS;
use crate::tracee::Memory;

#[derive(Clone, Copy)]
pub(crate) struct Registers(pub(super) user_regs_struct);

impl Registers {
    pub(crate) fn zeroed() -> Self {
        // SAFETY: the structure consists of integers.
        Self(unsafe { std::mem::zeroed() })
    }

    pub(crate) fn read(thread: Pid) -> nix::Result<Self> {
        ptrace::getregs(thread).map(Self)
    }

    pub(crate) fn write(&self, thread: Pid) -> nix::Result<()> {
        ptrace::setregs(thread, self.0)
    }

    /// Fills in what the kernel hides at the boundary of a call, which here is nothing.
    pub(crate) fn with_hidden_from(self, _: &Self) -> Self {
        self
    }

    pub(crate) fn instruction_pointer(&self) -> u64 {
        self.0.rip
    }

    pub(crate) fn stack_pointer(&self) -> u64 {
        self.0.rsp
    }

    /// The address of the instruction that has made the current call.
    pub(crate) fn call_site(&self) -> u64 {
        self.0.rip.wrapping_sub(calls::INSTRUCTION.len() as u64)
    }

    /// Negative outside a call.
    pub(crate) fn number(&self) -> i64 {
        self.0.orig_rax as i64
    }

    pub(crate) fn arguments(&self) -> [u64; 6] {
        let user_regs_struct { rdi, rsi, rdx, r10, r8, r9, .. } = self.0;
        [rdi, rsi, rdx, r10, r8, r9]
    }

    pub(crate) fn result(&self) -> u64 {
        self.0.rax
    }

    /// Replaces the call and its leading arguments.
    pub(crate) fn with_call(mut self, number: i64, arguments: &[u64]) -> Self {
        let user_regs_struct { rdi, rsi, rdx, r10, r8, r9, orig_rax, .. } = &mut self.0;
        for (slot, argument) in [rdi, rsi, rdx, r10, r8, r9].into_iter().zip(arguments) {
            *slot = *argument;
        }
        *orig_rax = number as u64;
        self
    }

    pub(crate) fn with_result(self, rax: u64) -> Self {
        Self(user_regs_struct { rax, ..self.0 })
    }

    /// Keeps the kernel from running or restarting the call.
    pub(crate) fn outside_call(self) -> Self {
        Self(user_regs_struct { orig_rax: u64::MAX, ..self.0 })
    }

    /// Makes the call from user mode, with the instruction at `site`.
    pub(crate) fn before_call(self, site: u64) -> Self {
        Self(user_regs_struct { rip: site, rax: self.0.orig_rax, ..self.0 }).outside_call()
    }

    /// The registers of the `open` whose wait a pause has ended, if it has.
    pub(crate) fn interrupted_open(self, _: Memory) -> Option<Self> {
        (self.number() >= 0 && self.result() as i64 == -ERESTARTSYS).then_some(self)
    }

    /// The register that instructions encode as `number`.
    pub(super) fn numbered(&mut self, number: usize) -> Option<&mut u64> {
        #[rustfmt::skip]
        let user_regs_struct {
            rax, rcx, rdx, rbx, rsp, rbp, rsi, rdi, r8, r9, r10, r11, r12, r13, r14, r15, ..
        } = &mut self.0;
        let all = [rax, rcx, rdx, rbx, rsp, rbp, rsi, rdi, r8, r9, r10, r11, r12, r13, r14, r15];
        all.into_iter().nth(number)
    }
}
