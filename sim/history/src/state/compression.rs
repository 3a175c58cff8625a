//! Decompresses bodies, files and values.

use std::io::{self, Read};

use flate2::read::{DeflateDecoder, MultiGzDecoder, ZlibDecoder};
use ruzstd::decoding::StreamingDecoder;

/// The largest answer, string or file that is compared by its content, before and after its decompression.
pub const BYTES_MAX: usize = 1 << 20;

const BUFFER_BYTES: usize = 1 << 12;

/// The reason why compressed data yields nothing.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Undecoded {
    TooLarge,
    /// It is damaged, or its coding is unknown.
    Invalid,
}

/// `coding` has the name that HTTP gives it.
pub(super) fn decode(coding: &str, mut bytes: &[u8]) -> Result<Vec<u8>, Undecoded> {
    let mut plain = Vec::new();
    match &*coding.trim().to_ascii_lowercase() {
        "" | "identity" => append(bytes, &mut plain)?,
        "gzip" | "x-gzip" => append(MultiGzDecoder::new(bytes), &mut plain)?,
        "deflate" => match append(ZlibDecoder::new(bytes), &mut plain) {
            // Some servers omit the wrapper of zlib.
            Err(Undecoded::Invalid) if plain.is_empty() => {
                append(DeflateDecoder::new(bytes), &mut plain)?;
            }
            result => result?,
        },
        "br" => append(brotli_decompressor::Decompressor::new(bytes, BUFFER_BYTES), &mut plain)?,
        "zstd" => {
            while !bytes.is_empty() {
                let frame = StreamingDecoder::new(&mut bytes).map_err(|_| Undecoded::Invalid)?;
                append(frame, &mut plain)?;
            }
        }
        _ => return Err(Undecoded::Invalid),
    }
    Ok(plain)
}

/// `None` unless the bytes start as gzip or zstd does.
pub(super) fn unpack(bytes: &[u8]) -> Option<Result<Vec<u8>, Undecoded>> {
    match bytes {
        [0x1f, 0x8b, 0x08, ..] => Some(decode("gzip", bytes)),
        [0x28, 0xb5, 0x2f, 0xfd, ..] => Some(decode("zstd", bytes)),
        _ => None,
    }
}

fn append(decoder: impl Read, plain: &mut Vec<u8>) -> Result<(), Undecoded> {
    io::copy(&mut decoder.take(BYTES_MAX as u64 + 1), plain).map_err(|_| Undecoded::Invalid)?;
    if plain.len() > BYTES_MAX { Err(Undecoded::TooLarge) } else { Ok(()) }
}

#[cfg(test)]
pub(super) mod tests {
    use flate2::Compression;
    use flate2::read::{DeflateEncoder, GzEncoder, ZlibEncoder};
    use ruzstd::encoding::{CompressionLevel, compress_to_vec};

    use super::*;

    fn all(mut encoder: impl Read) -> Vec<u8> {
        let mut packed = Vec::new();
        encoder.read_to_end(&mut packed).unwrap();
        packed
    }

    pub(in crate::state) fn gzip(plain: &[u8]) -> Vec<u8> {
        all(GzEncoder::new(plain, Compression::fast()))
    }

    #[test]
    fn each_coding_is_decoded_only_if_it_is_whole() {
        let plain = &b"paid: 25"[..];
        let zstd = |part| compress_to_vec(part, CompressionLevel::Fastest);
        for (coding, packed) in [
            ("GZIP", gzip(plain)),
            ("deflate", all(ZlibEncoder::new(plain, Compression::fast()))),
            ("deflate", all(DeflateEncoder::new(plain, Compression::fast()))),
            ("br", b"\x8b\x03\x80paid: 25\x03".into()),
            ("zstd", [zstd(&plain[..3]), zstd(&plain[3..])].concat()),
        ] {
            assert_eq!(decode(coding, &packed).as_deref(), Ok(plain), "{coding}");
            let start = &packed[..packed.len() - 6];
            assert_eq!(decode(coding, start), Err(Undecoded::Invalid), "{coding}");
        }
        assert_eq!(decode("compress", plain), Err(Undecoded::Invalid));
    }

    #[test]
    fn the_size_is_bounded() {
        assert_eq!(decode("gzip", &gzip(&vec![0; BYTES_MAX + 1])), Err(Undecoded::TooLarge));
    }
}
