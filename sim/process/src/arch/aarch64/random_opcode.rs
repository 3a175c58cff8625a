//! Recognises reads of `RNDR` and `RNDRRS` in a section of code.

/// `mrs x0, RNDR`, and the bits that select another register or `RNDRRS`.
pub(super) const READ: u32 = 0xd53b_2400;
pub(super) const OPERANDS: u32 = 0x3f;

/// All but the first byte.
pub(crate) const PATTERN: &[u8] = READ.to_le_bytes().split_at(1).1;

/// The offset of the opcode, if the [`PATTERN`] at `found` belongs to one. Instructions are aligned, so the
/// start of the function does not matter.
pub(crate) fn confirm(
    code: &[u8],
    found: usize,
    _: impl FnOnce() -> Option<usize>,
) -> Option<usize> {
    (found % 4 == 1 && u32::from(code[found - 1]) <= OPERANDS).then(|| found - 1)
}
