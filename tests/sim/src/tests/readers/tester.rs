//! Takes a step as its user would, says what it was meant to do, and has the outcome judged.

use std::collections::BTreeMap;
use std::sync::Arc;

use bytes::Bytes;
use chunk::manifest::Manifest;
use client::conflicts::{Resolution, list_conflicts, record_ops, resolve_conflict};
use client::{Blocks, Drive, NewLink};
use env::Env;
use env::time::{self, Duration};
use proto::links::LinkTerms;
use proto::namespace::{Attributes, DirRef, Expect, Mode, NewContent, Op};
use proto::rewind::Undoing;
use proto::routes::RouteItem;
use proto::seen::Seen;
use proto::shares::{AccessRole, ChangeAccess, ShareFolder};
use types::limits::SIM_LOG_TAIL_COUNT;
use types::{Error, ErrorKind, InodeId, Millis, NamespaceId, Path, Result};

use super::cast::{Cast, login, principal};
use super::rules::{Claim, Judge, Judged, Past, Violation};
use super::scene::{GROUP, Readers, WITNESS, Who, Writes, upwards};
use super::steps::{Act, How, Step};
use crate::plan::life::FOUNDER;
use crate::trace::Trace;
use crate::world::World;

const LINKS: [Who; 4] = ["link1", "link2", "link3", "link4"];
/// Between steps, so that no two have the same date.
const PAUSE: Duration = Duration::from_millis(5);
/// For a node to start and lead its partitions.
const START: Duration = Duration::from_secs(10);

impl From<Error> for Violation {
    fn from(error: Error) -> Self {
        Self("error", error.to_string())
    }
}

/// A device that is offline.
struct Replica {
    namespace: NamespaceId,
    seen: Seen,
    /// Its user has been without access since.
    has_gap: bool,
}

pub struct Tester {
    world: World,
    /// Its clock is set like the node's.
    env: Env,
    pub cast: Cast,
    judge: Judge,
    /// When each step began. Their count numbers the step's write.
    times: Vec<Millis>,
    replicas: BTreeMap<Who, Replica>,
}

fn unsuited() -> Error {
    Error::invalid("this step does not suit this place")
}

fn access(namespace: NamespaceId, who: Who, role: Option<AccessRole>) -> ChangeAccess {
    let changes = vec![(principal(who), role)];
    ChangeAccess { namespace, changes, valid_ms: None, partly: false, message: String::new() }
}

impl Tester {
    pub async fn new(seed: u64) -> Result<Self> {
        let (mut world, env) =
            (World::founded(seed, SIM_LOG_TAIL_COUNT, &Trace::new(false)), Env::simulated(seed));
        Box::pin(world.bootstrap()).await?;
        time::sleep(START).await;
        let mut cast = Box::pin(Cast::new(&world)).await?;
        let all = cast.roots.keys().copied().collect();
        Box::pin(cast.observe(all, false)).await?;
        Ok(Self { world, env, cast, judge: Judge::default(), times: Vec::new(), replicas: BTreeMap::new() })
    }

    /// Returns the step's refusal, if any.
    pub async fn take(&mut self, Step(actor, act, path): &Step) -> Result<Option<Error>, Violation> {
        time::sleep(PAUSE).await;
        self.times.push(self.env.clock.wall());
        time::sleep(PAUSE).await;
        let (before, path) = (self.cast.scene.clone(), Path::parse(path)?);
        let target = if let Act::Move(target) | Act::Duplicate(target) = act {
            Path::parse(target)?
        } else {
            path.clone()
        };
        let ends = [&path, &target].map(|path| before.places[&before.nearest(path)].namespace);
        let replica = self.replicas.get(actor).map(|replica| (replica.namespace, replica.has_gap));
        let (claim, refusal) = match Box::pin(self.act(actor, act, &path, &target)).await {
            Ok(claim) => (Some(claim), None),
            Err(e) if e.is_transient() || matches!(e.kind(), ErrorKind::Internal | ErrorKind::Corrupt) => {
                return Err(e.into());
            }
            Err(e) => (None, Some(e)),
        };
        if matches!((act, replica, &refusal), (Act::GoOnline(_), Some((_, true)), None)) {
            return Err(Violation("end", format!("{actor} has sent work from an access that had ended")));
        }
        // `finish` shows whether anything else has changed.
        let has_links = !self.cast.links.is_empty();
        // A file's link opens it through any namespace of its slot.
        let shows = |id: &NamespaceId, written: NamespaceId| {
            *id == written || (has_links && id.slot() == written.slot())
        };
        let may_change = |id: &NamespaceId| match act {
            Act::Write | Act::Conflict | Act::GoOffline => shows(id, ends[0]),
            Act::GoOnline(_) => replica.is_some_and(|(namespace, _)| shows(id, namespace)),
            Act::JoinGroup
            | Act::LeaveGroup
            | Act::RestoreRow(_)
            | Act::Rewind(_)
            | Act::Crash
            | Act::Jump(_) => true,
            _ => ends.iter().any(|end| end.slot() == id.slot()),
        };
        let wanted = self.cast.roots.keys().copied().filter(may_change).collect();
        Box::pin(self.cast.observe(wanted, false)).await?;
        let after = &self.cast.scene;
        self.judge.step(claim, &before, after)?;
        for (who, replica) in &mut self.replicas {
            let root = self.cast.roots[&replica.namespace];
            replica.has_gap |= after.live.contains(&root) && !after.opens(who, root);
        }
        self.check_routes(after.nearest(&target)).await?;
        Ok(refusal)
    }

