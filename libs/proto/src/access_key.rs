//! S3 access keys: devices whose secret the cluster can recompute.
//!
//! S3 clients sign with the secret instead of sending it, so the verifier needs it too. It is derived from
//! the cluster secret and never stored; as for any device, only a hash is kept.

use std::fmt;

use bytes::Bytes;
use chunk::sealed::{SealKey, open_secret, seal_secret};
use serde::{Deserialize, Serialize};
use types::{DeviceId, Error, KeyId, Result, TenantId};

use crate::accounts::DeviceToken;
use crate::seal::ClusterSecret;
use crate::session_token::DeviceBounds;

const PREFIX: &str = "CS";

/// The public half of a key.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct AccessKey {
    /// The device behind the key.
    pub device: DeviceId,
    /// Salt for deriving the secret.
    pub salt: u64,
}

impl AccessKey {
    /// Parses an access key id; `Denied` if it is malformed.
    pub fn parse(text: &str) -> Result<Self> {
        let is_digit = |byte| matches!(byte, b'0'..=b'9' | b'A'..=b'F');
        let number = |digits: &str| u64::from_str_radix(digits, 16).ok();
        let digits =
            text.strip_prefix(PREFIX).filter(|digits| digits.len() == 32 && digits.bytes().all(is_digit));
        let parts = digits.and_then(|digits| Some((number(&digits[..16])?, number(&digits[16..])?)));
        let (device, salt) = parts.ok_or_else(|| Error::denied("there is no such access key"))?;
        Ok(Self { device: DeviceId(device), salt })
    }
}

impl fmt::Display for AccessKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{PREFIX}{:016X}{:016X}", self.device.0, self.salt)
    }
}

impl ClusterSecret {
    /// Derives a key's 32-byte secret, which cannot be computed from the key id alone.
    pub fn key_secret(&self, salt: u64) -> [u8; 32] {
        self.derive(b"access key", &salt.to_le_bytes())
    }

    /// Derives a named key, for objects encrypted with a key of their own.
    pub fn named_key(&self, name: &str) -> [u8; 32] {
        self.derive(b"named key", name.as_bytes())
    }

    /// Encrypts a secret that all nodes need, bound to its purpose.
    pub fn encrypt(&self, purpose: &str, secret: &[u8]) -> Bytes {
        seal_secret(&self.seal_key(), purpose, secret)
    }

    /// Decrypts the output of [`ClusterSecret::encrypt`]; `Denied` for another purpose or cluster.
    pub fn decrypt(&self, purpose: &str, sealed: &[u8]) -> Result<Bytes> {
        open_secret(&self.seal_key(), purpose, sealed)
    }

    fn seal_key(&self) -> SealKey {
        SealKey { tenant: TenantId::FIRST, id: KeyId(0), secret: self.derive(b"sealed secret", &[]) }
    }

    /// Derives a secret for one purpose. It reveals nothing about other derived secrets.
    pub(crate) fn derive(&self, purpose: &[u8], salt: &[u8]) -> [u8; 32] {
        let mut hasher = blake3::Hasher::new_keyed(&self.bytes);
        hasher.update(purpose).update(salt);
        *hasher.finalize().as_bytes()
    }

    /// The device token that an access key signs in with.
    pub fn key_token(&self, key: &AccessKey) -> DeviceToken {
        DeviceToken { id: key.device, secret: self.key_secret(key.salt) }
    }
}

/// Formats a secret for S3 clients, as lower-case hexadecimal.
pub fn secret_text(secret: &[u8; 32]) -> String {
    types::hex(secret)
}

/// Creates an access key for the caller.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct CreateKey {
    /// Display name.
    pub name: String,
    /// Upper bound on its permissions.
    pub bounds: DeviceBounds,
    /// Lifetime in milliseconds; `None` for no expiry.
    pub valid_ms: Option<u64>,
}

/// Response to [`CreateKey`].
#[derive(Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct KeyCreated {
    /// The access key id.
    pub key: AccessKey,
    /// The signing secret. Returned only once.
    #[serde(with = "serde_bytes")]
    pub secret: [u8; 32],
}

/// Sets the expiry of one of the caller's devices.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ExpireDevice {
    /// The device to expire.
    pub device: DeviceId,
    /// Remaining lifetime in milliseconds. Never extends an earlier expiry.
    pub valid_ms: u64,
}

#[cfg(test)]
mod tests {
    use super::*;

    const KEY: AccessKey = AccessKey { device: DeviceId(0x0102_0000_0000_0003), salt: 0xff };

    #[test]
    fn keys_are_frozen() {
        assert_eq!(KEY.to_string(), "CS010200000000000300000000000000FF");
        assert_eq!(AccessKey::parse(&KEY.to_string()), Ok(KEY));
        for bad in [
            "",
            "CS",
            "AKIAIOSFODNN7EXAMPLE",
            "CS01020000000000030000000000000ÿ",
            "CS+10200000000000300000000000000FF",
        ] {
            assert!(AccessKey::parse(bad).is_err(), "{bad}");
        }
        let secret = ClusterSecret::first([7; 32]);
        expect_test::expect!["1e384dd1005c3e66b25e2109fed213161fa7426fa3aae9e75b1563628529c6a4"]
            .assert_eq(&secret_text(&secret.key_secret(1)));
        assert_ne!(secret.key_secret(1), secret.key_secret(2));
        expect_test::expect!["fa410df641c8736fa8e6b92197549c29a2f8e07c49b98e4533377b410bbd32a6"]
            .assert_eq(&types::hex(secret.named_key("a")));
        expect_test::expect!["6713dd7c49bf920466ab80f797b0d517e298106ded10835abb1f88ca4f6acb634353534c0110000001000000000000000000000000000000000000000000000090095b5d17c8d30c55d83be2329cbfa789"].assert_eq(&types::hex(secret.encrypt("p", b"s")));
    }
}
