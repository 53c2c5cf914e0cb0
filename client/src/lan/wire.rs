//! The protocol between LAN peers (docs/internals/formats/lan.md).
//!
//! The cluster gives the same edge ticket to every client that may read a chunk and presents the same
//! challenge. Two peers use that as a shared secret: both ask for it with a fresh nonce, and neither sends it
//! (I-ACL).

use std::fmt;
use std::io;
use std::net::SocketAddr;
use std::sync::Arc;

use bytes::Bytes;
use chunk::compress::Stored;
use chunk::sealed::{self, SealKey};
use env::task::blocking;
use futures::future::BoxFuture;
use proto::edge::{Challenge, EdgeKeyId, EdgeTicket};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use types::limits::SEALED_SIZE_MAX;
use types::{ChunkId, Error, KeyId, NamespaceId, Result, TenantId};

const MAGIC: [u8; 4] = *b"CSL1";
pub(super) const BEACON_SIZE: usize = 32;

/// Identifies a chunk without revealing its id.
pub(super) type ChunkTag = [u8; 32];
type Nonce = [u8; 16];

/// A chunk, and a way to have the cluster confirm that this user may still read it.
#[derive(Clone)]
pub(crate) struct ChunkAccess {
    pub id: ChunkId,
    pub namespace: NamespaceId,
    pub exchange: Arc<dyn Fn(Challenge) -> BoxFuture<'static, Result<EdgeTicket>> + Send + Sync>,
}

impl fmt::Debug for ChunkAccess {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "ChunkAccess({})", self.id)
    }
}

impl ChunkAccess {
    pub(super) fn tag(&self) -> ChunkTag {
        blake3::derive_key("cloudsync 1 lan tag", &[&self.id.0[..], &self.namespace.0.to_le_bytes()].concat())
    }

    /// The reader's proof and the payload key.
    pub(super) async fn secrets(&self, nonce: Nonce) -> Result<([u8; 32], SealKey)> {
        // Hashed, so that a peer cannot choose the key of a real edge.
        let salt = *blake3::derive_key("cloudsync 1 lan salt", &nonce).first_chunk().expect("16 of 32 bytes");
        let challenge = Challenge { key: EdgeKeyId { edge: "lan".to_owned(), salt }, nonce: None };
        let ticket =
            postcard::to_vec(&(self.exchange)(challenge).await?).expect("serializing to memory cannot fail");
        let secret = blake3::derive_key("cloudsync 1 lan key", &ticket);
        Ok((
            blake3::derive_key("cloudsync 1 lan proof", &ticket),
            SealKey { tenant: TenantId(0), id: KeyId(1), secret },
        ))
    }
}

/// Asks a peer for a chunk. `None` if it does not have it or is busy.
pub(super) async fn ask(peer: SocketAddr, access: &ChunkAccess) -> Result<Option<(TcpStream, Nonce)>> {
    let mut stream = TcpStream::connect(peer).await?;
    stream.set_nodelay(true)?;
    stream.write_all(&[&MAGIC[..], &access.tag()].concat()).await?;
    Ok(read_unless_closed(&mut stream).await?.map(|nonce| (stream, nonce)))
}

/// Accepts an offer and verifies the chunk (I-READ). `None` if either side lacks read access, or if the two
/// tickets fell into different time steps.
pub(super) async fn receive(
    (mut stream, nonce): (TcpStream, Nonce),
    access: &ChunkAccess,
) -> Result<Option<Bytes>> {
    let Ok((proof, key)) = access.secrets(nonce).await else { return Ok(None) };
    stream.write_all(&proof).await?;
    let Some(size) = read_unless_closed(&mut stream).await?.map(u32::from_le_bytes) else { return Ok(None) };
    if size as usize > SEALED_SIZE_MAX {
        return Err(Error::corrupt(format!("it announced {size} bytes, more than any chunk has")));
    }
    let (mut payload, id) = (vec![0; size as usize], access.id);
    stream.read_exact(&mut payload).await?;
    blocking(move || match sealed::open(&key, &id, &payload)? {
        bytes if chunk::chunk_id(&bytes) == id => Ok(Some(bytes)),
        _ => Err(Error::corrupt(format!("it sent wrong bytes for chunk {id}"))),
    })
    .await
}

pub(super) async fn read_tag(stream: &mut TcpStream) -> Result<ChunkTag> {
    stream.set_nodelay(true)?;
    let mut request = [0; MAGIC.len() + size_of::<ChunkTag>()];
    stream.read_exact(&mut request).await?;
    let tag = request.strip_prefix(&MAGIC).and_then(|tag| tag.try_into().ok());
    tag.ok_or_else(|| Error::invalid("not a LAN peer request"))
}

/// Offers a chunk, and sends it if the reader proves read access. `load` may block.
pub(super) async fn send(
    mut stream: TcpStream,
    access: &ChunkAccess,
    nonce: Nonce,
    load: impl FnOnce() -> Result<Bytes> + Send + 'static,
) -> Result<()> {
    stream.write_all(&nonce).await?;
    // A reader accepts only one of its offers, so contact the cluster only after it has accepted this one.
    let Some(received_proof) = read_unless_closed(&mut stream).await? else { return Ok(()) };
    let ((proof, key), id) = (access.secrets(nonce).await?, access.id);
    // Hashes compare in constant time.
    if blake3::Hash::from_bytes(proof) != blake3::Hash::from_bytes(received_proof) {
        return Err(Error::denied("the reader has no access to the chunk"));
    }
    let payload =
        blocking(move || Ok(sealed::seal(&key, &id, &Stored { bytes: load()?, compressed: false }))).await?;
    stream.write_all(&(payload.len() as u32).to_le_bytes()).await?;
    Ok(stream.write_all(&payload).await?)
}

/// Indistinguishable from random bytes without knowledge of the cluster.
pub(super) fn beacon(authority: &str, salt: [u8; 16]) -> [u8; BEACON_SIZE] {
    let mut beacon =
        blake3::derive_key("cloudsync 1 lan beacon", &[&salt, authority.trim().as_bytes()].concat());
    beacon[..salt.len()].copy_from_slice(&salt);
    beacon
}

pub(super) fn is_beacon(authority: &str, bytes: &[u8]) -> bool {
    bytes.first_chunk().is_some_and(|salt| beacon(authority, *salt) == bytes)
}

async fn read_unless_closed<const N: usize>(stream: &mut TcpStream) -> io::Result<Option<[u8; N]>> {
    let mut bytes = [0; N];
    match stream.read_exact(&mut bytes).await {
        Err(e) if matches!(e.kind(), io::ErrorKind::UnexpectedEof | io::ErrorKind::ConnectionReset) => {
            Ok(None)
        }
        read => read.map(|_| Some(bytes)),
    }
}