    /// Everybody tries everything once more, and the routes of every place are compared.
    pub async fn finish(&mut self) -> Judged {
        let (before, all) = (self.cast.scene.clone(), self.cast.roots.keys().copied().collect());
        Box::pin(self.cast.observe(all, true)).await?;
        self.judge.step(Some(Claim::default()), &before, &self.cast.scene)?;
        for place in self.cast.scene.paths.values() {
            self.check_routes(*place).await?;
        }
        Ok(())
    }

    async fn check_routes(&self, place: InodeId) -> Judged {
        let (listed, readers) = (Box::pin(self.cast.listed(place)).await?, self.cast.scene.readers(place));
        if listed == readers {
            return Ok(());
        }
        let path = self.cast.scene.path(place);
        Err(Violation("routes", format!("{path} lists {listed:?}, and opens to {readers:?}")))
    }

    async fn act(&mut self, actor: Who, act: &Act, path: &Path, target: &Path) -> Result<Claim> {
        match act {
            Act::Write | Act::Conflict | Act::Resolve(_) => Box::pin(self.write(actor, act, path)).await,
            Act::GoOffline | Act::GoOnline(_) => Box::pin(self.replicate(actor, act, path)).await,
            Act::Move(_) | Act::Duplicate(_) => Box::pin(self.bring(actor, act, path, target)).await,
            Act::Delete | Act::Restore | Act::RestoreRow(_) | Act::Rewind(_) => {
                Box::pin(self.undo(actor, act, path)).await
            }
            Act::Share(..) | Act::Link | Act::Close | Act::Open | Act::Unshare(_) | Act::Revoke(_) => {
                let inode = self.cast.scene.paths.get(path).copied().ok_or_else(unsuited)?;
                Box::pin(self.share(actor, act, inode)).await
            }
            Act::JoinGroup => {
                self.cast.set_member(actor, true).await?;
                let writes = self.cast.scene.sights[WITNESS].current();
                Ok(Claim { to: Readers::from([actor]), writes, past: vec![Past::Group], ..Claim::default() })
            }
            Act::LeaveGroup => self.cast.set_member(actor, false).await.map(|()| Claim::default()),
            Act::Crash => {
                self.world.crash(FOUNDER.id);
                Box::pin(self.world.start(FOUNDER.id)).await.expect("a node starts after a power loss");
                time::sleep(START).await;
                Ok(Claim::default())
            }
            Act::Jump(ms) => {
                self.world.jump_clock(FOUNDER.id, *ms);
                self.env.clock.jump(*ms);
                Ok(Claim::default())
            }
        }
    }

    /// The outermost folder through which somebody gets to a path, and the path there.
    fn drive(&self, actor: Who, path: &Path) -> (Drive, Path) {
        let (scene, reader, mut top) = (&self.cast.scene, &self.cast.readers[actor], None);
        for (above, at) in upwards(path).filter_map(|above| scene.paths.get(&above).map(|at| (above, *at))) {
            if top.is_some() && !scene.opens(actor, at) {
                break;
            }
            if scene.places[&at].is_root {
                top = Some((scene.places[&at].namespace, path.below(&above).unwrap()));
            }
        }
        let (id, rest) = top.expect("homes and teams are namespaces");
        (Drive::new(reader.volume(id), Arc::new(Blocks::new(reader.cluster.clone()))), rest)
    }

    /// This step's content, and the claim that it goes to the readers of a place.
    fn content(&self, place: InodeId) -> (Manifest, Claim) {
        let (write, to) = (self.times.len() as u64, self.cast.scene.readers(place));
        let claim = Claim { to, writes: Writes::from([write]), stores: Some(write), ..Claim::default() };
        (Manifest::inline(Bytes::from(vec![b'x'; write as usize])), claim)
    }

