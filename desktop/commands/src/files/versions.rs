//! `history`, `pin` and `restore`: file versions.

use std::collections::BTreeMap;
use std::sync::Arc;

use client::{Drive, Namespace};
use device::Session;
use proto::namespace::{Expect, Op, Version};
use proto::retention::VersionPin;
use serde_json::{Value, json};
use types::{Error, ErrorKind, Path, Result, VersionId, printable};

use super::within;
use crate::output::{Outcome, Table, size, time};

/// Number of content id characters shown: enough to compare by eye.
const CONTENT_WIDTH: usize = 12;

/// Lists all versions of a file, newest first.
pub async fn history(session: &Session, path: &Path) -> Result<Outcome> {
    within(session, path, async |namespace, at| history_in(session, namespace, at).await).await
}

async fn history_in(session: &Session, namespace: Arc<Namespace>, path: &Path) -> Result<Outcome> {
    let pins = namespace.list_pins(path).await?;
    let mut versions: Vec<Version> = Vec::new();
    loop {
        let page = namespace.list_versions(path, versions.last().map(|v| v.id)).await?;
        let more = page.more && !page.versions.is_empty();
        versions.extend(page.versions);
        if !more {
            break;
        }
    }
    // Permission to list names does not reveal a file's chunks.
    let own = client::own_bytes(&session.blocks(), &namespace, path).await;
    let own = own.or_else(|e| if e.kind() == ErrorKind::Denied { Ok(BTreeMap::new()) } else { Err(e) })?;
    Ok(listing(&versions, &pins, &own))
}

fn listing(versions: &[Version], pins: &[VersionPin], own: &BTreeMap<VersionId, u64>) -> Outcome {
    let pins: BTreeMap<VersionId, &str> = pins.iter().map(|pin| (pin.version, &pin.name[..])).collect();
    let mut table = Table::new(&[
        ">version",
        "committed",
        ">size",
        ">own",
        "author",
        ">base",
        "content",
        "pinned",
        "merged on",
    ]);
    for version in versions {
        table.row([
            version.id.to_string(),
            time(version.committed),
            size(version.size),
            own.get(&version.id).map(|bytes| size(*bytes)).unwrap_or_default(),
            version.author.clone(),
            version.base.map(|base| base.to_string()).unwrap_or_default(),
            version.content_root.to_string()[..CONTENT_WIDTH].to_owned(),
            pins.get(&version.id)
                .map(|name| if name.is_empty() { "yes" } else { name }.to_owned())
                .unwrap_or_default(),
            rules::merge::merged_on(version).unwrap_or_default().to_owned(),
        ]);
    }
    Outcome::ok(
        table.without_empty(&["base", "own", "pinned", "merged on"]).render(),
        versions
            .iter()
            .map(|version| version_json(version, pins.get(&version.id), own.get(&version.id)))
            .collect(),
    )
}

/// `pin` is the label of a pinned version. `own_bytes` is the space that deleting only this version would free.
fn version_json(version: &Version, pin: Option<&&str>, own: Option<&u64>) -> Value {
    json!({
        "version": version.id.0,
        "base": version.base.map(|base| base.0),
        "author": version.author,
        "committed_ms": version.committed.0,
        "modified_ns": version.attributes.modified.0,
        "size": version.size,
        "own_bytes": own,
        "content": version.content_root.to_string(),
        "pin": pin,
        "merged_on": rules::merge::merged_on(version),
    })
}

/// Pins a version with a label, or unpins it.
pub async fn pin(
    session: &Session,
    path: &Path,
    version: Option<VersionId>,
    name: Option<String>,
) -> Result<Outcome> {
    let what = if name.is_some() { "stays" } else { "follows the retention policy" };
    let done =
        session.drive().await?.apply(Op::PinVersion { path: path.clone(), version, pin: name }).await?;
    let version = done.version.unwrap_or_default();
    let text = format!("version {version} of {} {what}", printable(path.to_string()));
    Ok(Outcome::ok(text, json!({ "path": path.to_string(), "version": version.0 })))
}

/// Restores an old version or a deleted entry.
pub async fn restore(session: &Session, path: &Path, version: Option<VersionId>) -> Result<Outcome> {
    let drive = session.drive().await?;
    let (done, modes) = match version {
        Some(version) => {
            let before = mode_at(&drive, path).await;
            let done =
                drive.apply(Op::RestoreVersion { path: path.clone(), expect: Expect::Any, version }).await?;
            (done, before.zip(mode_at(&drive, path).await))
        }
        None => (drive.bring_back(path).await.map_err(|e| explain_existing_path(path, e))?, None),
    };
    let shown = printable(path.to_string());
    let mut text = match (version, done.version) {
        (Some(old), Some(new)) => format!("{shown}: restored version {old} as version {new}"),
        _ => format!("{shown} is back"),
    };
    let mut json =
        json!({ "path": path.to_string(), "inode": done.inode.0, "version": done.version.map(|v| v.0) });
    // A change of permissions makes no version, so the restored ones may not be those that the user remembers.
    if let Some((before, after)) = modes.filter(|(before, after)| before != after) {
        text.push_str(&format!(
            ", with the permissions {after:04o} that it was saved with instead of {before:04o}"
        ));
        json["mode"] = format!("{after:04o}").into();
    }
    Ok(Outcome::ok(text, json))
}

/// A file's permissions, if they can be found out.
async fn mode_at(drive: &Drive, path: &Path) -> Option<u16> {
    drive.stat(path).await.ok()??.stored().attributes.mode
}

/// If the file exists, the user probably meant to restore a version.
fn explain_existing_path(path: &Path, error: Error) -> Error {
    if error.kind() != ErrorKind::Exists {
        return error;
    }
    let text = format!(
        "{path} exists: to restore an old version, pass --version (see `cloudsync history`); to restore a deleted \
         entry, move this one away first"
    );
    error.reworded(text)
}

#[cfg(test)]
mod tests {
    use expect_test::expect;
    use types::{ChunkId, InodeId, Millis};

    use super::*;

    #[test]
    fn histories() {
        let version = |id, base| Version {
            inode: InodeId(1),
            id: VersionId(id),
            base,
            author: "admin/admin".to_owned(),
            committed: Millis(1_767_225_600_000),
            attributes: Default::default(),
            size: id * 100,
            content_root: ChunkId([0xab; 32]),
            target: String::new(),
        };
        let pin = VersionPin {
            version: VersionId(7),
            name: "first draft".into(),
            author: String::new(),
            time: Millis(0),
        };
        let own = BTreeMap::from([(VersionId(12), 300)]);
        let outcome = listing(&[version(12, Some(VersionId(7))), version(7, None)], &[pin], &own);
        expect![[r#"
            version  committed              size    own  author       base  content       pinned
                 12  2026-01-01 00:00:00  1.2 kB  300 B  admin/admin     7  abababababab
                  7  2026-01-01 00:00:00   700 B         admin/admin        abababababab  first draft
        "#]]
        .assert_eq(&outcome.text);
        assert_eq!(outcome.json[0]["base"], 7);
        assert_eq!(outcome.json[1]["base"], Value::Null);
        assert_eq!((&outcome.json[0]["pin"], &outcome.json[1]["pin"]), (&Value::Null, &"first draft".into()));
    }
}
