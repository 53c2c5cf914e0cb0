//! Keeps a file's id, and so its history and links, when a program saves by putting a new file in its place.

use client::Namespace;
use proto::links::LinkScope;
use proto::namespace::{Attributes, Change, Done, Entry, Expect, Kind, Op, Record};
use proto::saves::DAV_PROPERTY_PREFIX;
use proto::saves::is_backup;
use types::{Millis, Path, Result};

use crate::limits::{SAFE_SAVE_MS_MAX, SAFE_SAVE_RECORD_COUNT};
use crate::request::DavRequest;

/// The attributes of a file whose content a new one's replaces. It keeps those that WebDAV knows nothing of.
pub fn merge(old: &Entry, new: &Attributes) -> Attributes {
    let mut merged = Attributes { modified: new.modified, ..old.attributes.clone() };
    merged.xattrs.retain(|name, _| !name.starts_with(DAV_PROPERTY_PREFIX));
    merged.xattrs.extend(new.xattrs.clone());
    merged
}

/// The changes that move a file's content into another as a new version.
pub fn pour((source, new): (&Path, &Entry), (target, old): (&Path, &Entry), expect: Expect) -> Vec<Op> {
    let attributes = merge(old, &new.attributes);
    vec![
        Op::Copy { source: source.clone(), version: Some(new.version), target: target.clone(), expect },
        Op::SetAttributes { path: target.clone(), expect: Expect::Inode(old.inode), attributes },
        Op::Remove {
            path: source.clone(),
            expect: Expect::Version(new.inode, new.version),
            recursive: false,
        },
    ]
}

/// Brings back the file that this program has just cleared from a path of a volume, and applies further changes to it
/// atomically. `None` if there is no such file, or it cannot return.
pub async fn revive(
    request: &DavRequest,
    volume: &Namespace,
    path: &Path,
    continued: impl FnOnce(&Entry) -> Option<Vec<Op>>,
) -> Result<Option<Done>> {
    let revive = async {
        let records = volume.list_own_changes(SAFE_SAVE_RECORD_COUNT).await?;
        let now = request.app.config.env.clock.wall();
        let Some((mut ops, old)) = revival(&records, path, now) else { return Ok(None) };
        let (first, Some(more)) = (ops.len(), continued(old)) else { return Ok(None) };
        // A deletion and then an upload may well be two documents, and the first one's links must not publish the second.
        if let ([Op::RestoreRemoved { .. }], [Op::CommitVersion { .. }]) = (&ops[..], &more[..])
            && !request
                .app
                .config
                .cluster
                .find_links(LinkScope::Item(volume.id(), old.inode))
                .await?
                .is_empty()
        {
            return Ok(None);
        }
        ops.extend(more);
        Ok(volume.apply_together(ops).await?.get(first).copied())
    };
    revive.await.or_else(|e: types::Error| if e.is_transient() { Err(e) } else { Ok(None) })
}

/// The changes that undo the latest departure from a path, if it is part of a save.
fn revival<'a>(records: &'a [Record], path: &Path, now: Millis) -> Option<(Vec<Op>, &'a Entry)> {
    let text = path.to_string();
    let record = records.iter().rev().find(|record| match &record.change {
        Change::Moved { source_path, .. } => *source_path == text,
        change => matches!(change, Change::Removed { .. }) && record.path == text,
    });
    let record = record.filter(|record| now.since(record.time) <= SAFE_SAVE_MS_MAX)?;
    let (ops, entry) = match &record.change {
        Change::Removed { entry, .. } => {
            (vec![Op::RestoreRemoved { removed: record.seq, target: Some(path.clone()) }], entry)
        }
        // The program still finds its backup, which is a copy now.
        Change::Moved { entry, .. } if is_backup(&record.path) => {
            let (backup, expect) =
                (Path::parse(&record.path).ok()?, Expect::Version(entry.inode, entry.version));
            let back =
                Op::Rename { source: backup.clone(), expect, target: path.clone(), replace: Expect::Absent };
            (
                vec![
                    back,
                    Op::Copy { source: path.clone(), version: None, target: backup, expect: Expect::Absent },
                ],
                entry,
            )
        }
        _ => return None,
    };
    (entry.kind == Kind::File).then_some((ops, entry))
}
