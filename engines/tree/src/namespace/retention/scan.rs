//! Scans for expired data, page by page. The purge command rechecks each item, which may have been pinned,
//! held or restored meanwhile.

use std::collections::{BTreeMap, BTreeSet};

use kv::{Order, Read};
use proto::namespace::Record;
use proto::retention::{PurgeItem, Retention, RetentionCommand, policy_time};
use proto::saves::contributors_of;
use types::limits::{NAMESPACE_PAGE_COUNT_MAX, PURGE_COUNT_MAX};
use types::{InodeId, Millis, NamespaceId, Result, Seq, Slot, VersionId};

use super::key::{PendingErase, of_pending_erase};
use super::thin::{VersionSummary, thin};
use super::{pins, row_of};
use crate::failure::Halt;
use crate::limits::{JOURNAL_AGE, JOURNAL_CUT_COUNT, JOURNAL_KEPT_COUNT, VERSION_SCAN_COUNT};
use crate::namespace::catalog::next_after;
use crate::namespace::key;
use crate::namespace::protection::gate::{Loss, hindrance};
use crate::namespace::read::{client_read, first_in_table, root_above};
use crate::namespace::row::{NamespaceRow, Pointer, RemovedRow, VersionRow, bad_key};
use crate::namespace::sharing::trashed;
use crate::namespace::table::Table;
use crate::row::{decode, load, scan_page};

/// Parameters of a retention scan.
#[derive(Clone, Copy, Debug)]
pub struct RetentionScanParams {
    /// The cluster's default policy.
    pub cluster: Retention,
    /// Restricts the scan to this namespace.
    pub only: Option<NamespaceId>,
    /// Overrides the configured policy and any hold.
    pub instead: Option<Retention>,
    /// The cluster's current time.
    pub now: Millis,
    /// How long a day lasts, in milliseconds.
    pub day_ms: u64,
    /// The protection window, for which a deleted namespace stays at least.
    pub window_ms: u64,
}

/// A page of expired versions.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ExpiredVersions {
    /// Each with its namespace, grouped by file.
    pub items: Vec<(NamespaceId, PurgeItem)>,
    /// Number of files affected.
    pub file_count: u64,
    /// Total size in bytes.
    pub bytes: u64,
    /// Continuation cursor; `None` at the end.
    pub next: Option<InodeId>,
}

impl RetentionScanParams {
    /// A namespace's effective policy; `None` if nothing may be purged.
    fn policy(&self, state: &dyn Read, id: NamespaceId) -> Result<Option<Retention>, Halt> {
        let own = row_of(state, id)?.own;
        let is_held = hindrance(state, Loss::History(id), self.now)?.is_some();
        let applies = self.only.is_none_or(|only| only == id) && !(is_held && self.instead.is_none());
        Ok(applies.then(|| self.instead.or(own).unwrap_or(self.cluster)))
    }

    fn time(&self, time: Millis) -> Millis {
        policy_time(time, self.day_ms)
    }

    /// Whether an item has reached the given age.
    pub fn is_over(&self, since: Millis, age_ms: Option<u64>) -> bool {
        age_ms.is_some_and(|age| self.time(since).plus(age) <= self.time(self.now))
    }
}

/// Scans a page of versions in one slot, starting after a given file.
pub fn old_versions(
    state: &dyn Read,
    terms: &RetentionScanParams,
    after: Option<InodeId>,
) -> Result<ExpiredVersions> {
    client_read(|| {
        let start = match after {
            Some(file) => key::versions(file, None).1,
            None => key::start_of(terms.only.map_or(Slot::default(), NamespaceId::slot), Table::Version),
        };
        let first = first_in_table(state, start, Table::Version)?;
        let place = first.as_deref().and_then(|key| Some((key, key::split(key)?.0)));
        let Some((first, slot)) = place.filter(|(_, slot)| terms.only.is_none_or(|id| id.slot() == *slot))
        else {
            return Ok(ExpiredVersions::default());
        };
        let policies = policies(state, terms, slot)?;
        let files = files(state, first, slot)?;
        let mut expired =
            ExpiredVersions { next: files.last().map(|(file, _)| *file), ..ExpiredVersions::default() };
        // Most files have few versions; skip those without reading them.
        for (file, count) in files.into_iter().filter(|(_, count)| *count > 1) {
            let root = if policies.is_empty() { None } else { root_above(state, file)? };
            if let Some((id, policy)) = root.and_then(|root| policies.get(&root))
                && count > policy.newest_count as usize
            {
                expired.add(state, terms, (*id, policy), file)?;
            }
        }
        Ok(expired)
    })
}

