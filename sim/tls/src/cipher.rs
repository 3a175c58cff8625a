//! ring's AES-128-GCM in the records of TLS 1.2 (RFC 5288) and 1.3 (RFC 8446, 5.2).

use ring::aead::{self, AES_128_GCM, Aad, LessSafeKey, UnboundKey};
use rustls::crypto::cipher::{
    AeadKey, InboundOpaqueMessage, InboundPlainMessage, Iv, KeyBlockShape, MessageDecrypter,
    MessageEncrypter, NONCE_LEN, Nonce, OutboundOpaqueMessage, OutboundPlainMessage,
    PrefixedPayload, Tls12AeadAlgorithm, Tls13AeadAlgorithm, UnsupportedOperationError,
    make_tls12_aad, make_tls13_aad,
};
use rustls::{ConnectionTrafficSecrets, ContentType, Error, ProtocolVersion};

const KEY_BYTES: usize = 16;
const TAG_BYTES: usize = 16;

/// In TLS 1.2, each record carries the part of its nonce that follows the salt.
const SALT_BYTES: usize = 4;
const EXPLICIT_BYTES: usize = NONCE_LEN - SALT_BYTES;

pub(crate) struct Aes128Gcm;

/// The key of one direction.
struct TrafficKey {
    key: LessSafeKey,
    iv: Iv,
}

struct Tls12(TrafficKey);
struct Tls13(TrafficKey);

impl TrafficKey {
    fn new(key: &AeadKey, iv: Iv) -> Self {
        let key =
            UnboundKey::new(&AES_128_GCM, key.as_ref()).expect("the key has the declared length");
        Self { key: LessSafeKey::new(key), iv }
    }

    fn salted(key: &AeadKey, salt: &[u8]) -> Self {
        Self::new(key, Iv::copy(&[salt, &[0; EXPLICIT_BYTES]].concat()))
    }

    fn nonce(&self, number: u64) -> aead::Nonce {
        aead::Nonce::assume_unique_for_key(Nonce::new(&self.iv, number).0)
    }

    fn seal(&self, number: u64, header: &[u8], mut data: Vec<u8>) -> Result<Vec<u8>, Error> {
        let sealed =
            self.key.seal_in_place_append_tag(self.nonce(number), Aad::from(header), &mut data);
        sealed.map(|()| data).map_err(|_| Error::EncryptError)
    }

    /// Decrypts `data[start..]` to the front of `data`, and returns the length.
    fn open(
        &self,
        number: u64,
        header: &[u8],
        data: &mut [u8],
        start: usize,
    ) -> Result<usize, Error> {
        let opened = self.key.open_within(self.nonce(number), Aad::from(header), data, start..);
        opened.map(|plaintext| plaintext.len()).map_err(|_| Error::DecryptError)
    }
}

impl Tls13AeadAlgorithm for Aes128Gcm {
    fn encrypter(&self, key: AeadKey, iv: Iv) -> Box<dyn MessageEncrypter> {
        Box::new(Tls13(TrafficKey::new(&key, iv)))
    }

    fn decrypter(&self, key: AeadKey, iv: Iv) -> Box<dyn MessageDecrypter> {
        Box::new(Tls13(TrafficKey::new(&key, iv)))
    }

    fn key_len(&self) -> usize {
        KEY_BYTES
    }

    fn extract_keys(
        &self,
        _: AeadKey,
        _: Iv,
    ) -> Result<ConnectionTrafficSecrets, UnsupportedOperationError> {
        Err(UnsupportedOperationError)
    }
}

impl MessageEncrypter for Tls13 {
    fn encrypt(
        &mut self,
        message: OutboundPlainMessage<'_>,
        sequence: u64,
    ) -> Result<OutboundOpaqueMessage, Error> {
        let mut data = message.payload.to_vec();
        let header = make_tls13_aad(self.encrypted_payload_len(data.len()));
        data.push(message.typ.into());
        let payload = self.0.seal(sequence, &header, data)?[..].into();
        Ok(OutboundOpaqueMessage::new(
            ContentType::ApplicationData,
            ProtocolVersion::TLSv1_2,
            payload,
        ))
    }

    fn encrypted_payload_len(&self, length: usize) -> usize {
        length + 1 + TAG_BYTES
    }
}

impl MessageDecrypter for Tls13 {
    fn decrypt<'a>(
        &mut self,
        mut message: InboundOpaqueMessage<'a>,
        sequence: u64,
    ) -> Result<InboundPlainMessage<'a>, Error> {
        let header = make_tls13_aad(message.payload.len());
        let length = self.0.open(sequence, &header, &mut message.payload, 0)?;
        message.payload.truncate(length);
        message.into_tls13_unpadded_message()
    }
}

impl Tls12AeadAlgorithm for Aes128Gcm {
    fn encrypter(&self, key: AeadKey, salt: &[u8], _: &[u8]) -> Box<dyn MessageEncrypter> {
        Box::new(Tls12(TrafficKey::salted(&key, salt)))
    }

    fn decrypter(&self, key: AeadKey, salt: &[u8]) -> Box<dyn MessageDecrypter> {
        Box::new(Tls12(TrafficKey::salted(&key, salt)))
    }

    fn key_block_shape(&self) -> KeyBlockShape {
        KeyBlockShape {
            enc_key_len: KEY_BYTES,
            fixed_iv_len: SALT_BYTES,
            explicit_nonce_len: EXPLICIT_BYTES,
        }
    }

    fn extract_keys(
        &self,
        _: AeadKey,
        _: &[u8],
        _: &[u8],
    ) -> Result<ConnectionTrafficSecrets, UnsupportedOperationError> {
        Err(UnsupportedOperationError)
    }
}

impl MessageEncrypter for Tls12 {
    fn encrypt(
        &mut self,
        message: OutboundPlainMessage<'_>,
        sequence: u64,
    ) -> Result<OutboundOpaqueMessage, Error> {
        let header = make_tls12_aad(sequence, message.typ, message.version, message.payload.len());
        let mut payload = PrefixedPayload::from(&sequence.to_be_bytes());
        payload.extend_from_slice(&self.0.seal(sequence, &header, message.payload.to_vec())?);
        Ok(OutboundOpaqueMessage::new(message.typ, message.version, payload))
    }

    fn encrypted_payload_len(&self, length: usize) -> usize {
        EXPLICIT_BYTES + length + TAG_BYTES
    }
}

impl MessageDecrypter for Tls12 {
    fn decrypt<'a>(
        &mut self,
        mut message: InboundOpaqueMessage<'a>,
        sequence: u64,
    ) -> Result<InboundPlainMessage<'a>, Error> {
        let (explicit, sealed) = message.payload.split_first_chunk().ok_or(Error::DecryptError)?;
        let (number, length) =
            (u64::from_be_bytes(*explicit), sealed.len().saturating_sub(TAG_BYTES));
        let header = make_tls12_aad(sequence, message.typ, message.version, length);
        self.0.open(number, &header, &mut message.payload, EXPLICIT_BYTES)?;
        message.payload.truncate(length);
        Ok(message.into_plain_message())
    }
}
