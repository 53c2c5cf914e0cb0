//! A user who continuously tries every action in every folder, allowed or not.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use client::{Cluster, Namespace, UserSession};
use env::Random;
use env::time::{now, sleep, timeout};
use net::{Request, Target, Transport};
use proto::accounts::{DeviceToken, Proof};
use proto::map::Role;
use proto::namespace::{
    Attributes, Expect, Freshness, Mode, NewContent, Op, OpenVersion, Stat, View, WriteNamespace,
};
use types::{Error, Name, NamespaceId, NodeId, Path, RequestId, Result};

use super::context::{FILE, Settled, ShareContext};
use super::rights::{Folder, Participant, Rights, RightsChange, ShareAction};
use super::tried::{AccessRoute, ShareAttempt};

/// Request timeout.
const TIMEOUT: Duration = Duration::from_millis(2_500);
/// Pause between attempts.
const PAUSE_MS: u64 = 80;
/// Number of session tokens kept.
const TOKEN_COUNT: usize = 3;

/// The password of the workload's links.
pub const LINK_PASSWORD: &str = "open sesame";

/// A signed-in user or link holder.
pub struct Person {
    user_session: Arc<UserSession>,
    /// The user's view of the cluster.
    pub cluster: Arc<Cluster>,
    /// The user's home, or the link's target.
    pub home: Arc<Namespace>,
}

impl Person {
    /// Signs in through a front end.
    pub async fn sign_in(front_end: &Arc<Cluster>, proof: Proof) -> Result<Self> {
        let signed = front_end.admit(proof.clone(), None).await?;
        let lasting = signed.token.map_or(proof, Proof::Token);
        let user_session = Arc::new(UserSession::new(front_end.clone(), lasting, &signed));
        let cluster = Arc::new(user_session.view());
        let home = Arc::new(Namespace::of(cluster.clone(), signed.home));
        Ok(Self { user_session, cluster, home })
    }

    /// The user's handle to the namespace with this id.
    pub fn namespace(&self, id: NamespaceId) -> Arc<Namespace> {
        Arc::new(Namespace::of(self.cluster.clone(), id))
    }
}

/// One probing user.
pub struct Prober {
    pub context: Arc<ShareContext>,
    pub who: Participant,
    /// `None` for a visitor who has no link yet.
    pub person: Option<Person>,
    pub random: Random,
    pub link: Option<DeviceToken>,
    pub passes: Vec<Bytes>,
}

impl Prober {
    /// Tries one action after another until stopped.
    pub async fn run(mut self) {
        while !self.context.is_over() {
            sleep(Duration::from_millis(1 + self.random.below(PAUSE_MS))).await;
            let (settled, link) = {
                let state = self.context.state();
                let Some(settled) = state.settled.clone() else { continue };
                (settled, state.link)
            };
            if self.who == Participant::Visitor && self.link != link {
                self.follow_link(link).await;
            }
            if self.person.is_some() {
                self.attempt(&settled).await;
            }
        }
    }

    async fn follow_link(&mut self, link: Option<DeviceToken>) {
        let Some(token) = link else { return };
        let proof = Proof::Link { token, password: Some(LINK_PASSWORD.to_owned()), is_counted: false };
        if let Ok(Ok(person)) = timeout(TIMEOUT, Person::sign_in(&self.context.front_end, proof)).await {
            (self.person, self.link) = (Some(person), link);
            self.passes.clear();
        }
    }

    async fn attempt(&mut self, settled: &Settled) {
        let person = self.person.as_ref().expect("the caller has checked");
        let (folder, action) = self.draw(&settled.rights);
        let pass = person.user_session.pass();
        if self.passes.last() != Some(&pass) {
            self.passes.push(pass);
            let old = self.passes.len().saturating_sub(TOKEN_COUNT);
            self.passes.drain(..old);
        }
        let route = self.route(action);
        let is_allowed = settled.rights.allow(self.who, folder, action);
        if matches!(route, AccessRoute::Node { is_stale: true, .. }) {
            // A stale state may lack recent grants or not know that the folder was closed.
            let before = settled.rights.clone().after(RightsChange::SetInheriting(true));
            if before.allow(self.who, folder, action) {
                return;
            }
        }
        // A path through an inaccessible folder cannot be resolved.
        let sees =
            !settled.rights.is_closed() && settled.rights.allow(self.who, Folder::Work, ShareAction::Look);
        // An uploader's file goes into a new folder of `Work` whose name has a number.
        let [may_look, may_add] =
            [ShareAction::Look, ShareAction::Add].map(|it| settled.rights.allow(self.who, Folder::Work, it));
        let is_diverted = action == ShareAction::Add && may_add && !may_look;
        if route == AccessRoute::Mount && folder == Folder::Plans && ((is_allowed && !sees) || is_diverted) {
            return;
        }
        let began = now();
        let path = match action {
            ShareAction::Add => format!("/{:016x}", self.random.u64()),
            _ => FILE.to_owned(),
        };
        let path = Path::parse(&path).expect("hexadecimal digits form a valid name");
        let pending = async {
            match route {
                AccessRoute::Node { node, is_stale } => {
                    self.ask(node, is_stale, folder, (action, &path)).await
                }
                AccessRoute::Direct => {
                    act(&person.namespace(self.context.folders[&folder]), (action, &path)).await
                }
                AccessRoute::Mount => {
                    let names = folder_path(folder)
                        .names()
                        .iter()
                        .chain(path.names())
                        .cloned()
                        .collect::<Vec<Name>>();
                    let (namespace, path) = person.home.follow(&Path::try_from(names)?).await?;
                    act(&namespace, (action, &path)).await
                }
            }
        };
        let answer = timeout(TIMEOUT, pending).await.unwrap_or_else(|_| Err(Error::unavailable("no answer")));
        if action == ShareAction::Add && answer.is_ok() {
            self.context.state().added.push((folder, path));
        }
        let after_ms = began.duration_since(settled.since).as_millis() as u64;
        let tried =
            ShareAttempt { who: self.who, folder, action, route, is_allowed, is_done: false, after_ms };
        self.context.note(settled, tried, &answer);
    }

