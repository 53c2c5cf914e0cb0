//! Encrypts small secrets such as keys, as payloads prefixed by and identified by a keyed hash.

use bytes::Bytes;
use types::{ChunkId, Error, KeyId, Result, TenantId};

use super::frames::Frames;
use super::header::{Header, NO_SALT};
use super::key::SealKey;

const ID_SIZE: usize = 32;

/// Encrypts a secret bound to a purpose, such as "tenant key 3".
pub fn seal_secret(key: &SealKey, purpose: &str, secret: &[u8]) -> Bytes {
    let name = name(key, purpose, secret);
    let header = Header { tenant: key.tenant, key: key.id, salt: NO_SALT };
    [&name.0[..], &Frames::new(key, &name, header).seal(secret)].concat().into()
}

/// Decrypts the output of [`seal_secret`]; `Denied` for the wrong key or purpose.
pub fn open_secret(key: &SealKey, purpose: &str, sealed: &[u8]) -> Result<Bytes> {
    let opened = || {
        let (name, sealed) = sealed.split_first_chunk::<ID_SIZE>()?;
        let name = ChunkId(*name);
        let frames = Frames::of(key, &name, sealed).ok()?;
        Some((name, frames.open(&[sealed], 0..usize::MAX).ok()?))
    };
    match opened() {
        Some((found, secret)) if found == name(key, purpose, &secret) => Ok(secret),
        _ => Err(Error::denied(format!("key {} of tenant {} cannot decrypt {purpose}", key.id, key.tenant))),
    }
}

/// The tenant and key of an encrypted secret; `Corrupt` if it is malformed.
pub fn sealed_by(sealed: &[u8]) -> Result<(TenantId, KeyId)> {
    let rest = sealed.get(ID_SIZE..).unwrap_or_default();
    let (header, _) = Header::split(rest)?;
    Ok((header.tenant, header.key))
}

fn name(key: &SealKey, purpose: &str, secret: &[u8]) -> ChunkId {
    let mut hasher = key.hasher("cloudsync 1 name of a sealed secret");
    hasher.update(&(purpose.len() as u64).to_le_bytes()).update(purpose.as_bytes()).update(secret);
    ChunkId(*hasher.finalize().as_bytes())
}
