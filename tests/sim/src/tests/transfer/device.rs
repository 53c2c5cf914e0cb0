//! A device that transfers files, with a meter on its connections.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::Mutex;

use async_trait::async_trait;
use client::{Basis, Blocks, Endpoints, FileTransfers, Outline, Previous, StoredFile};
use env::disk::SimDisk;
use env::{Disk, Env, File, OpenMode};
use net::{Dial, Reply, Target, Transport};
use proto::Method;
use proto::namespace::{Expect, NewContent};
use types::limits::SIM_CONNECT_TIMEOUT;
use types::{Identity, InodeId, Result, VersionId};

use super::*;

/// Sees each request before it is sent. An error is returned in place of the response.
pub type Hook = Box<dyn Fn(Method) -> Result<()> + Send + Sync>;

pub struct Meter {
    dial: Arc<dyn Dial>,
    /// Number of requests, and of bytes in both directions.
    counts: Mutex<BTreeMap<Method, (usize, usize)>>,
    hook: Mutex<Hook>,
}

#[async_trait]
impl Dial for Meter {
    async fn call(&self, target: &Target, request: Request, timeout: Duration) -> Result<Reply> {
        let method = Method::from_number(request.method).unwrap();
        self.hook.lock().unwrap()(method)?;
        let sent = request.header.len() + request.body.len();
        let reply = self.dial.call(target, request, timeout).await;
        let mut counts = self.counts.lock().unwrap();
        let (count, size) = counts.entry(method).or_default();
        *count += 1;
        *size += sent + reply.as_ref().map_or(0, |reply| reply.header.len() + reply.body.len());
        reply
    }
}

/// What a meter has counted.
#[derive(Debug)]
pub struct Traffic(BTreeMap<Method, (usize, usize)>);

impl Traffic {
    pub fn size(&self) -> usize {
        self.0.values().map(|(_, size)| size).sum()
    }

    pub fn count(&self, method: Method) -> usize {
        self.0.get(&method).map_or(0, |(count, _)| *count)
    }
}

pub struct Device {
    pub cluster: Arc<Cluster>,
    pub home: Arc<Namespace>,
    pub transfers: FileTransfers,
    meter: Arc<Meter>,
}

/// A committed version.
#[derive(Clone)]
pub struct Saved {
    pub inode: InodeId,
    pub version: VersionId,
    pub stored: StoredFile,
}

impl Saved {
    pub fn previous(&self) -> Previous {
        Previous { inode: self.inode, version: self.version, outline: self.stored.outline.clone() }
    }
}

impl Device {
    pub async fn new(world: &World, address: SocketAddr) -> Self {
        let dial = world.network.dialer(address, Identity::Admin("admin".to_owned()));
        let meter =
            Arc::new(Meter { dial, counts: Mutex::default(), hook: Mutex::new(Box::new(|_| Ok(()))) });
        let addresses = world.ids().into_iter().map(|id| world.address(id)).collect();
        let (env, endpoints) =
            (Env::simulated(world.random.u64()), Endpoints { addresses, transport: Transport::Quic });
        let cluster = Cluster::connect(env, meter.clone(), endpoints, SIM_CONNECT_TIMEOUT).await.unwrap();
        let home = Namespace::open(cluster.clone(), &NamespaceName::parse("home").unwrap()).await.unwrap();
        let transfers = FileTransfers::new(cluster.clone(), Arc::new(Blocks::new(cluster.clone())));
        Self { cluster, home: Arc::new(home), transfers, meter }
    }

    /// The traffic since the last call.
    pub fn traffic(&self) -> Traffic {
        Traffic(std::mem::take(&mut self.meter.counts.lock().unwrap()))
    }

    pub fn before_each_request(&self, hook: impl Fn(Method) -> Result<()> + Send + Sync + 'static) {
        *self.meter.hook.lock().unwrap() = Box::new(hook);
    }

    pub async fn save(&self, path: &str, file: Arc<dyn File>, previous: Option<Previous>) -> Saved {
        let size = file.len().unwrap();
        let stored = self.transfers.store(&self.home, file, size, previous).await.unwrap();
        let content =
            NewContent::File { manifest: stored.manifest.clone(), receipts: stored.receipts.clone() };
        let (path, attributes) = (Path::parse(path).unwrap(), Default::default());
        let done =
            self.home.apply(Op::CommitVersion { path, expect: Expect::Any, content, attributes }, 0).await;
        let done = done.unwrap();
        Saved { inode: done.inode, version: done.version.unwrap(), stored }
    }

    pub async fn fetch(
        &self,
        saved: &Saved,
        basis: Option<Basis>,
        target: &Arc<dyn File>,
    ) -> Result<Outline> {
        self.transfers.fetch(&self.home, saved.inode, saved.version, basis, target.clone()).await
    }

    /// Downloads into a new file and checks its bytes and its outline.
    pub async fn check_fetch(&self, saved: &Saved, basis: Option<Basis>, want: &[u8]) {
        let target = file_of(b"");
        assert!(self.fetch(saved, basis, &target).await.unwrap() == saved.stored.outline);
        assert!(bytes_of(&target) == want, "the downloaded bytes differ");
    }
}

pub fn file_of(bytes: &[u8]) -> Arc<dyn File> {
    let file = SimDisk::new(0).open(LocalPath::new("/f"), OpenMode::Create).unwrap();
    file.write_at(&[bytes], 0).unwrap();
    file
}

pub fn bytes_of(file: &Arc<dyn File>) -> Vec<u8> {
    let mut bytes = vec![0; file.len().unwrap() as usize];
    file.read_exact_at(&mut bytes, 0).unwrap();
    bytes
}

pub fn noise(seed: u64, size: usize) -> Vec<u8> {
    let mut bytes = vec![0; size];
    blake3::Hasher::new().update(&seed.to_le_bytes()).finalize_xof().fill(&mut bytes);
    bytes
}
