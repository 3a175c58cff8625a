//! 64-bit Arm.

pub(crate) mod calls;
pub(crate) mod counter;
pub(crate) mod frames;
pub(crate) mod image;
pub(crate) mod legacy;
pub(crate) mod processor;
pub(crate) mod random;
pub(crate) mod random_opcode;
mod registers;
pub(crate) mod step;
pub(crate) mod vdso;

pub(crate) use registers::Registers;
