//! The three trees in SQLite (docs/internals/formats/sync-state.md).
//!
//! Owns: the schema, and one transaction per engine step. Memory does not grow with the number of files.
//! Knows nothing of: the trees' semantics. Blocking.

mod row;

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::path::Path as LocalPath;
use std::sync::Arc;

use client::Outline;
use rusqlite::{Connection, ErrorCode, OptionalExtension, Params, params};
use serde::Serialize;
use serde::de::DeserializeOwned;
use types::{ChunkId, Error, InodeId, Result};

use self::row::{Keys, content_key, decode, encode, name_key};
use crate::item::{Item, ItemId, Location, Side};
use crate::limits::CACHED_ITEM_COUNT_MAX;
use crate::trees::Trees;

/// The schema's version, in SQLite's `user_version`.
const VERSION: i64 = 1;

/// The setting that holds the exclusions that have outlived their items.
const PENDING_EXCLUSIONS: &str = "returning exclusions";

/// The exclusive lock keeps a second process out, and lets the log work without shared memory.
const SETTINGS: &str = "
    PRAGMA locking_mode = EXCLUSIVE; PRAGMA journal_mode = WAL; PRAGMA synchronous = FULL; PRAGMA fullfsync = ON;
    PRAGMA cache_size = -32768; PRAGMA journal_size_limit = 8388608; BEGIN IMMEDIATE;";

const SCHEMA: &str = "
    CREATE TABLE items (
        id INTEGER PRIMARY KEY, local_parent INTEGER, local_name INTEGER, remote_parent INTEGER,
        remote_name INTEGER, local_inode INTEGER, remote_inode INTEGER, content INTEGER,
        is_dirty INTEGER NOT NULL, is_excluded INTEGER NOT NULL, row BLOB NOT NULL);
    CREATE INDEX by_local ON items (local_parent, local_name) WHERE local_parent IS NOT NULL;
    CREATE INDEX by_remote ON items (remote_parent, remote_name) WHERE remote_parent IS NOT NULL;
    CREATE INDEX by_local_inode ON items (local_inode) WHERE local_inode IS NOT NULL;
    CREATE INDEX by_remote_inode ON items (remote_inode) WHERE remote_inode IS NOT NULL;
    CREATE INDEX by_content ON items (content) WHERE content IS NOT NULL;
    CREATE INDEX dirty ON items (id) WHERE is_dirty;
    CREATE INDEX excluded ON items (id) WHERE is_excluded;
    CREATE TABLE outlines (id INTEGER PRIMARY KEY, content BLOB NOT NULL, outline BLOB NOT NULL);
    CREATE TABLE settings (name TEXT PRIMARY KEY, value BLOB NOT NULL);
    PRAGMA user_version = 1;";

/// The persistent state of one folder. Changes are lost unless [`Store::commit`] follows.
#[derive(Debug)]
pub struct Store {
    connection: Connection,
    cache: RefCell<BTreeMap<ItemId, Arc<Item>>>,
    next_id: i64,
    excluded: BTreeSet<ItemId>,
    pending_exclusions: BTreeSet<InodeId>,
    /// Items written since the last [`Store::take_changed`].
    changed: Vec<ItemId>,
}

impl Store {
    /// Opens or creates the database. `Corrupt` if it is damaged, `Conflict` if another process has it.
    pub fn open(path: &LocalPath) -> Result<Self> {
        let connection = Connection::open(path).map_err(failed)?;
        connection.busy_timeout(std::time::Duration::ZERO).map_err(failed)?;
        connection.set_prepared_statement_cache_capacity(32);
        connection.execute_batch(SETTINGS).map_err(failed)?;
        match connection.query_row("PRAGMA user_version", [], |row| row.get(0)).map_err(failed)? {
            0 => connection.execute_batch(SCHEMA).map_err(failed)?,
            VERSION => {}
            _ => {
                return Err(Error::invalid(
                    "this folder was synced by a newer version of CloudSync: upgrade to continue",
                ));
            }
        }
        let (cache, excluded, pending_exclusions, changed) = Default::default();
        let mut store = Self { connection, cache, next_id: 1, excluded, pending_exclusions, changed };
        store.next_id = store.setting("next id")?.unwrap_or(1);
        store.pending_exclusions = store.setting(PENDING_EXCLUSIONS)?.unwrap_or_default();
        store.excluded = store.ids("SELECT id FROM items WHERE is_excluded", [])?.into_iter().collect();
        Ok(store)
    }