    /// Draws allowed and forbidden actions equally often, although allowed ones are rarer.
    fn draw(&self, rights: &Rights) -> (Folder, ShareAction) {
        let all = Folder::ALL.into_iter().flat_map(|folder| ShareAction::ALL.map(|action| (folder, action)));
        let is_wanted = self.random.below(2) == 0;
        let is_of_wanted_kind =
            |(folder, action): &(Folder, ShareAction)| rights.allow(self.who, *folder, *action) == is_wanted;
        let (some, others): (Vec<_>, Vec<_>) = all.partition(is_of_wanted_kind);
        let some = if some.is_empty() { others } else { some };
        some[self.random.below(some.len() as u64) as usize]
    }

    fn route(&self, action: ShareAction) -> AccessRoute {
        match self.random.below(4) {
            0 => AccessRoute::Direct,
            1 if self.who != Participant::Visitor => AccessRoute::Mount,
            _ => {
                let map = self.context.front_end.map();
                let metas = map.nodes.iter().filter(|(_, node)| node.roles.contains(&Role::Meta));
                let metas: Vec<NodeId> = metas.map(|(id, _)| *id).collect();
                let node = metas[self.random.below(metas.len() as u64) as usize];
                // Writes always go to the leader.
                let is_stale =
                    matches!(action, ShareAction::Look | ShareAction::Read) && self.random.below(2) == 0;
                AccessRoute::Node { node, is_stale }
            }
        }
    }

    /// Sends a request with a session token to one specific node.
    async fn ask(
        &self,
        node: NodeId,
        is_stale: bool,
        folder: Folder,
        (action, path): (ShareAction, &Path),
    ) -> Result<()> {
        let pass = self.passes[self.random.below(self.passes.len() as u64) as usize].clone();
        let namespace = self.context.folders[&folder];
        let freshness = if is_stale { Freshness::Stale } else { Freshness::Linearizable };
        let (view, path) = (View { namespace, freshness }, path.clone());
        let request = match action {
            ShareAction::Look => Request::of(&Stat { view, path }, Bytes::new()),
            ShareAction::Read => Request::of(&OpenVersion { view, path, version: None }, Bytes::new()),
            ShareAction::Add | ShareAction::Change => {
                let (request, ops) = (RequestId(self.random.bytes()), vec![change(action, path)]);
                Request::of(&WriteNamespace { namespace, request, mode: Mode::Atomic, ops }, Bytes::new())
            }
        };
        let map = self.context.front_end.map();
        let info = map.nodes.get(&node).ok_or_else(|| Error::unavailable("the node is gone"))?;
        let target = Target { transport: Transport::Quic, address: info.native, node: Some(node) };
        let reply = (self.context.dialers)(Some(pass)).call(&target, request, TIMEOUT).await?;
        match action {
            ShareAction::Look | ShareAction::Read => Ok(()),
            ShareAction::Add | ShareAction::Change => {
                reply.answer::<WriteNamespace>()?.results.remove(0).map(drop)
            }
        }
    }
}

/// A folder's path in the homes of its owner and members.
pub fn folder_path(folder: Folder) -> Path {
    let path = match folder {
        Folder::Work => "/desk",
        Folder::Plans => "/desk/plans",
        Folder::Photos => "/photos",
    };
    Path::parse(path).expect("a path")
}

fn change(action: ShareAction, path: Path) -> Op {
    match action {
        ShareAction::Add => note(path),
        _ => Op::SetAttributes { path, expect: Expect::Any, attributes: Attributes::default() },
    }
}

/// Writes a symlink, which needs no upload.
pub fn note(path: Path) -> Op {
    let content = NewContent::Symlink { target: "some words".to_owned() };
    Op::CommitVersion { path, expect: Expect::Absent, content, attributes: Attributes::default() }
}

async fn act(namespace: &Namespace, (action, path): (ShareAction, &Path)) -> Result<()> {
    match action {
        ShareAction::Look => match namespace.stat(path).await? {
            Some(_) => Ok(()),
            None => Err(Error::not_found("not found by this route")),
        },
        ShareAction::Read => namespace.open_version(path, None).await.map(drop),
        ShareAction::Add | ShareAction::Change => apply(namespace, change(action, path.clone())).await,
    }
}

/// Applies one change.
pub async fn apply(namespace: &Namespace, op: Op) -> Result<()> {
    namespace.apply_all(Mode::Atomic, vec![op]).await?.remove(0).map(drop)
}
