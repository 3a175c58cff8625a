//! Recognises `rdrand` and `rdseed` in a section of code.
//!
//! Their bytes also occur inside other instructions and in tables. A match therefore counts only if
//! decoding from the start of its function reaches it.

use iced_x86::{Decoder, DecoderOptions, Mnemonic};

pub(crate) const PATTERN: &[u8] = &[0x0f, 0xc7];

/// The offset of the opcode, if the [`PATTERN`] at `found` belongs to one.
pub(crate) fn confirm(
    code: &[u8],
    found: usize,
    function_start: impl FnOnce() -> Option<usize>,
) -> Option<usize> {
    let has_operand = matches!(code.get(found + 2), Some(0xf0..));
    (has_operand && ends_with_rdrand(code.get(function_start()?..found + 3)?)).then_some(found)
}

fn ends_with_rdrand(code: &[u8]) -> bool {
    let mut last = Mnemonic::INVALID;
    for instruction in Decoder::new(64, code, DecoderOptions::NONE) {
        last = instruction.mnemonic();
        if instruction.is_invalid() {
            break;
        }
    }
    matches!(last, Mnemonic::Rdrand | Mnemonic::Rdseed)
}
