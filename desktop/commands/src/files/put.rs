//! `put`: uploads local files and directories.

use std::path::{Path as LocalPath, PathBuf};
use std::sync::Arc;
use std::sync::atomic::Ordering;

use client::drive::reword;
use client::{MirrorSurvey, Namespace, Progress, TransferOptions, TreeReport, Uploader};
use device::Session;
use proto::namespace::{Attributes, Kind, Op};
use rules::deletions::needs_consent;
use types::{Error, Name, Nanos, Path, Result, counted, printable};

use super::sources::refuse_namesakes;
use super::{dry_run_summary, follow, rebase, resolve_target, seconds, stdin, summary, transfer_outcome};
use crate::args::{PathList, Remote};
use crate::exit::{self, Failure};
use crate::output::{Outcome, size};
use crate::progress::Bar;

/// Uploads the sources, skipping unchanged entries.
pub async fn put(
    session: &Session,
    paths: &PathList<PathBuf>,
    options: &TransferOptions,
    allow_mass_delete: bool,
) -> exit::Result<Outcome> {
    let PathList { sources, target: requested } = paths;
    let start = env::time::now();
    let (namespace, at) = follow(session, &requested.path).await?;
    let target = &Remote { path: at, ..requested.clone() };
    let as_typed = |e| reword(e, &target.path, &requested.path);
    let typed = |path: &Path| rebase(&requested.path, &target.path, path);
    let progress = Arc::new(Progress::default());
    let uploader =
        Uploader::new(session.cluster.clone(), namespace.clone(), session.blocks(), progress.clone());
    let is_guarded = options.delete && !options.dry_run && !allow_mass_delete;
    let is_input = |source: &PathBuf| source == LocalPath::new("-");
    let mut report = match &sources[..] {
        [source] if is_input(source) => {
            let _bar = Bar::start(0, 0, progress);
            stdin::store(session, (&namespace, &uploader), target, options.dry_run).await.map_err(as_typed)?
        }
        [source] => {
            let name = entry_name(&*session.env.disk, source)?;
            let path = match &name {
                Some(name) => resolve_target(&namespace, target, name).await.map_err(as_typed)?,
                None => target.path.clone(),
            };
            if is_guarded {
                let survey = uploader.survey(source, &path, options).await.map_err(as_typed)?;
                refuse_mass_deletion(source, &typed(&path)?, survey)?;
            }
            let _bar = Bar::start(0, 0, progress.clone());
            let mut report = store(&uploader, &progress, (source, &path, &typed(&path)?), options).await?;
            // If the only file fails, the command fails.
            if name.is_some()
                && let Some((_, error)) = report.failures.pop()
            {
                return Err(error.context(printable(source)).into());
            }
            report
        }
        several if several.iter().any(is_input) => {
            return Err(Failure::usage(Error::invalid(
                "standard input cannot be combined with other sources",
            )));
        }
        several => {
            let named =
                several.iter().filter_map(|source| Some((printable(source), source_name(source).ok()?)));
            refuse_namesakes(named, &requested.path)?;
            let into = directory(session, &namespace, target, options).await.map_err(as_typed)?;
            for source in several.iter().filter(|_| is_guarded) {
                let Ok(path) = source_name(source).and_then(|name| into.join(name)) else { continue };
                let survey = uploader.survey(source, &path, options).await.map_err(as_typed)?;
                refuse_mass_deletion(source, &typed(&path)?, survey)?;
            }
            let (_bar, mut report) = (Bar::start(0, 0, progress.clone()), TreeReport::default());
            for source in several {
                let path = source_name(source).and_then(|name| into.join(name));
                let stored = match path {
                    Ok(path) => store(&uploader, &progress, (source, &path, &typed(&path)?), options).await,
                    Err(e) => Err(e),
                };
                match stored {
                    Ok(stored) => report.add(stored),
                    Err(e) if e.is_transient() => return Err(e.into()),
                    Err(e) => report.fail(source.clone(), e),
                }
            }
            report
        }
    };
    for item in &mut report.items {
        let seen = Path::parse(&item.path).and_then(|path| rebase(&requested.path, &target.path, &path));
        item.path = seen.map_or(item.path.clone(), |path| path.to_string());
    }
    Ok(outcome(&report, options.dry_run, session.sent_bytes(), seconds(start)))
}

/// A source that is empty or nearly so often means an unmounted disk.
fn refuse_mass_deletion(source: &LocalPath, target: &Path, survey: MirrorSurvey) -> exit::Result<()> {
    let MirrorSurvey { source_count, kept_count, removal_count } = survey;
    let is_mass =
        needs_consent(removal_count as usize, Some((removal_count + kept_count) as usize)) == Some(true);
    if removal_count == 0 || (source_count > 0 && !is_mass) {
        return Ok(());
    }
    Err(Failure::refused(format!(
        "{} lacks {} of {}, so nothing was changed: check that its disk is mounted, or add --allow-mass-delete",
        printable(source),
        counted(removal_count, "file"),
        printable(target.to_string())
    )))
}

