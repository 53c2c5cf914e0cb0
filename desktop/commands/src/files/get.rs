//! `get`: downloads a file, link or directory.

use std::path::{Path as LocalPath, PathBuf};
use std::sync::Arc;

use client::drive::reword;
use client::{Change, Downloader, Progress, TransferOptions, TreeReport, local_name};
use device::Session;
use proto::namespace::{Entry, Version};
use types::{Error, Name, Path, Result, VersionId, counted, printable};

use super::{cat, dry_run_summary, follow, is_local_dir, seconds, summary, transfer_outcome, truncate_lines};
use crate::exit::{self, Failure};
use crate::output::{Outcome, size};
use crate::progress::Bar;

/// Download parameters.
#[derive(Clone, Debug)]
pub struct Fetch {
    /// A file, a link or a directory.
    pub path: Path,
    /// The file version; `None` for the newest.
    pub version: Option<VersionId>,
    /// Delete from the target even if the source is empty.
    pub allow_empty: bool,
    /// General transfer options.
    pub options: TransferOptions,
}

/// Downloads a directory's contents into `dest`. Any other entry becomes `dest`, or goes inside it if it is a
/// directory. `-` is standard output.
pub async fn get(session: &Session, fetch: Fetch, dest: &LocalPath) -> exit::Result<Outcome> {
    let Fetch { path, version, allow_empty, options } = fetch;
    if dest == LocalPath::new("-") {
        return Ok(cat(session, &path, version, None).await?);
    }
    let (start, is_dry) = (env::time::now(), options.dry_run);
    let (requested, (namespace, path)) = (path.clone(), follow(session, &path).await?);
    let as_typed = |e| reword(e, &path, &requested);
    let found = namespace.describe(&path).await.map_err(as_typed)?;
    let mut found = found.ok_or_else(|| Error::not_found(format!("{requested} does not exist")))?;
    if version.is_some() {
        found.entry =
            old_entry(found.entry, namespace.open_version(&path, version).await.map_err(as_typed)?.version);
    }
    let local_path = if found.entry.is_dir() {
        dest.to_owned()
    } else {
        file_target(&*session.env.disk, &Name::parse(&found.entry.name)?, dest)?
    };
    let is_empty = found.contents.is_some_and(|within| within.entries == 0);
    let (bytes, files) =
        found.contents.map_or((found.entry.size, 1), |within| (within.totals.bytes, within.totals.files));
    let progress = Arc::new(Progress::default());
    let (is_dir, blocks) = (found.entry.is_dir(), session.blocks());
    if options.delete && is_empty && !allow_empty && !is_dry {
        let dry_run_options = TransferOptions { dry_run: true, ..options.clone() };
        let previewer = Downloader::new(namespace.clone(), blocks.clone(), dry_run_options, Arc::default());
        refuse_to_empty(
            &requested,
            dest,
            &previewer.download(&path, found.entry.clone(), &local_path).await,
        )?;
    }
    let bar = Bar::start(bytes, files, progress.clone());
    let downloader = Downloader::new(namespace, blocks, options, progress);
    let mut report = downloader.download(&path, found.entry, &local_path).await;
    bar.finish();
    // If the only file fails, the command fails.
    if !is_dir && let Some((_, error)) = report.failures.pop() {
        return Err(error.context(printable(local_path)).into());
    }
    Ok(download_outcome(&report, is_dry, session.received_bytes(), seconds(start)))
}

/// The file's entry as of an earlier version.
fn old_entry(entry: Entry, old: Version) -> Entry {
    let Version { id: version, attributes, size, content_root, target, .. } = old;
    Entry { version, attributes, size, content_root, target, ..entry }
}

/// Local deletions are permanent, and an empty source often means that it was uploaded from an unmounted disk.
fn refuse_to_empty(path: &Path, dest: &LocalPath, planned: &TreeReport) -> exit::Result<()> {
    let removal_count = planned.items.iter().filter(|item| item.change == Change::Remove).count() as u64;
    if removal_count == 0 {
        return Ok(());
    }
    Err(Failure::refused(format!(
        "{path} is empty, so {} in {} would be permanently deleted: add --allow-empty to do it",
        counted(removal_count, "thing"),
        printable(dest)
    )))
}

