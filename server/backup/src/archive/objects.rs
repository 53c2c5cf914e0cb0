//! An archive's objects: their names, and their encryption. Each is bound to its name, so none can stand in for another.

use std::sync::Arc;

use async_trait::async_trait;
use bytes::Bytes;
use chunk::compress::{compress, decompress};
use chunk::sealed::{SealKey, open_secret, seal_secret};
use env::Env;
use env::task::blocking;
use proto::archive::ArchivePlace;
use proto::keys::{Derivation, UnlockKey};
use serde::{Deserialize, Serialize};
use types::{ChunkId, ChunkKey, ClusterId, Error, ErrorKind, KeyId, Result, Scope, TenantId};

use crate::store::{Folder, ObjectStore, StoredBackups, if_found, open_store};

/// The name of the only object that is not encrypted.
const HEADER: &str = "archive";
const MAGIC: &[u8] = b"CSAR\x01";

/// What a reader has to know before it has the key.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ArchiveHeader {
    /// The cluster that it belongs to.
    pub cluster: ClusterId,
    /// How the unlock key follows from a passphrase, if it does.
    pub derivation: Option<Derivation>,
    /// Nothing, encrypted, which tells a wrong key from damage.
    check: Bytes,
}

impl ArchiveHeader {
    /// Reads it from a location. `NotFound` if there is no archive.
    pub async fn read(env: &Env, location: &str, variables: &[(String, String)]) -> Result<Self> {
        let store = open_store(env, location, variables, None)?;
        let header = if_found(read_intact(&*store, HEADER, |bytes| Self::decode(&bytes)).await)?;
        header.ok_or_else(|| Error::not_found(format!("there is no archive in {location}")))
    }

    pub(super) fn new(key: &ArchiveKey, derivation: Option<Derivation>) -> Self {
        Self { cluster: key.cluster, derivation, check: seal_secret(&key.seal, HEADER, b"") }
    }

    pub(super) fn encode(&self) -> Bytes {
        crate::file::wrap(&[MAGIC, &proto::encode_plain(self)].concat())
    }

    pub(super) fn decode(bytes: &Bytes) -> Result<Self> {
        let content = crate::file::unwrap(bytes.clone()).map_err(|_| damaged(HEADER))?;
        let unknown = || Error::invalid("the archive has a newer format: update this program");
        proto::decode_plain(content.strip_prefix(MAGIC).ok_or_else(unknown)?).map_err(|_| damaged(HEADER))
    }
}

/// The key of a cluster's archives.
#[derive(Clone, Debug)]
pub struct ArchiveKey {
    cluster: ClusterId,
    seal: SealKey,
}

impl ArchiveKey {
    /// Derives it from the unlock key.
    pub fn new(unlock: &UnlockKey, cluster: ClusterId) -> Self {
        let secret =
            blake3::derive_key("cloudsync 1 key of an archive", &[&unlock.0[..], &cluster.0].concat());
        Self { cluster, seal: SealKey { tenant: TenantId::FIRST, id: KeyId(0), secret } }
    }

    /// A location together with the variables that give access to it.
    pub fn place(&self, location: &str, variables: &[(String, String)]) -> ArchivePlace {
        let variables = seal_secret(&self.seal, &access_to(location), &proto::encode_plain(&variables));
        ArchivePlace { location: location.to_owned(), variables }
    }

    /// The variables of a place.
    pub fn variables(&self, place: &ArchivePlace) -> Result<Vec<(String, String)>> {
        proto::decode_plain(&open_secret(&self.seal, &access_to(&place.location), &place.variables)?)
    }

    /// Stands for a chunk id in names, so that the store cannot test for known content.
    pub(super) fn tag(&self, id: &ChunkId) -> u128 {
        let mut hasher = blake3::Hasher::new_derive_key("cloudsync 1 name of an archived chunk");
        let hash = hasher.update(&self.seal.secret).update(&id.0).finalize();
        u128::from_be_bytes(*hash.as_bytes().first_chunk().expect("16 of 32 bytes"))
    }
}

fn access_to(location: &str) -> String {
    format!("access to {location}")
}

/// The name of a chunk's object.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct ContentName {
    pub tag: u128,
    pub scope: Scope,
}