/// Uploads one source to a path of the namespace, which errors call `typed`. A missing source does not stop the others.
async fn store(
    uploader: &Uploader,
    progress: &Progress,
    (source, path, typed): (&LocalPath, &Path, &Path),
    options: &TransferOptions,
) -> Result<TreeReport> {
    let mut report = uploader.upload_tree(source, path, options).await.map_err(|e| {
        match progress.files_done.load(Ordering::Relaxed) {
            done @ 1.. if e.is_transient() => {
                let stored = counted(done, "file");
                let text = format!("{}; {stored} stored so far; run the same command to resume", e.message());
                e.reworded(text)
            }
            // The error may be about the source, whose path would be taken for the target's.
            _ if !path.is_root() && source.starts_with(path.to_string()) => e,
            _ => reword(e, path, typed),
        }
    })?;
    for (local, error) in &mut report.failures {
        let below = local.strip_prefix(source).ok().and_then(LocalPath::to_str).unwrap_or_default();
        let below = Path::parse(&format!("/{below}")).unwrap_or_default();
        if let (Ok(path), Ok(typed)) = (path.concat(&below), typed.concat(&below)) {
            *error = reword(error.clone(), &path, &typed);
        }
    }
    Ok(report)
}

/// The destination directory for multiple sources, created if missing.
async fn directory(
    session: &Session,
    namespace: &Namespace,
    target: &Remote,
    options: &TransferOptions,
) -> Result<Path> {
    let path = &target.path;
    match namespace.look_for(path).await? {
        Some(found) if found.kind != Kind::Dir => {
            return Err(Error::exists(format!("{path} is not a directory: multiple sources require one")));
        }
        None if !path.is_root() && !options.dry_run => {
            let attributes = Attributes::at(Nanos::from(session.env.clock.wall()));
            let make = Op::Mkdir { path: path.clone(), parents: true, attributes };
            namespace.apply(make, size_of::<Op>()).await?;
        }
        _ => {}
    }
    Ok(path.clone())
}

/// A source's name inside the destination directory.
fn source_name(source: &LocalPath) -> Result<Name> {
    let name = source.file_name().ok_or_else(|| {
        Error::invalid("the path does not end in a name: specify the directory by its name")
    })?;
    Name::parse_os(&client::cluster_name(name))
}

/// The name to store a source under; `None` for a directory, whose entries are stored directly.
fn entry_name(disk: &dyn env::Disk, source: &LocalPath) -> Result<Option<Name>> {
    let found = disk.metadata(source).map_err(|e| Error::from(e).context(printable(source)))?;
    if found.is_dir() || disk.metadata(&source.join(".")).is_ok_and(|found| found.is_dir()) {
        return Ok(None);
    }
    source_name(source).map(Some).map_err(|e| e.context(printable(source)))
}

fn outcome(report: &TreeReport, is_dry_run: bool, bytes_sent: u64, seconds: f64) -> Outcome {
    let text = if is_dry_run {
        dry_run_summary(report)
    } else if report.new_modes > 0 {
        let (stored, items) = (summary("stored", report), counted(report.new_modes, "item"));
        let (unchanged, sent) = (report.unchanged, size(bytes_sent));
        format!(
            "{stored}, {unchanged} with the same content, new permissions for {items}; sent {sent} in {seconds:.1} s"
        )
    } else if report.files > 0 && report.files == report.unchanged && report.removed == 0 {
        let (files, bytes) = (counted(report.files, "file"), size(report.bytes));
        format!("nothing new in {files}, {bytes}; sent {} in {seconds:.1} s", size(bytes_sent))
    } else {
        format!(
            "{}, {} unchanged; sent {} in {seconds:.1} s",
            summary("stored", report),
            report.unchanged,
            size(bytes_sent)
        )
    };
    let more = [("unchanged", report.unchanged), ("new_modes", report.new_modes), ("bytes_sent", bytes_sent)];
    transfer_outcome("put", report, text, seconds, more)
}

#[cfg(test)]
mod tests {
    use client::{Change, Item};
    use env::disk::SimDisk;
    use env::{Disk, OpenMode};
    use expect_test::expect;

    use super::*;
    use crate::exit::Exit;

