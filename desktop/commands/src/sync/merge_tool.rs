//! Resolves a conflict with an external merge tool.

use std::path::{Path as LocalPath, PathBuf};
use std::sync::Arc;

use bytes::BytesMut;
use client::conflicts::{Resolution, SyncConflict, resolve_conflict};
use client::{Namespace, Progress, Uploader, download_file, local_name};
use daemon::profile::SyncProfile;
use device::Session;
use env::{OpenMode, task};
use futures::stream::{self, StreamExt};
use proto::namespace::Kind;
use types::limits::MIB;
use types::{Error, Path, Result, printable};

/// Runs `tool MINE MERGED THEIRS` on private copies, and commits MERGED if the tool saves it and succeeds.
pub async fn merge(
    session: &Session,
    profile: &SyncProfile,
    conflict: &SyncConflict,
    tool: &str,
) -> Result<Path> {
    let (env, path) = (&session.env, &conflict.path);
    let dir = profile.private_dir()?.join(format!("merge-{:016x}", env.random.u64()));
    let merged = match edit(session, conflict, tool, &dir).await {
        Ok(merged) => merged,
        Err(e) => {
            let _ = env.disk.remove_dir_all(&dir); // Only copies are left behind.
            return Err(e.context(format!("{path} is still in conflict")));
        }
    };
    let keeps_work =
        |e: Error| e.context(format!("your merge is saved in {}, but was not stored", printable(&merged)));
    let written = commit(session, conflict, &merged).await.map_err(keeps_work)?;
    let _ = env.disk.remove_dir_all(&dir); // As above.
    Ok(written)
}

/// Downloads both sides into `dir`, runs the tool and returns the merged file.
async fn edit(session: &Session, conflict: &SyncConflict, tool: &str, dir: &LocalPath) -> Result<PathBuf> {
    let theirs = conflict.theirs.as_ref().filter(|entry| entry.kind == Kind::File);
    let theirs =
        theirs.ok_or_else(|| Error::not_found("the file is gone, so there is nothing to merge with"))?;
    let (disk, mut files) = (&session.env.disk, Vec::new());
    for (side, entry, (namespace, path)) in [
        ("mine", &conflict.mine, &conflict.mine_at),
        ("merged", theirs, &conflict.theirs_at),
        ("theirs", theirs, &conflict.theirs_at),
    ] {
        disk.create_dir_all(&dir.join(side))?;
        // Tools choose their syntax by the file's name.
        let file = dir.join(side).join(local_name(&theirs.name));
        let opened = Namespace::of(session.cluster.clone(), *namespace)
            .open_version(path, Some(entry.version))
            .await?;
        download_file(disk.clone(), session.blocks(), opened, &file, &Progress::default()).await?;
        files.push(file);
    }
    let merged = files[1].clone();
    let before = disk.metadata(&merged)?;
    // Only the user's own command is shell text. File names are passed as arguments.
    let tool = tool.to_owned();
    if !task::blocking(move || Ok(env::process::run_in_shell(&tool, &files)?)).await? {
        return Err(Error::invalid("the merge tool failed"));
    }
    let after = disk.metadata(&merged)?;
    if (after.modified, after.size, after.stamp) == (before.modified, before.size, before.stamp) {
        return Err(Error::invalid("the merge tool did not save the middle file"));
    }
    Ok(merged)
}

async fn commit(session: &Session, conflict: &SyncConflict, merged: &LocalPath) -> Result<Path> {
    let file = session.env.disk.open(merged, OpenMode::Read)?;
    let size = file.len()?;
    let pieces = stream::iter((0..size).step_by(MIB)).then(|offset| {
        let file = file.clone();
        task::blocking(move || {
            let mut bytes = BytesMut::new();
            file.read_append_exact(&mut bytes, (size - offset).min(MIB as u64) as usize, offset)?;
            Ok(bytes.freeze())
        })
    });
    let namespace = Arc::new(Namespace::of(session.cluster.clone(), conflict.theirs_at.0));
    let uploader =
        Uploader::new(session.cluster.clone(), namespace.clone(), session.blocks(), Arc::default());
    let (manifest, receipts) = uploader.store_stream(size, pieces.boxed()).await?;
    resolve_conflict(&namespace, conflict, Resolution::Merged(manifest, receipts)).await
}
