//! Decompression of gzip and zstd, including concatenated streams.

use std::io::{self, BufRead, BufReader, Cursor, ErrorKind, Read};

use flate2::bufread::MultiGzDecoder;
use zstd::stream::read::Decoder;

use super::utf16::Utf16;

/// The size of one read.
const BUFFER_BYTES: usize = 64 << 10;

/// The magic bytes of unsupported formats, and the command that decompresses each.
const UNSUPPORTED: [(&[u8], &str); 4] = [
    (b"BZh", "bzip2 -d"),
    (b"\xfd7zXZ\0", "xz -d"),
    (b"\x04\x22\x4d\x18", "lz4 -d"),
    (b"PK\x03\x04", "unzip"),
];

/// Returns a file's text as UTF-8. The first bytes determine compression and encoding.
///
/// # Errors
///
/// Fails on an unsupported archive or an I/O error.
pub(super) fn unpack(mut file: impl Read + Send + 'static) -> io::Result<Box<dyn BufRead + Send>> {
    let mut head = Vec::new();
    file.by_ref().take(6).read_to_end(&mut head)?;
    if let Some((_, command)) = UNSUPPORTED.iter().find(|(magic, _)| head.starts_with(magic)) {
        let problem =
            format!("unsupported archive: expected gzip, zstd or text; run `{command}` first");
        return Err(io::Error::new(ErrorKind::InvalidData, problem));
    }
    let text = head.strip_prefix("\u{feff}".as_bytes()).unwrap_or(&head).to_vec();
    let whole = buffered(Cursor::new(text).chain(file));
    Ok(match head[..] {
        [0x1f, 0x8b, ..] => buffered(MultiGzDecoder::new(whole)),
        [0x28, 0xb5, 0x2f, 0xfd, ..] => buffered(Decoder::with_buffer(whole)?),
        [0xff, 0xfe, ..] => buffered(Utf16::new(whole, u16::from_le_bytes)),
        [0xfe, 0xff, ..] => buffered(Utf16::new(whole, u16::from_be_bytes)),
        _ => whole,
    })
}

fn buffered(input: impl Read + Send + 'static) -> Box<dyn BufRead + Send> {
    Box::new(BufReader::with_capacity(BUFFER_BYTES, input))
}

#[cfg(test)]
mod tests {
    use std::io::Write;

    use flate2::Compression;
    use flate2::write::GzEncoder;

    use super::*;

    fn gzip(text: &[u8]) -> Vec<u8> {
        let mut encoder = GzEncoder::new(Vec::new(), Compression::default());
        encoder.write_all(text).unwrap();
        encoder.finish().unwrap()
    }

    fn text(file: Vec<u8>) -> io::Result<String> {
        let mut text = String::new();
        unpack(Cursor::new(file))?.read_to_string(&mut text).map(|_| text)
    }

    #[test]
    fn compression_is_detected_by_magic_bytes() {
        let zstd = |text: &[u8]| zstd::encode_all(text, 0).unwrap();
        let pieces = |pack: &dyn Fn(&[u8]) -> Vec<u8>| [pack(b"one\n"), pack(b"two\n")].concat();
        assert_eq!(text(pieces(&|text| text.to_vec())).unwrap(), "one\ntwo\n");
        assert_eq!(text(pieces(&gzip)).unwrap(), "one\ntwo\n");
        assert_eq!(text(pieces(&zstd)).unwrap(), "one\ntwo\n");
        assert_eq!(text(b"\xef\xbb\xbfone".to_vec()).unwrap(), "one");
        assert_eq!(text(b"".to_vec()).unwrap(), "");
    }

    #[test]
    fn unsupported_and_truncated_archives_are_errors() {
        assert!(text(b"BZh91AY".to_vec()).unwrap_err().to_string().contains("expected gzip"));
        let whole = gzip(b"one\ntwo\n");
        assert!(text(whole[..whole.len() - 9].to_vec()).is_err(), "it was cut");
    }
}
