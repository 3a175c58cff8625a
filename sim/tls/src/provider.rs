//! A provider for rustls that reads neither entropy nor a clock.
//!
//! It has the algorithms that every TLS 1.3 client must support (RFC 8446, 9.1), also for TLS 1.2.

use std::sync::Arc;
use std::time::Duration;

use rustls::crypto::tls12::PrfUsingHmac;
use rustls::crypto::tls13::HkdfUsingHmac;
use rustls::crypto::{
    CipherSuiteCommon, CryptoProvider, GetRandomFailed, KeyExchangeAlgorithm, KeyProvider,
    SecureRandom, WebPkiSupportedAlgorithms, hash, hmac,
};
use rustls::pki_types::{PrivateKeyDer, UnixTime};
use rustls::server::NoServerSessionStorage;
use rustls::sign::{CertifiedKey, SigningKey, SingleCertAndKey};
use rustls::time_provider::TimeProvider;
use rustls::{
    CipherSuite, Error, ServerConfig, SignatureScheme, Tls12CipherSuite, Tls13CipherSuite,
};

use crate::cipher::Aes128Gcm;
use crate::key::SERVER_KEY;

/// The supported parameters, for a client that has none of them.
pub(crate) const SUPPORTED: &str = "TLS 1.2 or 1.3 with ECDSA, P-256 and AES-128-GCM";

static TLS13: Tls13CipherSuite = Tls13CipherSuite {
    common: suite(CipherSuite::TLS13_AES_128_GCM_SHA256),
    hkdf_provider: &HkdfUsingHmac(&Sha256),
    aead_alg: &Aes128Gcm,
    quic: None,
};

static TLS12: Tls12CipherSuite = Tls12CipherSuite {
    common: suite(CipherSuite::TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256),
    prf_provider: &PrfUsingHmac(&Sha256),
    kx: KeyExchangeAlgorithm::ECDHE,
    sign: &[SignatureScheme::ECDSA_NISTP256_SHA256],
    aead_alg: &Aes128Gcm,
};

const fn suite(suite: CipherSuite) -> CipherSuiteCommon {
    CipherSuiteCommon { suite, hash_provider: &Sha256, confidentiality_limit: u64::MAX }
}

/// A configuration without resumption, which would make one connection depend on another.
pub(crate) fn server_config(certificate: CertifiedKey) -> ServerConfig {
    let provider = CryptoProvider {
        cipher_suites: vec![(&TLS13).into(), (&TLS12).into()],
        kx_groups: vec![&*SERVER_KEY],
        signature_verification_algorithms: WebPkiSupportedAlgorithms { all: &[], mapping: &[] },
        secure_random: &Constant,
        key_provider: &Constant,
    };
    let mut config = ServerConfig::builder_with_details(provider.into(), Arc::new(Constant))
        .with_safe_default_protocol_versions()
        .expect("each version has a suite")
        .with_no_client_auth()
        .with_cert_resolver(Arc::new(SingleCertAndKey::from(certificate)));
    config.session_storage = Arc::new(NoServerSessionStorage {});
    config.send_tls13_tickets = 0;
    config
}

#[derive(Debug)]
struct Constant;

impl SecureRandom for Constant {
    fn fill(&self, buffer: &mut [u8]) -> Result<(), GetRandomFailed> {
        buffer.fill(1);
        Ok(())
    }
}

impl TimeProvider for Constant {
    fn current_time(&self) -> Option<UnixTime> {
        Some(UnixTime::since_unix_epoch(Duration::ZERO))
    }
}

impl KeyProvider for Constant {
    fn load_private_key(&self, _: PrivateKeyDer<'static>) -> Result<Arc<dyn SigningKey>, Error> {
        Err(Error::General("the server's key is constant".into()))
    }
}

struct Sha256;

#[derive(Clone)]
struct Hasher(ring::digest::Context);

struct HmacKey(ring::hmac::Key);

impl hash::Hash for Sha256 {
    fn start(&self) -> Box<dyn hash::Context> {
        Box::new(Hasher(ring::digest::Context::new(&ring::digest::SHA256)))
    }

    fn hash(&self, data: &[u8]) -> hash::Output {
        hash::Output::new(ring::digest::digest(&ring::digest::SHA256, data).as_ref())
    }

    fn output_len(&self) -> usize {
        ring::digest::SHA256_OUTPUT_LEN
    }

    fn algorithm(&self) -> hash::HashAlgorithm {
        hash::HashAlgorithm::SHA256
    }
}

impl hash::Context for Hasher {
    fn fork_finish(&self) -> hash::Output {
        self.fork().finish()
    }

    fn fork(&self) -> Box<dyn hash::Context> {
        Box::new(self.clone())
    }

    fn finish(self: Box<Self>) -> hash::Output {
        hash::Output::new(self.0.finish().as_ref())
    }

    fn update(&mut self, data: &[u8]) {
        self.0.update(data);
    }
}

impl hmac::Hmac for Sha256 {
    fn with_key(&self, key: &[u8]) -> Box<dyn hmac::Key> {
        Box::new(HmacKey(ring::hmac::Key::new(ring::hmac::HMAC_SHA256, key)))
    }

    fn hash_output_len(&self) -> usize {
        ring::digest::SHA256_OUTPUT_LEN
    }
}

impl hmac::Key for HmacKey {
    fn sign_concat(&self, first: &[u8], middle: &[&[u8]], last: &[u8]) -> hmac::Tag {
        hmac::Tag::new(
            ring::hmac::sign(&self.0, &[first, &middle.concat(), last].concat()).as_ref(),
        )
    }

    fn tag_len(&self) -> usize {
        ring::digest::SHA256_OUTPUT_LEN
    }
}
