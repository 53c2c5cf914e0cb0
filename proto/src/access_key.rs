//! Keys of programs that speak S3: a device like others, whose secret the cluster can tell again.
//!
//! S3 does not send secrets, it signs with them: whoever checks a signature must have the secret. It is derived from that of
//! the cluster, so it is stored nowhere; of the device there is the hash, as of all.

use std::fmt;

use serde::{Deserialize, Serialize};
use types::{DeviceId, Error, Result};

use crate::accounts::DeviceToken;
use crate::seal::ClusterSecret;
use crate::session_token::DeviceBounds;

const PREFIX: &str = "CS";

/// The public half of a key.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct AccessKey {
    /// Which device it is.
    pub device: DeviceId,
    /// What its secret is derived from.
    pub salt: u64,
}

impl AccessKey {
    /// Reads what a program shows; `Denied` when it is no key.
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
    /// The secret of a key: 32 bytes that nobody finds who knows only the key.
    pub fn key_secret(&self, salt: u64) -> [u8; 32] {
        self.derive(b"access key", &salt.to_le_bytes())
    }

    /// The key of a name, for objects that are to be encrypted with one of its own.
    pub fn named_key(&self, name: &str) -> [u8; 32] {
        self.derive(b"named key", name.as_bytes())
    }

    /// A secret for one purpose: who knows it finds no other.
    pub(crate) fn derive(&self, purpose: &[u8], salt: &[u8]) -> [u8; 32] {
        let mut hasher = blake3::Hasher::new_keyed(&self.bytes);
        hasher.update(purpose).update(salt);
        *hasher.finalize().as_bytes()
    }

    /// What a key signs in with.
    pub fn key_token(&self, key: &AccessKey) -> DeviceToken {
        DeviceToken { id: key.device, secret: self.key_secret(key.salt) }
    }
}

/// A secret as programs are given it: lower-case hexadecimal digits.
pub fn secret_text(secret: &[u8; 32]) -> String {
    types::hex(secret)
}

/// Creates a key. For oneself.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct CreateKey {
    /// What it will be called.
    pub name: String,
    /// What it may do at most.
    pub bounds: DeviceBounds,
    /// Milliseconds from now until it ends; `None` for never.
    pub valid_ms: Option<u64>,
}

/// Answer to [`CreateKey`].
#[derive(Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct KeyCreated {
    /// What programs show.
    pub key: AccessKey,
    /// What they sign with. Shown once.
    #[serde(with = "serde_bytes")]
    pub secret: [u8; 32],
}

/// Says when a device ends. For oneself.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ExpireDevice {
    /// Which one.
    pub device: DeviceId,
    /// Milliseconds from now until it does, unless it ends before that anyway.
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
    }
}
