//! Message encryption (RFC 8291) and sender identification (VAPID, RFC 8292).

use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use p256::ecdsa::signature::Signer as _;
use p256::ecdsa::{Signature, SigningKey};
use p256::elliptic_curve::point::AffineCoordinates as _;
use p256::elliptic_curve::sec1::ToSec1Point as _;
use p256::{PublicKey, SecretKey};
use proto::push::PushSubscription;
use ring::aead::{AES_128_GCM, Aad, LessSafeKey, Nonce, UnboundKey};
use ring::hkdf::{HKDF_SHA256, Salt};
use types::{Error, Result};

/// Bytes in an uncompressed P-256 point.
const POINT_SIZE: u8 = 65;
/// A push message is a single record of at most this size.
const RECORD_SIZE: u32 = 4096;
/// The padding delimiter that marks the last record (RFC 8188).
const LAST_RECORD: u8 = 2;

/// Turns random bytes into a key. About one seed in 2^32 is out of range and has to be rehashed.
pub fn secret_key(mut seed: [u8; 32]) -> SecretKey {
    loop {
        match SecretKey::from_slice(&seed) {
            Ok(key) => return key,
            Err(_) => seed = *blake3::hash(&seed).as_bytes(),
        }
    }
}

/// The public half of a key, as an uncompressed point.
pub fn public_key(key: &SecretKey) -> Vec<u8> {
    key.public_key().to_sec1_point(false).as_bytes().to_vec()
}

/// Parses a browser's public key and checks that it is on the curve.
pub fn parse_public_key(bytes: &[u8]) -> Result<PublicKey> {
    let key = PublicKey::from_sec1_bytes(bytes).ok().filter(|_| bytes.len() == usize::from(POINT_SIZE));
    key.ok_or_else(|| Error::invalid("the subscription's key is not an uncompressed P-256 point"))
}

/// Encrypts a message in the `aes128gcm` content encoding. `ephemeral` and `salt` must be fresh for every message.
pub fn encrypt(
    to: &PushSubscription,
    ephemeral: &SecretKey,
    salt: [u8; 16],
    message: &[u8],
) -> Result<Vec<u8>> {
    let shared = parse_public_key(&to.public_key)?.to_projective() * *ephemeral.to_nonzero_scalar();
    let sender = public_key(ephemeral);
    let info = [b"WebPush: info\0", &to.public_key[..], &sender].concat();
    let secret: [u8; 32] = hkdf(&to.auth_secret, &shared.to_affine().x(), &info);
    let key: [u8; 16] = hkdf(&salt, &secret, b"Content-Encoding: aes128gcm\0");
    let nonce = Nonce::assume_unique_for_key(hkdf(&salt, &secret, b"Content-Encoding: nonce\0"));

    let mut record = [message, &[LAST_RECORD]].concat();
    UnboundKey::new(&AES_128_GCM, &key)
        .and_then(|key| LessSafeKey::new(key).seal_in_place_append_tag(nonce, Aad::empty(), &mut record))
        .map_err(|_| Error::internal("cannot encrypt a push message"))?;
    Ok([&salt[..], &RECORD_SIZE.to_be_bytes(), &[POINT_SIZE], &sender, &record].concat())
}

/// Signs the claims as a JWT and returns the value of the `Authorization` header.
pub fn vapid_header(key: &SecretKey, claims: &serde_json::Value) -> String {
    let header = URL_SAFE_NO_PAD.encode(r#"{"typ":"JWT","alg":"ES256"}"#);
    let signed = format!("{header}.{}", URL_SAFE_NO_PAD.encode(claims.to_string()));
    let signature: Signature = SigningKey::from(key).sign(signed.as_bytes());
    let signature = URL_SAFE_NO_PAD.encode(signature.to_bytes());
    format!("vapid t={signed}.{signature}, k={}", URL_SAFE_NO_PAD.encode(public_key(key)))
}

/// HKDF-SHA-256 with up to 32 bytes of output.
fn hkdf<const N: usize>(salt: &[u8], secret: &[u8], info: &[u8]) -> [u8; N] {
    let mut block = [0; 32];
    let key = Salt::new(HKDF_SHA256, salt).extract(secret);
    key.expand(&[info], HKDF_SHA256)
        .and_then(|output| output.fill(&mut block))
        .expect("one block is a valid length");
    std::array::from_fn(|index| block[index])
}

#[cfg(test)]
mod tests {
    use super::*;

    fn decode<const N: usize>(text: &str) -> [u8; N] {
        URL_SAFE_NO_PAD.decode(text).unwrap().try_into().unwrap()
    }

    #[test]
    fn encryption_matches_the_example_of_rfc_8291() {
        let browser = secret_key(decode("q1dXpw3UpT5VOmu_cf_v6ih07Aems3njxI-JWgLcM94"));
        let sender = secret_key(decode("yfWPiYE-n46HLnH0KqZOF1fJJU3MYrct3AELtAQ-oRw"));
        let to = PushSubscription {
            endpoint: String::new(),
            public_key: public_key(&browser),
            auth_secret: decode("BTBZMqHH6r4Tts7J_aSIgg"),
            contact: None,
        };
        let salt = decode("DGv6ra1nlYgDCS1FRnbzlw");
        let body = encrypt(&to, &sender, salt, b"When I grow up, I want to be a watermelon").unwrap();
        assert_eq!(
            URL_SAFE_NO_PAD.encode(body),
            "DGv6ra1nlYgDCS1FRnbzlwAAEABBBP4z9KsN6nGRTbVYI_c7VJSPQTBtkgcy27ml\
             mlMoZIIgDll6e3vCYLocInmYWAmS6TlzAC8wEqKK6PBru3jl7A_yl95bQpu6cVPT\
             pK4Mqgkf1CXztLVBSt2Ks3oZwbuwXPXLWyouBWLVWGNWQexSgSxsj_Qulcy4a-fN"
        );
    }

    #[test]
    fn out_of_range_seeds_still_give_keys() {
        for seed in [[0; 32], [0xff; 32]] {
            assert!(parse_public_key(&public_key(&secret_key(seed))).is_ok());
        }
    }
}
