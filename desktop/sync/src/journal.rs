//! Keeps the remote tree current: one follower for the folder, and one for each shared folder in it.
//!
//! Owns: what to ask the cluster, and when the tree is a consistent state that can be planned on. A listing
//! runs concurrently with writers, so the journal is then replayed from where it began, as in `client::Mirror`.
//! Knows nothing of: the local tree, connections. Requests go out and replies come in as values.

mod access;
mod follower;
mod replay;
mod second_places;

use std::collections::BTreeMap;

use client::NameRules;
use env::time::Instant;
use proto::namespace::{JournalPage, Listing};
use proto::seen::Seen;
use rules::refusal::ends_access;
use serde::{Deserialize, Serialize};
use types::{Error, ErrorKind, InodeId, Name, NamespaceId, Path, Result, Seq};

use self::follower::{Follower, Purpose, Standing};
pub use self::follower::{Position, Query};
use self::replay::Replay;
use crate::failure::EngineStop;
use crate::item::{ItemId, Location, ROOT, Sent, Side};
use crate::remote::RemoteRoot;
use crate::status::Guard;
use crate::store::Store;
use crate::trees::Trees;

/// The setting that holds the followers' positions.
pub const POSITIONS: &str = "positions";

/// The setting that holds the [`Pairings`].
pub const PAIRINGS: &str = "pairings";

/// The access under which a namespace's files came to this device.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Pairing {
    /// The latest confirmation of it.
    pub seen: Option<Seen>,
    /// The [`types::Epoch::history`] in which the cluster has those files.
    pub history: u64,
}

/// One for each namespace that is followed, or whose files are still on disk.
pub type Pairings = BTreeMap<NamespaceId, Pairing>;

/// Matches a reply to its query: the follower, and a number that is never reused.
pub type QueryId = (ItemId, u64);

/// The cluster's answer to a [`Query`].
#[derive(Debug)]
pub enum Reply {
    /// `None` if the directory is missing.
    Opened(Option<RemoteRoot>),
    /// Access has lasted, and the cluster is in this history.
    Confirmed(Seen, u64),
    /// Access is back.
    Reached,
    /// A page of a directory.
    Listed(Listing),
    /// A page of the journal.
    Pulled(JournalPage),
}

/// One synced folder's followers, keyed by their top item.
#[derive(Debug)]
pub struct Journal {
    followers: BTreeMap<ItemId, Follower>,
    /// The items that this device is creating, which have no inode to be recognised by yet.
    pub creating: BTreeMap<Location, ItemId>,
    /// The files whose time has changed in the cluster while their content has not.
    pub retimed: Vec<ItemId>,
    /// The items that may have to be cleared from the disk, each with the namespace that it came from.
    pub ending: BTreeMap<ItemId, NamespaceId>,
    pairings: Pairings,
    query_count: u64,
}

impl Journal {
    /// Continues from the stored positions, or starts at `path`.
    pub fn load(store: &Store, dirty: &[ItemId], namespace: NamespaceId, path: &Path) -> Result<Self> {
        let mut positions: BTreeMap<ItemId, Position> = store.setting(POSITIONS)?.unwrap_or_default();
        positions.entry(ROOT).or_insert_with(|| Position::new(namespace, path.clone()));
        let followers = positions.into_iter().map(|(top, position)| (top, Follower::new(position))).collect();
        let (mut creating, mut ending) = (BTreeMap::new(), BTreeMap::new());
        for id in dirty {
            let item = store.item(*id)?;
            if let Some(Sent::Create(node)) = &item.sent {
                creating.insert(node.at.clone(), *id);
            }
            ending.extend(item.mount().filter(|_| item.has_departed()).map(|namespace| (*id, namespace)));
        }
        let pairings = store.setting(PAIRINGS)?.unwrap_or_default();
        Ok(Self { followers, creating, retimed: Vec::new(), ending, pairings, query_count: 0 })
    }

    /// Stores the positions, in the same transaction as the tree.
    pub fn save(&self, store: &mut Store) -> Result<()> {
        let positions: BTreeMap<_, _> =
            self.followers.iter().map(|(top, follower)| (*top, &follower.position)).collect();
        store.set_setting(PAIRINGS, &self.pairings)?;
        store.set_setting(POSITIONS, &positions)
    }

    /// The item of the shared folder that the cluster also has at a location.
    pub fn first_place(&self, store: &Store, at: &Location) -> Result<Option<ItemId>> {
        let id = second_places::find(store, at)?;
        Ok(self
            .followers
            .iter()
            .find(|(_, follower)| Some(follower.position.namespace) == id)
            .map(|(top, _)| *top))
    }

    /// The queries to send now.
    pub fn queries(&mut self, store: &Store, now: Instant) -> Result<Vec<(QueryId, NamespaceId, Query)>> {
        let mut queries = Vec::new();
        for (top, follower) in &mut self.followers {
            while let Some(query) = follower.next_query(store, *top, now, self.query_count)? {
                queries.push(((*top, self.query_count), follower.position.namespace, query));
                self.query_count += 1;
            }
        }
        Ok(queries)
    }

