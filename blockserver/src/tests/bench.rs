//! Eight blockservers in one process, with a fake for the rest of the cluster.

use super::*;

/// Shared state: isolated nodes, registered chunks and completed slots.
#[derive(Default)]
pub struct FakeClusterState {
    pub keys: Mutex<Keys>,
    pub key_fetches: AtomicUsize,
    pub servers: Mutex<BTreeMap<NodeId, Arc<Blockserver>>>,
    pub offline: Mutex<BTreeSet<NodeId>>,
    pub index: Mutex<BTreeMap<ChunkKey, KnownChunk>>,
    /// The GC epoch at which the index has stopped, if it has.
    pub index_epoch: Mutex<Option<GcEpoch>>,
    /// The map that the index uses to determine home disks.
    pub map: Mutex<Option<watch::Receiver<Arc<ClusterMap>>>>,
    pub complete: Mutex<Vec<FilledSlot>>,
    /// Number of requests for the displaced shards.
    pub flagged_listings: AtomicUsize,
    /// The bytes that senders may still upload; `None` without a quota.
    pub room: Mutex<Option<u64>>,
    /// For whom each chunk was counted.
    pub counted: Mutex<Vec<proto::quotas::QuotaHolder>>,
    /// A hook that tampers with responses.
    pub tamper: Mutex<Option<Tamper>>,
}

pub type Tamper = Arc<dyn Fn(&Request, Reply) -> Reply + Send + Sync>;

struct FakeLinks(Arc<FakeClusterState>);

#[async_trait]
impl ClusterLinks for FakeLinks {
    async fn call_node(&self, node: NodeId, request: Request, _timeout: Duration) -> Result<Reply> {
        if self.0.offline.lock().unwrap().contains(&node) {
            return Err(Error::unavailable("away"));
        }
        let server = self.0.servers.lock().unwrap()[&node].clone();
        let caller = caller(Identity::Node(NodeId(1)));
        let reply = server.call(&caller, request.clone(), env::time::now()).await?;
        let tamper = self.0.tamper.lock().unwrap().clone();
        Ok(tamper.map_or_else(|| reply.clone(), |tamper| tamper(&request, reply.clone())))
    }

    async fn register(&self, chunk: Registration) -> Result<Option<Receipt>> {
        let Registration { stored, parts, .. } = chunk;
        let map = self.0.map.lock().unwrap().as_ref().unwrap().borrow().clone();
        let slots = map.slots(map.pg(&stored.chunk.id)).unwrap();
        let mut known = KnownChunk { stored, state: ChunkState::Live, exceptions: Vec::new() };
        for slot in 0..known.part_count(map.profile) {
            let disk = parts.iter().find(|(part, _)| *part == slot).map(|(_, disk)| *disk);
            if disk != Some(slots[usize::from(slot)].disk) {
                known.exceptions.push(Exception { slot, disk });
            }
        }
        self.0.index.lock().unwrap().insert(stored.chunk, known);
        Ok(Some(SECRET.receipt(&stored.chunk, stored.generation, GcEpoch(2), stored.sizes.content)))
    }

    async fn pin_arrived(&self, (chunk, shown, _): proto::index::SentChunk) -> Result<Option<Receipt>> {
        let known = self.0.index.lock().unwrap().get(&chunk).cloned();
        let is_pinned = |known: &KnownChunk| {
            known.state != ChunkState::Lost
                && known.stored.kind == ChunkKind::Data
                && known.stored.possession == shown
        };
        let stored = known.filter(is_pinned).map(|known| known.stored);
        Ok(stored.map(|stored| SECRET.receipt(&chunk, stored.generation, GcEpoch(2), stored.sizes.content)))
    }

    async fn count_chunk(&self, question: &proto::quotas::CountChunk) -> Result<Option<u64>> {
        if question.holder == proto::quotas::QuotaHolder::Folder(types::NamespaceId(0)) {
            return Err(Error::not_found("no such namespace"));
        }
        self.0.counted.lock().unwrap().push(question.holder.clone());
        let mut room = self.0.room.lock().unwrap();
        if let Some(left) = room.as_mut() {
            *left = left.checked_sub(question.chunk.size.into()).ok_or_else(|| Error::conflict("no room"))?;
        }
        Ok(*room)
    }

    async fn recode(&self, from: types::Generation, to: Registration) -> Result<bool> {
        let known = self.0.index.lock().unwrap().get(&to.stored.chunk).map(|known| known.stored.generation);
        Ok(known == Some(from) && self.register(to).await?.is_some())
    }

