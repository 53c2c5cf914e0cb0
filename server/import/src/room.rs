//! Finds the accounts whose new content does not fit their quota, before any of it is sent.

use std::collections::BTreeMap;
use std::sync::atomic::Ordering::Relaxed;

use futures::future::try_join_all;
use futures::{StreamExt, TryStreamExt};
use proto::namespace::{Freshness, Stat, View};
use types::{NamespaceId, Path, Result, printable};

use crate::earlier;
use crate::files::{LocatedFile, locate};
use crate::home::Home;
use crate::keys::NoteKind;
use crate::limits::LOOKUP_COUNT_MAX;
use crate::pass::Pass;
use crate::plan::pending;
use crate::record::{Id, Record};
use crate::report::FindingKind;

/// It reads the source once more only if somebody has more there than their quota leaves.
pub async fn check(pass: &Pass, homes: &BTreeMap<Id, Home>) -> Result<()> {
    let rooms = if pass.verifies() { BTreeMap::new() } else { scarce_rooms(pass, homes).await? };
    if rooms.is_empty() {
        return Ok(());
    }
    let mut needs = BTreeMap::<Id, i128>::new();
    let mut batches = pass.source.entries().try_chunks(LOOKUP_COUNT_MAX).boxed();
    while let Some(batch) = batches.next().await {
        let mut batch = batch.map_err(|failed| failed.1)?;
        batch.retain(|it| matches!(&it.record, Ok(Record::File(file)) if rooms.contains_key(&file.owner)));
        let mut growths = Vec::new();
        for located in locate(pass, homes, batch).await? {
            growths.push(growth(pass, located));
        }
        for (owner, bytes) in try_join_all(growths).await? {
            *needs.entry(owner).or_default() += bytes;
        }
    }
    for (owner, need) in needs {
        let (home, room) = (&homes[&owner], rooms[&owner]);
        if need > i128::from(room) {
            home.is_short.store(true, Relaxed);
            let login = home.account().map_or_else(|| printable(&home.listed.login), |it| it.0.to_string());
            let text = format!(
                "the quota leaves {room} bytes, and the new content needs {need}, so no new file, folder or version \
                 arrives: raise it with `cloudsync admin user quota {login} SIZE`"
            );
            pass.note(FindingKind::Failed, &home.subject, &text);
        }
    }
    Ok(())
}

/// What each quota leaves, where that is less than all of the source.
async fn scarce_rooms(pass: &Pass, homes: &BTreeMap<Id, Home>) -> Result<BTreeMap<Id, u64>> {
    let (mut logins, mut rooms) = (Vec::new(), BTreeMap::new());
    for home in homes.values() {
        logins.extend(home.quota().and(home.account()).map(|(login, _)| login.clone()));
    }
    let used = pass.cluster.stored_bytes(&logins).await?;
    for (id, home) in homes {
        let stored = home.account().and_then(|(login, _)| used.get(login)).copied().unwrap_or(0);
        let room = home.quota().map(|quota| quota.saturating_sub(stored));
        rooms.extend(room.filter(|room| *room < home.own.size).map(|room| (id.clone(), room)));
    }
    Ok(rooms)
}

/// A file's owner, and the bytes that it would add for them. In doubt that is less, since each commit checks again.
async fn growth(pass: &Pass, (home, (_, file), known): LocatedFile<'_>) -> Result<(Id, i128)> {
    let newest = file.versions.last().expect("a file has a version");
    let parent = file.parent.as_ref().and_then(|id| known.get(&pass.key(NoteKind::Folder, id)));
    let before = match known.get(&pass.key(NoteKind::File, &file.id)) {
        Some(item) => match &item.here {
            Some(here)
                if here.version == item.note.version
                    && !pending(&file.versions, Some(&item.note)).is_empty() =>
            {
                size_at(pass, here.namespace, here.path.clone()).await?.unwrap_or(newest.size)
            }
            _ => newest.size,
        },
        None if parent.is_some_and(|it| it.here.is_none()) || earlier::was_changed(home, &file, &known) => {
            newest.size
        }
        // A directory's file may be here already.
        None => match home.namespace().zip(pass.source.place_of(newest)) {
            Some((id, path)) => {
                size_at(pass, id, path).await?.filter(|size| *size == newest.size).unwrap_or(0)
            }
            None => 0,
        },
    };
    Ok((file.owner.clone(), i128::from(newest.size) - i128::from(before)))
}

async fn size_at(pass: &Pass, namespace: NamespaceId, path: Path) -> Result<Option<u64>> {
    let stat = Stat { view: View { namespace, freshness: Freshness::Linearizable }, path };
    match pass.cluster.ask(namespace.slot(), &stat).await {
        Err(e) if e.is_transient() => Err(e),
        found => Ok(found.ok().map(|found| found.entry.size)),
    }
}