impl ContentName {
    /// Parses the last part of a name.
    pub fn parse(name: &str) -> Option<Self> {
        let (tag, scope) = name.split_once('-').filter(|(tag, _)| tag.len() == 32)?;
        Some(Self { tag: u128::from_str_radix(tag, 16).ok()?, scope: Scope(scope.parse().ok()?) })
    }

    /// The name without its scope.
    pub fn stem(tag: u128) -> String {
        format!("content/{:02x}/{tag:032x}", tag >> 120)
    }
}

impl std::fmt::Display for ContentName {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{}-{}", Self::stem(self.tag), self.scope.0)
    }
}

/// An open archive.
#[derive(Clone, Debug)]
pub struct Archive {
    pub(super) store: Arc<dyn ObjectStore>,
    pub(super) key: ArchiveKey,
}

impl Archive {
    /// Opens an existing archive. `Denied` for the wrong key, `Conflict` if it is another cluster's.
    pub async fn open(
        env: &Env,
        location: &str,
        variables: &[(String, String)],
        key: &ArchiveKey,
    ) -> Result<Self> {
        let header = ArchiveHeader::read(env, location, variables).await?;
        if header.cluster != key.cluster {
            let other = header.cluster;
            return Err(Error::conflict(format!(
                "{location} is the archive of cluster {other}: choose another location"
            )));
        }
        if open_secret(&key.seal, HEADER, &header.check).is_err() {
            return Err(Error::denied(format!(
                "this is not the unlock key of cluster {}, whose archive it is",
                key.cluster
            )));
        }
        Ok(Self { store: open_store(env, location, variables, Some(HEADER))?, key: key.clone() })
    }

    /// Like [`Archive::open`], but creates it if there is none.
    pub async fn create(
        env: &Env,
        (location, variables): (&str, &[(String, String)]),
        key: &ArchiveKey,
        derivation: Option<Derivation>,
    ) -> Result<Self> {
        let store = open_store(env, location, variables, None)?;
        if if_found(store.read(HEADER).await)?.is_none() {
            // Pruning deletes whatever it does not know in these.
            if let Some(name) = store
                .list("")
                .await?
                .folders
                .iter()
                .find(|name| ["base", "content", "log", "notes"].contains(&&name[..]))
            {
                return Err(Error::conflict(format!(
                    "{location} has a folder `{name}` but is no archive: choose an empty location"
                )));
            }
            store.check_fence().await?;
            match store.create(HEADER, ArchiveHeader::new(key, derivation).encode()).await {
                Err(e) if e.kind() != ErrorKind::Exists => return Err(e),
                _ => {}
            }
        }
        Self::open(env, location, variables, key).await
    }

    /// The names of the bases at a location, which takes no key.
    pub async fn base_names(
        env: &Env,
        location: &str,
        variables: &[(String, String)],
    ) -> Result<Vec<String>> {
        Ok(open_store(env, location, variables, None)?.list(&in_bases("")).await?.folders)
    }

    /// `Corrupt` if the object that identifies it is no longer intact.
    pub(super) async fn check_header(&self) -> Result<()> {
        let header = read_intact(&*self.store, HEADER, |bytes| ArchiveHeader::decode(&bytes)).await?;
        open_secret(&self.key.seal, HEADER, &header.check).map(drop).map_err(|_| damaged(HEADER))
    }

    pub(super) async fn seal(&self, name: &str, plain: Bytes) -> Result<Bytes> {
        let (key, name) = (self.key.seal.clone(), name.to_owned());
        blocking(move || Ok(seal_secret(&key, &name, &plain))).await
    }

    /// Reads and decrypts an object. `NotFound` and `Corrupt` name it.
    pub(super) async fn read(&self, name: &str) -> Result<Bytes> {
        let (key, purpose) = (self.key.seal.clone(), name.to_owned());
        read_intact(&*self.store, name, move |sealed| {
            open_secret(&key, &purpose, &sealed).map_err(|_| damaged(&purpose))
        })
        .await
    }

    /// The bases, each of which is a backup.
    pub(super) fn bases(&self) -> StoredBackups {
        StoredBackups(Arc::new(Bases(self.clone())))
    }

