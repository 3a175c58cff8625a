//! Header blocks (RFC 7541).
//!
//! The tables and the Huffman code are httlib's, whose own decoder panics on a truncated block. The other
//! HPACK crates create hash maps, which would change the hash keys of the hosts on this thread.

use bytes::Buf as _;
use httlib_hpack::table::Table;
use httlib_huffman::DecoderSpeed;

/// Limits a block, its decoded fields and the dynamic table. It is Go's default limit for headers.
pub(super) const BLOCK_BYTES_MAX: usize = 1 << 20;

/// What HPACK adds to the size of each field.
const FIELD_OVERHEAD_BYTES: usize = 32;

const EMPTY_THE_TABLE: u8 = 0x20;
const LITERAL_WITHOUT_INDEXING: u8 = 0;

/// The names and values of a header block, in order.
#[derive(Clone, Default, PartialEq, Eq, Debug)]
pub(super) struct Fields(Vec<(Vec<u8>, Vec<u8>)>);

impl Fields {
    pub(super) fn new(fields: &[(&str, &str)]) -> Self {
        Self(fields.iter().map(|&(name, value)| (name.into(), value.into())).collect())
    }

    pub(super) fn get(&self, name: &str) -> Option<&str> {
        str::from_utf8(&self.0.iter().find(|field| field.0 == name.as_bytes())?.1).ok()
    }

    /// The fields that are valid UTF-8.
    pub(super) fn texts(&self) -> impl Iterator<Item = (&str, &str)> {
        self.0
            .iter()
            .filter_map(|field| str::from_utf8(&field.0).ok().zip(str::from_utf8(&field.1).ok()))
    }

    pub(super) fn heap_bytes(&self) -> usize {
        self.0.iter().map(|field| size_of_val(field) + field.0.len() + field.1.len()).sum()
    }

    /// The status of a response, unless it is an interim one or these are trailers.
    pub(super) fn final_status(&self) -> Option<u16> {
        self.get(":status")?.parse().ok().filter(|status| *status >= 200)
    }

    /// Encodes a block that is valid whatever its recipient has decoded or announced before.
    pub(super) fn encode(&self) -> Vec<u8> {
        let mut block = vec![EMPTY_THE_TABLE];
        for (name, value) in &self.0 {
            block.push(LITERAL_WITHOUT_INDEXING);
            put_string(name, &mut block);
            put_string(value, &mut block);
        }
        block
    }
}

/// The state of one direction.
#[derive(Default)]
pub(super) struct Decoder {
    table: Table<'static>,
}

impl Decoder {
    pub(super) fn decode(&mut self, mut block: &[u8]) -> Option<Fields> {
        let (mut fields, mut room) = (Vec::new(), BLOCK_BYTES_MAX);
        while let Some(first) = block.first() {
            let (name, value) = match first {
                0x80.. => {
                    let (name, value) = self.table.get(take_integer(&mut block, 0x7f)?)?;
                    (name.to_vec(), value.to_vec())
                }
                0x40.. => {
                    let (name, value) = self.take_literal(&mut block, 0x3f)?;
                    self.table.insert(name.clone(), value.clone());
                    (name, value)
                }
                0x20.. => {
                    let limit = u32::try_from(BLOCK_BYTES_MAX).ok()?;
                    self.table.update_max_dynamic_size(take_integer(&mut block, 0x1f)?.min(limit));
                    continue;
                }
                _ => self.take_literal(&mut block, 0x0f)?,
            };
            room = room.checked_sub(name.len() + value.len() + FIELD_OVERHEAD_BYTES)?;
            fields.push((name, value));
        }
        Some(Fields(fields))
    }

    fn take_literal(&self, block: &mut &[u8], mask: u8) -> Option<(Vec<u8>, Vec<u8>)> {
        let name = match take_integer(block, mask)? {
            0 => take_string(block)?,
            index => self.table.get(index)?.0.to_vec(),
        };
        Some((name, take_string(block)?))
    }
}

fn take_integer(block: &mut &[u8], mask: u8) -> Option<u32> {
    let mut value = u64::from(block.try_get_u8().ok()? & mask);
    let (mut continues, mut shifts) = (value == u64::from(mask), (0..32).step_by(7));
    while continues {
        let byte = block.try_get_u8().ok()?;
        value += u64::from(byte & 0x7f) << shifts.next()?;
        continues = byte >= 0x80;
    }
    value.try_into().ok()
}

fn take_string(block: &mut &[u8]) -> Option<Vec<u8>> {
    let is_compressed = *block.first()? >= 0x80;
    let length = take_integer(block, 0x7f)? as usize;
    let (encoded, mut text) = (block.split_off(..length)?, Vec::new());
    if !is_compressed {
        return Some(encoded.to_vec());
    }
    httlib_huffman::decode(encoded, &mut text, DecoderSpeed::FourBits).ok()?;
    Some(text)
}

fn put_string(text: &[u8], block: &mut Vec<u8>) {
    let mut rest = text.len();
    if rest >= 0x7f {
        block.push(0x7f);
        rest -= 0x7f;
        while rest >= 0x80 {
            block.push(rest.to_le_bytes()[0] | 0x80);
            rest >>= 7;
        }
    }
    block.push(rest.to_le_bytes()[0]);
    block.extend(text);
}

#[cfg(test)]
mod tests {
    use httlib_hpack::Encoder;

    use super::*;

    #[test]
    fn strings_of_any_length_survive() {
        for length in [0, 126, 127, 128, 254, 255, 256, 70_000] {
            let fields = Fields::new(&[("cookie", &"x".repeat(length))]);
            assert_eq!(Decoder::default().decode(&fields.encode()), Some(fields));
        }
    }

    #[test]
    fn compressed_strings_may_end_with_any_bytes() {
        for value in (0..=u16::MAX).step_by(7).map(|pair| pair.to_be_bytes().to_vec()) {
            let (mut block, name) = (Vec::new(), b"name".to_vec());
            let field = (name.clone(), value.clone(), Encoder::HUFFMAN_VALUE);
            Encoder::default().encode(field, &mut block).unwrap();
            assert_eq!(Decoder::default().decode(&block), Some(Fields(vec![(name, value)])));
        }
    }

    #[test]
    fn a_small_block_cannot_expand_without_limit() {
        let mut entry = vec![0x41];
        put_string(&[b'x'; 4000], &mut entry);
        let repeated = |count| Decoder::default().decode(&[&*entry, &vec![0xbe; count]].concat());
        assert!(repeated(10).is_some());
        assert!(repeated(1000).is_none());
    }
}
