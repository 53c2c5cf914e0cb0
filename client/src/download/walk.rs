//! Downloads entries from another source than a cluster, such as an archive, by the rules of every download.
//!
//! Owns: replacing no file or link, since the source is older than they may be.
//! Knows nothing of: the source.

use std::path::Path as LocalPath;
use std::sync::Arc;

use bytes::Bytes;
use env::{Disk, Env};
use futures::stream::{BoxStream, FuturesUnordered, StreamExt};
use proto::namespace::{Attributes, Entry, Kind};
use types::{Error, InodeId, Name, Path, Result};

use super::dir::Dir;
use super::entry::{DownloadContext, FileJob, Page};
use super::error::DownloadError;
use super::target::FileStep;
use crate::names::local_name;
use crate::transfer::{Change, TransferOptions, TreeReport};

/// Downloads entries into a directory, which gets the attributes `top`. Each entry's name is its path below that, and
/// comes with its content. A folder's entries must follow one another, after the folder if that is listed. Failed
/// entries are reported and do not stop the rest.
pub async fn download_walk(
    env: &Env,
    entries: impl Iterator<Item = Result<(Entry, BoxStream<'static, Result<Bytes>>)>>,
    (dest, top): (&LocalPath, Attributes),
    in_flight_max: usize,
) -> Result<TreeReport> {
    let context = Arc::new(DownloadContext::new(env, (), TransferOptions::default(), Arc::default()));
    let top = Entry { attributes: top, ..folder("") };
    let dir = Arc::new(Dir::top(env.disk.clone(), Path::root(), dest.to_owned(), top));
    let mut walk = WalkDownload { context: context.clone(), dir: dir.clone(), report: TreeReport::default() };
    walk.classify(dir.clone(), None).await?;
    let mut in_flight = FuturesUnordered::new();
    for found in entries {
        let (entry, content) = found?;
        let shown = dest.join(entry.name.trim_start_matches('/'));
        match walk.visit(entry).await {
            Ok(Some(file)) => in_flight.push(fetch(&context, walk.dir.clone(), file, content)),
            Ok(None) => {}
            Err(e) => walk.report.fail(shown, e),
        }
        if in_flight.len() >= in_flight_max
            && let Some(fetched) = in_flight.next().await
        {
            walk.end_file(fetched).await?;
        }
    }
    while let Some(fetched) = in_flight.next().await {
        walk.end_file(fetched).await?;
    }
    walk.climb_to(&[]).await?;
    walk.complete_item(dir).await?;
    Ok(walk.report)
}

/// A file with its directory, and what became of it.
type FetchedFile = (Arc<Dir>, FileJob, Result<Option<Change>, DownloadError>);

struct WalkDownload {
    context: Arc<DownloadContext<()>>,
    /// The directory that the walk is in.
    dir: Arc<Dir>,
    report: TreeReport,
}

impl WalkDownload {
    /// Goes to an entry and creates it. Returns a file whose content is needed.
    async fn visit(&mut self, entry: Entry) -> Result<Option<FileJob>> {
        let names: Vec<Name> =
            entry.name.trim_end_matches('/').split('/').map(Name::parse).collect::<Result<_>>()?;
        let (name, folders) = names.split_last().expect("splitting gives at least one part");
        self.climb_to(folders).await?;
        let depth = self.dir.path.names().len();
        for name in &folders[depth..] {
            self.add(folder(name.as_str())).await?;
        }
        self.add(Entry { name: name.to_string(), ..entry }).await
    }

    /// Leaves the directories that are not on a path.
    async fn climb_to(&mut self, path: &[Name]) -> Result<()> {
        while !path.starts_with(self.dir.path.names())
            && let Some(parent) = self.dir.parent.clone()
        {
            let left = std::mem::replace(&mut self.dir, parent);
            self.complete_item(left).await?;
        }
        Ok(())
    }

    /// Adds an entry to the current directory, and enters it if it is one.
    async fn add(&mut self, entry: Entry) -> Result<Option<FileJob>> {
        let mut page = self.classify(self.dir.clone(), Some(entry)).await?;
        self.dir.add_pending(page.files.len());
        if let Some(child) = page.dirs.pop() {
            self.classify(child.clone(), None).await?;
            self.dir.add_pending(1);
            self.dir = child;
        }
        Ok(page.files.pop())
    }

    /// Prepares a directory, and does for an entry whatever needs no content.
    async fn classify(&mut self, dir: Arc<Dir>, entry: Option<Entry>) -> Result<Page> {
        let context = self.context.clone();
        let classify = move |disk: &dyn Disk| {
            if let Some(link) = entry.as_ref().filter(|entry| entry.kind == Kind::Symlink)
                && let Ok(target) = disk.read_link(&dir.local_path.join(local_name(&link.name)))
                && target != LocalPath::new(&link.target)
            {
                return Err(differs("link"));
            }
            context.classify(&dir, Vec::from_iter(entry), None)
        };
        let mut page = self.context.disk.submit(classify).await?;
        if let Some((_, error)) = page.report.failures.pop() {
            return Err(error);
        }
        self.report.add(std::mem::take(&mut page.report));
        Ok(page)
    }

    async fn end_file(&mut self, (dir, file, fetched): FetchedFile) -> Result<()> {
        match fetched {
            Ok(change) => self.context.count(&mut self.report, &file, change),
            Err(failure) => self.report.fail(file.local_path, failure.into_error()),
        }
        self.complete_item(dir).await
    }

    /// Completes one item of a directory. After its last, the directory is a completed item of its parent.
    async fn complete_item(&mut self, dir: Arc<Dir>) -> Result<()> {
        let mut next = Some(dir);
        while let Some(dir) = next.filter(|dir| dir.complete_item()) {
            next = dir.parent.clone();
            let report = self.context.leave(dir).await?;
            self.report.add(report);
        }
        Ok(())
    }
}

async fn fetch(
    context: &Arc<DownloadContext<()>>,
    dir: Arc<Dir>,
    file: FileJob,
    content: BoxStream<'static, Result<Bytes>>,
) -> FetchedFile {
    let work = async {
        if file.found.is_none() {
            dir.touch();
            context.writer.write_stream(content, file.to_write(), file.entry.size).await?;
            return Ok(Some(Change::Create));
        }
        if file.step == FileStep::Fetch || !context.writer.begins_with(&file.local_path, content).await? {
            return Err(DownloadError::Entry(differs("file")));
        }
        context.refresh(&file).await
    };
    let fetched = work.await;
    (dir, file, fetched)
}

fn folder(name: &str) -> Entry {
    Entry::new(name, InodeId(0), Kind::Dir)
}

fn differs(what: &str) -> Error {
    Error::exists(format!(
        "there is another {what} with this name, which was left as it is: move it away first"
    ))
}
