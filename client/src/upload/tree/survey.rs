//! Counts what an upload that deletes would remove, before it changes anything.
//!
//! Owns: reading names only.
//! Knows nothing of: how many removals are too many.

use std::path::Path as LocalPath;
use std::sync::Arc;

use futures::future::{BoxFuture, FutureExt};
use futures::stream::{FuturesUnordered, StreamExt};
use proto::namespace::{Entry, Kind};
use types::{Name, Path, Result};

use super::{UploadPage, Visit, shared_folder};
use crate::limits::SOURCE_DIR_COUNT_MAX;
use crate::mounts::mount_of;
use crate::transfer::TransferOptions;
use crate::upload::Uploader;
use crate::upload::target_listing::TargetListing;
use crate::upload::walk::{Found, SourceDir, examine_top};

/// Numbers of files and links. Those in a `.git` directory that stays do not count: Git packs thousands unasked.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct MirrorSurvey {
    /// In the source, to be stored or found unchanged.
    pub source_count: u64,
    /// In the target, with a counterpart in the source.
    pub kept_count: u64,
    /// In the target, to be removed.
    pub removal_count: u64,
}

impl Uploader {
    /// What [`Uploader::upload_tree`] would do with `delete`. What that will report and leave alone is not counted.
    pub async fn survey(
        &self,
        source: &LocalPath,
        target: &Path,
        options: &TransferOptions,
    ) -> Result<MirrorSurvey> {
        // With `checksum`, a scan compares no content.
        let options =
            Arc::new(TransferOptions { checksum: true, delete: true, xattrs: false, ..options.clone() });
        let (path, rules, mut survey) = (source.to_owned(), options.clone(), MirrorSurvey::default());
        let examined = self.cluster.env.disk.submit(move |disk| examine_top(disk, path, &rules)).await;
        if let Ok((entry, path)) = examined
            && entry.kind() == Kind::Dir
            && (target.is_root()
                || self.namespace.look_for(target).await?.is_some_and(|found| found.is_dir()))
        {
            let top = (SourceDir::top(path, &entry.metadata), entry.metadata.device);
            self.survey_dir(&options, top, target.clone(), &mut survey).await?;
        }
        Ok(survey)
    }

    fn survey_dir<'a>(
        &'a self,
        options: &'a Arc<TransferOptions>,
        (dir, device): (SourceDir, u64),
        target: Path,
        survey: &'a mut MirrorSurvey,
    ) -> BoxFuture<'a, Result<()>> {
        async move {
            let mut visits = vec![Visit { dir, target, listing: TargetListing::Unknown }];
            let (mut scans, mut shared, mut removals) = (FuturesUnordered::new(), Vec::new(), Vec::new());
            loop {
                while scans.len() < SOURCE_DIR_COUNT_MAX
                    && let Some(visit) = visits.pop()
                {
                    scans.push(self.scan_page(options, visit).boxed());
                }
                let UploadPage { visit, found, mut extra, has_more } = match scans.next().await {
                    None => break,
                    Some(Ok(page)) => page,
                    Some(Err(e)) if e.is_transient() => return Err(e),
                    Some(Err(_)) => continue,
                };
                extra.retain(|entry| mount_of(entry).is_none());
                let mut below = Vec::new();
                for (name, found, existing) in found {
                    let (Found::Entry(entry, path), Ok(name)) = (found, Name::parse_os(&name)) else {
                        continue;
                    };
                    let Ok(target) = visit.target.join(name.clone()) else { continue };
                    let (dir, own_device) =
                        (visit.dir.child(&name, path, &entry.metadata), entry.metadata.device);
                    if let Some(namespace) = shared_folder(&entry, existing.as_ref()) {
                        shared.push((namespace, (dir, own_device)));
                        continue;
                    }
                    let is_kept = existing.as_ref().is_some_and(|old| old.kind == entry.kind());
                    extra.extend(existing.filter(|_| !is_kept));
                    if entry.kind() != Kind::Dir {
                        survey.source_count += 1;
                        survey.kept_count += u64::from(is_kept);
                    } else if name.as_str() != ".git" && (!options.one_file_system || own_device == device) {
                        let listing = if is_kept { TargetListing::Unknown } else { TargetListing::Nothing };
                        below.push(Visit { dir, target, listing });
                    }
                }
                for entry in extra.into_iter().filter(|it| visit.dir.takes(&it.name, it.is_dir(), options)) {
                    if entry.is_dir() {
                        let name = Name::parse(&entry.name)?;
                        removals.push((visit.dir.placeholder_child(&name), visit.target.join(name)?));
                    } else {
                        survey.removal_count += 1;
                    }
                }
                visits.extend(has_more.then_some(visit));
                visits.append(&mut below);
            }
            while let Some((dir, path)) = removals.pop() {
                survey.removal_count += self.count_doomed(options, (dir, path), &mut removals).await?;
            }
            for (namespace, top) in shared {
                self.for_namespace(namespace).survey_dir(options, top, Path::root(), survey).await?;
            }
            Ok(())
        }
        .boxed()
    }

    /// The files that go with a target directory, except for those in the directories that it adds to `rest`.
    async fn count_doomed(
        &self,
        options: &TransferOptions,
        (dir, path): (SourceDir, Path),
        rest: &mut Vec<(SourceDir, Path)>,
    ) -> Result<u64> {
        if !dir.has_rules(options)
            && let Some(contents) = self.namespace.describe(&path).await?.and_then(|found| found.contents)
        {
            return Ok(contents.totals.files);
        }
        let mut entries = self.namespace.list_whole_dir(&path).await?;
        entries.retain(|entry| dir.takes(&entry.name, entry.is_dir(), options));
        let (dirs, files): (Vec<Entry>, Vec<Entry>) = entries.into_iter().partition(Entry::is_dir);
        for entry in dirs {
            let name = Name::parse(&entry.name)?;
            rest.push((dir.placeholder_child(&name), path.join(name)?));
        }
        Ok(files.len() as u64)
    }
}
