//! An in-memory fake cluster that stores chunks and versions and makes the same checks as the real servers.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex};

use async_trait::async_trait;
use chunk::manifest::{Content, Manifest, content_root, node_id, parse_node};
use env::disk::SimDisk;
use env::time::{Duration, Instant};
use env::{Disk, Env, OpenMode};
use net::testing::Switchboard;
use net::{Caller, Reply, Request, Service, Transport};
use proto::Method;
use proto::block::{ChunkKind, ChunkRead, ChunkStored, GetChunk, PutChunk};
use proto::catalog::NamespaceFound;
use proto::cluster::MapFetched;
use proto::index::{IndexStats, Pin, Pinned};
use proto::map::{self, ClusterMap, Partition, PartitionKind};
use proto::namespace::{
    DirRef, Done, Entry, Expect, Found, Kind, ListDir, Listing, NamespaceStats, NewContent, Op, OpenVersion,
    Opened, PageToken, Stat, Version, WriteNamespace, Written,
};
use proto::quotas::QuotaLeft;
use proto::seal::{ClusterSecret, Receipt};
use proto::slots::SlotMap;
use types::{
    ChunkId, DiskId, Epoch, Error, GcEpoch, Generation, Identity, InodeId, Millis, Name, NamespaceId,
    NamespaceName, NodeId, PartitionId, Path, Possession, Profile, Result, Scope, Seq, VersionId,
};

use crate::{Blocks, Cluster, Endpoints, Namespace, Progress, Uploaded, Uploader, download_file};

const SECRET: ClusterSecret = ClusterSecret::first([7; 32]);
const NODE: NodeId = NodeId(1);
const NOW: Millis = Millis(1_800_000_000_000);

/// Pseudorandom bytes. A shorter output is a prefix of a longer one.
pub fn noise(size: usize) -> Vec<u8> {
    let mut bytes = vec![0; size];
    blake3::Hasher::new().update(b"flow test").finalize_xof().fill(&mut bytes);
    bytes
}

/// A client and its fake cluster.
pub struct FakeCluster {
    pub disk: Arc<SimDisk>,
    pub namespace: Arc<Namespace>,
    pub blocks: Arc<Blocks>,
    pub uploader: Uploader,
    pub progress: Arc<Progress>,
    server: Arc<FakeServer>,
}

impl FakeCluster {
    pub async fn start() -> Self {
        let disk = Arc::new(SimDisk::new(1));
        let env = Env { disk: disk.clone(), ..Env::simulated(1) };
        let server = Arc::new(FakeServer { state: Mutex::default(), disk: disk.clone() });
        let (network, address) = (Switchboard::new(), "10.0.0.1:1".parse().unwrap());
        network.attach(address, server.clone());
        let dial = network.dialer("10.0.0.2:1".parse().unwrap(), Identity::User("anna".to_owned()));
        let endpoints = Endpoints { addresses: vec![address], transport: Transport::Quic };
        let (map, _) = tokio::sync::watch::channel(Arc::new(one_node(address)));
        let cluster = Arc::new(Cluster::new(env, dial, endpoints, map, Duration::from_secs(20)));
        let home = NamespaceName::parse("home").unwrap();
        let namespace = Arc::new(Namespace::open(cluster.clone(), &home).await.unwrap());
        let blocks = Arc::new(Blocks::new(cluster.clone()));
        let progress = Arc::new(Progress::default());
        let uploader = Uploader::new(cluster, namespace.clone(), blocks.clone(), progress.clone());
        Self { disk, namespace, blocks, uploader, progress, server }
    }

    /// Replaces a local file.
    pub fn write(&self, path: &str, bytes: &[u8]) {
        let file = self.disk.open(std::path::Path::new(path), OpenMode::Create).unwrap();
        file.set_len(0).unwrap();
        file.write_at(&[bytes], 0).unwrap();
    }

    pub async fn put(&self, path: &str) -> Result<Uploaded> {
        let source = std::path::Path::new(super::SOURCE);
        self.uploader.upload_file(source, &Path::parse(path)?, &crate::FileState::Absent).await
    }

