//! What an import reads. Nothing here writes.

use std::path::{Path as LocalPath, PathBuf};
use std::sync::Arc;

use env::task::blocking;
use env::{Disk, Env, Metadata, OpenMode};
use futures::stream::{self, BoxStream, StreamExt, TryStreamExt};
use types::{Error, NamespaceName, Path, Result, printable};

use crate::directory::DirectoryReader;
use crate::export::ExportReader;
use crate::plan::fit;
use crate::record::{Entry, SourceVersion};

/// A directory, an export or a bucket.
#[derive(Clone, Debug)]
pub struct Source {
    disk: Arc<dyn Disk>,
    /// The paths of content are relative to it.
    pub(crate) base: PathBuf,
    kind: Kind,
}

#[derive(Clone, Debug)]
enum Kind {
    /// With the folder that it goes into.
    Directory(Path),
    /// As it was when it was opened.
    Export(Arc<dyn env::File>, Metadata),
    /// With the prefix of the keys that are wanted.
    Bucket(NamespaceName, String),
}

enum Reader {
    Directory(DirectoryReader),
    Export(ExportReader),
}

impl Source {
    /// Opens a directory, which goes into a folder of an account, a bucket, or else an export.
    pub async fn open(env: &Env, path: &LocalPath, into: Option<Path>) -> Result<Self> {
        if let Some((scheme, rest)) = path.to_string_lossy().split_once("://") {
            let (bucket, prefix) = rest.split_once('/').unwrap_or((rest, ""));
            if scheme != "s3" || into.is_some() {
                return Err(Error::invalid(
                    "name a bucket as s3://BUCKET, without --into, and its service in AWS_ENDPOINT_URL",
                ));
            }
            let kind = Kind::Bucket(NamespaceName::parse(bucket)?, prefix.to_owned());
            return Ok(Self { disk: env.disk.clone(), base: PathBuf::new(), kind });
        }
        let (disk, whole) = (env.disk.clone(), PathBuf::from_iter(std::path::absolute(path)?.components()));
        let open = move || {
            if disk.metadata(&whole.join(".")).is_ok_and(|found| found.is_dir()) {
                return Ok(Self {
                    disk,
                    base: whole,
                    kind: Kind::Directory(into.unwrap_or_else(Path::root)),
                });
            }
            let file = disk.open(&whole, OpenMode::Read)?;
            let found = file.metadata()?;
            if !found.is_file() {
                return Err(Error::invalid("an export is read twice, so save it as a file first"));
            }
            if into.is_some() {
                return Err(Error::invalid("an export names its own folders: leave out --into"));
            }
            Ok(Self {
                disk,
                base: whole.parent().unwrap_or(&whole).to_owned(),
                kind: Kind::Export(file, found),
            })
        };
        blocking(open).await.map_err(|e| e.context(printable(path)))
    }

    /// What a directory is known by from one pass to the next; `None` for an export, which names itself.
    pub fn directory_name(&self) -> Option<String> {
        let Kind::Directory(into) = &self.kind else { return None };
        Some(format!("{} into {into}", printable(&self.base)))
    }

    /// The folder that a directory goes into.
    pub(crate) fn destination(&self) -> Option<&Path> {
        let Kind::Directory(into) = &self.kind else { return None };
        Some(into)
    }

    /// Where a directory's file goes, unless a name on the way is taken.
    pub(crate) fn place_of(&self, version: &SourceVersion) -> Option<Path> {
        let mut names = version.path.as_ref()?.iter().map(|name| fit(&name.to_string_lossy()));
        names.try_fold(self.destination()?.clone(), |path, name| path.join(name).ok())
    }

    /// A bucket's name, and the prefix of the keys that are wanted.
    pub(crate) fn bucket(&self) -> Option<(&NamespaceName, &str)> {
        let Kind::Bucket(name, prefix) = &self.kind else { return None };
        Some((name, prefix))
    }

    /// All entries, from the start.
    pub(crate) fn entries(&self) -> BoxStream<'static, Result<Entry>> {
        let source = self.clone();
        let next = move |reader: Option<Reader>| {
            let source = source.clone();
            blocking(move || {
                let mut reader = reader.map_or_else(|| source.reader(), Ok)?;
                let entries = match &mut reader {
                    Reader::Directory(reader) => reader.read(),
                    Reader::Export(reader) => reader.read()?,
                };
                source.check_unchanged()?;
                Ok(entries.map(|entries| (stream::iter(entries.into_iter().map(Ok)), Some(reader))))
            })
        };
        stream::try_unfold(None, next).try_flatten().boxed()
    }

    fn reader(&self) -> Result<Reader> {
        Ok(match &self.kind {
            Kind::Directory(into) => {
                Reader::Directory(DirectoryReader::new(self.disk.clone(), self.base.clone(), into)?)
            }
            Kind::Export(file, _) => Reader::Export(ExportReader::new(file.clone())),
            Kind::Bucket(..) => return Err(Error::internal("a bucket has no entries")),
        })
    }

    fn check_unchanged(&self) -> Result<()> {
        let Kind::Export(file, first) = &self.kind else { return Ok(()) };
        match file.metadata().map(|now| (now.size, now.modified))? == (first.size, first.modified) {
            true => Ok(()),
            false => Err(Error::conflict(
                "the export has changed while it was read: run the import once it is complete",
            )),
        }
    }
}