    /// The bases, for a restore that needs their chunk indexes.
    pub fn as_backups(&self) -> impl crate::location::BackupLocation + use<> {
        self.bases()
    }

    pub(super) fn name_of(&self, chunk: ChunkKey) -> ContentName {
        ContentName { tag: self.key.tag(&chunk.id), scope: chunk.scope }
    }

    pub(super) async fn has_chunk(&self, chunk: ChunkKey) -> Result<bool> {
        self.store.has(&self.name_of(chunk).to_string()).await
    }

    pub(super) async fn write_chunk(&self, chunk: ChunkKey, plain: Bytes) -> Result<()> {
        let (key, name) = (self.key.seal.clone(), self.name_of(chunk).to_string());
        let purpose = name.clone();
        let seal = move || {
            let stored = compress(&plain);
            let size = if stored.compressed { plain.len() as u32 } else { 0 };
            Ok(seal_secret(&key, &purpose, &[&size.to_le_bytes()[..], &stored.bytes].concat()))
        };
        self.store.write(&name, blocking(seal).await?).await
    }

    /// Reads a chunk's plaintext. `NotFound` and `Corrupt` name its object.
    pub async fn read_chunk(&self, chunk: ChunkKey) -> Result<Bytes> {
        let name = self.name_of(chunk).to_string();
        let object = self.read(&name).await?;
        match object.first_chunk().map(|size| u32::from_le_bytes(*size)).ok_or_else(|| damaged(&name))? {
            0 => Ok(object.slice(4..)),
            size => blocking(move || decompress(&object[4..], size as usize)).await,
        }
    }
}

/// Opens an object, or else an earlier version of it: Object Lock does not keep an intruder from adding one.
async fn read_intact<T: Send + 'static>(
    store: &dyn ObjectStore,
    name: &str,
    open: impl Fn(Bytes) -> Result<T> + Clone + Send + 'static,
) -> Result<T> {
    let (current, first) =
        (if_found(store.read(name).await).and_then(|found| found.ok_or_else(|| missing(name))), open.clone());
    match blocking(move || first(current?)).await {
        Err(e) if e.kind() == ErrorKind::Corrupt => {
            let earlier = store.read_earlier(name).await?;
            blocking(move || earlier.into_iter().find_map(|bytes| open(bytes).ok()).ok_or(e)).await
        }
        opened => opened,
    }
}

pub(super) fn missing(name: &str) -> Error {
    Error::not_found(format!("the archive's object {name} is missing"))
}

pub(super) fn damaged(name: &str) -> Error {
    Error::corrupt(format!("the archive's object {name} was altered, cut short or replaced"))
}

/// Whether an error is about the archive's contents rather than the way to it.
pub fn is_damage(error: &Error) -> bool {
    matches!(error.kind(), ErrorKind::NotFound | ErrorKind::Corrupt)
}

/// The folder of the bases, with encryption.
#[derive(Debug)]
struct Bases(Archive);

fn in_bases(name: &str) -> String {
    format!("base/{name}")
}

#[async_trait]
impl ObjectStore for Bases {
    async fn write(&self, name: &str, bytes: Bytes) -> Result<()> {
        self.0.store.write(&in_bases(name), self.0.seal(&in_bases(name), bytes).await?).await
    }

    async fn create(&self, name: &str, bytes: Bytes) -> Result<()> {
        self.0.store.create(&in_bases(name), self.0.seal(&in_bases(name), bytes).await?).await
    }

    async fn read(&self, name: &str) -> Result<Bytes> {
        self.0.read(&in_bases(name)).await
    }

    async fn has(&self, name: &str) -> Result<bool> {
        self.0.store.has(&in_bases(name)).await
    }

    /// The stored sizes are not those of the plaintext.
    async fn list(&self, folder: &str) -> Result<Folder> {
        let mut found = self.0.store.list(&in_bases(folder)).await?;
        found.objects.values_mut().for_each(|size| *size = None);
        Ok(found)
    }

    async fn delete(&self, name: &str) -> Result<()> {
        self.0.store.delete(&in_bases(name)).await
    }

    async fn delete_folder(&self, folder: &str) -> Result<()> {
        self.0.store.delete_folder(&in_bases(folder)).await
    }
}