    pub async fn download(&self, path: &Path, target: &str) -> Result<u64> {
        let opened = self.namespace.open_version(path, None).await?;
        let target = std::path::Path::new(target);
        download_file(self.disk.clone(), self.blocks.clone(), opened, target, &self.progress).await
    }

    /// Number of chunks and nodes that the cluster received.
    pub fn sent(&self) -> usize {
        self.server.state.lock().unwrap().put_count
    }

    /// Number of chunks and nodes that were read.
    pub fn fetched(&self) -> usize {
        self.server.state.lock().unwrap().get_count
    }

    /// Numbers of entries listed and looked up individually.
    pub fn queried(&self) -> (usize, usize) {
        let state = self.server.state.lock().unwrap();
        (state.listed_count, state.question_count)
    }

    /// Renders the store: one line per entry with its attributes and, for short files, its content.
    pub fn show(&self) -> String {
        let state = self.server.state.lock().unwrap();
        let line = |(path, (entry, manifest)): (&Path, &(Entry, Manifest))| {
            let what = match (&entry.kind, &manifest.content) {
                (Kind::Dir, _) => "/".to_owned(),
                (Kind::Symlink, _) => format!(" -> {}", entry.target),
                (Kind::File, Content::Inline(bytes)) => format!(" {:?}", String::from_utf8_lossy(bytes)),
                (Kind::File, _) => format!(" of {} bytes", entry.size),
            };
            let (mode, modified) = (entry.attributes.mode.unwrap_or(0), entry.attributes.modified.0);
            format!("{mode:04o} {modified} {path}{what}\n")
        };
        state.files.iter().map(line).collect()
    }

    pub fn bytes_done(&self) -> u64 {
        self.progress.bytes_done.load(std::sync::atomic::Ordering::Relaxed)
    }

    /// Runs an action on the local disk at each of the next `count` chunk uploads.
    pub fn when_a_chunk_arrives(&self, count: usize, action: fn(&SimDisk)) {
        self.server.state.lock().unwrap().interrupt = Some((count, action));
    }

    /// All disks are lost, and the cluster knows it.
    pub fn lose_chunks(&self) {
        let mut state = self.server.state.lock().unwrap();
        state.lost_count = state.chunks.len() as u64;
        state.chunks.clear();
    }

    /// Sets the total quota in bytes.
    pub fn set_quota(&self, bytes: u64) {
        self.server.state.lock().unwrap().quota = Some(bytes);
    }

    /// Leaves chunk uploads unanswered for this long.
    pub fn stop_storing(&self, time: Duration) {
        self.server.state.lock().unwrap().silent_until = Some(env::time::now() + time);
    }

    /// Makes this content's chunks unavailable.
    pub fn hide(&self, content: &[u8]) {
        let chunks = chunk::split::SplitRule::for_size(0).split(content.to_vec().into());
        self.server.state.lock().unwrap().hidden.extend(chunks.map(|bytes| chunk::chunk_id(&bytes)));
    }

    /// Rejects uploads after this many chunks.
    pub fn refuse_chunks_after(&self, count: usize) {
        self.server.state.lock().unwrap().put_count_max = Some(count);
    }
}

/// One node with every role and one disk.
fn one_node(address: std::net::SocketAddr) -> ClusterMap {
    let node = map::NodeInfo {
        zone: String::new(),
        native: address,
        control: address,
        roles: vec![],
        up: true,
        confirmed: true,
        store: None,
    };
    let disk = map::DiskInfo { node: NODE, capacity: 1, ..map::DiskInfo::default() };
    let slots = vec![placement::PgSlot::serving(DiskId(1))];
    let kinds = [PartitionKind::Root, PartitionKind::Tree, PartitionKind::Index, PartitionKind::Index];
    let partition = |(id, kind)| Partition { id: PartitionId(id), kind, voters: vec![NODE] };
    let partitions = (0..).zip(kinds).map(partition).collect();
    ClusterMap {
        cluster: Default::default(),
        epoch: Epoch(1),
        gc_epoch: GcEpoch(1),
        profile: Profile { k: 1, m: 1 },
        pg_count: 1,
        nodes: BTreeMap::from([(NODE, node)]),
        disks: BTreeMap::from([(DiskId(1), disk)]),
        table: Some(placement::Table { pgs: vec![slots] }),
        relaxed_count: 0,
        regions: Default::default(),
        partitions,
        tree: SlotMap::shared_out(&[PartitionId(1)]),
        index: SlotMap::shared_out(&[PartitionId(2), PartitionId(3)]),
    }
}

