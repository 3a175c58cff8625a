//! The committed version of each page, from the database or its write-ahead log.

use std::collections::BTreeMap;

const LOG_HEADER_BYTES: usize = 32;
const FRAME_HEADER_BYTES: usize = 24;

/// The last bit of the log's magic number gives the byte order of its checksums.
const LOG_MAGIC: u32 = 0x377f_0682;

/// The format's least usable size of a page.
const USABLE_BYTES_MIN: usize = 480;

const UTF_8: u32 = 1;

pub(super) fn u32_at(bytes: &[u8], offset: usize) -> Option<u32> {
    Some(u32::from_be_bytes(*bytes.get(offset..)?.first_chunk()?))
}

pub(super) fn u16_at(bytes: &[u8], offset: usize) -> Option<usize> {
    Some(u16::from_be_bytes(*bytes.get(offset..)?.first_chunk()?).into())
}

pub(super) struct Pages<'a> {
    main: &'a [u8],
    log: &'a [u8],
    logged: &'a BTreeMap<u32, usize>,
    size_bytes: usize,
    pub(super) usable_bytes: usize,
}

impl<'a> Pages<'a> {
    /// `known` has the frames of an earlier version of the log, and gets the new ones.
    pub(super) fn new(main: &'a [u8], log: &'a [u8], known: &'a mut Log) -> Option<Self> {
        let size_bytes = match u16_at(main, 16)? {
            1 => 65_536,
            size => size,
        };
        let usable_bytes = size_bytes.checked_sub(usize::from(*main.get(20)?))?;
        if known.follow(log, size_bytes).is_none() {
            *known = Log::default();
        }
        let pages = Self { main, log, logged: &known.offsets, size_bytes, usable_bytes };
        // A new database has no encoding until its first table.
        let is_utf_8 = u32_at(pages.get(1)?, 56)? <= UTF_8;
        (usable_bytes >= USABLE_BYTES_MIN && is_utf_8).then_some(pages)
    }

    /// The usable part of a page. Numbers start at 1.
    pub(super) fn get(&self, number: u32) -> Option<&'a [u8]> {
        let stored =
            || self.main.get((number as usize).checked_sub(1)?.checked_mul(self.size_bytes)?..);
        self.logged
            .get(&number)
            .and_then(|offset| self.log.get(*offset..))
            .or_else(stored)?
            .get(..self.usable_bytes)
    }

    /// No payload is longer.
    pub(super) fn total_bytes(&self) -> usize {
        self.main.len() + self.logged.len() * self.size_bytes
    }
}

/// A write-ahead log, up to the last commit whose salts and checksums are valid.
#[derive(Default)]
pub(super) struct Log {
    /// It changes whenever the log starts again.
    header: Vec<u8>,
    end: usize,
    sum: [u32; 2],
    /// The place of each page's latest version.
    offsets: BTreeMap<u32, usize>,
}

impl Log {
    /// Checks only the frames that are new. `None` if there is no log.
    fn follow(&mut self, log: &[u8], page_bytes: usize) -> Option<()> {
        let header = log.get(..LOG_HEADER_BYTES)?;
        let is_big_endian = match u32_at(header, 0)?.checked_sub(LOG_MAGIC)? {
            0 => false,
            1 => true,
            _ => return None,
        };
        let frame_bytes = FRAME_HEADER_BYTES + page_bytes;
        let last_frame =
            log.get(..self.end).and_then(|known| known.get(self.end.checked_sub(frame_bytes)?..));
        if self.header != header || last_frame.and_then(stored_sum) != Some(self.sum) {
            let sum = checksum([0; 2], &header[..24], is_big_endian);
            *self = Self {
                header: header.into(),
                end: LOG_HEADER_BYTES,
                sum,
                offsets: BTreeMap::new(),
            };
        }
        let (mut end, mut sum) = (self.end, self.sum);
        let mut pending = Vec::new();
        for frame in log[end..].chunks_exact(frame_bytes) {
            let (head, page) = frame.split_at(FRAME_HEADER_BYTES);
            if head[8..16] != header[16..24] {
                break;
            }
            sum = checksum(checksum(sum, &head[..8], is_big_endian), page, is_big_endian);
            if Some(sum) != stored_sum(head) {
                break;
            }
            pending.push((u32_at(head, 0)?, end + FRAME_HEADER_BYTES));
            end += frame_bytes;
            if u32_at(head, 4)? > 0 {
                self.offsets.extend(pending.drain(..));
                (self.end, self.sum) = (end, sum);
            }
        }
        Some(())
    }
}

fn stored_sum(frame: &[u8]) -> Option<[u32; 2]> {
    Some([u32_at(frame, 16)?, u32_at(frame, 20)?])
}

fn checksum(mut sum: [u32; 2], bytes: &[u8], is_big_endian: bool) -> [u32; 2] {
    let word = if is_big_endian { u32::from_be_bytes } else { u32::from_le_bytes };
    for pair in bytes.as_chunks::<4>().0.as_chunks::<2>().0 {
        sum[0] = sum[0].wrapping_add(word(pair[0])).wrapping_add(sum[1]);
        sum[1] = sum[1].wrapping_add(word(pair[1])).wrapping_add(sum[0]);
    }
    sum
}