    /// Makes all changes durable.
    pub fn commit(&mut self) -> Result<()> {
        let next_id = self.next_id;
        self.set_setting("next id", &next_id)?;
        self.connection.execute_batch("COMMIT; BEGIN IMMEDIATE").map_err(failed)
    }

    /// The items written since the last call, with repetitions.
    pub fn take_changed(&mut self) -> Vec<ItemId> {
        std::mem::take(&mut self.changed)
    }

    /// Marks items as changed because a related item has changed.
    pub fn touch(&mut self, ids: Vec<ItemId>) {
        self.changed.extend(ids);
    }

    /// The items on which the trees disagree.
    pub fn dirty(&self) -> Result<Vec<ItemId>> {
        self.ids("SELECT id FROM items WHERE is_dirty", [])
    }

    /// Forgets every item. The directories with these inodes in the cluster will be excluded when they return.
    pub fn clear(&mut self, excluded: BTreeSet<InodeId>) -> Result<()> {
        self.cache.get_mut().clear();
        self.excluded.clear();
        self.set_setting(PENDING_EXCLUSIONS, &excluded)?;
        self.pending_exclusions = excluded;
        self.connection.execute_batch("DELETE FROM items; DELETE FROM outlines").map_err(failed)
    }

    /// Whether a new item inherits an exclusion from before [`Store::clear`]. True only once.
    pub fn take_exclusion(&mut self, inode: InodeId) -> Result<bool> {
        let was_excluded = self.pending_exclusions.remove(&inode);
        if was_excluded {
            self.set_setting(PENDING_EXCLUSIONS, &self.pending_exclusions.clone())?;
        }
        Ok(was_excluded)
    }

    /// The directories that are left out.
    pub fn excluded(&self) -> &BTreeSet<ItemId> {
        &self.excluded
    }

    /// The number of files and links that are on disk or have just vanished, counted up to `limit`.
    pub fn file_count(&self, limit: usize) -> Result<usize> {
        // A row begins with its kind, and 0 is a directory.
        let sql = "SELECT id FROM items WHERE local_inode IS NOT NULL AND substr(row, 1, 1) != x'00' LIMIT ?";
        Ok(self.ids(sql, [limit as i64])?.len())
    }

    /// The item that has, or last had, this inode in the cluster.
    pub fn with_remote_inode(&self, inode: InodeId) -> Result<Option<ItemId>> {
        Ok(self.ids("SELECT id FROM items WHERE remote_inode = ?", [inode.0 as i64])?.pop())
    }

    /// A few of the items that have, or last had, this inode on disk. Hard links share one.
    pub fn with_local_inode(&self, inode: u64) -> Result<Vec<ItemId>> {
        self.ids("SELECT id FROM items WHERE local_inode = ? LIMIT 8", [inode as i64])
    }

    /// A local file that probably has this content. Inline files are not indexed.
    pub fn with_content(&self, content: &ChunkId) -> Result<Option<ItemId>> {
        Ok(self.ids("SELECT id FROM items WHERE content = ? LIMIT 1", [content_key(content)])?.pop())
    }

    /// The local entries of a directory. Bypasses the cache, which a scan would only flush.
    pub fn local_entries(&self, dir: ItemId) -> Result<Vec<(ItemId, Item)>> {
        let sql = "SELECT id, row FROM items WHERE local_parent = ?";
        let mut statement = self.connection.prepare_cached(sql).map_err(failed)?;
        let read = |row: &rusqlite::Row<'_>| Ok((ItemId(row.get(0)?), decode(row.get_ref(1)?.as_blob()?)));
        let rows = statement.query_map([dir.0], read).map_err(failed)?;
        rows.map(|row| row.map_err(failed).and_then(|(id, item)| Ok((id, item?)))).collect()
    }

