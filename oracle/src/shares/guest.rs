//! A user who continuously tries every action in every folder, allowed or not.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use client::{Cluster, Namespace, Speaker};
use env::Random;
use env::time::{now, sleep, timeout};
use net::{Request, Target, Transport};
use proto::accounts::{DeviceToken, Proof};
use proto::map::Role;
use proto::namespace::{
    Attributes, Expect, Freshness, Mode, NewContent, Op, OpenVersion, Stat, View, WriteNamespace,
};
use types::{Error, Name, NamespaceId, NodeId, Path, RequestId, Result};

use super::circle::{Circle, FILE, Settled};
use super::rights::{Errand, Folder, Participant, Rights, RightsChange};
use super::tried::{Tried, Way};

/// Request timeout.
const TIMEOUT: Duration = Duration::from_millis(2_500);
/// Pause between attempts.
const PAUSE_MS: u64 = 80;
/// Number of session tokens kept.
const PASS_COUNT: usize = 3;

/// The password of the workload's links.
pub const LINK_PASSWORD: &str = "open sesame";

/// A signed-in user or link holder.
pub struct Person {
    speaker: Arc<Speaker>,
    /// The user's view of the cluster.
    pub cluster: Arc<Cluster>,
    /// The user's home, or the link's target.
    pub home: Arc<Namespace>,
}

impl Person {
    /// Signs in through a front end.
    pub async fn enter(door: &Arc<Cluster>, proof: Proof) -> Result<Self> {
        let signed = door.admit(proof.clone(), None).await?;
        let lasting = signed.token.map_or(proof, Proof::Token);
        let speaker = Arc::new(Speaker::new(door.clone(), lasting, &signed));
        let cluster = Arc::new(speaker.view());
        let home = Arc::new(Namespace::of(cluster.clone(), signed.home));
        Ok(Self { speaker, cluster, home })
    }

    /// The user's handle to the namespace with this id.
    pub fn namespace(&self, id: NamespaceId) -> Arc<Namespace> {
        Arc::new(Namespace::of(self.cluster.clone(), id))
    }
}

/// One probing user.
pub struct Trier {
    pub circle: Arc<Circle>,
    pub who: Participant,
    /// `None` for a visitor who has no link yet.
    pub person: Option<Person>,
    pub random: Random,
    pub link: Option<DeviceToken>,
    pub passes: Vec<Bytes>,
}

