//! `admin lost`: unreadable files, by path.

use std::collections::BTreeSet;

use client::health::{missing_chunks, unchecked_groups};
use client::lost::{LostVersion, lost_chunks, lost_versions};
use client::verify::{Verified, verify_by_index};
use commands::exit::{self, Exit};
use commands::output::{Outcome, Table, size};
use device::Session;
use proto::archive::ControlArchive;
use proto::cluster::ClusterStatus;
use proto::keys::{KeyState, ListKeys};
use serde_json::{Value, json};
use types::{ChunkId, counted};

/// Lists file versions that reference lost chunks.
pub async fn list(session: &Session, status: &ClusterStatus) -> exit::Result<Outcome> {
    // The status is older than the losses: a slot counts as checked only after its losses were reported.
    let unchecked = unchecked_groups(&status.map);
    let lost = lost_chunks(&session.cluster).await?;
    let versions = match lost.is_empty() {
        true => Vec::new(),
        false => lost_versions(&session.cluster, &lost).await?,
    };
    let mut listed = outcome(&lost.iter().map(|chunk| chunk.id).collect(), &versions, unchecked);
    listed.json["missing_chunks"] = status.map.regions.audit.missing.into();
    let mut others = verify_by_index(&session.cluster, lost).await?;
    let named = BTreeSet::from_iter(
        versions.iter().map(|one| (one.namespace.clone(), one.path.to_string(), one.version)),
    );
    let keys = session.cluster.ask_root(&ListKeys {}).await?.keys;
    let has_key = |tenant| keys.iter().any(|key| key.tenant == tenant && key.state == KeyState::Current);
    others.unreadable.retain(|one| {
        let namespace =
            others.namespaces.get(&one.namespace).map(|info| info.name.clone()).unwrap_or_default();
        // What was destroyed on purpose is no loss.
        !one.is_removed
            && !named.contains(&(namespace, one.path.clone(), one.version))
            && has_key(one.scope.tenant())
    });
    let listed = with_missing(with_others(listed, &others), missing_chunks(&status.map));
    if listed.exit != Exit::Ok || !status.map.epoch.is_restored() {
        return Ok(listed);
    }
    Ok(match restore_doubt(session).await? {
        Some(doubt) => Outcome {
            text: format!("the disks have lost nothing, but {doubt}"),
            exit: Exit::Degraded,
            ..listed
        },
        None => listed,
    })
}

/// Adds what only a walk from the files finds: objects, inline content, and chunks that no index knows.
fn with_others(mut listed: Outcome, others: &Verified) -> Outcome {
    let (table, files) = super::verify::listing(others);
    if !files.is_empty() {
        let before = if listed.exit == Exit::Ok { "" } else { &listed.text };
        listed.text = format!("{before}these cannot be read:\n{}", table.render());
        listed.exit = Exit::Degraded;
    }
    listed.json["unreadable"] = files.into();
    listed
}

/// The index of a restored cluster knows only the chunks that have come back.
async fn restore_doubt(session: &Session) -> types::Result<Option<String>> {
    let archive = session.cluster.control_archive(ControlArchive::Show).await?;
    Ok(archive
        .progress
        .problem
        .or(archive.source.map(|source| format!("content is still being fetched from {source}"))))
}

/// No index calls a chunk lost that none of them knows.
fn with_missing(listed: Outcome, missing: Option<String>) -> Outcome {
    let Some(missing) = missing else { return listed };
    let text = if listed.exit == Exit::Ok {
        "some content is missing, but the chunk index cannot say which".to_owned()
    } else {
        listed.text
    };
    Outcome { text, json: listed.json, warnings: vec![missing], exit: Exit::Degraded, left: Vec::new() }
}

