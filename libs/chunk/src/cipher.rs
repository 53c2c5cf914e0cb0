//! An additional encryption layer with a customer-provided key that the cluster does not store. Uses
//! AES-256-CTR to allow range reads; chunk hashes provide integrity.

use std::fmt;

use aes::Aes256;
use bytes::{Bytes, BytesMut};
use ctr::Ctr128BE;
use ctr::cipher::{KeyIvInit, StreamCipher, StreamCipherSeek};

/// The object or part field that holds the key derivation nonce.
pub const NONCE: &str = "nonce";

/// A cipher whose encryption and decryption are the same operation.
#[derive(Clone)]
pub struct Cipher([u8; 32]);

impl fmt::Debug for Cipher {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Cipher(…)")
    }
}

impl Cipher {
    /// Creates a cipher from a customer-provided key.
    pub fn new(key: [u8; 32]) -> Self {
        Self(key)
    }

    /// A deterministic keyed tag of the content's `digest`, as 32 hexadecimal digits.
    pub fn tag(&self, digest: &str) -> String {
        types::hex(&blake3::keyed_hash(&self.0, format!("tag {digest}").as_bytes()).as_bytes()[..16])
    }

    /// Returns a function that transforms a part's bytes sequentially from an offset. Each part has a unique
    /// key derived from its nonce.
    pub fn stream(&self, nonce: &str, position: u64) -> impl FnMut(Bytes) -> Bytes + Send + use<> {
        let key = blake3::keyed_hash(&self.0, nonce.as_bytes());
        let mut cipher = Ctr128BE::<Aes256>::new(key.as_bytes().into(), &[0; 16].into());
        cipher.seek(position);
        move |bytes| apply(&mut cipher, bytes)
    }
}

/// Inlined, AES would be compiled in the caller's crate, which the everyday build does not optimise.
#[inline(never)]
fn apply(cipher: &mut Ctr128BE<Aes256>, bytes: Bytes) -> Bytes {
    let mut bytes = BytesMut::from(bytes);
    cipher.apply_keystream(&mut bytes);
    bytes.freeze()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn encrypted_data_is_readable_from_any_offset() {
        let cipher = Cipher::new([7; 32]);
        let text = Bytes::from_static(b"the quick brown fox jumps over the lazy dog");
        let hidden = cipher.stream("tag", 0)(text.clone());
        expect_test::expect![
            "6c197e9d5c11d74664deabfa50f89a6c9ac198883b2e4dec0679718a9ed924257e25fbed0ef717c3f7db91"
        ]
        .assert_eq(&types::hex(&hidden));
        for start in [0, 1, 15, 16, 17, 40] {
            let mut open = cipher.stream("tag", start as u64);
            let (first, rest) = (hidden.slice(start..start + 3), hidden.slice(start + 3..));
            assert_eq!([open(first), open(rest)].concat(), text[start..], "{start}");
        }
        assert_ne!(cipher.stream("other", 0)(text.clone()), hidden);
        assert_eq!(cipher.tag("a"), cipher.tag("a"));
        assert_ne!(cipher.tag("a"), Cipher::new([8; 32]).tag("a"));
        assert_ne!(Cipher::new([8; 32]).stream("tag", 0)(text), hidden);
    }
}
