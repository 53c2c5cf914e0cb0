//! Sends each request to the room that answers it.

use std::sync::{Arc, Mutex, OnceLock};
use std::time::Duration;

use access::{Action, authorize};
use async_trait::async_trait;
use blockserver::Blockserver;
use env::mutant::Mutant;
use futures::FutureExt;
use metaserver::MetaService;
use net::{Caller, Guest, Reply, Request, RevocationCache, Routes, Service};
use proto::Method;
use proto::cluster::{FetchMap, MapFetched};
use proto::disks::{AdoptDisk, DiskAdopted};
use proto::map::{ClusterMap, Role};
use proto::seal::ClusterSecret;
use proto::session_token::{AskFor, SIGN_IN_AGAIN};
use tokio::sync::watch;
use types::limits::REVOCATION_CHUNK_GRACE;
use types::{Error, ErrorCode, Result};

use crate::disks::DiskKeeper;

/// What one says of a metadata store whose disk is full: it votes and counts, but keeps nothing new.
const SHORT_OF_SPACE: &str =
    "is short of space: free some on the disk of its data directory, or make another node meta";

/// The rooms of a node; those that are still starting answer `Unavailable`.
#[derive(Debug)]
pub struct NodeService {
    routes: Routes<NodeService>,
    map: watch::Sender<Arc<ClusterMap>>,
    /// What passes are made with.
    secret: ClusterSecret,
    /// What this node knows of changes of rights.
    pub revocation_cache: RevocationCache,
    /// The metaserver while its store is open, if the node has that role.
    meta: Mutex<Option<Arc<MetaService>>>,
    /// Why the metadata store is not open, as what one would say of it, or empty.
    store_problem: Mutex<String>,
    /// Who keeps the node's disks, if it has that role.
    pub disks: OnceLock<Arc<DiskKeeper>>,
    /// Set when the blockserver has started, if the node has that role.
    pub block: OnceLock<Arc<Blockserver>>,
}

#[async_trait]
impl Service for NodeService {
    async fn call(&self, caller: &Caller, request: Request, deadline: env::time::Instant) -> Result<Reply> {
        if request.method == Method::AskFor as u16 {
            return self.answer_for(caller, request, deadline).await;
        }
        let role = Method::from_number(request.method).and_then(Method::role);
        if let Some(pass) = &caller.pass {
            // Tickets end by themselves: who has one goes on for a while at a node that is cut off.
            let grace = if role == Some(Role::Block) { REVOCATION_CHUNK_GRACE } else { Duration::ZERO };
            self.revocation_cache.freshen(grace).await?;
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
                // Not the room's fault: the caller has an old map, or the node is just starting.
                None => Err(self.without_metadata()),
            },
            None => self.routes.dispatch(self, caller, request).await,
        }
    }

    fn recognise(&self, pass: &[u8]) -> Result<Guest> {
        let pass = self.secret.open_session_token(pass)?;
        self.revocation_cache.check(&pass)?;
        Ok(self.revocation_cache.welcome(Arc::new(pass)))
    }
}

impl NodeService {
    /// A node whose rooms have not started yet; `map` is what it knows of the cluster.
    pub fn new(
        map: watch::Sender<Arc<ClusterMap>>,
        secret: ClusterSecret,
        revocation_cache: RevocationCache,
    ) -> Self {
        let routes = Routes::new()
            .on(|s: &Self, caller, question| std::future::ready(s.fetch_map(caller, question)).boxed())
            .on(|s: &Self, caller, question| s.adopt_disk(caller, question).boxed());
        let (meta, store_problem) = Default::default();
        let (disks, block) = Default::default();
        Self { routes, map, secret, revocation_cache, meta, store_problem, disks, block }
    }

    /// The metaserver, while its store is open.
    pub fn meta(&self) -> Option<Arc<MetaService>> {
        self.meta.lock().expect("no panic while it is held").clone()
    }

    /// Serves with this metaserver from now on.
    pub fn set_meta(&self, meta: Option<Arc<MetaService>>) {
        *self.meta.lock().expect("no panic while it is held") = meta;
    }

    /// What is wrong with the metadata store, as what one would say of it, or empty.
    pub fn store_problem(&self) -> String {
        match self.meta() {
            Some(meta) if meta.is_short_of_space() => SHORT_OF_SPACE.to_owned(),
            _ => self.store_problem.lock().expect("no panic while it is held").clone(),
        }
    }

    /// Says why the metadata store is not open: "is closed: …". True when that is new.
    pub fn set_store_problem(&self, why: String) -> bool {
        let mut said = self.store_problem.lock().expect("no panic while it is held");
        let is_new = *said != why;
        *said = why;
        is_new
    }

    /// What whoever asks for metadata is told while there is none.
    fn without_metadata(&self) -> Error {
        match &*self.store_problem() {
            "" => Error::stale_epoch("this node holds no metadata, or is still opening it"),
            problem => Error::unavailable(format!("the metadata store of this node {problem}")),
        }
    }

    /// Answers what a node asks for somebody who has signed in there, with their rights.
    async fn answer_for(
        &self,
        node: &Caller,
        request: Request,
        deadline: env::time::Instant,
    ) -> Result<Reply> {
        authorize(&node.identity, Action::ActAsNode)?;
        let AskFor { pass, method, header } = proto::decode(&request.header)?;
        if method == Method::AskFor as u16 {
            return Err(Error::invalid("a node asks for one person at a time"));
        }
        let guest = self.recognise(&pass)?;
        let (identity, pass) = (guest.pass().identity(), Some(guest.pass().clone()));
        let caller = Caller { identity, pass, ..node.clone() };
        let request = Request { method, header, body: request.body };
        let answer = self.call(&caller, request, deadline);
        if method != Method::PullJournal as u16 {
            return answer.await;
        }
        // Who waits for changes when their rights end hears of none after that.
        tokio::select! {
            answer = answer => answer,
            () = guest.dismissed() => {
                let message = format!("something about you has changed: {SIGN_IN_AGAIN}");
                Err(Error::denied(message).with_code(ErrorCode::SignInAgain))
            }
        }
    }

    async fn adopt_disk(&self, caller: &Caller, question: AdoptDisk) -> Result<DiskAdopted> {
        authorize(&caller.identity, Action::AdministerCluster)?;
        match self.disks.get() {
            Some(disks) => disks.adopt(&question.path).await,
            None => Err(Error::invalid("this node does not hold disks: add \"block\" to its key `roles`")),
        }
    }

    fn fetch_map(&self, caller: &Caller, question: FetchMap) -> Result<MapFetched> {
        authorize(caller.who(), Action::ViewCluster)?;
        let map = self.map.borrow();
        Ok(MapFetched { map: (map.epoch > question.have).then(|| ClusterMap::clone(&map)) })
    }
}
