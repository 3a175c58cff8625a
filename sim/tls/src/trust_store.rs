//! Recognises the files that list trusted authorities, and adds the simulation's.

use ring::digest::{SHA1_FOR_LEGACY_USE_ONLY, SHA1_OUTPUT_LEN, digest};

use crate::certificate::AUTHORITY;

/// No server's own chain is this long.
const BUNDLE_CERTIFICATES_MIN: usize = 6;

/// A shorter file is a trust store if its name has one of these words, as in `server-ca.pem` or `root.crt`.
const STORE_WORDS: [&str; 6] = ["bundle", "ca", "cacert", "cacerts", "root", "roots"];

/// The magic number and the version of a Java key store.
const JKS_HEADER: [u8; 8] = [0xfe, 0xed, 0xfe, 0xed, 0, 0, 0, 2];

pub(crate) fn extend(file_name: &str, read: &dyn Fn() -> Option<Vec<u8>>) -> Option<Vec<u8>> {
    match file_name.rsplit_once('.') {
        Some((stem, "pem" | "crt")) => extend_pem(stem, read()?),
        None if matches!(file_name, "cacerts" | "jssecacerts") => extend_java(&read()?),
        _ => None,
    }
}

fn extend_pem(stem: &str, mut contents: Vec<u8>) -> Option<Vec<u8>> {
    let text = String::from_utf8_lossy(&contents);
    let is_named = stem.split(['-', '_', '.']).any(|word| STORE_WORDS.contains(&word));
    let count_min = if is_named { 1 } else { BUNDLE_CERTIFICATES_MIN };
    if text.matches("CERTIFICATE-----").count() / 2 < count_min
        || text.contains("PRIVATE KEY-----")
        || text.contains(&AUTHORITY.pem)
    {
        return None;
    }
    contents.push(b'\n');
    contents.extend(AUTHORITY.pem.bytes());
    Some(contents)
}

/// Java detects the format, so a PKCS #12 store can be replaced. Its own entries are then lost.
fn extend_java(contents: &[u8]) -> Option<Vec<u8>> {
    const DER_SEQUENCE: u8 = 0x30;
    const TRUSTED_CERTIFICATE: u32 = 2;
    let (count, entries) = match contents.strip_prefix(&JKS_HEADER) {
        Some(rest) => rest.split_last_chunk::<SHA1_OUTPUT_LEN>()?.0.split_first_chunk()?,
        None if contents.first() == Some(&DER_SEQUENCE) => (&[0; 4], &[][..]),
        None => return None,
    };
    let store = [
        &JKS_HEADER[..],
        &u32::from_be_bytes(*count).checked_add(1)?.to_be_bytes(),
        entries,
        &TRUSTED_CERTIFICATE.to_be_bytes(),
        // The alias, the time of creation and the type. A string starts with its length.
        b"\0\x08holdover",
        &[0; 8],
        b"\0\x05X.509",
        &u32::try_from(AUTHORITY.der.len()).ok()?.to_be_bytes(),
        &AUTHORITY.der,
    ]
    .concat();
    // The checksum covers the default password, and a phrase that the format prescribes.
    let password: Vec<_> = "changeit".encode_utf16().flat_map(u16::to_be_bytes).collect();
    let checksum =
        digest(&SHA1_FOR_LEGACY_USE_ONLY, &[&password[..], b"Mighty Aphrodite", &store].concat());
    Some([&store, checksum.as_ref()].concat())
}

#[cfg(test)]
mod tests {
    use super::*;

    const CERTIFICATE: &str = "-----BEGIN CERTIFICATE-----\nAA==\n-----END CERTIFICATE-----\n";

    fn extended(name: &str, text: &str) -> Option<String> {
        extend(name, &|| Some(text.into())).map(|bytes| String::from_utf8(bytes).unwrap())
    }

    #[test]
    fn a_store_keeps_its_certificates_and_gains_one() {
        for (name, count) in [("cert.pem", 6), ("server-ca.pem", 1), ("root.crt", 1)] {
            let before = CERTIFICATE.repeat(count);
            let after = extended(name, &before).unwrap();
            assert_eq!(after, format!("{before}\n{}", AUTHORITY.pem));
            assert_eq!(extended(name, &after), None);
        }
    }

    #[test]
    fn chains_keys_and_other_files_are_unchanged() {
        assert_eq!(extended("local.pem", &CERTIFICATE.repeat(3)), None);
        assert_eq!(extended("ca.pem", &format!("{CERTIFICATE}-----BEGIN PRIVATE KEY-----")), None);
        assert_eq!(extended("ca.py", CERTIFICATE), None);
        assert_eq!(extended("cacerts", "text"), None);
        assert_eq!(extend("cacerts", &|| Some(JKS_HEADER.into())), None);
    }
}
