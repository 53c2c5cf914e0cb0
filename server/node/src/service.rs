//! Routes each request to the service that handles it.

use std::net::IpAddr;
use std::sync::{Arc, Mutex, OnceLock};
use std::time::Duration;

use access::{Action, authorize};
use async_trait::async_trait;
use blockserver::Blockserver;
use env::mutant::Mutant;
use follow::DeviceWaits;
use futures::FutureExt;
use metaserver::{EncodedMap, MetaService};
use net::{Caller, Guest, Reply, Request, RevocationCache, Routes, Service};
use proto::Method;
use proto::cluster::FetchMap;
use proto::disks::{AdoptDisk, DiskAdopted};
use proto::map::{ClusterMap, Role};
use proto::seal::ClusterSecret;
use proto::session_token::{AskFor, Represented, SIGN_IN_AGAIN};
use proto::waiting::{FoldersWatched, WatchFolders};
use search::SearchService;
use tokio::sync::watch;
use types::limits::REVOCATION_CHUNK_GRACE;
use types::{Error, ErrorCode, Identity, Result};

use crate::disks::DiskKeeper;

/// Status of a metadata store on a full disk: it still votes but stores nothing new.
const SHORT_OF_SPACE: &str =
    "is short of space: free some on the disk of its data directory, or make another node meta";

/// A node's services. One that is still starting responds with `Unavailable`.
#[derive(Debug)]
pub struct NodeService {
    routes: Routes<NodeService>,
    map: watch::Sender<Arc<ClusterMap>>,
    encoded_map: EncodedMap,
    /// The secret that authenticates session tokens.
    secret: ClusterSecret,
    /// The node's revocation cache.
    pub revocation_cache: RevocationCache,
    edges: Arc<edge::EdgeOrigin>,
    /// The public address of the web app; empty if none is configured.
    web_address: String,
    /// The metaserver while its store is open, if the node has that role.
    meta: Mutex<Option<Arc<MetaService>>>,
    /// Description of any problem with the metadata store, or empty.
    store_problem: Mutex<String>,
    /// The disk manager, if the node stores data.
    pub disks: OnceLock<Arc<DiskKeeper>>,
    /// Set when the blockserver has started, if the node has that role.
    pub block: OnceLock<Arc<Blockserver>>,
    /// Set when the other services have started.
    pub search: OnceLock<SearchService>,
    /// Set once the node follows revocations.
    pub waits: OnceLock<DeviceWaits>,
}

#[async_trait]
impl Service for NodeService {
    async fn call(&self, caller: &Caller, request: Request, deadline: env::time::Instant) -> Result<Reply> {
        if request.method == Method::AskFor as u16 {
            return Box::pin(self.answer_for(caller, request, deadline)).await;
        }
        let subject = (request.method, request.header.clone());
        net::in_turn(caller, subject, deadline, Box::pin(self.serve(caller, request, deadline))).await
    }

    fn recognise(&self, pass: &[u8]) -> Result<Guest> {
        let pass = self.secret.open_session_token(pass)?;
        self.revocation_cache.check(&pass)?;
        Ok(self.revocation_cache.welcome(Arc::new(pass)))
    }

    /// Other nodes, and operators on any of them, never wait behind a crowd.
    fn paces(&self, address: IpAddr) -> bool {
        let address = address.to_canonical();
        !address.is_loopback() && self.map.borrow().nodes.values().all(|node| node.native.ip() != address)
    }

    fn note_other_protocol(&self, who: &Identity) {
        self.meta().into_iter().for_each(|meta| meta.note_other_protocol(who));
    }

    fn download_page(&self) -> Option<String> {
        (!self.web_address.is_empty()).then(|| format!("{}/desktop", self.web_address.trim_end_matches('/')))
    }
}

impl NodeService {
    async fn serve(&self, caller: &Caller, request: Request, deadline: env::time::Instant) -> Result<Reply> {
        let method = Method::from_number(request.method);
        let role = method.and_then(Method::role);
        if let Some(pass) = &caller.pass {
            // Tickets expire on their own, so a partitioned node may honour them a little longer.
            let grace = if role == Some(Role::Block) { REVOCATION_CHUNK_GRACE } else { Duration::ZERO };
            // A client starts by fetching the map, which leads it to other nodes. It holds nobody's data.
            if method != Some(Method::FetchMap) {
                self.revocation_cache.freshen(grace).await?;
            }
            if role == Some(Role::Block) || !Mutant::NoticeUnchecked.is_planted() {
                self.revocation_cache.check(pass)?;
            }
        }
        match role {
            Some(Role::Block) => match self.block.get() {
                Some(block) => block.call(caller, request, deadline).await,
                None => Err(Error::unavailable("this node holds no disks, or is still opening them")),
            },
            Some(Role::Meta) => match self.meta() {
                Some(meta) => meta.call(caller, request, deadline).await,
                // The caller's map is stale, or the node is still starting.
                None => Err(self.without_metadata()),
            },
            None if method.is_some_and(SearchService::serves) => match self.search.get() {
                Some(search) => search.call(caller, request, deadline).await,
                None => Err(Error::unavailable("this node is still starting")),
            },
            None => self.routes.dispatch(self, caller, request).await,
        }
    }