    async fn write(&self, actor: Who, act: &Act, path: &Path) -> Result<Claim> {
        let ((drive, inner), place) = (self.drive(actor, path), self.cast.scene.nearest(path));
        let ((manifest, mut claim), attributes) = (self.content(place), Attributes::default());
        match act {
            Act::Conflict => {
                let ops = record_ops(place, &inner, actor, manifest, Vec::new(), attributes)?;
                drive.apply_in_order(ops).await?;
            }
            Act::Resolve(choice) => {
                let conflicts = list_conflicts(drive.top()).await?;
                let conflict =
                    conflicts.iter().find(|conflict| conflict.path == inner).ok_or_else(unsuited)?;
                let resolution = [Resolution::Mine, Resolution::Theirs, Resolution::Both][*choice].clone();
                // What is discarded is given to nobody.
                claim.writes =
                    Writes::from_iter((resolution != Resolution::Theirs).then_some(conflict.mine.size));
                claim.stores = Some(conflict.mine.size);
                resolve_conflict(drive.top(), conflict, resolution).await?;
            }
            _ => {
                let (dir, _) = inner.split_last().ok_or_else(unsuited)?;
                if upwards(path).nth(1).is_some_and(|above| !self.cast.scene.paths.contains_key(&above)) {
                    drive
                        .apply(Op::Mkdir { path: dir, parents: true, attributes: attributes.clone() })
                        .await?;
                }
                let content = NewContent::File { manifest, receipts: Vec::new() };
                drive
                    .apply(Op::CommitVersion { path: inner, expect: Expect::Any, content, attributes })
                    .await?;
            }
        }
        Ok(claim)
    }

    async fn replicate(&mut self, actor: Who, act: &Act, path: &Path) -> Result<Claim> {
        let (scene, reader) = (&self.cast.scene, &self.cast.readers[actor]);
        let Act::GoOnline(name) = act else {
            let namespace = scene.places[&scene.nearest(path)].namespace;
            let seen = reader.volume(namespace).confirm_access(None).await?;
            self.replicas.insert(actor, Replica { namespace, seen, has_gap: false });
            return Ok(Claim::default());
        };
        let replica = self.replicas.get(actor).ok_or_else(unsuited)?;
        let (manifest, claim) = self.content(self.cast.roots[&replica.namespace]);
        let (path, content) =
            (Path::parse(&format!("/{name}"))?, NewContent::File { manifest, receipts: Vec::new() });
        let op =
            Op::CommitVersion { path, expect: Expect::Absent, content, attributes: Attributes::default() };
        reader
            .volume(replica.namespace)
            .apply_all_seen(replica.seen, Mode::Atomic, vec![op])
            .await?
            .remove(0)?;
        Ok(claim)
    }

    /// Moves or copies.
    async fn bring(&self, actor: Who, act: &Act, path: &Path, target: &Path) -> Result<Claim> {
        let scene = &self.cast.scene;
        let ((from, source), (to, inner)) = (self.drive(actor, path), self.drive(actor, target));
        let place = scene.paths.get(path).copied().filter(|_| !source.is_root()).ok_or_else(unsuited)?;
        let (folder, is_move) = (scene.nearest(target), matches!(act, Act::Move(_)));
        if is_move || scene.places[&place].is_file {
            let op = match is_move {
                true => Op::Rename { source, expect: Expect::Any, target: inner, replace: Expect::Absent },
                false => Op::Copy { source, version: None, target: inner, expect: Expect::Absent },
            };
            let change = from.route(op, &to).await?;
            Box::pin(from.send(vec![change], Mode::Atomic, None)).await?.remove(0)?;
        } else {
            let source = from.entry(&source).await?;
            Box::pin(from.copy_folder(source, &to, &inner)).await?;
        }
        let writes = if scene.closed.contains(&place) { Writes::new() } else { scene.content(place) };
        let carries = (is_move && scene.top(place) != scene.top(folder)).then_some(place);
        Ok(Claim { to: scene.readers(folder), writes, carries, ..Claim::default() })
    }

