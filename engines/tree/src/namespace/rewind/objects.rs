//! Plans the rewind of a bucket. Each key gets a copy of the version that was current at the time, or a delete marker, on
//! top of all its versions. Without versioning, the copy is that of a hidden object, and takes the present one's place.

use std::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;
use kv::{Order, Read};
use proto::namespace::{Change, ObjectAction, Record};
use proto::objects::ACL;
use proto::rewind::{RewindAction, RewindStep, RewindVolume, Undoing};
use types::limits::PART_COUNT_MAX;
use types::{Error, Millis, NamespaceId, ObjectKey, VersionId};

use super::choice::{Authorship, Chooser};
use super::journal::{each_earlier, each_later};
use super::preview::RewindPlan;
use crate::failure::{Failure, Halt, refuse};
use crate::namespace::objects::horizon::is_unversioned;
use crate::namespace::objects::key;
use crate::namespace::objects::read::body;
use crate::namespace::objects::row::{Body, BodyRow, ObjectRow};
use crate::namespace::protection::hidden::{self, Hidden};
use crate::namespace::row::bad_key;
use crate::row::{damaged, decode, first_key, scan_page};

/// A version or delete marker was added to a key, or deleted.
struct VersionEvent {
    made: Authorship,
    version: VersionId,
    is_marker: bool,
    is_added: bool,
}

/// What has happened to one key.
#[derive(Default)]
struct KeyHistory {
    events: Vec<VersionEvent>,
    /// The earliest date among its changes since the time.
    changed: Option<Millis>,
    /// The versions that were purged since the time, each with the key of its hidden row.
    purged: BTreeMap<VersionId, (Bytes, ObjectRow, BodyRow)>,
}

/// Plans the rewind of the key that the path names, and of the keys below it.
pub fn plan_bucket(state: &dyn Read, chooser: Chooser<'_>) -> Result<RewindPlan, Failure> {
    let (request, volume) = (&chooser.scope.request, &chooser.scope.volumes[0]);
    let path = request.path.to_string();
    let top = path.trim_start_matches('/');
    let has_versions = !is_unversioned(state, volume.id)?;
    let histories = read_histories(state, chooser, volume, top, has_versions)?;
    let has_rows = |(start, end): (Vec<u8>, Vec<u8>)| first_key(state, &start, &end).map(|key| key.is_some());
    let exists = top.is_empty()
        || !histories.is_empty()
        || has_rows(key::versions_of(volume.id, top))?
        || has_rows(key::objects(volume.id, &format!("{top}/")))?;
    if !exists {
        return refuse(Error::not_found(format!("no key is {top} or begins with {top}/")));
    }
    let may_recover = volume.may_recover && !matches!(request.undoing, Undoing::Rewind(_));
    let mut plan = RewindPlan::default();
    for (name, history) in histories {
        let key = ObjectKey::parse(&name).map_err(|e| damaged::<Record>(e.message()))?;
        let rows = stored_versions(state, volume.id, &key)?;
        let mut current = rows.keys().next_back().copied();
        let before =
            if has_versions { history.replaced_versions(&rows) } else { history.overwritten_objects() };
        let undone = chooser.undo(&Vec::from_iter(before.iter().map(|(made, _)| *made)));
        let wanted = undone.first.map_or(current, |first| before[first].1);
        if undone.falls_short {
            plan.note(RewindAction::Keep, &name, "");
        }
        let mut planner = KeyPlanner { state, bucket: volume.id, key, history, rows };
        if !has_versions {
            planner
                .rows
                .extend(planner.history.purged.iter().map(|(version, (_, row, _))| (*version, row.clone())));
        } else if may_recover {
            planner.recover(&mut plan);
            current = planner.rows.keys().next_back().copied();
        }
        planner.make_current(current, wanted, &mut plan)?;
    }
    Ok(plan)
}