    async fn pin(
        &self,
        scope: Scope,
        chunks: Vec<(ChunkId, types::Possession)>,
        _copies: proto::replication::Copies,
    ) -> Result<BTreeMap<ChunkId, Receipt>> {
        let index = self.0.index.lock().unwrap();
        let pin = |(id, shown): (ChunkId, types::Possession)| {
            let stored = index.get(&id.within(scope))?.stored;
            let receipt = SECRET.receipt(&stored.chunk, stored.generation, GcEpoch(2), stored.sizes.content);
            (stored.possession == shown).then_some((id, receipt))
        };
        Ok(chunks.into_iter().filter_map(pin).collect())
    }

    async fn look_up_all(&self, chunks: Vec<ChunkKey>) -> Result<Vec<Option<KnownChunk>>> {
        let index = self.0.index.lock().unwrap();
        Ok(chunks.iter().map(|chunk| index.get(chunk).cloned()).collect())
    }

    async fn index_epoch(&self, newest: GcEpoch) -> Result<GcEpoch> {
        Ok(self.0.index_epoch.lock().unwrap().unwrap_or(newest))
    }

    async fn list_chunks(
        &self,
        (first, last): (ChunkId, ChunkId),
        after: Option<ChunkKey>,
        flagged: bool,
        _fence: Epoch,
    ) -> Result<ChunkList> {
        let index = self.0.index.lock().unwrap();
        self.0.flagged_listings.fetch_add(flagged.into(), Ordering::Relaxed);
        let is_flagged = |known: &KnownChunk| known.state == ChunkState::Lost || !known.exceptions.is_empty();
        let wanted = index.iter().filter(|(chunk, known)| {
            Some(**chunk) > after && (first..=last).contains(&chunk.id) && (!flagged || is_flagged(known))
        });
        // Small pages, so that there are several.
        let mut chunks: Vec<KnownChunk> = wanted.map(|(_, known)| known.clone()).take(3).collect();
        let more = chunks.len() == 3;
        chunks.truncate(2);
        Ok(ChunkList { chunks, more })
    }

    async fn amend(&self, amendment: Amendment) -> Result<bool> {
        let mut index = self.0.index.lock().unwrap();
        let Some(known) = index.get_mut(&amendment.chunk) else { return Ok(false) };
        Ok(match amendment.event {
            ChunkEvent::Moved { slot, was, now: Holder::Home } if known.holder(slot) == was => {
                known.exceptions.retain(|exception| exception.slot != slot);
                true
            }
            ChunkEvent::Moved { slot, was: Holder::Home, now: Holder::Missing }
                if known.holder(slot) == Holder::Home =>
            {
                known.exceptions.push(Exception { slot, disk: None });
                true
            }
            ChunkEvent::Moved { .. } => false,
            ChunkEvent::Lost => std::mem::replace(&mut known.state, ChunkState::Lost) != ChunkState::Lost,
            ChunkEvent::Found => std::mem::replace(&mut known.state, ChunkState::Live) == ChunkState::Lost,
        })
    }

    async fn fetch_keys(&self) -> Result<Keys> {
        self.0.key_fetches.fetch_add(1, Ordering::Relaxed);
        Ok(self.0.keys.lock().unwrap().clone())
    }

    async fn finish_sync(&self, slots: Vec<FilledSlot>) -> Result<()> {
        self.0.complete.lock().unwrap().extend(slots);
        Ok(())
    }

    async fn refresh_map(&self) {}
}

pub struct Bench {
    pub fake: Arc<FakeClusterState>,
    pub map: watch::Sender<Arc<ClusterMap>>,
    pub env: Env,
    /// The disk behind `env`.
    pub disk: Arc<SimDisk>,
}

