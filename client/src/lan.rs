//! Fetches chunks from other computers on the local network, and serves the ones that this computer has downloaded
//! (docs/guide/lan.md).
//!
//! Owns: the sockets and the order of sources. `wire` is the protocol, `roster` knows the peers, and `cache`
//! holds the chunks on offer.
//! Knows nothing of: files, manifests, cluster connections.

mod cache;
mod roster;
#[cfg(test)]
mod tests;
mod wire;

use std::net::{Ipv4Addr, SocketAddr};
use std::path::PathBuf;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard};

use bytes::Bytes;
use env::Env;
use env::task::{JoinSet, blocking};
use env::time::{now, sleep, timeout, timeout_at};
use futures::stream::{FuturesUnordered, StreamExt};
use tokio::net::{TcpListener, TcpStream, UdpSocket};
use types::{Error, Result};

use self::cache::ChunkCache;
use crate::limits::{
    LAN_BEACON_PERIOD, LAN_OFFER_TIMEOUT, LAN_PEER_COUNT_MAX, LAN_SERVE_COUNT_MAX, LAN_TRANSFER_TIMEOUT,
};
use roster::PeerRoster;
pub(crate) use wire::ChunkAccess;

/// LAN peer configuration.
#[derive(Clone, Debug)]
pub struct LanConfig {
    /// The TCP address to serve on. Beacons use the same port over UDP.
    pub listen: SocketAddr,
    /// The peers to ask. If there are none, they are discovered by broadcast.
    pub peers: Vec<SocketAddr>,
    /// The cluster's certificate authority, by which its devices recognise each other's beacons.
    pub authority: String,
    /// A directory for the chunks on offer. It is emptied at the start.
    pub dir: PathBuf,
}

/// This computer's LAN peer service; see [`crate::Blocks::with_lan`]. Stops serving when dropped.
#[derive(Debug)]
pub struct LanPeers {
    shared: Arc<LanState>,
    address: SocketAddr,
    _tasks: JoinSet<()>,
}

#[derive(Debug)]
struct LanState {
    env: Env,
    cache: ChunkCache,
    roster: Mutex<PeerRoster>,
    received: AtomicU64,
}

impl LanPeers {
    /// Starts serving and, if no peers are configured, sending beacons.
    pub async fn start(env: &Env, config: LanConfig) -> Result<Self> {
        if config.peers.len() > LAN_PEER_COUNT_MAX {
            return Err(Error::invalid(format!("name at most {LAN_PEER_COUNT_MAX} LAN peers")));
        }
        let unusable = |e| Error::from(e).context(format!("listening for LAN peers on {}", config.listen));
        let listener = TcpListener::bind(config.listen).await.map_err(unusable)?;
        let (address, disk) = (listener.local_addr()?, env.disk.clone());
        let cache = blocking(move || Ok(ChunkCache::open(disk, config.dir)?)).await?;
        let roster = Mutex::new(PeerRoster::new(&config.peers));
        let shared = Arc::new(LanState { env: env.clone(), cache, roster, received: AtomicU64::new(0) });
        let mut tasks = JoinSet::new();
        tasks.spawn(shared.clone().serve(listener));
        if config.peers.is_empty() {
            // A socket with a specific address receives no broadcasts.
            let socket = UdpSocket::bind((Ipv4Addr::UNSPECIFIED, address.port())).await.map_err(unusable)?;
            socket.set_broadcast(true)?;
            tasks.spawn(shared.clone().discover(socket, address.port(), config.authority));
        }
        Ok(Self { shared, address, _tasks: tasks })
    }

    /// The address that it serves on.
    pub fn address(&self) -> SocketAddr {
        self.address
    }

    /// Number of content bytes received from peers.
    pub fn received_bytes(&self) -> u64 {
        self.shared.received.load(Ordering::Relaxed)
    }