/// The fake's server side.
struct FakeServer {
    state: Mutex<FakeState>,
    disk: Arc<SimDisk>,
}

/// An action and its remaining repeat count.
type Interrupt = (usize, fn(&SimDisk));

#[derive(Default)]
struct FakeState {
    chunks: BTreeMap<ChunkId, bytes::Bytes>,
    files: BTreeMap<Path, (Entry, Manifest)>,
    versions: u64,
    question_count: usize,
    listed_count: usize,
    put_count: usize,
    get_count: usize,
    put_count_max: Option<usize>,
    lost_count: u64,
    interrupt: Option<Interrupt>,
    quota: Option<u64>,
    silent_until: Option<Instant>,
    hidden: BTreeSet<ChunkId>,
}

#[async_trait]
impl Service for FakeServer {
    async fn call(&self, caller: &Caller, request: Request, _deadline: Instant) -> Result<Reply> {
        let mut state = self.state.lock().unwrap();
        let reader = caller.identity.to_string();
        let header = match Method::from_number(request.method).expect("a method") {
            // The map never changes.
            Method::FetchMap => proto::encode(&MapFetched { map: None }),
            Method::FindNamespace => proto::encode(&NamespaceFound { namespace: NamespaceId(1) }),
            Method::Pin => proto::encode(&state.pin(&proto::decode(&request.header)?)),
            Method::PutChunk => {
                let stored = state.put_chunk(&proto::decode(&request.header)?, request.body)?;
                state.interrupt(&self.disk);
                proto::encode(&stored)
            }
            Method::GetChunk => {
                let (read, body) = state.get_chunk(&reader, &proto::decode(&request.header)?)?;
                return Ok(Reply { header: proto::encode(&read), body });
            }
            Method::WriteNamespace => {
                let WriteNamespace { ops, .. } = proto::decode(&request.header)?;
                let results = ops.into_iter().map(|op| state.commit(op)).collect();
                proto::encode(&Written { seq: Seq(1), results })
            }
            Method::Stat => {
                let Stat { path, .. } = proto::decode(&request.header)?;
                state.question_count += 1;
                let (entry, _) = state.find(&path)?;
                proto::encode(&Found { seq: Seq(1), entry, contents: None })
            }
            Method::ListDir => proto::encode(&state.list(&proto::decode(&request.header)?)?),
            // Both partitions report the same counts; only whether they are zero matters.
            Method::FetchIndexStats => {
                proto::encode(&IndexStats { lost: state.lost_count, ..IndexStats::default() })
            }
            Method::FetchNamespace => {
                proto::encode(&NamespaceStats { scope: Scope::FIRST, ..NamespaceStats::default() })
            }
            Method::FetchQuota => {
                let used: u64 = state.files.values().map(|(entry, _)| entry.size).sum();
                let bytes = state.quota.map(|quota| quota.saturating_sub(used));
                proto::encode(&QuotaLeft { bytes })
            }
            Method::OpenVersion => {
                let OpenVersion { path, .. } = proto::decode(&request.header)?;
                proto::encode(&state.open_version(&reader, &path)?)
            }
            // Every caller can pin every chunk here, so it needs no other file.
            Method::OpenFile | Method::FindLookalikes => return Err(Error::denied("not in this cluster")),
            // Sent only if the upload takes long enough.
            Method::AnnounceChunks => proto::encode(&()),
            other => panic!("{other:?} is not part of a transfer"),
        };
        Ok(Reply { header, body: bytes::Bytes::new() })
    }
}

/// These tests ignore the size.
fn receipt(chunk: ChunkId) -> Receipt {
    SECRET.receipt(&chunk.within(Scope::FIRST), Generation(1), GcEpoch(1), 1)
}

