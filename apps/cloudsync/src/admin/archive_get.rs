//! `admin archive get`: downloads files of a past state straight from the archive.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use backup::archive::{ArchivedEntry, ArchivedFiles, RecoveryGoal, ScratchSpace, Timeline};
use commands::output::{Outcome, size, time};
use device::NamespaceRef;
use env::Env;
use node::rebuild::advised;
use proto::keys::UnlockKey;
use proto::namespace::Entry;
use serde_json::json;
use types::{Error, InodeId, Result, counted, printable};

use crate::limits::ARCHIVE_FILES_IN_FLIGHT;

/// Downloads a file into `dest`, or a folder's contents.
pub async fn get(
    env: &Env,
    (timeline, scratch, unlock): (&Timeline, &ScratchSpace, &UnlockKey),
    (namespace, path, goal): (&NamespaceRef, &types::Path, RecoveryGoal),
    dest: &Path,
) -> Result<Outcome> {
    let (namespace, top) = (namespace.clone(), path.clone());
    let find = move |files: &Arc<ArchivedFiles>| {
        let id = match &namespace {
            NamespaceRef::Name(name) => files.namespace(name)?,
            NamespaceRef::Home(login) => files.home(login)?,
            NamespaceRef::Id(id) => *id,
        };
        // The way may lead through further partitions. The download reports what cannot be read.
        files.walk(id, &top)?.for_each(drop);
        Ok(id)
    };
    // What was not there at that time is no damage, so that error stays apart from those of the replay.
    let find = move |files: &Arc<ArchivedFiles>| Ok::<Result<_>, _>(find(files));
    let (files, id) = ArchivedFiles::open((timeline, scratch), goal, unlock, find).await.map_err(advised)?;
    let id = id?;
    let with_content = |found: ArchivedEntry| {
        let (content, entry) = (files.read(&found), Entry::new(&found.path, InodeId(0), found.kind));
        (Entry { size: found.size, target: found.target, attributes: found.attributes, ..entry }, content)
    };
    let entries = files.walk(id, path)?.map(|found| found.map(with_content));
    let top = (dest, files.folder_attributes(id, path)?);
    let report = Box::pin(client::download_walk(env, entries, top, ARCHIVE_FILES_IN_FLIGHT)).await?;

    let failure =
        |(path, e): &(PathBuf, Error)| e.clone().context(printable(path.strip_prefix(dest).unwrap_or(path)));
    let mut left = Vec::from_iter(report.failures.iter().map(failure));
    left.extend(
        (report.more_failures > 0).then(|| Error::invalid(format!("and {} more", report.more_failures))),
    );
    let failures = Vec::from_iter(left.iter().map(|e| e.message().to_owned()));
    let then = files.recovery().then.time;
    let text = format!(
        "read {} ({}) of {} into {}, {} unchanged",
        counted(report.files, "file"),
        size(report.bytes),
        time(then),
        dest.display(),
        report.unchanged
    );
    let json = json!({
        "time_ms": then.0,
        "files": report.files,
        "unchanged": report.unchanged,
        "bytes": report.bytes,
        "failures": failures,
    });
    let warnings = Vec::from_iter(files.recovery().damage.iter().map(|e| e.message().to_owned()));
    Ok(Outcome { warnings, ..Outcome::ok(text, json) }.leaving(left))
}