    /// The outline stored for an item if it describes `content`, and otherwise an empty one.
    pub fn outline(&self, id: ItemId, content: &ChunkId) -> Result<Outline> {
        let sql = "SELECT outline FROM outlines WHERE id = ? AND content = ?";
        Ok(Outline(self.blob(sql, params![id.0, content.0])?.unwrap_or_default().into()))
    }

    /// Replaces an item's outline.
    pub fn set_outline(&mut self, id: ItemId, content: &ChunkId, outline: &Outline) -> Result<()> {
        if outline.0.is_empty() {
            return Ok(());
        }
        self.execute("REPLACE INTO outlines VALUES (?, ?, ?)", params![id.0, content.0, &outline.0[..]])
    }

    /// A named value; `None` if it was never set.
    pub fn setting<T: DeserializeOwned>(&self, name: &str) -> Result<Option<T>> {
        let bytes = self.blob("SELECT value FROM settings WHERE name = ?", [name])?;
        bytes.map(|bytes| postcard::from_bytes(&bytes).map_err(row::damaged)).transpose()
    }

    /// Sets a named value. Setting the current value writes nothing.
    pub fn set_setting(&mut self, name: &str, value: &impl Serialize) -> Result<()> {
        let bytes = postcard::to_vec(value).expect("settings can be encoded");
        let sql =
            "INSERT INTO settings VALUES (?1, ?2) ON CONFLICT DO UPDATE SET value = ?2 WHERE value != ?2";
        self.execute(sql, params![name, bytes])
    }

    fn ids(&self, sql: &str, params: impl Params) -> Result<Vec<ItemId>> {
        let mut statement = self.connection.prepare_cached(sql).map_err(failed)?;
        let rows = statement.query_map(params, |row| row.get(0).map(ItemId)).map_err(failed)?;
        rows.collect::<rusqlite::Result<_>>().map_err(failed)
    }

    fn blob(&self, sql: &str, params: impl Params) -> Result<Option<Vec<u8>>> {
        let mut statement = self.connection.prepare_cached(sql).map_err(failed)?;
        statement.query_row(params, |row| row.get(0)).optional().map_err(failed)
    }

    fn execute(&self, sql: &str, params: impl Params) -> Result<()> {
        self.connection
            .prepare_cached(sql)
            .and_then(|mut statement| statement.execute(params))
            .map_err(failed)?;
        Ok(())
    }

    fn remember(&self, id: ItemId, item: Item) -> Arc<Item> {
        let mut cache = self.cache.borrow_mut();
        if cache.len() >= CACHED_ITEM_COUNT_MAX {
            cache.clear();
        }
        let item = Arc::new(item);
        cache.insert(id, item.clone());
        item
    }

    /// Writes a row, touching only the indexes whose keys have changed.
    fn write(&self, id: ItemId, old: Option<&Item>, item: &Item) -> Result<()> {
        let (new, row) = (Keys::of(item), encode(item));
        let Some(old) = old.map(Keys::of) else {
            let Keys { local, remote, content, is_dirty, is_excluded } = new;
            return self.execute(
                "INSERT INTO items VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?)",
                params![
                    id.0,
                    local[0],
                    local[1],
                    remote[0],
                    remote[1],
                    local[2],
                    remote[2],
                    content,
                    is_dirty,
                    is_excluded,
                    row
                ],
            );
        };
        if old.local != new.local {
            let sql = "UPDATE items SET local_parent = ?, local_name = ?, local_inode = ? WHERE id = ?";
            self.execute(sql, params![new.local[0], new.local[1], new.local[2], id.0])?;
        }
        if old.remote != new.remote {
            let sql = "UPDATE items SET remote_parent = ?, remote_name = ?, remote_inode = ? WHERE id = ?";
            self.execute(sql, params![new.remote[0], new.remote[1], new.remote[2], id.0])?;
        }
        let sql = "UPDATE items SET content = ?, is_dirty = ?, is_excluded = ?, row = ? WHERE id = ?";
        self.execute(sql, params![new.content, new.is_dirty, new.is_excluded, row, id.0])
    }
}