/// The policies of a slot's namespaces by root inode, since versions do not record their namespace.
fn policies(
    state: &dyn Read,
    terms: &RetentionScanParams,
    slot: Slot,
) -> Result<BTreeMap<InodeId, (NamespaceId, Retention)>, Halt> {
    let (start, end) = key::table_range(slot, Table::Namespace);
    let mut roots = Vec::new();
    scan_page(state, (&start, &end, Order::Forward), usize::MAX, |key, value| {
        let id = key::namespace_of(key).ok_or_else(bad_key::<NamespaceRow>)?;
        let row: NamespaceRow = decode(value)?;
        roots.extend(row.deleted.is_none().then_some((row.root, id)));
        Ok(())
    })?;
    let policy = |(root, id)| Ok(terms.policy(state, id)?.map(|policy| (root, (id, policy))));
    roots.into_iter().filter_map(|found| policy(found).transpose()).collect()
}

/// Files with their version counts, from a key on. A file cut off by the page limit is deferred to the next
/// page, unless it fills a page by itself.
fn files(state: &dyn Read, first: &[u8], slot: Slot) -> Result<Vec<(InodeId, usize)>, Halt> {
    let end = key::table_range(slot, Table::Version).1;
    let mut files: Vec<(InodeId, usize)> = Vec::new();
    let more = scan_page(state, (first, &end, Order::Forward), VERSION_SCAN_COUNT, |key, _| {
        let file = key::file_of(key).ok_or_else(bad_key::<VersionRow>)?;
        match files.last_mut().filter(|(last, _)| *last == file) {
            Some((_, count)) => *count += 1,
            None => files.push((file, 1)),
        }
        Ok(())
    })?;
    if more && files.len() > 1 {
        files.pop();
    }
    Ok(files)
}

impl ExpiredVersions {
    fn add(
        &mut self,
        state: &dyn Read,
        terms: &RetentionScanParams,
        (id, policy): (NamespaceId, &Retention),
        file: InodeId,
    ) -> Result<(), Halt> {
        let pinned: BTreeSet<VersionId> = pins(state, file)?.into_iter().map(|pin| pin.version).collect();
        let (start, end) = key::versions(file, None);
        let (mut versions, mut sizes) = (Vec::new(), BTreeMap::new());
        scan_page(state, (&start, &end, Order::Forward), VERSION_SCAN_COUNT, |key, value| {
            let version = key::version_of(key).ok_or_else(bad_key::<VersionRow>)?;
            let VersionRow { author, committed, content, attributes, saved, .. } = decode(value)?;
            // What several people typed replaces only what the same people did.
            let mut people = contributors_of(&attributes, content.root());
            people.sort_unstable();
            let author = if people.len() > 1 { people.join(" ") } else { author };
            let (time, is_pinned) = (terms.time(committed), pinned.contains(&version));
            versions.push(VersionSummary { version, author, time, is_pinned, is_imported: saved.is_some() });
            sizes.insert(version, content.stored());
            Ok(())
        })?;
        versions.reverse();
        let gone = thin(&versions, policy, terms.time(terms.now));
        self.file_count += u64::from(!gone.is_empty());
        self.bytes += gone.iter().map(|version| sizes[version]).sum::<u64>();
        self.items.extend(gone.into_iter().map(|version| (id, PurgeItem::Version(file, version))));
        Ok(())
    }
}