fn read_histories(
    state: &dyn Read,
    chooser: Chooser<'_>,
    volume: &RewindVolume,
    top: &str,
    has_versions: bool,
) -> Result<BTreeMap<String, KeyHistory>, Halt> {
    let is_inside = |key: &str| {
        top.is_empty() || key.strip_prefix(top).is_some_and(|rest| rest.is_empty() || rest.starts_with('/'))
    };
    let mut histories = BTreeMap::<String, KeyHistory>::new();
    each_later(state, volume, |made, record| {
        if let Some(event) = event_of(made, &record).filter(|_| is_inside(&record.path)) {
            let history = histories.entry(record.path).or_default();
            history.changed = Some(history.changed.map_or(record.time, |time| time.min(record.time)));
            history.events.push(event);
        }
        Ok(())
    })?;
    each_earlier(state, chooser, volume, |made, record| {
        if let Some(history) = histories.get_mut(&record.path) {
            history.events.extend(event_of(made, &record));
        }
        Ok(())
    })?;
    histories.values_mut().for_each(|history| history.events.sort_by_key(|event| event.made.seq));
    hidden::each_in_slot(state, volume.id.slot(), |at, row| {
        if row.namespace == volume.id
            && let Hidden::Object(key, version, object, body) = row.item
            && is_inside(key.as_str())
        {
            let changed = histories.get(key.as_str()).and_then(|history| history.changed);
            let is_needed = match has_versions {
                true => row.since > chooser.scope.request.time && !body.content.is_prefix(),
                false => changed.is_some_and(|changed| row.since >= changed),
            };
            if is_needed {
                let history = histories.entry(key.to_string()).or_default();
                history.purged.insert(version, (Bytes::copy_from_slice(at), object, body));
            }
        }
        Ok(())
    })?;
    Ok(histories)
}

fn event_of(made: Authorship, record: &Record) -> Option<VersionEvent> {
    let Change::Object { deed, version, size, etag } = &record.change else { return None };
    let (is_added, is_marker) = match deed {
        ObjectAction::Stored | ObjectAction::Renamed => (true, false),
        ObjectAction::Marked => (true, true),
        ObjectAction::Removed => (false, *size == 0 && etag.is_empty()),
        ObjectAction::Described
        | ObjectAction::UploadBegun
        | ObjectAction::PartStored
        | ObjectAction::UploadAborted => return None,
    };
    Some(VersionEvent { made, version: *version, is_marker, is_added })
}

fn stored_versions(
    state: &dyn Read,
    bucket: NamespaceId,
    object: &ObjectKey,
) -> Result<BTreeMap<VersionId, ObjectRow>, Halt> {
    let ((start, end), mut rows) = (key::versions_of(bucket, object.as_str()), BTreeMap::new());
    scan_page(state, (&start, &end, Order::Forward), usize::MAX, |at, value| {
        rows.insert(key::object_of(at).ok_or_else(bad_key::<ObjectRow>)?.1, decode(value)?);
        Ok(())
    })?;
    Ok(rows)
}

impl KeyHistory {
    /// The changes of the current version, each with the one that was current before it.
    fn replaced_versions(
        &self,
        stored: &BTreeMap<VersionId, ObjectRow>,
    ) -> Vec<(&Authorship, Option<VersionId>)> {
        let (mut created, mut present) = (BTreeSet::new(), BTreeSet::<VersionId>::new());
        for event in &self.events {
            // Ids only grow, so a version that is added below a known one returns from being purged.
            if event.is_added && present.last().is_none_or(|known| *known < event.version) {
                created.insert(event.version);
            }
            present.insert(event.version);
        }
        present.extend(stored.keys().chain(self.purged.keys()).copied());
        present.retain(|version| !created.contains(version));
        let mut changes = Vec::new();
        for event in &self.events {
            let before = present.last().copied();
            if event.is_added {
                present.insert(event.version);
            } else {
                present.remove(&event.version);
            }
            changes.extend((present.last().copied() != before).then_some((&event.made, before)));
        }
        changes
    }

    /// The same without versioning, where every change ends the object before it. That is known only since the time.
    fn overwritten_objects(&self) -> Vec<(&Authorship, Option<VersionId>)> {
        let (mut changes, mut is_deleted) = (Vec::new(), false);
        for event in &self.events {
            let before = match event.is_added {
                true if is_deleted => None,
                true => self.purged.range(..event.version).next_back().map(|(version, _)| *version),
                false => Some(event.version),
            };
            changes.push((&event.made, before));
            is_deleted = !event.is_added;
        }
        changes
    }
}

