//! The proofs of a password that PostgreSQL and MySQL ask for.
//!
//! A driver draws its nonces from the machine, which would change a run's digest. These are constant. That is safe
//! only because the connection never leaves the simulation, and for the same reason the server is not authenticated.

use data_encoding::BASE64;
use hmac::{Hmac, KeyInit as _, Mac as _};
use md5::Md5;
use num_bigint::BigUint;
use sha1::Sha1;
use sha2::{Digest as _, Sha256};

/// PostgreSQL's default is 4096. A malformed challenge must not stall a run.
const SCRAM_ITERATIONS_MAX: u32 = 1_000_000;

const SHA1_BYTES: usize = 20;

/// `mask` repeats if it is shorter than `data`.
fn xor(data: &[u8], mask: &[u8]) -> Vec<u8> {
    data.iter().zip(mask.iter().cycle()).map(|(byte, mask)| byte ^ mask).collect()
}

/// PostgreSQL's method `md5`.
pub(super) fn salted_md5(user: &str, password: &str, salt: &[u8]) -> String {
    let stored = hex::encode(Md5::digest([password, user].concat()));
    format!("md5{}", hex::encode(Md5::digest([stored.as_bytes(), salt].concat())))
}

/// The client's last message of SCRAM-SHA-256 without channel binding (RFC 7677). `first` is its first message
/// without the header. The password is assumed to be in Unicode's form NFKC, as ASCII is.
pub(super) fn scram(password: &str, first: &str, challenge: &str) -> Option<String> {
    let field = |name| challenge.split(',').find_map(|field| field.strip_prefix(name));
    let sign = |key: &[u8], text: &str| {
        let signer = Hmac::<Sha256>::new_from_slice(key).expect("a key may have any length");
        signer.chain_update(text).finalize().into_bytes()
    };
    let salt = BASE64.decode(field("s=")?.as_bytes()).ok()?;
    let iterations = field("i=")?.parse().ok().filter(|count| *count <= SCRAM_ITERATIONS_MAX)?;
    let salted = pbkdf2::pbkdf2_hmac_array::<Sha256, 32>(password.as_bytes(), &salt, iterations);
    let key = sign(&salted, "Client Key");
    let last = format!("c=biws,r={}", field("r=")?);
    let signature = sign(&Sha256::digest(key), &format!("{first},{challenge},{last}"));
    Some(format!("{last},p={}", BASE64.encode(&xor(&key, &signature))))
}

/// MySQL's `mysql_native_password`.
pub(super) fn native(password: &str, nonce: &[u8]) -> Vec<u8> {
    let hash = Sha1::digest(password);
    xor(&hash, &Sha1::digest([nonce, &Sha1::digest(hash)].concat()))
}

/// MySQL's `caching_sha2_password`, for an account that has logged in since the server's start.
pub(super) fn cached_sha2(password: &str, nonce: &[u8]) -> Vec<u8> {
    let hash = Sha256::digest(password);
    xor(&hash, &Sha256::digest([&Sha256::digest(hash)[..], nonce].concat()))
}

/// The first login with `caching_sha2_password`, which is encrypted with RSA-OAEP (RFC 8017, section 7.1.1). `None` if
/// the key is malformed, or too short for the password.
pub(super) fn encrypted(password: &str, nonce: &[u8], key_pem: &str) -> Option<Vec<u8>> {
    let [modulus, exponent] = public_key(key_pem)?;
    let key_bytes = modulus.to_bytes_be().len();
    let message = xor(format!("{password}\0").as_bytes(), nonce);
    let padding = vec![0; key_bytes.checked_sub(message.len() + 2 * SHA1_BYTES + 2)?];
    let seed = [0; SHA1_BYTES];
    let block = masked(&[&Sha1::digest("")[..], &padding, &[1], &message].concat(), &seed);
    let encoded = BigUint::from_bytes_be(&[masked(&seed, &block), block].concat());
    let cipher = encoded.modpow(&exponent, &modulus).to_bytes_be();
    Some([vec![0; key_bytes - cipher.len()], cipher].concat())
}

/// Applies the mask that MGF1 derives from `seed`.
fn masked(data: &[u8], seed: &[u8]) -> Vec<u8> {
    let chunks = data.chunks(SHA1_BYTES).zip(0_u32..);
    chunks
        .flat_map(|(chunk, index)| xor(chunk, &Sha1::digest([seed, &index.to_be_bytes()].concat())))
        .collect()
}

/// The modulus and the exponent of an RSA key.
fn public_key(pem: &str) -> Option<[BigUint; 2]> {
    let text: String = pem.split("-----").nth(2)?.split_whitespace().collect();
    let key = yasna::parse_der(&BASE64.decode(text.as_bytes()).ok()?, |reader| {
        reader.read_sequence(|fields| {
            let _algorithm = fields.next().read_der()?;
            Ok(fields.next().read_bitvec_bytes()?.0)
        })
    });
    let numbers = yasna::parse_der(&key.ok()?, |reader| {
        reader.collect_sequence_of(|number| {
            Ok(BigUint::from_bytes_be(&number.read_bigint_bytes()?.0))
        })
    });
    numbers.ok()?.try_into().ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    const NONCE: &[u8] = b"abcdefghijklmnopqrst";

    #[test]
    fn the_proofs_for_mysql_are_those_of_pymysql() {
        assert_eq!(
            hex::encode(native("pencil", NONCE)),
            "5279aebaa4562b3363b3e2c4329e2c19e8fb2797"
        );
        assert_eq!(
            hex::encode(cached_sha2("pencil", NONCE)),
            "a4768237b040eef7295d9c34845afb4d4adbf9571c705e77f616caa29fa4edc8"
        );
    }

    #[test]
    fn a_password_is_encrypted_if_it_fits_the_key() {
        let key = "-----BEGIN PUBLIC KEY-----
            MIGfMA0GCSqGSIb3DQEBAQUAA4GNADCBiQKBgQCmmAUTi2QQryqMPj650BT+wL6O
            lfhfGQkYwl/vanN5MpE2jAoD99z09XHTxSK4aRIZVKk2p4fWmmR2ttNCt0QKLIo2
            CnLhOV8a3nnvb5wG/s59t3SGo+InmBhgNoo5VKncS+Bw/cEw4ezay1cbPzi9IBty
            kwtzBp3Iykz5C8YIJQIDAQAB
            -----END PUBLIC KEY-----";
        // With the private key, OpenSSL decrypts the text that has this hash.
        let cipher = encrypted("pencil", NONCE, key).unwrap();
        assert_eq!(hex::encode(Sha1::digest(cipher)), "ad9b90814450f7b039c5bf99d0e187a8b97aa821");
        assert_eq!(encrypted(&"x".repeat(86), NONCE, key), None);
        assert_eq!(encrypted("pencil", NONCE, &key[..80]), None);
    }

    #[test]
    fn scram_gives_the_proof_in_its_specification() {
        let first = "n=user,r=rOprNGfwEbeRWgbNEkqO";
        let nonce = "r=rOprNGfwEbeRWgbNEkqO%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0";
        let last = scram("pencil", first, &format!("{nonce},s=W22ZaJ0SNY7soEsUEjb6gQ==,i=4096"));
        assert_eq!(
            last.unwrap(),
            format!("c=biws,{nonce},p=dHzbZapWIk4jUhN+Ute9ytag9zjfMHgsqmmiz7AndVQ=")
        );
        assert_eq!(scram("pencil", first, "r=a,s=,i=4000000000"), None);
    }
}
