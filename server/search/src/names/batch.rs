//! Collects name index updates until they are committed together with their cursors.

use std::collections::{BTreeMap, BTreeSet};

use follow::TreeUpdate;
use tantivy::{Searcher, Term};
use types::{InodeId, NamespaceId, Result, Seq, TenantId};

use crate::names::{EntryKey, NAMES, NameRecord, Position, key_term};
use crate::shard::{Shard, with_term};
use crate::source::SourceFile;

/// Uncommitted changes on top of the last commit.
pub struct NameBatch {
    searcher: Searcher,
    tenant: TenantId,
    /// Each entry that was accessed: as committed, and as it is now.
    entries: BTreeMap<EntryKey, (Option<NameRecord>, Option<NameRecord>)>,
    /// Each directory and entry that this batch has put there. The entry may have moved since.
    children: BTreeSet<(EntryKey, InodeId)>,
    /// Namespaces whose committed entries are all gone.
    cleared: BTreeSet<NamespaceId>,
    positions: BTreeMap<NamespaceId, Option<Position>>,
}

/// What a commit has changed.
#[derive(Default)]
pub struct NameChanges {
    /// `None` for a deleted namespace.
    pub positions: BTreeMap<NamespaceId, Option<Position>>,
    /// Files with content that they did not have before.
    pub added: Vec<SourceFile>,
    /// Content that a file stopped referring to, and that may now be unreferenced.
    pub released: BTreeSet<u64>,
    /// A namespace with entries was cleared; its content is not in `released`.
    pub has_cleared: bool,
}

impl NameBatch {
    pub fn new(searcher: Searcher, tenant: TenantId) -> Self {
        let (entries, children, cleared, positions) = Default::default();
        Self { searcher, tenant, entries, children, cleared, positions }
    }

    /// Applies a namespace's updates in order, and returns the directories to list. `committed` is its position in
    /// the index.
    pub fn apply(
        &mut self,
        namespace: NamespaceId,
        committed: Option<Position>,
        updates: Vec<TreeUpdate>,
    ) -> Result<Vec<InodeId>> {
        let mut position = self.positions.get(&namespace).copied().unwrap_or(committed);
        let mut unlisted = Vec::new();
        for update in updates {
            match update {
                TreeUpdate::Reset(root) => position = self.clear(namespace, Some(Position::Listing(root))),
                TreeUpdate::Deleted => position = self.clear(namespace, None),
                TreeUpdate::Objects => position = Some(Position::Objects),
                TreeUpdate::Remove(inode) => self.remove((namespace, inode))?,
                TreeUpdate::Put { dir, entry, has_contents } => {
                    let (key, root) = ((namespace, entry.inode), position.and_then(Position::root));
                    if root == Some(entry.inode) {
                        continue;
                    }
                    if root != Some(dir) && self.entry((namespace, dir))?.is_none() {
                        self.remove(key)?;
                        continue;
                    }
                    let record = NameRecord::new(namespace, dir, entry);
                    let is_dir = record.is_dir;
                    self.children.insert(((namespace, dir), key.1));
                    if self.entry(key)?.replace(record).is_none() && is_dir && has_contents {
                        unlisted.push(key.1);
                    }
                }
            }
        }
        self.positions.insert(namespace, position);
        Ok(unlisted)
    }

    /// Records how far the applied updates reach; `None` in the middle of a listing.
    pub fn advance(&mut self, namespace: NamespaceId, cursor: Option<Seq>) {
        if let Some(Some(position)) = self.positions.get_mut(&namespace)
            && let Some(root) = position.root()
        {
            *position = cursor.map_or(Position::Listing(root), |cursor| Position::At(root, cursor));
        }
    }

    /// Whether the namespace has turned out to be an S3 bucket.
    pub fn has_objects(&self, namespace: NamespaceId) -> bool {
        self.positions.get(&namespace) == Some(&Some(Position::Objects))
    }

    /// The files that have been added to these namespaces.
    pub fn files_in(&self, namespaces: &BTreeSet<NamespaceId>) -> Vec<SourceFile> {
        let added =
            self.entries.iter().filter(|(key, (old, _))| old.is_none() && namespaces.contains(&key.0));
        added.filter_map(|(_, (_, new))| new.as_ref()?.source(self.tenant)).collect()
    }

    /// Writes the batch to the index from which its searcher came.
    pub fn commit(self, shard: &Shard) -> Result<NameChanges> {
        let Self { searcher, tenant, mut entries, cleared, positions, .. } = self;
        entries.retain(|_, (old, new)| old != new);
        let of_namespace = |namespace: &NamespaceId| Term::from_field_u64(NAMES.namespace, namespace.0);
        shard.commit(|writer| {
            for namespace in &cleared {
                writer.delete_term(of_namespace(namespace));
            }
            for (key, (old, new)) in &entries {
                if old.is_some() {
                    writer.delete_term(key_term(NAMES.key, *key));
                }
                new.iter().try_for_each(|new| writer.add_document(new.document(tenant)).map(drop))?;
            }
            for (namespace, position) in &positions {
                writer.delete_term(key_term(NAMES.key, Position::key(*namespace)));
                position.iter().try_for_each(|at| writer.add_document(at.document(*namespace)).map(drop))?;
            }
            Ok(())
        })?;

        let mut changes = NameChanges { positions, ..NameChanges::default() };
        for namespace in &cleared {
            changes.has_cleared |= !with_term(&searcher, &of_namespace(namespace), 1)?.is_empty();
        }
        for (old, new) in entries.into_values() {
            let [was, is] =
                [&old, &new].map(|record| record.as_ref().and_then(|record| record.content_key(tenant)));
            if was != is {
                changes.released.extend(was);
                changes.added.extend(new.and_then(|new| new.source(tenant)));
            }
        }
        Ok(changes)
    }

    fn clear(&mut self, namespace: NamespaceId, position: Option<Position>) -> Option<Position> {
        self.entries.retain(|key, _| key.0 != namespace);
        self.cleared.insert(namespace);
        position
    }

    /// The entry as it is now, to read or change.
    fn entry(&mut self, key: EntryKey) -> Result<&mut Option<NameRecord>> {
        if !self.entries.contains_key(&key) {
            let committed = self.committed(key.0, &key_term(NAMES.key, key))?.pop();
            self.entries.insert(key, (committed.clone(), committed));
        }
        Ok(&mut self.entries.entry(key).or_default().1)
    }

    fn committed(&self, namespace: NamespaceId, term: &Term) -> Result<Vec<NameRecord>> {
        if self.cleared.contains(&namespace) {
            return Ok(Vec::new());
        }
        let found = with_term(&self.searcher, term, usize::MAX)?;
        found.into_iter().map(|address| NameRecord::load(&self.searcher, address)).collect()
    }

    /// Removes an entry and everything below it.
    fn remove(&mut self, top: EntryKey) -> Result<()> {
        let mut gone = vec![top];
        while let Some(key @ (namespace, inode)) = gone.pop() {
            if !self.entry(key)?.take().is_some_and(|record| record.is_dir) {
                continue;
            }
            let put = self.children.range((key, InodeId(0))..=(key, InodeId(u64::MAX)));
            let mut children: Vec<InodeId> = put.map(|(_, child)| *child).collect();
            for child in self.committed(namespace, &key_term(NAMES.child_of, key))? {
                children.push(child.inode);
                self.entries.entry((namespace, child.inode)).or_insert((Some(child.clone()), Some(child)));
            }
            for child in children {
                if self.entry((namespace, child))?.as_ref().is_some_and(|record| record.parent == inode) {
                    gone.push((namespace, child));
                }
            }
        }
        Ok(())
    }
}