struct KeyPlanner<'a> {
    state: &'a dyn Read,
    bucket: NamespaceId,
    key: ObjectKey,
    history: KeyHistory,
    /// The key's versions that a step can copy, after the steps so far.
    rows: BTreeMap<VersionId, ObjectRow>,
}

impl KeyPlanner<'_> {
    /// The newest returns first, since it decides who may read the others.
    fn recover(&mut self, plan: &mut RewindPlan) {
        for (version, (at, row, _)) in self.history.purged.iter().rev() {
            self.rows.insert(*version, row.clone());
            plan.note(RewindAction::Recover, self.key.as_str(), "");
            plan.steps.push((RewindStep::Recover(at.clone()), Some(RewindAction::Recover)));
        }
    }

    fn make_current(
        &self,
        current: Option<VersionId>,
        wanted: Option<VersionId>,
        plan: &mut RewindPlan,
    ) -> Result<(), Halt> {
        let (name, newest) = (self.key.as_str(), self.rows.keys().next_back().copied());
        let [current, wanted] =
            [current, wanted].map(|found| found.filter(|version| !self.is_marker(*version)));
        let version = wanted.and_then(|wanted| self.content_until(wanted));
        if wanted.is_some() && version.is_none() {
            plan.note(RewindAction::Skip, name, "its earlier versions were deleted for good");
            return Ok(());
        }
        let action = match (version, current) {
            (None, None) => return Ok(()),
            (Some(version), Some(current)) if self.is_same(version, current)? => return Ok(()),
            (None, Some(_)) => RewindAction::Trash,
            _ if version != wanted => RewindAction::RevertOlder,
            (Some(_), None) => RewindAction::Restore,
            (Some(_), Some(_)) => RewindAction::Revert,
        };
        let (newest, mut detail) = (newest.unwrap_or_default(), "");
        if let Some((version, latest)) = version.zip(self.content_until(newest)) {
            let source = self.body(version)?;
            if source.fields.get(ACL) != self.body(latest)?.fields.get(ACL) {
                detail = "private, since its ACL has changed";
            }
            if let Body::Parts { parts, .. } = &source.content {
                let count = if source.content.is_prefix() { PART_COUNT_MAX } else { parts.len() };
                plan.part_counts.insert(plan.steps.len(), count);
            }
        }
        plan.note(action, name, detail);
        plan.steps.push((RewindStep::RevertObject { key: self.key.clone(), newest, version }, Some(action)));
        Ok(())
    }

    fn is_marker(&self, version: VersionId) -> bool {
        self.rows.get(&version).is_some_and(|row| row.is_marker)
            || self.history.events.iter().any(|event| event.version == version && event.is_marker)
    }

    /// The newest version up to this one that is no delete marker.
    fn content_until(&self, last: VersionId) -> Option<VersionId> {
        self.rows.range(..=last).rfind(|(_, row)| !row.is_marker).map(|(version, _)| *version)
    }

    fn body(&self, version: VersionId) -> Result<BodyRow, Halt> {
        match self.history.purged.get(&version) {
            Some((.., found)) => Ok(found.clone()),
            None => body(self.state, self.bucket, &self.key, version),
        }
    }

    /// Whether two versions differ in nothing that a rewind brings back.
    fn is_same(&self, one: VersionId, other: VersionId) -> Result<bool, Halt> {
        let has_prefix = self.body(one)?.content.is_prefix();
        let essence = |version: VersionId| {
            let BodyRow { mut fields, mut content, .. } = self.body(version)?;
            fields.remove(ACL);
            if let Body::Parts { upload, parts } = &mut content {
                *upload = VersionId(0);
                if has_prefix {
                    parts.clear();
                }
            }
            Ok::<_, Halt>((self.rows[&version].size, fields, content))
        };
        Ok(self.rows[&one].etag == self.rows[&other].etag && essence(one)? == essence(other)?)
    }
}