impl FakeState {
    fn pin(&self, pin: &Pin) -> Pinned {
        let found = |(chunk, possession): &(ChunkId, Possession)| {
            let bytes = self.chunks.get(chunk)?;
            (chunk::possession(bytes) == *possession).then(|| receipt(*chunk))
        };
        Pinned { receipts: pin.chunks.iter().map(found).collect() }
    }

    fn put_chunk(&mut self, put: &PutChunk, body: bytes::Bytes) -> Result<ChunkStored> {
        if self.put_count_max.is_some_and(|max| self.put_count >= max) {
            return Err(Error::denied("no more chunks"));
        }
        if self.silent_until.is_some_and(|until| env::time::now() < until) {
            return Err(Error::unavailable("no answer in time"));
        }
        self.put_count += 1;
        let id = match put.kind {
            ChunkKind::Data => chunk::chunk_id(&body),
            ChunkKind::ManifestNode => node_id(&body),
        };
        let entries = match put.kind {
            ChunkKind::Data => Vec::new(),
            ChunkKind::ManifestNode => parse_node(&body)?.entries,
        };
        assert_eq!((id, entries.len()), (put.id, put.receipts.len()));
        entries
            .iter()
            .zip(&put.receipts)
            .try_for_each(|(e, r)| SECRET.check_receipt(&e.id.within(Scope::FIRST), r).map(drop))?;
        if self.chunks.insert(id, body).is_none() {
            self.lost_count = self.lost_count.saturating_sub(1);
        }
        Ok(ChunkStored { receipt: receipt(id) })
    }

    fn interrupt(&mut self, disk: &SimDisk) {
        if let Some((count, action)) = &mut self.interrupt
            && *count > 0
        {
            *count -= 1;
            action(disk);
        }
    }

    fn get_chunk(&mut self, reader: &str, get: &GetChunk) -> Result<(ChunkRead, bytes::Bytes)> {
        self.get_count += 1;
        SECRET.check_ticket(reader, &get.id.within(Scope::FIRST), &get.ticket, NOW)?;
        if self.hidden.contains(&get.id) {
            return Err(Error::unavailable("3 shards can be read, 4 are needed"));
        }
        let body = self.chunks.get(&get.id).ok_or_else(|| Error::not_found("no such chunk"))?;
        let entries = match get.kind {
            ChunkKind::Data => Vec::new(),
            ChunkKind::ManifestNode => parse_node(body)?.entries,
        };
        let tickets = entries
            .iter()
            .map(|entry| SECRET.ticket(reader, NamespaceId(1), &entry.id.within(Scope::FIRST), NOW))
            .collect();
        let (start, count) = get.range.unwrap_or((0, u32::MAX));
        let end = body.len().min(start.saturating_add(count) as usize);
        Ok((ChunkRead { tickets }, body.slice(start as usize..end)))
    }

    fn commit(&mut self, op: Op) -> Result<Done> {
        let (path, expect, content, attributes) = match op {
            Op::CommitVersion { path, expect, content, attributes } => (path, expect, content, attributes),
            other => return self.change(other),
        };
        let (kind, target, manifest, receipts) = match content {
            NewContent::File { manifest, receipts } => (Kind::File, String::new(), manifest, receipts),
            NewContent::Symlink { target } => {
                (Kind::Symlink, target, Manifest::inline(bytes::Bytes::new()), Vec::new())
            }
        };
        manifest.check()?;
        let listed = listed(&manifest);
        assert_eq!(listed.len(), receipts.len());
        listed
            .iter()
            .zip(&receipts)
            .try_for_each(|(chunk, r)| SECRET.check_receipt(&chunk.within(Scope::FIRST), r).map(drop))?;
        let newest = self.files.get(&path);
        let newest = newest.map_or(Expect::Absent, |(entry, _)| Expect::Version(entry.inode, entry.version));
        if expect != newest {
            return Err(Error::conflict("another version is there"));
        }
        self.versions += 1;
        let (inode, version) = (InodeId(1), VersionId(self.versions));
        let (size, content_root) = (manifest.size, content_root(&manifest));
        let entry = Entry::new(name_of(&path), inode, kind);
        let entry = Entry { size, version, content_root, target, attributes, ..entry };
        self.files.insert(path, (entry, manifest));
        Ok(Done { inode, version: Some(version), seq: Seq(self.versions), namespace: None })
    }