impl Trees for Store {
    fn find(&self, id: ItemId) -> Result<Option<Arc<Item>>> {
        if let Some(item) = self.cache.borrow().get(&id) {
            return Ok(Some(item.clone()));
        }
        let row = self.blob("SELECT row FROM items WHERE id = ?", [id.0])?;
        row.map(|row| Ok(self.remember(id, decode(&row)?))).transpose()
    }

    fn similar(&self, side: Side, at: &Location) -> Result<Vec<ItemId>> {
        let sql = match side {
            Side::Local => "SELECT id FROM items WHERE local_parent = ? AND local_name = ?",
            Side::Remote => "SELECT id FROM items WHERE remote_parent = ? AND remote_name = ?",
        };
        self.ids(sql, [at.parent.0, name_key(&at.name)])
    }

    fn children(&self, side: Side, dir: ItemId, limit: usize) -> Result<Vec<ItemId>> {
        let sql = match side {
            Side::Local => "SELECT id FROM items WHERE local_parent = ? LIMIT ?",
            Side::Remote => "SELECT id FROM items WHERE remote_parent = ? LIMIT ?",
        };
        self.ids(sql, [dir.0, i64::try_from(limit).unwrap_or(i64::MAX)])
    }

    fn has_exclusions(&self) -> bool {
        !self.excluded.is_empty()
    }

    fn put(&mut self, id: ItemId, item: Item) -> Result<()> {
        let old = self.find(id)?;
        if old.as_deref() == Some(&item) {
            return Ok(());
        }
        self.changed.push(id);
        if item.is_excluded && !item.is_gone() {
            self.excluded.insert(id);
        } else {
            self.excluded.remove(&id);
        }
        if item.is_gone() {
            self.cache.get_mut().remove(&id);
            self.execute("DELETE FROM outlines WHERE id = ?", [id.0])?;
            return self.execute("DELETE FROM items WHERE id = ?", [id.0]);
        }
        self.write(id, old.as_deref(), &item)?;
        self.remember(id, item);
        Ok(())
    }

    fn new_id(&mut self) -> ItemId {
        self.next_id += 1;
        ItemId(self.next_id - 1)
    }
}

fn failed(error: rusqlite::Error) -> Error {
    match error.sqlite_error_code() {
        Some(ErrorCode::DatabaseBusy | ErrorCode::DatabaseLocked) => {
            Error::conflict("another process is syncing this folder")
        }
        Some(ErrorCode::DatabaseCorrupt | ErrorCode::NotADatabase) => row::damaged(error),
        Some(ErrorCode::DiskFull) => Error::unavailable("the disk is full: free some space"),
        _ => Error::unavailable(format!("the sync state: {error}")),
    }
}

#[cfg(test)]
mod tests {
    use env::testing::temp_dir;
    use proto::namespace::Kind;
    use types::ErrorKind;

    use super::*;
    use crate::item::{Data, ROOT, TreeNode};

    #[test]
    fn only_committed_changes_survive_and_one_process_has_the_state() {
        let dir = temp_dir();
        let at = Location { parent: ROOT, name: "Café".into() };
        let node = TreeNode { at, data: Data::Dir, is_executable: false };
        let item = Item { local: Some(node), ..Item::new(Kind::Dir) };
        let mut store = Store::open(&dir.join("state.db")).unwrap();
        let [kept, lost] = [store.new_id(), store.new_id()];
        store.put(kept, item.clone()).unwrap();
        store.commit().unwrap();
        store.put(lost, item.clone()).unwrap();
        assert_eq!(Store::open(&dir.join("state.db")).unwrap_err().kind(), ErrorKind::Conflict);
        drop(store);
        let mut store = Store::open(&dir.join("state.db")).unwrap();
        assert_eq!((store.dirty().unwrap(), &*store.item(kept).unwrap()), (vec![kept], &item));
        let other_spelling = Location { parent: ROOT, name: "CAFE\u{301}".into() };
        assert_eq!(store.similar(Side::Local, &other_spelling).unwrap(), [kept]);
        assert!(store.new_id() > lost);
    }
}