impl Bench {
    /// Eight nodes with a disk each; the only placement group is on the first six.
    pub fn new() -> Self {
        let disk = Arc::new(SimDisk::new(1));
        let env = Env { disk: disk.clone(), ..Env::simulated(1) };
        let fake = Arc::new(FakeClusterState::default());
        *fake.keys.lock().unwrap() = Keys { version: 1, keys: vec![key(2)], destroyed: vec![] };
        let (map, _) = watch::channel(Arc::new(first_map()));
        *fake.map.lock().unwrap() = Some(map.subscribe());
        for node in 1..=8u32 {
            let id = NodeId(u64::from(node));
            let root = format!("/disk{node}");
            env.disk.create_dir_all(std::path::Path::new(&root)).unwrap();
            let config = DiskConfig::new(root, ClusterId([1; 16]), id, None);
            let disk = DiskStore::open(&env, config, |_| Ok(Arc::new(MemKv::new(0)))).unwrap();
            let disks = Arc::new(Disks::from_iter([(DiskId(node), disk)]));
            let config = Config { node: id, secret: SECRET, disks, download_rate: None };
            let links = Arc::new(FakeLinks(fake.clone()));
            let server = Blockserver::start(env.clone(), config, map.subscribe(), links).unwrap();
            crate::heal::run_repair(&server);
            fake.servers.lock().unwrap().insert(id, server);
        }
        Self { fake, map, env, disk }
    }

    pub fn server(&self, node: u64) -> Arc<Blockserver> {
        self.fake.servers.lock().unwrap()[&NodeId(node)].clone()
    }

    pub fn offline(&self, nodes: &[u64]) {
        *self.fake.offline.lock().unwrap() = nodes.iter().map(|n| NodeId(*n)).collect();
    }

    pub async fn put(&self, node: u64, bytes: &Bytes) -> Result<Receipt> {
        let request = PutChunk {
            scope: SCOPE,
            id: chunk::chunk_id(bytes),
            kind: ChunkKind::Data,
            receipts: vec![],
            namespace: None,
        };
        let stored = self
            .server(node)
            .put_chunk(&caller(alice()), request, bytes.clone(), proto::replication::Copies::Two)
            .await?;
        SECRET.check_receipt(&chunk::chunk_id(bytes).within(SCOPE), &stored.receipt)?;
        Ok(stored.receipt)
    }

    pub async fn get(&self, node: u64, id: ChunkId) -> Result<Bytes> {
        let ticket = SECRET.ticket(ALICE, HOME, &id.within(SCOPE), self.env.clock.wall());
        let request = GetChunk { id, ticket, kind: ChunkKind::Data, range: None };
        Ok(self.server(node).get_chunk(&caller(alice()), request).await?.1)
    }

    /// Sets the keys that nodes get when they next fetch them.
    pub fn set_keys(&self, version: u64, keys: Vec<SealKey>, destroyed: Vec<(KeyId, TenantId)>) {
        *self.fake.keys.lock().unwrap() = Keys { version, keys, destroyed };
    }

    /// Tampers with all further responses to requests of type `Q`.
    pub fn tamper<Q: Call>(&self, change: impl Fn(&Q, &mut Q::Answer) + Send + Sync + 'static) {
        let tamper = move |request: &Request, reply: Reply| {
            if request.method != Q::METHOD as u16 {
                return reply;
            }
            let mut answer = reply.answer::<Q>().unwrap();
            change(&proto::decode(&request.header).unwrap(), &mut answer);
            Reply { header: proto::encode(&answer), body: reply.body }
        };
        *self.fake.tamper.lock().unwrap() = Some(Arc::new(tamper));
    }

    pub fn change_map(&self, change: impl Fn(&mut ClusterMap)) {
        self.map.send_modify(|map| {
            let mut new = ClusterMap::clone(map);
            new.epoch = new.epoch.next();
            change(&mut new);
            *map = Arc::new(new);
        });
    }

    /// Waits until `done`, for at most a simulated minute.
    pub async fn until(&self, done: impl AsyncFn() -> bool) {
        for _ in 0..3000 {
            if done().await {
                return;
            }
            env::time::sleep(Duration::from_millis(20)).await;
        }
        panic!("timed out waiting for the condition");
    }

    /// Overwrites everything a node has written.
    pub fn damage(&self, node: u64) {
        let segments = PathBuf::from(format!("/disk{node}/seg"));
        for name in self.env.disk.read_dir(&segments).unwrap() {
            let file = self.env.disk.open(&segments.join(name), OpenMode::ReadWrite).unwrap();
            let size = usize::try_from(file.len().unwrap()).unwrap();
            file.write_at(&[&vec![0; size - 4096]], 4096).unwrap();
        }
    }

    /// Inverts every bit of a node's records. A second call restores them.
    pub fn invert(&self, node: u64) {
        let segments = PathBuf::from(format!("/disk{node}/seg"));
        for name in self.env.disk.read_dir(&segments).unwrap() {
            let path = segments.join(name);
            let inverted =
                Vec::from_iter(self.env.disk.read(&path).unwrap()[4096..].iter().map(|byte| !byte));
            self.env.disk.open(&path, OpenMode::ReadWrite).unwrap().write_at(&[&inverted], 4096).unwrap();
        }
    }

