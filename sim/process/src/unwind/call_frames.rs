//! The step from a native frame to its caller, by the DWARF call frame information.
//!
//! There is no fallback to frame pointers, because a guess could skip the user's frame.

use addr2line::gimli::{
    BaseAddresses, CfaRule, CieOrFde, DebugFrame, EhFrame, EndianSlice, LittleEndian, RegisterRule,
    UnwindContext, UnwindSection,
};
use object::{Object, ObjectSection as _};

use crate::arch;
use crate::arch::frames::{self, INSTRUCTION_POINTER, RETURN_ADDRESS, STACK_POINTER};
use crate::tracee::Memory;

type Bytes<'a> = EndianSlice<'a, LittleEndian>;

/// The known registers of a frame, by their DWARF numbers.
#[derive(Clone, Copy)]
pub(super) struct Registers([Option<u64>; INSTRUCTION_POINTER + 1]);

impl Registers {
    pub(super) fn of_thread(all: &arch::Registers) -> Self {
        Self(frames::numbered(all).map(Some))
    }

    pub(super) fn new(stack_pointer: u64, instruction: u64) -> Self {
        let mut values = [None; INSTRUCTION_POINTER + 1];
        (values[STACK_POINTER], values[INSTRUCTION_POINTER]) =
            (Some(stack_pointer), Some(instruction));
        Self(values)
    }

    pub(super) fn instruction(&self) -> Option<u64> {
        self.0[INSTRUCTION_POINTER]
    }
}

/// The section `.eh_frame` or `.debug_frame`.
pub(super) struct CallFrames {
    data: Vec<u8>,
    is_debug: bool,
    bases: BaseAddresses,
    /// The first address and the offset of each function's entry, in order.
    index: Vec<(u64, usize)>,
}

impl CallFrames {
    pub(super) fn read<'a>(file: &impl Object<'a>, is_debug: bool) -> Option<Self> {
        let section = file.section_by_name(if is_debug { ".debug_frame" } else { ".eh_frame" })?;
        let data = section.uncompressed_data().ok()?.into_owned();
        let bases = BaseAddresses::default().set_eh_frame(section.address());
        let index = if is_debug {
            index(&DebugFrame::new(&data, LittleEndian), &bases)
        } else {
            index(&EhFrame::new(&data, LittleEndian), &bases)
        };
        Some(Self { data, is_debug, bases, index })
    }

    /// The registers of the caller of the frame at `address`, which is an address in the file.
    pub(super) fn caller(
        &self,
        address: u64,
        own: &Registers,
        memory: Memory,
    ) -> Option<Registers> {
        if self.is_debug {
            let mut section = DebugFrame::new(&self.data, LittleEndian);
            section.set_vendor(frames::VENDOR);
            self.step(&section, address, own, memory)
        } else {
            let mut section = EhFrame::new(&self.data, LittleEndian);
            section.set_vendor(frames::VENDOR);
            self.step(&section, address, own, memory)
        }
    }

    fn step<'a, S: UnwindSection<Bytes<'a>>>(
        &self,
        section: &S,
        address: u64,
        Registers(own): &Registers,
        memory: Memory,
    ) -> Option<Registers> {
        let place = self.index.partition_point(|(start, _)| *start <= address).checked_sub(1)?;
        let offset = self.index[place].1.into();
        let entry = section.fde_from_offset(&self.bases, offset, S::cie_from_offset).ok()?;
        let mut context = UnwindContext::new();
        let row =
            entry.unwind_info_for_address(section, &self.bases, &mut context, address).ok()?;
        let value = |number: u16| *own.get(usize::from(number))?;
        let CfaRule::RegisterAndOffset { register, offset } = row.cfa() else { return None };
        let base = value(register.0)?.checked_add_signed(*offset)?;
        let mut caller = *own;
        (caller[STACK_POINTER], caller[INSTRUCTION_POINTER]) = (Some(base), None);
        for (register, rule) in row.registers() {
            let Some(slot) = caller.get_mut(usize::from(register.0)) else { continue };
            *slot = match rule {
                RegisterRule::SameValue => value(register.0),
                RegisterRule::Register(other) => value(other.0),
                RegisterRule::Offset(by) => memory.read(base.wrapping_add_signed(*by)).ok(),
                RegisterRule::ValOffset(by) => base.checked_add_signed(*by),
                _ => None,
            };
        }
        caller[INSTRUCTION_POINTER] =
            caller[RETURN_ADDRESS].take().map(|signed| signed & frames::ADDRESS_MASK);
        Some(Registers(caller))
    }
}

fn index<'a, S: UnwindSection<Bytes<'a>>>(section: &S, bases: &BaseAddresses) -> Vec<(u64, usize)> {
    let (mut entries, mut index) = (section.entries(bases), Vec::new());
    while let Ok(Some(entry)) = entries.next() {
        if let CieOrFde::Fde(partial) = entry
            && let Ok(function) = partial.parse(S::cie_from_offset)
        {
            index.push((function.initial_address(), function.offset()));
        }
    }
    index.sort_unstable();
    index
}
