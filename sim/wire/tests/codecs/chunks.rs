//! The format of recordings, in which any bytes are valid. The fuzz targets share it.

use holdover_wire::Side;

pub(crate) type Chunk<'a> = (Side, &'a [u8]);

pub(crate) fn parse(mut recording: &[u8]) -> Vec<Chunk<'_>> {
    let mut chunks = Vec::new();
    while let [sender, high, low, rest @ ..] = recording {
        let (data, rest) = rest.split_at(rest.len().min(u16::from_be_bytes([*high, *low]).into()));
        let from = if sender & 1 == 0 { Side::Client } else { Side::Server };
        chunks.extend((!data.is_empty()).then_some((from, data)));
        recording = rest;
    }
    chunks
}
