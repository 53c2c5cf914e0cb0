//! Shared state of an open disk: index, files and health.
//!
//! Owns: the transition to read-only.
//! Knows nothing of: batches, queues.

use std::path::PathBuf;
use std::sync::{Arc, Mutex, MutexGuard};

use env::{Disk, Space};
use proto::block::ShardKey;
use types::{DiskUuid, Error, ErrorKind, Result};

use crate::compaction_state::Compaction;
use crate::doorkeeper::Doorkeeper;
use crate::files::SegmentFiles;
use crate::health::Health;
use crate::index::{Damage, IndexChange, Mode, ShardIndex, ShardState, Tables, Totals, index_unavailable};
use crate::limits::{DISK_FULL_HOLD, DISK_HANG_MAX, DISK_SPACE_SKIP_AFTER};
use crate::record::SegmentId;
use crate::space::{self, Purpose};
use crate::state::DiskCondition;
use crate::superblock::{self, Superblock};
use crate::unsealed::Unsealed;

#[derive(Debug)]
pub(crate) struct Shared {
    pub(crate) disk: Arc<dyn Disk>,
    pub(crate) root: PathBuf,
    pub(crate) index: ShardIndex,
    /// Also in the superblock, whose lock is held while it is written.
    pub(crate) uuid: DiskUuid,
    pub(crate) superblock: Mutex<Superblock>,
    pub(crate) files: SegmentFiles,
    pub(crate) doorkeeper: Doorkeeper,
    pub(crate) unsealed: Mutex<Unsealed>,
    pub(crate) compaction: Mutex<Compaction>,
    pub(crate) status: Mutex<Status>,
    pub(crate) health: Arc<Health>,
    /// The active segment and its durable offset.
    pub(crate) frontier: Mutex<(u32, u64)>,
    /// The last reported disk space.
    pub(crate) space: Mutex<Space>,
}

#[derive(Clone, Debug, Default)]
pub(crate) struct Status {
    /// Why the disk is permanently read-only.
    pub(crate) read_only: Option<String>,
    /// When the last write ran out of space, whatever the file system reports.
    pub(crate) out_of_space: Option<env::time::Instant>,
    /// The space of the device that has the index, if that is another.
    pub(crate) index_space: Option<Space>,
    /// Comparable disks are much faster.
    pub(crate) is_slow: bool,
    pub(crate) totals: Totals,
    pub(crate) damage: Damage,
}

impl Status {
    /// Whether the index's device has room for new shards.
    pub(crate) fn index_has_space(&self, purpose: Purpose) -> bool {
        self.index_space.is_none_or(|space| space::has_space(space, 0, purpose))
    }
}