/// Resolves and validates a file's local destination.
fn file_target(disk: &dyn env::Disk, name: &Name, dest: &LocalPath) -> Result<PathBuf> {
    if is_local_dir(disk, dest) {
        return Ok(dest.join(local_name(name.as_str())));
    }
    let parent = match dest.parent() {
        Some(parent) if !parent.as_os_str().is_empty() => parent,
        _ => LocalPath::new("."),
    };
    let missing = if dest.to_string_lossy().ends_with(std::path::is_separator) { dest } else { parent };
    if !is_local_dir(disk, missing) {
        return Err(Error::not_found(format!(
            "there is no directory {}: create it first",
            printable(missing)
        )));
    }
    Ok(dest.to_owned())
}

/// Formats a download report as text and JSON.
pub fn download_outcome(report: &TreeReport, is_dry_run: bool, bytes_received: u64, seconds: f64) -> Outcome {
    let text = if is_dry_run {
        dry_run_summary(report)
    } else {
        let (done, received) = (summary("fetched", report), size(bytes_received));
        format!("{done}, {} unchanged; received {received} in {seconds:.1} s", report.unchanged)
    };
    let kept_count = report.kept_modes.len() as u64;
    let more =
        [("unchanged", report.unchanged), ("kept_modes", kept_count), ("bytes_received", bytes_received)];
    let mut outcome = transfer_outcome("get", report, text, seconds, more);
    let kept = report.kept_modes.iter().map(|(path, mode)| {
        format!("{} keeps its own permissions: the stored ones are {mode:04o}", printable(path))
    });
    outcome.warnings.extend(truncate_lines(kept.collect(), "permissions"));
    outcome
}

#[cfg(test)]
mod tests {
    use env::disk::SimDisk;
    use env::{Disk, OpenMode};

    use super::*;
    use crate::exit::Exit;

    #[test]
    fn a_file_goes_into_a_directory_or_becomes_the_path() {
        let disk = SimDisk::new(0);
        disk.create_dir_all(LocalPath::new("/d")).unwrap();
        disk.open(LocalPath::new("/d/old"), OpenMode::Create).unwrap();
        let name = Name::parse("f").unwrap();
        let target = |dest: &str| file_target(&disk, &name, LocalPath::new(dest));
        assert_eq!(target("/d").unwrap(), LocalPath::new("/d/f"));
        assert_eq!(target("/d/").unwrap(), LocalPath::new("/d/f"));
        assert_eq!(target("/d/new").unwrap(), LocalPath::new("/d/new"));
        assert_eq!(target("/d/old").unwrap(), LocalPath::new("/d/old"));
        for missing in ["/e/new", "/d/new/", "/d/old/x"] {
            assert!(target(missing).unwrap_err().message().contains("create it first"), "{missing}");
        }
    }

    #[test]
    fn a_directory_is_not_emptied_by_accident() {
        let item = |change| client::Item { change, kind: proto::namespace::Kind::File, path: "/d/f".into() };
        let refuse = |items| {
            let planned = TreeReport { items, ..TreeReport::default() };
            refuse_to_empty(&Path::parse("/p").unwrap(), LocalPath::new("d"), &planned)
        };
        assert_eq!(refuse(vec![item(Change::Create)]), Ok(()));
        let refused = refuse(vec![item(Change::Remove), item(Change::Remove)]).unwrap_err();
        assert_eq!(refused.exit, Exit::Unsafe);
        assert!(
            refused.error.message().contains("2 things in d would be permanently deleted"),
            "{refused:?}"
        );
    }

    #[test]
    fn missing_files_are_named() {
        let failures = vec![(PathBuf::from("d/f"), Error::unavailable("no node answers"))];
        let report = TreeReport { files: 2, unchanged: 1, bytes: 7, failures, ..TreeReport::default() };
        let outcome = download_outcome(&report, false, 2000, 0.5);
        assert_eq!(outcome.text, "fetched 2 files, 7 B, 1 unchanged; received 2.0 kB in 0.5 s; 1 left out");
        assert_eq!(outcome.reasons(), ["get d/f: no node answers"]);
        assert_eq!(outcome.code(), Exit::Error);
    }
}