/// Positions of expired trash entries after a given one, oldest first.
pub fn expired_trash(
    state: &dyn Read,
    terms: &RetentionScanParams,
    id: NamespaceId,
    after: Option<Seq>,
) -> Result<Vec<Seq>> {
    client_read(|| {
        Ok(match terms.policy(state, id)? {
            Some(policy) => removed(state, terms, (id, &policy), after)?,
            None => Vec::new(),
        })
    })
}

fn removed(
    state: &dyn Read,
    terms: &RetentionScanParams,
    (id, policy): (NamespaceId, &Retention),
    after: Option<Seq>,
) -> Result<Vec<Seq>, Halt> {
    let (start, end) = key::rows_of(id, Table::Trash);
    let end = after.map_or(end, |after| key::of_removed(id, after));
    let mut old = Vec::new();
    scan_page(state, (&start, &end, Order::Backward), PURGE_COUNT_MAX, |key, value| {
        let seq = key::removed_of(key).ok_or_else(bad_key::<RemovedRow>)?;
        let row: RemovedRow = decode(value)?;
        old.extend(terms.is_over(row.time, policy.trash_ms).then_some(seq));
        Ok(())
    })?;
    Ok(old)
}

/// Scans a page of namespaces for other expired data. Returns the purge commands and a cursor.
pub fn overdue(
    state: &dyn Read,
    terms: &RetentionScanParams,
    after: Option<NamespaceId>,
) -> Result<(Vec<RetentionCommand>, Option<NamespaceId>)> {
    client_read(|| {
        let (mut commands, mut last) = (Vec::new(), after);
        for _ in 0..NAMESPACE_PAGE_COUNT_MAX {
            let Some(id) = next_after(state, last)? else { return Ok((commands, None)) };
            last = Some(id);
            let row: Option<NamespaceRow> = load(state, &key::of_namespace(id))?;
            let (Some(row), Some(policy)) = (row, terms.policy(state, id)?) else { continue };
            if let Some(deleted) = row.deleted {
                let is_queued =
                    load::<Pointer>(state, &of_pending_erase(PendingErase::Namespace(id)))?.is_some();
                let age_ms = policy.trash_ms.map(|age_ms| age_ms.max(terms.window_ms));
                let is_free = |loss: Loss<'_>| hindrance(state, loss, terms.now).map(|found| found.is_none());
                if terms.is_over(deleted, age_ms)
                    && !is_queued
                    && is_free(Loss::Hidden(id))?
                    && is_free(Loss::Namespace(id))?
                {
                    commands.push(RetentionCommand::PurgeDeleted(id));
                }
                continue;
            }
            if trashed::is_spent(state, id)? {
                commands.push(RetentionCommand::PurgeDeleted(id));
                continue;
            }
            let old = removed(state, terms, (id, &policy), None)?;
            if !old.is_empty() {
                let items = old.into_iter().map(PurgeItem::Removed).collect();
                commands.push(RetentionCommand::Purge { namespace: id, items });
            }
            commands.extend(old_records(state, terms, id, &row)?);
        }
        Ok((commands, last))
    })
}

fn old_records(
    state: &dyn Read,
    terms: &RetentionScanParams,
    namespace: NamespaceId,
    row: &NamespaceRow,
) -> Result<Option<RetentionCommand>, Halt> {
    let kept = row.seq.0.saturating_sub(JOURNAL_KEPT_COUNT);
    let floor = Seq(kept.min(row.floor.0 + JOURNAL_CUT_COUNT));
    if floor <= row.floor {
        return Ok(None);
    }
    let last: Option<Record> = load(state, &key::of_record(namespace, floor))?;
    let is_old = |last: &Record| terms.is_over(last.time, Some(JOURNAL_AGE.as_millis() as u64));
    Ok(last.filter(is_old).map(|_| RetentionCommand::CutJournal { namespace, floor }))
}

/// A slot that has purged rows left to erase.
pub fn next_slot_to_erase(state: &dyn Read) -> Result<Option<Slot>> {
    client_read(|| {
        let found = first_in_table(state, key::start_of(Slot::default(), Table::Doomed), Table::Doomed)?;
        Ok(found.and_then(|key| Some(key::split(&key)?.0)))
    })
}