    /// Shards that a node knows it has lost.
    pub fn lost(&self, node: u64) -> u64 {
        self.server(node).disks.open().values().map(|disk| disk.stats().unwrap().lost).sum()
    }

    /// Makes a node read its shard of every chunk, so that it detects damage.
    pub async fn read_shards(&self, node: u64, chunks: &[Bytes]) {
        for disk in self.server(node).disks.open().values() {
            for bytes in chunks {
                let _ = disk.get_shard(chunk::chunk_id(bytes).within(SCOPE), None, None, None).await;
            }
        }
    }

    /// All displaced shards, as slot and holder.
    pub fn exceptions(&self) -> Vec<Exception> {
        self.fake.index.lock().unwrap().values().flat_map(|known| known.exceptions.clone()).collect()
    }

    pub fn state_of(&self, bytes: &Bytes) -> ChunkState {
        self.fake.index.lock().unwrap()[&chunk::chunk_id(bytes).within(SCOPE)].state
    }

    /// Assigns a slot to a disk that has none of its shards.
    pub fn move_slot(&self, task: Task, previous: Option<u32>) {
        let Task { slot, disk, since, .. } = task;
        let previous = previous.map(DiskId);
        let new = PgSlot { disk, state: SlotState::Syncing, previous, returns: false, since };
        self.change_slot(slot.into(), new);
    }

    pub fn is_complete(&self, task: Task) -> bool {
        let Task { pg, slot, disk, since } = task;
        self.fake.complete.lock().unwrap().contains(&FilledSlot { pg, slot, disk, since })
    }

    pub fn change_slot(&self, slot: usize, change: PgSlot) {
        self.change_map(|map| map.table.as_mut().unwrap().pgs[0][slot] = change);
    }
}

pub fn key(id: u32) -> SealKey {
    SealKey { tenant: TenantId::FIRST, id: KeyId(id), secret: [id as u8; 32] }
}

pub fn first_map() -> ClusterMap {
    let address = "127.0.0.1:1".parse().unwrap();
    let node = NodeInfo {
        zone: "z".into(),
        native: address,
        control: address,
        roles: vec![Role::Block],
        up: true,
        confirmed: true,
        store: None,
    };
    let disk = |id: u32| DiskInfo {
        node: NodeId(u64::from(id)),
        uuid: DiskUuid([0; 16]),
        capacity: 1,
        state: DiskState::Healthy,
        is_out: false,
    };
    let slots = (1..=6).map(|id| PgSlot::serving(DiskId(id))).collect();
    ClusterMap {
        cluster: ClusterId([1; 16]),
        epoch: Epoch(1),
        gc_epoch: GcEpoch(2),
        profile: Profile { k: 4, m: 2 },
        pg_count: 1,
        nodes: (1..=8).map(|id| (NodeId(id), node.clone())).collect(),
        disks: (1..=8).map(|id| (DiskId(id), disk(id))).collect(),
        table: Some(placement::Table { pgs: vec![slots] }),
        relaxed_count: 0,
        regions: Default::default(),
        partitions: vec![Partition {
            id: PartitionId(0),
            kind: PartitionKind::Root,
            voters: vec![NodeId(1)],
        }],
        tree: SlotMap::default(),
        index: SlotMap::shared_out(&[PartitionId(1)]),
    }
}

pub fn alice() -> Identity {
    Identity::User("alice".into())
}

pub fn caller(identity: Identity) -> Caller {
    Caller {
        identity,
        pass: None,
        acts_for: None,
        address: "127.0.0.1:1".parse().unwrap(),
        transport: Transport::Tcp,
        is_in_process: false,
    }
}

/// Bytes that do not compress.
pub fn noise(seed: u64, size: usize) -> Bytes {
    let mut bytes = vec![0; size];
    env::Random::seeded(seed).fill(&mut bytes);
    bytes.into()
}

/// A replica, a stripe, a compressed stripe, and chunks whose size is not a round number.
pub fn samples() -> Vec<Bytes> {
    let text: Vec<u8> = (0..900_000u32).flat_map(|n| format!("{} ", n % 1000).into_bytes()).collect();
    vec![
        noise(1, 1),
        noise(2, 5_000),
        noise(3, 300_001),
        noise(4, 1 << 20),
        Bytes::from(text).slice(0..2_000_003),
    ]
}
