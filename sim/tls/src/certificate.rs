//! The certificate authority, and the certificates that it issues. They are the same in every run, so
//! that boot images stay valid.

use std::sync::{Arc, LazyLock};

use rcgen::{
    BasicConstraints, CertificateParams, DnType, ExtendedKeyUsagePurpose, IsCa, Issuer,
    KeyIdMethod, KeyUsagePurpose, date_time_ymd,
};
use ring::digest::{SHA256, digest};
use rustls::sign::CertifiedKey;

use crate::key::{Key, SERVER_KEY};

pub(crate) struct Authority {
    pub(crate) der: Vec<u8>,
    pub(crate) pem: String,
    issuer: Issuer<'static, Key>,
}

pub(crate) static AUTHORITY: LazyLock<Authority> = LazyLock::new(|| {
    let (mut parameters, key) = (parameters("holdover simulation CA", Vec::new()), Key::new(1));
    parameters.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
    parameters.key_usages = vec![KeyUsagePurpose::KeyCertSign, KeyUsagePurpose::CrlSign];
    let root = parameters.self_signed(&key).expect("the parameters are valid");
    Authority { der: root.der().to_vec(), pem: root.pem(), issuer: Issuer::new(parameters, key) }
});

/// A certificate for those of `names` that can be host names or addresses.
pub(crate) fn issue<'a>(names: impl Iterator<Item = &'a str>) -> CertifiedKey {
    let is_valid = |name: &&str| {
        name.chars().all(|part| part.is_ascii_alphanumeric() || "-_.:".contains(part))
    };
    let names = names.filter(is_valid).map(String::from).collect();
    let mut parameters = parameters("holdover simulated host", names);
    // Python's strict verification requires the key identifiers.
    parameters.is_ca = IsCa::ExplicitNoCa;
    parameters.use_authority_key_identifier_extension = true;
    parameters.key_usages = vec![KeyUsagePurpose::DigitalSignature];
    parameters.extended_key_usages = vec![ExtendedKeyUsagePurpose::ServerAuth];
    let leaf =
        parameters.signed_by(&*SERVER_KEY, &AUTHORITY.issuer).expect("the parameters are valid");
    CertifiedKey::new(vec![leaf.into()], Arc::new(SERVER_KEY.clone()))
}

fn parameters(subject: &str, names: Vec<String>) -> CertificateParams {
    let hash = |text: &str| digest(&SHA256, text.as_bytes()).as_ref()[..16].to_vec();
    let serial_number = hash(&names.join(" "));
    let mut parameters = CertificateParams::new(names).expect("the names are ASCII");
    parameters.serial_number = Some(serial_number.into());
    parameters.distinguished_name.push(DnType::CommonName, subject);
    parameters.key_identifier_method = KeyIdMethod::PreSpecified(hash(subject));
    // No start time or clock fault leaves this range.
    parameters.not_before = date_time_ymd(1970, 1, 1);
    parameters.not_after = date_time_ymd(2600, 1, 1);
    parameters
}