impl Shared {
    pub(crate) fn status(&self) -> MutexGuard<'_, Status> {
        self.status.lock().expect("never poisoned: no panic inside")
    }

    pub(crate) fn unsealed(&self) -> MutexGuard<'_, Unsealed> {
        self.unsealed.lock().expect("never poisoned: no panic inside")
    }

    pub(crate) fn compaction(&self) -> MutexGuard<'_, Compaction> {
        self.compaction.lock().expect("never poisoned: no panic inside")
    }

    pub(crate) fn superblock(&self) -> Superblock {
        *self.superblock.lock().expect("poisoned only by a failed assertion")
    }

    /// Writes the next generation of the superblock.
    pub(crate) fn update_superblock(&self, update: impl FnOnce(&mut Superblock)) -> Result<()> {
        let mut held = self.superblock.lock().expect("poisoned only by a failed assertion");
        let mut next = Superblock { generation: held.generation + 1, ..*held };
        update(&mut next);
        next.check_after(&held);
        superblock::write(&*self.disk, &self.root, next)?;
        *held = next;
        Ok(())
    }

    pub(crate) fn segment_id(&self, segment: u32) -> SegmentId {
        let disk = self.uuid.0[..8].try_into().expect("a uuid has 16 bytes");
        SegmentId { disk, segment }
    }

    /// Starts an index change.
    pub(crate) fn change(&self) -> IndexChange {
        let (tables, mode) = self.index.view();
        let status = self.status();
        IndexChange::new(tables, mode != Mode::Ready, status.totals, status.damage)
    }

    /// Queries a complete index, marking it lost if it is corrupt.
    pub(crate) fn query_index<T>(&self, query: impl FnOnce(&Tables) -> Result<T>) -> Result<T> {
        let (tables, Mode::Ready) = self.index.view() else { return Err(index_unavailable()) };
        query(&tables).map_err(|error| self.index_error(&tables, error))
    }

    /// Looks up a shard. During a rebuild, only recent changes are known.
    pub(crate) fn known(&self, key: &ShardKey) -> Result<ShardState> {
        let (tables, mode) = self.index.view();
        let known = match mode {
            Mode::Lost => Ok(ShardState::Unknown),
            Mode::Rebuilding { .. } => tables.fresh(key),
            Mode::Ready => tables.known(key),
        };
        known.map_err(|error| self.index_error(&tables, error))
    }

    /// Converts an index error for callers.
    pub(crate) fn index_error(&self, tables: &Tables, error: Error) -> Error {
        match error.kind() {
            ErrorKind::Corrupt => self.lose_index(tables, &error),
            _ => error,
        }
    }

    /// Marks the index lost; it can be rebuilt from the segments.
    pub(crate) fn lose_index(&self, tables: &Tables, error: &Error) -> Error {
        tracing::error!("disk {}: the index failed: {error}", self.root.display());
        self.index.lose(tables);
        index_unavailable()
    }

    pub(crate) fn report_damage(&self, segment: u32, offset: u64, size: u64, flaw: &str) {
        let error = Error::corrupt(format!("segment {segment}: {size} bytes at {offset}: {flaw}"));
        tracing::error!("disk {}: {error}; quarantined, repair will restore the data", self.root.display());
    }

    /// Commits an index batch and publishes the new totals.
    pub(crate) fn commit(&self, change: IndexChange, complete: Option<(u32, u64)>) -> Result<()> {
        let (totals, damage) = change.commit(self.superblock().uuid, complete)?;
        let mut status = self.status();
        (status.totals, status.damage) = (totals, damage);
        Ok(())
    }

    pub(crate) fn frontier(&self) -> (u32, u64) {
        *self.frontier.lock().expect("never poisoned: no panic inside")
    }

    pub(crate) fn set_frontier(&self, segment: u32, end: u64) {
        *self.frontier.lock().expect("never poisoned: no panic inside") = (segment, end);
    }

    /// Queries the file system for free space, and holds or drops the ballast.
    pub(crate) fn query_space(&self) -> Result<Space> {
        let space = self.disk.space(&self.root)?;
        *self.space.lock().expect("never poisoned: no panic inside") = space;
        if self.is_index_apart() {
            let index_space = self.disk.space(&self.index.dir)?;
            self.status().index_space = Some(index_space);
        } else if let Some(size) = space::ballast(space).filter(|_| !self.is_read_only()) {
            self.index.tables().set_ballast(size);
        }
        Ok(space)
    }

    pub(crate) fn is_index_apart(&self) -> bool {
        self.index.dir != self.root
    }

    /// Whether an operation has been pending for so long that the next one may hang too.
    pub(crate) fn may_hang(&self) -> bool {
        self.health.oldest() > DISK_SPACE_SKIP_AFTER
    }

    /// Queries free space, unless the disk may be hung.
    pub(crate) fn refresh_space(&self) -> Result<()> {
        match self.may_hang() {
            true => Ok(()),
            false => self.query_space().map(drop),
        }
    }

    /// The result of the last query.
    pub(crate) fn cached_space(&self) -> Space {
        *self.space.lock().expect("never poisoned: no panic inside")
    }

    /// The disk's state, given this much space.
    pub(crate) fn state(&self, space: Space) -> DiskCondition {
        let pending_for = self.health.oldest();
        if pending_for > DISK_HANG_MAX {
            let (root, seconds) = (self.root.display(), pending_for.as_secs());
            return DiskCondition::Failed(format!(
                "disk {root} has not answered for {seconds} s; check its cable"
            ));
        }
        let status = self.status();
        if let Some(reason) = &status.read_only {
            DiskCondition::ReadOnly(reason.clone())
        } else if status.out_of_space.is_some_and(|at| at.elapsed() < DISK_FULL_HOLD)
            || !space::has_space(space, 0, Purpose::Store)
        {
            DiskCondition::Full
        } else if space::is_backfill_full(space) {
            DiskCondition::BackfillFull
        } else if status.is_slow {
            DiskCondition::Slow
        } else {
            DiskCondition::Healthy
        }
    }

    pub(crate) fn is_read_only(&self) -> bool {
        self.status().read_only.is_some()
    }

    /// `Unavailable`, with the reason, if the disk is read-only.
    pub(crate) fn check_writable(&self) -> Result<()> {
        self.status().read_only.clone().map_or(Ok(()), |reason| Err(Error::unavailable(reason)))
    }

    /// Makes the disk read-only, even across restarts. After a failed write or sync its contents are unknown:
    /// the kernel may drop the dirty pages and report the next sync as successful.
    pub(crate) fn fail(&self, what: &str, error: &Error) -> Error {
        let root = self.root.display();
        let reason = format!("disk {root}: {what}: {error}; it is read-only from now on, replace it");
        tracing::error!("{reason}");
        self.health.count(|count| count.media_write_errors += 1);
        self.status().read_only = Some(reason.clone());
        if let Err(error) = self.update_superblock(|superblock| superblock.failed = true) {
            tracing::error!("disk {root}: its superblock cannot be written either: {error}");
        }
        Error::unavailable(reason)
    }
}