impl Trier {
    /// Tries one action after another until stopped.
    pub async fn run(mut self) {
        while !self.circle.is_over() {
            sleep(Duration::from_millis(1 + self.random.below(PAUSE_MS))).await;
            let (settled, link) = {
                let state = self.circle.state();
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
        if let Ok(Ok(person)) = timeout(TIMEOUT, Person::enter(&self.circle.door, proof)).await {
            (self.person, self.link) = (Some(person), link);
            self.passes.clear();
        }
    }

    async fn attempt(&mut self, settled: &Settled) {
        let person = self.person.as_ref().expect("the caller has looked");
        let (folder, errand) = self.draw(&settled.rights);
        let pass = person.speaker.pass();
        if self.passes.last() != Some(&pass) {
            self.passes.push(pass);
            let old = self.passes.len().saturating_sub(PASS_COUNT);
            self.passes.drain(..old);
        }
        let way = self.way(errand);
        let is_allowed = settled.rights.allow(self.who, folder, errand);
        if matches!(way, Way::Node { is_stale: true, .. }) {
            // A stale state may lack recent grants or have the folder in its old location.
            let before = settled.rights.clone().after(RightsChange::Place(true));
            if before.allow(self.who, folder, errand) {
                return;
            }
        }
        // A path through an inaccessible folder cannot be resolved.
        let sees = !settled.rights.is_apart() && settled.rights.allow(self.who, Folder::Desk, Errand::Look);
        if way == Way::Mount && folder == Folder::Plans && is_allowed && !sees {
            return;
        }
        let began = now();
        let path = match errand {
            Errand::Add => format!("/{:016x}", self.random.u64()),
            _ => FILE.to_owned(),
        };
        let path = Path::parse(&path).expect("hexadecimal digits are a name");
        let asked = async {
            match way {
                Way::Node { node, is_stale } => self.ask(node, is_stale, folder, (errand, &path)).await,
                Way::Direct => act(&person.namespace(self.circle.folders[&folder]), (errand, &path)).await,
                Way::Mount => {
                    let names =
                        place(folder).names().iter().chain(path.names()).cloned().collect::<Vec<Name>>();
                    let (namespace, path) = person.home.follow(&Path::try_from(names)?).await?;
                    act(&namespace, (errand, &path)).await
                }
            }
        };
        let answer = timeout(TIMEOUT, asked).await.unwrap_or_else(|_| Err(Error::unavailable("no answer")));
        if errand == Errand::Add && answer.is_ok() {
            self.circle.state().added.push((folder, path));
        }
        let after_ms = began.duration_since(settled.since).as_millis() as u64;
        let tried = Tried { who: self.who, folder, errand, way, is_allowed, is_done: false, after_ms };
        self.circle.note(settled, tried, &answer);
    }

    /// Draws allowed and forbidden actions equally often, although allowed ones are rarer.
    fn draw(&self, rights: &Rights) -> (Folder, Errand) {
        let all = Folder::ALL.into_iter().flat_map(|folder| Errand::ALL.map(|errand| (folder, errand)));
        let is_wanted = self.random.below(2) == 0;
        let of_kind =
            |(folder, errand): &(Folder, Errand)| rights.allow(self.who, *folder, *errand) == is_wanted;
        let (some, others): (Vec<_>, Vec<_>) = all.partition(of_kind);
        let some = if some.is_empty() { others } else { some };
        some[self.random.below(some.len() as u64) as usize]
    }

    fn way(&self, errand: Errand) -> Way {
        match self.random.below(4) {
            0 => Way::Direct,
            1 if self.who != Participant::Visitor => Way::Mount,
            _ => {
                let map = self.circle.door.map();
                let metas = map.nodes.iter().filter(|(_, node)| node.roles.contains(&Role::Meta));
                let metas: Vec<NodeId> = metas.map(|(id, _)| *id).collect();
                let node = metas[self.random.below(metas.len() as u64) as usize];
                // Writes always go to the leader.
                let is_stale = matches!(errand, Errand::Look | Errand::Read) && self.random.below(2) == 0;
                Way::Node { node, is_stale }
            }
        }
    }

    /// Sends a request with a session token to one specific node.
    async fn ask(
        &self,
        node: NodeId,
        is_stale: bool,
        folder: Folder,
        (errand, path): (Errand, &Path),
    ) -> Result<()> {
        let pass = self.passes[self.random.below(self.passes.len() as u64) as usize].clone();
        let namespace = self.circle.folders[&folder];
        let freshness = if is_stale { Freshness::Stale } else { Freshness::Linearizable };
        let (view, path) = (View { namespace, freshness }, path.clone());
        let request = match errand {
            Errand::Look => Request::of(&Stat { view, path }, Bytes::new()),
            Errand::Read => Request::of(&OpenVersion { view, path, version: None }, Bytes::new()),
            Errand::Add | Errand::Change => {
                let (request, ops) = (RequestId(self.random.bytes()), vec![change(errand, path)]);
                Request::of(&WriteNamespace { namespace, request, mode: Mode::Atomic, ops }, Bytes::new())
            }
        };
        let map = self.circle.door.map();
        let info = map.nodes.get(&node).ok_or_else(|| Error::unavailable("the node is gone"))?;
        let target = Target { transport: Transport::Quic, address: info.native, node: Some(node) };
        let reply = (self.circle.doors)(Some(pass)).call(&target, request, TIMEOUT).await?;
        match errand {
            Errand::Look | Errand::Read => Ok(()),
            Errand::Add | Errand::Change => reply.answer::<WriteNamespace>()?.results.remove(0).map(drop),
        }
    }
}

/// A folder's path in the homes of its owner and members.
pub fn place(folder: Folder) -> Path {
    let path = match folder {
        Folder::Desk => "/desk",
        Folder::Plans => "/desk/plans",
        Folder::Photos => "/photos",
    };
    Path::parse(path).expect("a path")
}

fn change(errand: Errand, path: Path) -> Op {
    match errand {
        Errand::Add => note(path),
        _ => Op::SetAttributes { path, expect: Expect::Any, attributes: Attributes::default() },
    }
}

/// Writes a symlink, which needs no upload.
pub fn note(path: Path) -> Op {
    let content = NewContent::Symlink { target: "some words".to_owned() };
    Op::CommitVersion { path, expect: Expect::Absent, content, attributes: Attributes::default() }
}

async fn act(namespace: &Namespace, (errand, path): (Errand, &Path)) -> Result<()> {
    match errand {
        Errand::Look => match namespace.stat(path).await? {
            Some(_) => Ok(()),
            None => Err(Error::not_found("it is not there, by this way")),
        },
        Errand::Read => namespace.open_version(path, None).await.map(drop),
        Errand::Add | Errand::Change => apply(namespace, change(errand, path.clone())).await,
    }
}

/// Applies one change.
pub async fn apply(namespace: &Namespace, op: Op) -> Result<()> {
    namespace.apply_all(Mode::Atomic, vec![op]).await?.remove(0).map(drop)
}
