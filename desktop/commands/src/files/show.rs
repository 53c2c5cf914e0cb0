//! `stat` and `cat`: an entry's metadata and content.

use client::Download;
use device::Session;
use futures::StreamExt;
use proto::namespace::{Entry, Kind};
use types::{Name, Path, Result, VersionId};

use super::{entry, entry_json, kind_word, within};
use crate::args::ByteRange;
use crate::output::{Outcome, describe, file_time, size, write_out};

/// Shows an entry's metadata. Locks are known only to the leader, and not to every caller.
pub async fn stat(session: &Session, path: &Path, with_locks: bool) -> Result<Outcome> {
    let found = within(session, path, async |namespace, at| {
        let locks = async { if with_locks { namespace.list_locks(at, false).await.ok() } else { None } };
        let (entry, locks) = futures::join!(entry(&namespace, at), locks);
        Ok((entry?, locks.unwrap_or_default().covering))
    });
    let (entry, locks) = found.await?;
    // A shared folder's root takes the name of its mount.
    let name = path.names().last().map(Name::to_string).unwrap_or_default();
    let holders = Vec::from_iter(locks.into_iter().map(|(_, lock)| lock.holder));
    Ok(description(path, &Entry { name, ..entry }, &holders))
}

fn description(path: &Path, entry: &Entry, holders: &[String]) -> Outcome {
    let mut lines = vec![
        ("path", path.to_string()),
        ("kind", kind_word(entry.kind).to_owned()),
        ("inode", entry.inode.to_string()),
    ];
    if entry.kind != Kind::Dir {
        lines.push(("size", format!("{} ({})", entry.size, size(entry.size))));
        lines.push(("version", entry.version.to_string()));
        lines.push(("content", entry.content_root.to_string()));
    }
    if !path.is_root() {
        lines.push(("modified", file_time(entry.attributes.modified)));
    }
    let mut json = entry_json(path, entry);
    if !holders.is_empty() {
        lines.push(("locked by", holders.join(", ")));
        json["locked_by"] = holders.into();
    }
    Outcome::ok(describe(&lines), json)
}

/// Writes a file, or a range of it, to standard output as it arrives.
pub async fn cat(
    session: &Session,
    path: &Path,
    version: Option<VersionId>,
    range: Option<ByteRange>,
) -> Result<Outcome> {
    let opened =
        within(session, path, async |namespace, at| namespace.open_version(at, version).await).await?;
    let range =
        range.map_or(0..u64::MAX, |r| r.first..r.last.map_or(u64::MAX, |last| last.saturating_add(1)));
    let download = Download::open(session.blocks(), opened, range.clone()).await?;
    let mut bytes = std::pin::pin!(download.read(range));
    while let Some(bytes) = bytes.next().await {
        write_out(&bytes?)?;
    }
    Ok(Outcome::default())
}

#[cfg(test)]
mod tests {
    use expect_test::expect;
    use types::{ChunkId, InodeId};

    use super::*;

    #[test]
    fn descriptions() {
        let mut entry = Entry {
            size: 1500,
            version: VersionId(9),
            content_root: ChunkId([0xab; 32]),
            ..Entry::new("f", InodeId(5), Kind::File)
        };
        let path = Path::parse("/d/f").unwrap();
        expect![[r#"
            path      /d/f
            kind      file
            inode     5
            size      1500 (1.5 kB)
            version   9
            content   abababababababababababababababababababababababababababababababab
            modified  1970-01-01 00:00:00
        "#]]
        .assert_eq(&description(&path, &entry, &[]).text);
        entry.kind = Kind::Dir;
        assert_eq!(description(&Path::root(), &entry, &[]).text, "path   /\nkind   dir\ninode  5\n");
    }
}