    /// Applies a reply. `delay` turns a count of failures into the time of the next attempt.
    pub fn receive(
        &mut self,
        store: &mut Store,
        (top, number): QueryId,
        reply: Result<Reply>,
        delay: impl FnOnce(u32) -> Instant,
    ) -> Result<(), EngineStop> {
        let Some(purpose) =
            self.followers.get_mut(&top).and_then(|follower| follower.outstanding.remove(&number))
        else {
            return Ok(());
        };
        let Self { followers, creating, retimed, ending, pairings, .. } = self;
        let mut replay = Replay { followers, creating, retimed, ending, store, top, splits: Vec::new() };
        // A folder whose remote side was never reached has no pairing that could end.
        let is_paired = top != ROOT || replay.follower().position.inode.is_some();
        let reply = match reply {
            // A missing shared folder is reported separately and does not block anything else.
            Ok(Reply::Opened(None)) if top != ROOT => {
                Err(Error::not_found("the shared folder no longer exists"))
            }
            reply => reply,
        };
        match (purpose, reply) {
            (Purpose::Open, Ok(Reply::Opened(root))) => replay.opened(root)?,
            (Purpose::Confirm, Ok(Reply::Confirmed(seen, history))) => {
                let follower = replay.follower();
                (follower.needs_access, follower.confirmed) = (false, Some((seen, history)));
                // An earlier one stays for now: the folders that were split off since then inherit it.
                let pairing =
                    pairings.entry(follower.position.namespace).or_insert(Pairing { seen: None, history });
                pairing.seen = pairing.seen.or(Some(seen));
                return Ok(()); // An error lasts until the journal can be read.
            }
            (Purpose::Probe, Ok(Reply::Reached)) => replay.end(Standing::Returning)?,
            (Purpose::Probe, Err(e)) if ends_access(&e) => {
                replay.follower().stay_closed(delay);
                return Ok(());
            }
            (_, Err(e)) if ends_access(&e) && is_paired => {
                if top != ROOT {
                    replay.shut_out()?;
                }
                replay.end(Standing::Ended)?;
            }
            (Purpose::List(dir), Ok(Reply::Listed(page))) => replay.listed(dir, page)?,
            // A later record removes it.
            (Purpose::List(dir), Err(e)) if e.kind() == ErrorKind::NotFound => {
                _ = replay.follower().listing.remove(&dir)
            }
            (Purpose::Pull { refresh }, Ok(Reply::Pulled(page))) => replay.pulled(page, refresh)?,
            // The journal ends before our cursor.
            (Purpose::Pull { .. }, Err(e)) if e.kind() == ErrorKind::Invalid => {
                return Err(EngineStop::Guard(Guard::ClusterRestored));
            }
            (_, Err(error)) => {
                if top != ROOT && error.kind() == ErrorKind::Denied && error.code().is_none() {
                    replay.shut_out()?;
                }
                replay.follower().fail(error, delay);
                return Ok(());
            }
            (_, Ok(_)) => return Err(Error::internal("a reply does not match its query").into()),
        }
        for (outer, inner) in std::mem::take(&mut replay.splits) {
            if let Some(pairing) = pairings.get(&outer).copied() {
                pairings.entry(inner).or_insert(pairing);
            }
        }
        let follower = replay.follower();
        follower.succeed();
        if follower.is_settled()
            && let Some((seen, history)) = follower.confirmed.take()
        {
            pairings.insert(follower.position.namespace, Pairing { seen: Some(seen), history });
        }
        Ok(())
    }

    /// Whether the reply to a query will be applied.
    pub fn awaits(&self, (top, number): QueryId) -> bool {
        self.followers.get(&top).is_some_and(|follower| follower.outstanding.contains_key(&number))
    }

    /// A follower's namespace, and the last record that it has applied.
    pub fn cursor(&self, top: ItemId) -> Option<(NamespaceId, Seq)> {
        self.followers.get(&top).map(|follower| (follower.position.namespace, follower.position.cursor))
    }

    /// A follower's top directory, once it is known.
    pub fn top_inode(&self, top: ItemId) -> Option<InodeId> {
        self.followers.get(&top)?.position.inode
    }

    /// Suspends planning until every follower has heard from the cluster again.
    pub fn refresh(&mut self) {
        self.followers.values_mut().for_each(Follower::refresh);
    }

    /// Ends the delays after failures.
    pub fn retry_now(&mut self) {
        self.followers.values_mut().for_each(|follower| follower.retry_at = None);
    }

    /// Whether the folder's own namespace can be planned on.
    pub fn is_settled(&self) -> bool {
        self.followers[&ROOT].is_settled()
    }

    /// Whether every follower is settled or waits for its next attempt.
    pub fn is_idle(&self) -> bool {
        self.followers.values().all(Follower::is_idle)
    }

    /// Whether the folder's own follower has failed and waits for its next attempt.
    pub fn is_offline(&self) -> bool {
        self.followers[&ROOT].retry_at.is_some()
    }

