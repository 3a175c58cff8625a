//! Recognises the files that list trusted authorities, and adds the simulation's.
//!
//! A server's own chain must not change. It starts with a certificate that cannot sign others.

use ring::digest::{SHA1_FOR_LEGACY_USE_ONLY, SHA1_OUTPUT_LEN, digest};
use rustls::pki_types::{CertificateDer, pem::PemObject as _};

use crate::certificate::AUTHORITY;

/// No server's own chain is this long.
const BUNDLE_CERTIFICATES_MIN: usize = 6;

/// A root that `openssl req` makes looks like a server's self-signed certificate. Only a word in its name tells
/// them apart, as in `server-ca.pem` or `myCA.crt`.
const STORE_WORDS: [&str; 7] = ["bundle", "ca", "cacert", "cacerts", "root", "rootca", "roots"];

/// The magic number and the version of a Java key store.
const JKS_HEADER: [u8; 8] = [0xfe, 0xed, 0xfe, 0xed, 0, 0, 0, 2];

pub(crate) fn extend(file_name: &str, read: &dyn Fn() -> Option<Vec<u8>>) -> Option<Vec<u8>> {
    match file_name.rsplit_once('.') {
        Some((stem, suffix))
            if ["pem", "crt", "cer", "cert"].contains(&&*suffix.to_lowercase()) =>
        {
            extend_pem(stem, read()?)
        }
        None if matches!(file_name, "cacerts" | "jssecacerts") => extend_java(&read()?),
        _ => None,
    }
}

fn has_store_word(stem: &str) -> bool {
    let mut spaced = String::new();
    for letter in stem.chars() {
        if letter.is_ascii_uppercase() && spaced.ends_with(|c: char| c.is_ascii_lowercase()) {
            spaced.push(' ');
        }
        spaced.push(letter);
    }
    let spaced = spaced.to_ascii_lowercase();
    spaced.split(|c: char| !c.is_ascii_alphabetic()).any(|word| STORE_WORDS.contains(&word))
}

/// Whether the first certificate has the key usage `keyCertSign` (RFC 5280, 4.2.1.3).
fn starts_with_authority(pem: &[u8]) -> bool {
    const KEY_USAGE: &[u8] = b"\x06\x03\x55\x1d\x0f";
    const IS_CRITICAL: &[u8] = b"\x01\x01\xff";
    const OCTET_STRING: u8 = 0x04;
    const BIT_STRING: u8 = 0x03;
    const KEY_CERT_SIGN: u8 = 0x04;
    let Ok(certificate) = CertificateDer::from_pem_slice(pem) else { return false };
    let mut extensions =
        (0..certificate.len()).filter_map(|at| certificate[at..].strip_prefix(KEY_USAGE));
    extensions.any(|rest| {
        let value = rest.strip_prefix(IS_CRITICAL).unwrap_or(rest);
        matches!(value, [OCTET_STRING, _, BIT_STRING, _, _, usages, ..] if usages & KEY_CERT_SIGN != 0)
    })
}

fn extend_pem(stem: &str, mut contents: Vec<u8>) -> Option<Vec<u8>> {
    let text = String::from_utf8_lossy(&contents);
    let is_store = has_store_word(stem) || starts_with_authority(&contents);
    let count_min = if is_store { 1 } else { BUNDLE_CERTIFICATES_MIN };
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
        let named = ["server-ca.pem", "root.crt", "myCA.pem", "AmazonRootCA1.pem", "CA.CER"];
        for (name, count) in named.map(|name| (name, 1)).into_iter().chain([("cert.pem", 6)]) {
            let before = CERTIFICATE.repeat(count);
            let after = extended(name, &before).unwrap();
            assert_eq!(after, format!("{before}\n{}", AUTHORITY.pem));
            assert_eq!(extended(name, &after), None);
        }
    }

    #[test]
    fn an_authority_is_recognised_under_any_name() {
        use rcgen::KeyUsagePurpose::{CrlSign, DigitalSignature, KeyCertSign};
        let with_usages = |usages: &[_]| {
            let mut parameters = rcgen::CertificateParams::default();
            parameters.serial_number = Some(1.into());
            parameters.is_ca = rcgen::IsCa::Ca(rcgen::BasicConstraints::Unconstrained);
            parameters.key_usages = usages.to_vec();
            parameters.self_signed(&*crate::key::SERVER_KEY).unwrap().pem()
        };
        let root = with_usages(&[CrlSign, KeyCertSign]);
        assert!(extended("isrgrootx1.pem", &root).is_some());
        assert_eq!(extended("self-signed.pem", &with_usages(&[])), None);
        assert_eq!(extended("fullchain.pem", &(with_usages(&[DigitalSignature]) + &root)), None);
    }

    #[test]
    fn chains_keys_and_other_files_are_unchanged() {
        assert_eq!(extended("local.pem", &CERTIFICATE.repeat(3)), None);
        assert_eq!(extended("ca.pem", &format!("{CERTIFICATE}-----BEGIN PRIVATE KEY-----")), None);
        assert_eq!(extended("localCache.pem", CERTIFICATE), None);
        assert_eq!(extended("ca.py", CERTIFICATE), None);
        assert_eq!(extended("cacerts", "text"), None);
        assert_eq!(extend("cacerts", &|| Some(JKS_HEADER.into())), None);
    }
}