    /// Reads a chunk from a peer or else from `otherwise`, and then offers it to others.
    pub(crate) async fn read(
        &self,
        access: ChunkAccess,
        otherwise: impl Future<Output = Result<Bytes>>,
    ) -> Result<Bytes> {
        let bytes = match self.shared.fetch(&access).await {
            Some(bytes) => bytes,
            None => otherwise.await?,
        };
        let shared = self.shared.clone();
        blocking(move || {
            shared.cache.put(access, &bytes);
            Ok(bytes)
        })
        .await
    }
}

impl LanState {
    /// Asks all peers at once, and takes the chunk from the first that has it.
    async fn fetch(&self, access: &ChunkAccess) -> Option<Bytes> {
        let peers = self.roster().usable(now());
        let ask = |peer| async move { (peer, within(LAN_OFFER_TIMEOUT, wire::ask(peer, access)).await) };
        let mut answers = FuturesUnordered::from_iter(peers.into_iter().map(ask));
        let (peer, offer) = loop {
            match answers.next().await? {
                (peer, Ok(Some(offer))) => break (peer, offer),
                (_, Ok(None)) => {}
                (peer, Err(error)) => self.bypass(peer, &error),
            }
        };
        drop(answers);
        let received = within(LAN_TRANSFER_TIMEOUT, wire::receive(offer, access)).await;
        let bytes = received.inspect_err(|error| self.bypass(peer, error)).ok()??;
        self.received.fetch_add(bytes.len() as u64, Ordering::Relaxed);
        Some(bytes)
    }

    fn bypass(&self, peer: SocketAddr, why: &Error) {
        if self.roster().fail(peer, now()) {
            tracing::info!(%peer, "skipping a LAN peer for a while: {why}");
        }
    }

    async fn serve(self: Arc<Self>, listener: TcpListener) {
        let mut calls = JoinSet::new();
        loop {
            let Ok((stream, _)) = listener.accept().await else {
                // Out of descriptors, most likely.
                sleep(LAN_OFFER_TIMEOUT).await;
                continue;
            };
            while calls.try_join_next().is_some() {}
            // To the reader, a closed connection is a miss.
            if calls.len() < LAN_SERVE_COUNT_MAX {
                let state = self.clone();
                calls.spawn(async move { drop(within(LAN_TRANSFER_TIMEOUT, state.answer(stream)).await) });
            }
        }
    }

    async fn answer(self: Arc<Self>, mut stream: TcpStream) -> Result<()> {
        let tag = within(LAN_OFFER_TIMEOUT, wire::read_tag(&mut stream)).await?;
        let Some(access) = self.cache.find(tag) else { return Ok(()) };
        let nonce = self.env.random.bytes();
        let load = move || self.cache.read(tag);
        wire::send(stream, &access, nonce, load).await
    }

    async fn discover(self: Arc<Self>, socket: UdpSocket, port: u16, authority: String) {
        let own = wire::beacon(&authority, self.env.random.bytes());
        let mut buffer = [0; wire::BEACON_SIZE + 1];
        loop {
            // Without a network, the next beacon tries again.
            let _ = socket.send_to(&own, (Ipv4Addr::BROADCAST, port)).await;
            let next = now() + LAN_BEACON_PERIOD;
            while let Ok(received) = timeout_at(next, socket.recv_from(&mut buffer)).await {
                let Ok((size, peer)) = received else { continue };
                let is_peer = buffer[..size] != own && wire::is_beacon(&authority, &buffer[..size]);
                if is_peer && self.roster().record_beacon(peer, now()) {
                    tracing::info!(%peer, "found a LAN peer");
                    // A newcomer need not wait for the next broadcast.
                    let _ = socket.send_to(&own, peer).await;
                }
            }
        }
    }

    fn roster(&self) -> MutexGuard<'_, PeerRoster> {
        self.roster.lock().expect("lock poisoned")
    }
}

async fn within<T>(time: std::time::Duration, work: impl Future<Output = Result<T>>) -> Result<T> {
    timeout(time, work).await.map_err(|_| Error::unavailable("it did not answer in time"))?
}