    /// The number of followers that are neither settled nor closed.
    pub fn unsettled_count(&self) -> usize {
        self.followers.values().filter(|follower| follower.is_awaited()).count()
    }

    /// Whether the shared folders around an item are settled.
    pub fn is_settled_at(&self, store: &Store, id: ItemId) -> Result<bool> {
        if self.followers.len() > 1 {
            // A shared folder follows the cluster out of one that is closed.
            let is_untouched = self.followers.contains_key(&id)
                && store.find(id)?.is_some_and(|item| item.local == item.base);
            for side in [Side::Local, Side::Remote].into_iter().skip(is_untouched.into()) {
                let is_unsettled =
                    |dir| self.followers.get(dir).is_some_and(|follower| !follower.is_settled());
                if store.lineage(side, id)?.iter().skip(1).any(|(dir, _)| is_unsettled(dir)) {
                    return Ok(false);
                }
            }
        }
        Ok(true)
    }

    /// Whether nothing will be planned on a state before this position: the tree reflects it, no longer includes
    /// the namespace, or has to hear from the cluster first anyway.
    pub fn has_reached(&self, namespace: NamespaceId, seq: Seq) -> bool {
        let is_behind = |Follower { position, error, standing, .. }: &Follower| {
            let is_followed = error.is_none() && *standing == Standing::Open;
            position.namespace == namespace && position.cursor < seq && is_followed
        };
        !self.followers.values().any(is_behind)
    }

    /// The followers that are failing.
    pub fn errors(&self) -> impl Iterator<Item = (ItemId, &Error)> {
        self.followers.iter().filter_map(|(top, follower)| Some((*top, follower.error.as_ref()?)))
    }

    /// When a failing follower tries again.
    pub fn next_due(&self) -> Option<Instant> {
        self.followers.values().filter_map(|follower| follower.retry_at).min()
    }

    /// The folder's own namespace.
    pub fn top_namespace(&self) -> NamespaceId {
        self.followers[&ROOT].position.namespace
    }

    /// The followers' top items.
    pub fn tops(&self) -> impl Iterator<Item = ItemId> {
        self.followers.keys().copied()
    }

    /// Whether a follower has this top item.
    pub fn follows(&self, top: ItemId) -> bool {
        self.followers.contains_key(&top)
    }

    /// The settled followers whose conflicts have to be counted and that are `wanted`. Each is returned once.
    pub fn take_uncounted(&mut self, wanted: impl Fn(ItemId) -> bool) -> Vec<(ItemId, Position)> {
        let due = self.followers.iter_mut().filter(|(top, follower)| follower.is_settled() && wanted(**top));
        due.filter_map(|(top, follower)| {
            std::mem::take(&mut follower.needs_count).then(|| (*top, follower.position.clone()))
        })
        .collect()
    }

    /// Has a follower's conflicts counted again once it has heard from the cluster.
    pub fn recount(&mut self, top: ItemId) {
        if let Some(follower) = self.followers.get_mut(&top) {
            follower.needs_count = true;
            follower.refresh();
        }
    }

    /// The inode of a remote directory in the namespace that holds its entries.
    pub fn inode_of(&self, store: &Store, dir: ItemId) -> Result<Option<InodeId>> {
        match self.followers.get(&dir) {
            Some(follower) => Ok(follower.position.inode),
            None => Ok(store.item(dir)?.entry.as_ref().map(|entry| entry.inode)),
        }
    }

    /// The location of a path in a follower's namespace; `None` unless its directory is in the remote tree.
    pub fn location_of(&self, store: &Store, top: ItemId, path: &Path) -> Result<Option<Location>> {
        let below = self.followers.get(&top).and_then(|follower| path.below(&follower.position.path));
        let Some((name, dirs)) = below.as_ref().and_then(|below| below.names().split_last()) else {
            return Ok(None);
        };
        let mut parent = top;
        for dir in dirs {
            let at = Location { parent, name: dir.as_str().to_owned() };
            match store.occupants(Side::Remote, &at, NameRules::default())?.first() {
                Some((id, _)) => parent = *id,
                None => return Ok(None),
            }
        }
        Ok(Some(Location { parent, name: name.as_str().to_owned() }))
    }

    /// The namespace and path of a location in the remote tree. The inner error is a path over the limits.
    pub fn locate(&self, store: &Store, at: &Location) -> Result<Result<(NamespaceId, Path)>> {
        let lineage = store.lineage(Side::Remote, at.parent)?;
        let depth = lineage.iter().position(|(dir, _)| self.followers.contains_key(dir));
        let position = &self.followers[&depth.map_or(ROOT, |depth| lineage[depth].0)].position;
        let below =
            lineage[..depth.unwrap_or(lineage.len())].iter().rev().filter_map(|(_, dir)| dir.remote.as_ref());
        let names = below.map(|dir| &dir.at.name).chain([&at.name]).map(|name| Name::parse(name));
        let names: Result<Vec<Name>> = position.path.names().iter().cloned().map(Ok).chain(names).collect();
        Ok(names.and_then(Path::try_from).map(|path| (position.namespace, path)))
    }
}
