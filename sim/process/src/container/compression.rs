//! The compression of layers and archives.

use std::io::{self, BufRead, Read};

use flate2::bufread::MultiGzDecoder;
use ruzstd::decoding::errors::{FrameDecoderError, ReadFrameHeaderError};
use ruzstd::decoding::{FrameDecoder, StreamingDecoder};

const GZIP: &[u8] = &[0x1f, 0x8b];
const ZSTD: &[u8] = &[0x28, 0xb5, 0x2f, 0xfd];

pub(super) fn is_compressed(start: &[u8]) -> bool {
    start.starts_with(GZIP) || start.starts_with(ZSTD)
}

/// Reads gzip, zstd or plain data.
pub(super) fn decoder(stored: &mut impl BufRead) -> io::Result<Box<dyn Read + '_>> {
    Ok(match stored.fill_buf()? {
        start if start.starts_with(GZIP) => Box::new(MultiGzDecoder::new(stored)),
        start if start.starts_with(ZSTD) => Box::new(ZstdFrames(None, Some(stored))),
        _ => Box::new(stored),
    })
}

/// Reads consecutive frames. Podman's `zstd:chunked` has one for each file, and skippable ones.
struct ZstdFrames<R: BufRead>(Option<StreamingDecoder<R, FrameDecoder>>, Option<R>);

impl<R: BufRead> Read for ZstdFrames<R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        loop {
            if let Some(frame) = &mut self.0 {
                match frame.read(buffer)? {
                    0 if !buffer.is_empty() => {
                        self.1 = self.0.take().map(StreamingDecoder::into_inner);
                    }
                    length => return Ok(length),
                }
            }
            let Some(mut source) = self.1.take() else { return Ok(0) };
            if source.fill_buf()?.is_empty() {
                return Ok(0);
            }
            match StreamingDecoder::new(source) {
                Ok(frame) => self.0 = Some(frame),
                // These follow the data.
                Err(FrameDecoderError::ReadFrameHeaderError(ReadFrameHeaderError::SkipFrame {
                    ..
                })) => {}
                Err(error) => return Err(io::Error::other(error)),
            }
        }
    }
}
