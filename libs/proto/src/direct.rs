//! Addresses with which a media player reads one file in an app's name, for a while.
//!
//! One holds the app's token, so it ends with that. The secret is masked by a key that depends on all of the claim.

use types::{DeviceId, InodeId, Millis};

use crate::accounts::DeviceToken;
use crate::seal::ClusterSecret;

impl ClusterSecret {
    /// Tells nothing of the token's secret.
    pub fn seal_direct(&self, token: DeviceToken, file: InodeId, expires: Millis) -> Vec<u8> {
        let tag = self.derive(b"direct", &crate::encode_plain(&(token, file, expires)));
        crate::encode_plain(&(token.id, file, expires, tag, self.mask(token.secret, tag)))
    }

    /// `None` if it is forged or has expired.
    pub fn open_direct(&self, sealed: &[u8], now: Millis) -> Option<(DeviceToken, InodeId)> {
        let (id, file, expires, tag, masked): (DeviceId, InodeId, Millis, _, _) =
            crate::decode_plain(sealed).ok()?;
        let token = DeviceToken { id, secret: self.mask(masked, tag) };
        // Hashes compare in constant time.
        (blake3::hash(&self.seal_direct(token, file, expires)) == blake3::hash(sealed) && now <= expires)
            .then_some((token, file))
    }

    fn mask(&self, secret: [u8; 32], tag: [u8; 32]) -> [u8; 32] {
        let key = self.derive(b"mask", &tag);
        std::array::from_fn(|at| secret[at] ^ key[at])
    }
}
