//! Encrypts data derived from a tenant's files with that tenant's key, like the files themselves (I-SEAL).
//!
//! The cipher allows reads at any offset and does not authenticate; index and cache files carry their own checksums.

use std::io;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{RwLock, RwLockReadGuard};

use bytes::Bytes;
use chunk::sealed::SealKey;
use client::Cipher;
use env::Random;
use proto::keys::Keys;
use types::{KeyId, TenantId};

/// The first bytes of every file. They change if old files must be rebuilt.
const MAGIC: [u8; 4] = *b"CSD1";

/// Size of the header that precedes the ciphertext: the magic, the key id and a nonce.
pub const HEADER_SIZE: usize = 24;

/// The node's copy of the keys.
#[derive(Debug)]
pub struct Vault {
    keys: RwLock<Keys>,
    /// Nonces count up from a random start, so that index threads need no source of randomness.
    seed: [u8; 32],
    count: AtomicU64,
}

/// The cipher of one file.
#[derive(Clone, Debug)]
pub struct FileCipher {
    cipher: Cipher,
    nonce: String,
}

impl Vault {
    pub fn new(random: &Random) -> Self {
        Self { keys: RwLock::default(), seed: random.bytes(), count: AtomicU64::new(0) }
    }

    pub fn set_keys(&self, keys: Keys) {
        *self.keys.write().expect("lock poisoned") = keys;
    }

    pub fn has_key(&self, tenant: TenantId) -> bool {
        self.keys().current(tenant).is_ok()
    }

    pub fn is_destroyed(&self, tenant: TenantId) -> bool {
        !self.has_key(tenant) && self.keys().destroyed.iter().any(|(_, of)| *of == tenant)
    }

    /// Creates the header and cipher for a new file.
    pub fn create(&self, tenant: TenantId) -> io::Result<(Vec<u8>, FileCipher)> {
        let keys = self.keys();
        let key = keys.current(tenant).map_err(io::Error::other)?;
        let nonce = blake3::keyed_hash(&self.seed, &self.count.fetch_add(1, Ordering::Relaxed).to_le_bytes());
        let nonce = &nonce.as_bytes()[..16];
        Ok(([&MAGIC[..], &key.id.0.to_le_bytes(), nonce].concat(), FileCipher::new(key, nonce)))
    }

    /// The cipher for the file that starts with `header`.
    pub fn open(&self, tenant: TenantId, header: &[u8]) -> io::Result<FileCipher> {
        let invalid = |why| io::Error::new(io::ErrorKind::InvalidData, why);
        let rest = header.get(..HEADER_SIZE).and_then(|header| header.strip_prefix(&MAGIC));
        let (id, nonce) =
            rest.and_then(<[u8]>::split_first_chunk).ok_or_else(|| invalid("its header is damaged"))?;
        let keys = self.keys();
        let key = keys.find(tenant, KeyId(u32::from_le_bytes(*id))).ok().flatten();
        Ok(FileCipher::new(key.ok_or_else(|| invalid("its key is unknown"))?, nonce))
    }

    /// Encrypts `plain` as a complete file.
    pub fn encrypt(&self, tenant: TenantId, plain: Vec<u8>) -> io::Result<Vec<u8>> {
        let (mut file, cipher) = self.create(tenant)?;
        file.extend_from_slice(&cipher.apply(plain, 0));
        Ok(file)
    }

    /// Decrypts a whole file.
    pub fn decrypt(&self, tenant: TenantId, mut file: Vec<u8>) -> io::Result<Vec<u8>> {
        let cipher = self.open(tenant, &file)?;
        Ok(cipher.apply(file.split_off(HEADER_SIZE), 0))
    }

    fn keys(&self) -> RwLockReadGuard<'_, Keys> {
        self.keys.read().expect("lock poisoned")
    }
}

impl FileCipher {
    fn new(key: &SealKey, nonce: &[u8]) -> Self {
        let key = blake3::derive_key("cloudsync 1 key of derived data", &key.secret);
        Self { cipher: Cipher::new(key), nonce: types::hex(nonce) }
    }

    /// Encrypts or decrypts bytes that are `offset` bytes after the header.
    pub fn apply(&self, bytes: Vec<u8>, offset: u64) -> Vec<u8> {
        self.cipher.stream(&self.nonce, offset)(Bytes::from(bytes)).into()
    }
}