    async fn undo(&self, actor: Who, act: &Act, path: &Path) -> Result<Claim> {
        let (drive, path) = self.drive(actor, path);
        match act {
            Act::Restore => _ = Box::pin(drive.bring_back(&path)).await?,
            Act::RestoreRow(at) => {
                let rows = drive.trash(&path, None, at + 1).await?.rows;
                Box::pin(drive.restore(rows.last().ok_or_else(unsuited)?.id, None)).await?;
            }
            Act::Rewind(count) => {
                let time = self.times[self.times.len().saturating_sub(count + 1)];
                let undoing = if count % 2 == 1 { Undoing::Everyone } else { Undoing::Own };
                let rewind = drive.rewind(&path, time, undoing, &principal(actor).to_string()).await?;
                rewind.start().await?.finish(&self.cast.readers[actor].cluster).await?;
            }
            _ => {
                drive.apply(Op::Remove { path, expect: Expect::Any, recursive: true }).await?;
                return Ok(Claim::default());
            }
        }
        Ok(Claim { restorer: Some(actor), ..Claim::default() })
    }

    /// The shared folder that a place is, or becomes.
    async fn folder(&self, actor: Who, inode: InodeId) -> Result<NamespaceId> {
        let place = &self.cast.scene.places[&inode];
        match (place.is_root, place.is_file) {
            (true, _) => Ok(place.namespace),
            (_, true) => Err(unsuited()),
            _ => self.cast.readers[actor].volume(place.namespace).share(DirRef::Inode(inode)).await,
        }
    }

    async fn share(&mut self, actor: Who, act: &Act, inode: InodeId) -> Result<Claim> {
        let (scene, reader) = (&self.cast.scene, &self.cast.readers[actor]);
        let (place, cluster) = (scene.places[&inode].clone(), &reader.cluster);
        let mut claim = Claim { shares: Some(inode), ..Claim::default() };
        let one = |who: Who| if who == GROUP { WITNESS } else { who };
        match *act {
            Act::Share(who, role, how) if !place.is_file => {
                let change = access(self.folder(actor, inode).await?, who, Some(role));
                let request = ShareFolder {
                    change,
                    closes: how == How::Only,
                    with_history: how == How::History,
                    keeps_grants: false,
                };
                cluster.share_folder(request).await?.results.into_iter().collect::<Result<()>>()?;
                claim.to = if who == GROUP { scene.group.clone() } else { Readers::from([who]) };
                if role >= AccessRole::Editor && scene.is_in_team(inode) {
                    claim.past.push(Past::Team(inode));
                }
                claim.past.extend((how == How::History).then_some(Past::All(inode)));
            }
            Act::Close | Act::Open => {
                cluster.close_folder(self.folder(actor, inode).await?, *act == Act::Close).await?;
                claim.to.extend(
                    place.parent.filter(|_| *act == Act::Open).into_iter().flat_map(|at| scene.readers(at)),
                );
            }
            Act::Revoke(who) => {
                let change = access(self.folder(actor, inode).await?, who, None);
                cluster.change_access(change).await?.results.into_iter().collect::<Result<()>>()?;
                claim.ends = Some((Readers::from([one(who)]), inode, false));
            }
            // A team keeps its keeper.
            Act::Unshare(None) if place.parent.is_none() => return Err(unsuited()),
            Act::Unshare(who) => {
                let (item, named) =
                    (RouteItem { namespace: place.namespace, inode }, Vec::from_iter(who.map(principal)));
                cluster.end_routes(item, named, &principal(actor)).await?;
                let is_meant =
                    |reader: &Who| who.map_or(*reader != actor, |who| scene.person(reader) == one(who));
                claim.ends = Some((scene.sights.keys().copied().filter(is_meant).collect(), inode, true));
            }
            Act::Share(GROUP, ..) => return Err(unsuited()),
            _ => {
                let recipient = if let Act::Share(who, ..) = *act { Some(who) } else { None };
                return self.link(actor, recipient, inode).await;
            }
        }
        Ok(claim)
    }

    /// A file is shared with one person as a link that only they open.
    async fn link(&mut self, actor: Who, recipient: Option<Who>, inode: InodeId) -> Result<Claim> {
        let cast = &mut self.cast;
        let link = LINKS.get(cast.links.len()).copied().ok_or_else(unsuited)?;
        let (namespace, role, name) =
            (cast.scene.places[&inode].namespace, AccessRole::Viewer, link.to_owned());
        let new =
            NewLink { namespace, inode, role, password: None, valid_ms: None, name, download_limit: None };
        let terms = LinkTerms { recipient: recipient.map(login), message: String::new() };
        let token = cast.readers[actor].cluster.create_link_with(&login(actor), new, terms).await?;
        cast.links.insert(link, token);
        cast.scene.recipients.extend(recipient.map(|who| (link, who)));
        Ok(Claim { to: Readers::from([link]), shares: Some(inode), ..Claim::default() })
    }
}