    /// Applies name and attribute changes sequentially, as a journal would.
    fn change(&mut self, op: Op) -> Result<Done> {
        let nothing = || Manifest::inline(bytes::Bytes::new());
        let path = match op {
            Op::Mkdir { path, attributes, .. } => {
                let entry = Entry { attributes, ..Entry::new(name_of(&path), InodeId(1), Kind::Dir) };
                self.files.entry(path.clone()).or_insert((entry, nothing()));
                path
            }
            Op::SetAttributes { path, attributes, .. } => {
                let found = self.files.get_mut(&path).ok_or_else(|| Error::not_found("nothing is there"))?;
                found.0.attributes = attributes;
                path
            }
            Op::Remove { path, recursive, .. } => {
                let below = self.files.keys().filter(|other| other.is_within(&path)).count();
                assert!(recursive || below <= 1, "{path} is not empty");
                self.files.retain(|other, _| !other.is_within(&path));
                path
            }
            Op::Rename { source, target, .. } => {
                let (entry, manifest) = self.files.remove(&source).expect("a file to rename");
                let entry = Entry { name: name_of(&target).to_owned(), ..entry };
                assert!(self.files.insert(target.clone(), (entry, manifest)).is_none(), "{target} is taken");
                target
            }
            other => panic!("{other:?}"),
        };
        let version = self.files.get(&path).map(|(entry, _)| entry.version);
        self.versions += 1;
        Ok(Done { inode: InodeId(1), version, seq: Seq(self.versions), namespace: None })
    }

    fn list(&mut self, question: &ListDir) -> Result<Listing> {
        let DirRef::Path(dir) = &question.dir else { panic!("{question:?}") };
        let is_in = |path: &Path| path.split_last().is_some_and(|(parent, _)| parent == *dir);
        let all: Vec<Entry> =
            self.files.iter().filter(|(path, _)| is_in(path)).map(|(_, (entry, _))| entry.clone()).collect();
        let is_left = |entry: &&Entry| {
            question.after.as_ref().is_none_or(|after| entry.name.as_str() > after.name.as_str())
        };
        let left: Vec<&Entry> = all.iter().filter(is_left).collect();
        let entries: Vec<Entry> = left.iter().take(question.limit as usize).copied().cloned().collect();
        self.listed_count += entries.len();
        let last = entries.last().filter(|_| entries.len() < left.len());
        let next = last.map(|last| PageToken { value: 0, name: Name::parse(&last.name).expect("a name") });
        Ok(Listing { seq: Seq(1), entries, count: all.len() as u64, next })
    }

    fn find(&self, path: &Path) -> Result<(Entry, Manifest)> {
        if path.is_root() {
            return Ok((Entry::new("", InodeId(0), Kind::Dir), Manifest::inline(bytes::Bytes::new())));
        }
        self.files.get(path).cloned().ok_or_else(|| Error::not_found(format!("{path} does not exist")))
    }

    fn open_version(&self, reader: &str, path: &Path) -> Result<Opened> {
        let (entry, manifest) = self.find(path)?;
        let version = Version {
            inode: entry.inode,
            id: entry.version,
            base: None,
            author: reader.to_owned(),
            committed: NOW,
            attributes: entry.attributes,
            size: entry.size,
            content_root: entry.content_root,
            target: String::new(),
        };
        let tickets = listed(&manifest)
            .iter()
            .map(|chunk| SECRET.ticket(reader, NamespaceId(1), &chunk.within(Scope::FIRST), NOW))
            .collect();
        Ok(Opened { seq: Seq(1), version, manifest, tickets })
    }
}

fn name_of(path: &Path) -> &str {
    path.names().last().map_or("", Name::as_str)
}

/// The chunks that a manifest lists directly.
fn listed(manifest: &Manifest) -> Vec<ChunkId> {
    match &manifest.content {
        Content::Inline(_) | Content::Sealed { .. } => Vec::new(),
        Content::Chunks(chunks) => chunks.iter().map(|chunk| chunk.id).collect(),
        Content::Tree { root, .. } => vec![*root],
    }
}