    #[test]
    fn a_complete_put() {
        let report =
            TreeReport { files: 2, unchanged: 1, dirs: 1, bytes: 1_500_000, ..TreeReport::default() };
        let outcome = outcome(&report, false, 20_000, 1.25);
        expect!["stored 2 files, 1.5 MB, 1 unchanged; sent 20 kB in 1.2 s"].assert_eq(&outcome.text);
        expect![[r#"{"bytes":1500000,"bytes_sent":20000,"dirs":1,"failures":[],"files":2,"items":[],"links":0,"more_failures":0,"new_modes":0,"removed":0,"seconds":1.25,"skipped":[],"unchanged":1}"#]]
            .assert_eq(&outcome.json.to_string());
        assert_eq!(outcome.code(), Exit::Ok);
    }

    #[test]
    fn an_empty_or_nearly_empty_source_is_refused() {
        for (source_count, kept_count, removal_count, is_refused) in [
            (0, 0, 0, false),
            (0, 0, 1, true),
            (1, 0, 49, false),
            (1, 1, 50, true),
            (50, 50, 50, false),
            (5000, 5000, 1000, true),
        ] {
            let survey = MirrorSurvey { source_count, kept_count, removal_count };
            let refusal = refuse_mass_deletion(LocalPath::new("d"), &Path::root(), survey).err();
            assert_eq!(refusal.map(|failure| failure.exit), is_refused.then_some(Exit::Unsafe), "{survey:?}");
        }
    }

    #[test]
    fn an_unchanged_source_is_reported() {
        let report = TreeReport { files: 2, unchanged: 2, bytes: 1_500_000, ..TreeReport::default() };
        let outcome = outcome(&report, false, 2000, 0.25);
        assert_eq!(outcome.text, "nothing new in 2 files, 1.5 MB; sent 2.0 kB in 0.2 s");
        assert_eq!(outcome.json["files"], 2);
    }

    #[test]
    fn every_failure_is_named() {
        let failures = vec![(PathBuf::from("d/a\nb"), Error::invalid("it is a pipe"))];
        let outcome = outcome(&TreeReport { failures, ..TreeReport::default() }, false, 0, 0.0);
        assert_eq!(outcome.code(), Exit::Error);
        assert_eq!(outcome.reasons(), [r"put d/a\nb: it is a pipe"]);
        assert!(outcome.text.ends_with("; 1 left out"), "{}", outcome.text);
        assert_eq!(outcome.json["failures"][0]["kind"], "invalid");
        assert_eq!(outcome.json["failures"][0]["path"], "d/a\nb");
    }

    #[test]
    fn only_the_first_failures_are_listed() {
        let mut report = TreeReport::default();
        for n in 0..12_000 {
            let error = if n % 2 == 0 { Error::denied("no") } else { Error::invalid("a pipe") };
            report.fail(PathBuf::from(n.to_string()), error);
        }
        report.skip(PathBuf::from("s"), "a socket");
        let outcome = outcome(&report, false, 0, 0.0);
        assert_eq!(outcome.warnings, ["s is a socket: not stored"]);
        let lines = outcome.reasons();
        assert_eq!(lines.len(), 21 + 21 + 1);
        assert_eq!([lines[20], lines[42]], ["and 4980 more of this kind (denied)", "and 2000 more"]);
        assert!(outcome.text.ends_with("; 12000 left out (5000 denied, 5000 invalid)"), "{}", outcome.text);
    }

    #[test]
    fn skipped_files_are_not_failures() {
        let mut report = TreeReport::default();
        report.skip(PathBuf::from("s"), "a socket");
        let outcome = outcome(&report, false, 0, 0.0);
        assert_eq!((outcome.code(), outcome.warnings.len()), (Exit::Ok, 1));
    }

    #[test]
    fn a_dry_run_lists_its_changes() {
        let item = |change, kind, path: &str| Item { change, kind, path: path.to_owned() };
        let items = vec![
            item(Change::Create, Kind::Dir, "/d"),
            item(Change::Replace, Kind::File, "/d/a"),
            item(Change::Attributes, Kind::File, "/d/b"),
            item(Change::Remove, Kind::Symlink, "/d/c\x1b"),
        ];
        let outcome = outcome(&TreeReport { items, ..TreeReport::default() }, true, 0, 0.0);
        expect![[r"
            + /d/
            ~ /d/a
            . /d/b
            - /d/c\u{1b}
            4 changes to make, nothing was changed"]]
        .assert_eq(&outcome.text);
        assert_eq!(outcome.json["items"][3]["path"], "/d/c\x1b");
    }

    #[test]
    fn directories_are_stored_without_their_name() {
        let disk = SimDisk::new(0);
        disk.open(LocalPath::new("/a"), OpenMode::Create).unwrap();
        disk.create_dir_all(LocalPath::new("/d")).unwrap();
        let name = |path: &str| entry_name(&disk, LocalPath::new(path));
        assert_eq!(name("/a").unwrap().unwrap().as_str(), "a");
        assert_eq!(name("/d").unwrap(), None);
        assert!(name("/b").unwrap_err().message().starts_with("/b"));
    }
}