fn outcome(lost: &BTreeSet<ChunkId>, versions: &[LostVersion], unchecked: u64) -> Outcome {
    let doubt = format!(
        "{} not checked: their disks are unavailable, or are still being compared with the chunk index. `cloudsync \
         admin verify` names the files that cannot be read now\n",
        counted(unchecked, "placement group")
    );
    if lost.is_empty() {
        let json = json!({ "chunks": [], "files": [], "unnamed": 0, "unchecked_groups": unchecked });
        return match unchecked {
            0 => Outcome::ok("nothing is lost", json),
            _ => Outcome {
                exit: Exit::Degraded,
                ..Outcome::ok(format!("no loss is known yet, but {doubt}"), json)
            },
        };
    }
    let mut table = Table::new(&["namespace", ">version", ">size", ">lost chunks", "path"]);
    for version in versions {
        let LostVersion { namespace, path, version, is_newest, size: bytes, chunks } = version;
        let newest = if *is_newest { "" } else { " (old)" };
        table.row([
            namespace.to_string(),
            format!("{version}{newest}"),
            size(*bytes),
            chunks.len().to_string(),
            path.to_string(),
        ]);
    }
    let named: BTreeSet<ChunkId> = versions.iter().flat_map(|version| &version.chunks).copied().collect();
    let unnamed = lost.difference(&named).count();
    let mut text =
        format!("{} lost: upload an affected file again to repair it\n", counted(lost.len() as u64, "chunk"));
    if unchecked > 0 {
        text.push_str(&format!("more may be lost: {doubt}"));
    }
    if !versions.is_empty() {
        text.push_str(&table.render());
    }
    if unnamed > 0 {
        let unnamed = counted(unnamed as u64, "chunk");
        text.push_str(&format!(
            "{unnamed} not in any file: they belong to objects, the trash or abandoned uploads; `cloudsync admin \
             verify` names the objects\n"
        ));
    }
    let json = json!({
        "chunks": lost.iter().map(ToString::to_string).collect::<Vec<_>>(),
        "files": versions.iter().map(as_json).collect::<Vec<_>>(),
        "unnamed": unnamed,
        "unchecked_groups": unchecked,
    });
    Outcome { text, json, warnings: Vec::new(), exit: Exit::Degraded, left: Vec::new() }
}

fn as_json(version: &LostVersion) -> Value {
    json!({
        "namespace": version.namespace,
        "path": version.path.to_string(),
        "version": version.version.0,
        "newest": version.is_newest,
        "size": version.size,
        "chunks": version.chunks.iter().map(ToString::to_string).collect::<Vec<_>>(),
    })
}

#[cfg(test)]
mod tests {
    use expect_test::expect;
    use types::{Path, VersionId};

    use super::*;

    #[test]
    fn nothing_is_called_safe_before_it_was_checked() {
        let outcome = outcome(&BTreeSet::new(), &[], 7);
        assert!(
            outcome.text.starts_with("no loss is known yet, but 7 placement groups not checked"),
            "{}",
            outcome.text
        );
        assert_eq!((outcome.exit, &outcome.json["unchecked_groups"]), (Exit::Degraded, &json!(7)));
        let partial = super::outcome(&[ChunkId([1; 32])].into(), &[], 7);
        assert!(partial.text.contains("\nmore may be lost: 7 placement groups"), "{}", partial.text);
    }

    #[test]
    fn content_that_no_region_has_is_not_called_safe() {
        let outcome = with_missing(outcome(&BTreeSet::new(), &[], 0), Some("2 are missing".into()));
        assert_eq!((outcome.exit, outcome.warnings), (Exit::Degraded, vec!["2 are missing".to_owned()]));
        assert!(!outcome.text.contains("nothing is lost"));
    }

    #[test]
    fn lost_files_are_named() {
        let nothing = outcome(&BTreeSet::new(), &[], 0);
        assert_eq!((nothing.text.as_str(), nothing.exit), ("nothing is lost", Exit::Ok));
        let chunk = |number| ChunkId([number; 32]);
        let version = |number, is_newest, chunks: &[u8]| LostVersion {
            namespace: "home".into(),
            path: Path::parse("/a/b c").unwrap(),
            version: VersionId(number),
            is_newest,
            size: 5_000_000,
            chunks: chunks.iter().map(|number| chunk(*number)).collect(),
        };
        let outcome =
            outcome(&[1, 2, 3].map(chunk).into(), &[version(2, true, &[1]), version(1, false, &[1, 2])], 0);
        expect![[r#"
            3 chunks lost: upload an affected file again to repair it
            namespace  version    size  lost chunks  path
            home             2  5.0 MB            1  /a/b c
            home       1 (old)  5.0 MB            2  /a/b c
            1 chunk not in any file: they belong to objects, the trash or abandoned uploads; `cloudsync admin verify` names the objects
        "#]]
        .assert_eq(&outcome.text);
        assert_eq!(outcome.exit, Exit::Degraded);
        assert_eq!(outcome.json["files"][1]["path"], "/a/b c");
        assert_eq!(outcome.json["unnamed"], 1);
    }
}