    /// Creates a router with no services yet. `map` is the node's cluster map.
    pub fn new(
        map: watch::Sender<Arc<ClusterMap>>,
        secret: ClusterSecret,
        revocation_cache: RevocationCache,
        edges: Arc<edge::EdgeOrigin>,
        web_address: String,
    ) -> Self {
        let routes = Routes::new()
            .on(|s: &Self, caller, question| s.edges.renew_edge_lease(caller, question).boxed())
            .on(|s: &Self, caller, question| s.edges.exchange_tickets(caller, question).boxed())
            .on(|s: &Self, caller, question| s.edges.continue_plan(caller, question).boxed())
            .on(|s: &Self, caller, question| s.edges.close_plan(caller, question).boxed())
            .on_request(Method::FetchMap, |s: &Self, caller, request| {
                std::future::ready(s.fetch_map(caller, &request)).boxed()
            })
            .on(|s: &Self, caller, question| s.watch_folders(caller, question).boxed())
            .on(|s: &Self, caller, question| s.adopt_disk(caller, question).boxed());
        let (encoded_map, meta, store_problem) = Default::default();
        let (disks, block, search, waits) = Default::default();
        Self {
            routes,
            map,
            encoded_map,
            secret,
            revocation_cache,
            edges,
            web_address,
            meta,
            store_problem,
            disks,
            block,
            search,
            waits,
        }
    }

    /// The metaserver, while its store is open.
    pub fn meta(&self) -> Option<Arc<MetaService>> {
        self.meta.lock().expect("lock poisoned").clone()
    }

    /// Serves with this metaserver from now on.
    pub fn set_meta(&self, meta: Option<Arc<MetaService>>) {
        *self.meta.lock().expect("lock poisoned") = meta;
    }

    /// Description of any problem with the metadata store, or empty.
    pub fn store_problem(&self) -> String {
        match self.meta() {
            Some(meta) if meta.is_short_of_space() => SHORT_OF_SPACE.to_owned(),
            _ => self.store_problem.lock().expect("lock poisoned").clone(),
        }
    }

    /// Records why the store is not open, as "is closed: …". Returns true if the reason changed.
    pub fn set_store_problem(&self, why: String) -> bool {
        let mut current = self.store_problem.lock().expect("lock poisoned");
        let is_new = *current != why;
        *current = why;
        is_new
    }

    /// The error for metadata requests while no store is open.
    fn without_metadata(&self) -> Error {
        match &*self.store_problem() {
            "" => Error::stale_epoch("this node holds no metadata, or is still opening it"),
            problem => Error::unavailable(format!("the metadata store of this node {problem}")),
        }
    }

    /// Serves a request that a node forwards for somebody else, in that caller's name.
    async fn answer_for(
        &self,
        node: &Caller,
        request: Request,
        deadline: env::time::Instant,
    ) -> Result<Reply> {
        authorize(&node.identity, Action::ActAsNode)?;
        let AskFor { who, method, header } = proto::decode(&request.header)?;
        if method == Method::AskFor as u16 {
            return Err(Error::invalid("forwarded requests cannot be nested"));
        }
        let request = Request { method, header, body: request.body };
        let guest = match who {
            Represented::Session(pass) => self.recognise(&pass)?,
            Represented::Admitted(actor) => {
                let caller = Caller { acts_for: Some(Arc::new(actor)), ..node.clone() };
                return self.call(&caller, request, deadline).await;
            }
        };
        let (identity, pass) = (guest.pass().identity(), Some(guest.pass().clone()));
        let caller = Caller { identity, pass, ..node.clone() };
        let answer = self.call(&caller, request, deadline);
        if !Method::is_poll(method) {
            return answer.await;
        }
        // End a long poll as soon as the user's access is revoked.
        tokio::select! {
            answer = answer => answer,
            () = guest.dismissed() => {
                let message = format!("your permissions have changed: {SIGN_IN_AGAIN}");
                Err(Error::denied(message).with_code(ErrorCode::SignInAgain))
            }
        }
    }

    async fn watch_folders(&self, caller: &Caller, question: WatchFolders) -> Result<FoldersWatched> {
        authorize(caller.who(), Action::Ask(Method::WatchFolders))?;
        let pass =
            caller.pass.as_ref().ok_or_else(|| Error::denied("only a signed-in device can wait here"))?;
        let waits = self.waits.get().ok_or_else(|| Error::stale_epoch("this node is still starting"))?;
        let answer = waits.watch_folders(pass, question).await?;
        // "Unchanged" is a statement about a folder too, and no voter has checked it against the latest revocations.
        self.revocation_cache.freshen(Duration::ZERO).await?;
        self.revocation_cache.check(pass).map(|()| answer)
    }

    async fn adopt_disk(&self, caller: &Caller, question: AdoptDisk) -> Result<DiskAdopted> {
        authorize(&caller.identity, Action::AdministerCluster)?;
        match self.disks.get() {
            Some(disks) => disks.adopt(&question.path).await,
            None => Err(Error::invalid("this node does not hold disks: add \"block\" to its key `roles`")),
        }
    }

    fn fetch_map(&self, caller: &Caller, request: &Request) -> Result<Reply> {
        authorize(caller.who(), Action::ViewCluster)?;
        let (FetchMap { have }, map) = (proto::decode(&request.header)?, self.map.borrow().clone());
        Ok(Reply { header: self.encoded_map.since(have, &map), ..Reply::default() })
    }
}
