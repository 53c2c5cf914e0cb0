//! What an import reads. Nothing here writes.

use std::path::{Path as LocalPath, PathBuf};
use std::sync::Arc;

use client::Filter;
use env::task::blocking;
use env::{Disk, Env, Metadata, OpenMode};
use futures::stream::{self, BoxStream, StreamExt, TryStreamExt};
use types::{Error, NamespaceName, Path, Result, printable};

use crate::directory::{DirectoryReader, DirectoryRules};
use crate::export::ExportReader;
use crate::naming::Naming;
use crate::plan::fit;
use crate::record::{Entry, SourceVersion};

/// What only a directory can be told.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct DirectoryOptions {
    /// The folder that gets its contents; `None` for the top.
    pub into: Option<Path>,
    /// Patterns of the entries to leave out.
    pub excluded: Vec<String>,
    /// Patterns of the private entries that their folder's members may read.
    pub opened: Vec<String>,
    /// The label of the encoding of names that are not UTF-8.
    pub encoding: Option<String>,
}

impl DirectoryOptions {
    fn into_rules(self) -> Result<DirectoryRules> {
        let all_but = |patterns: &[String]| Filter::new(patterns.iter().map(|it| (it.as_str(), false)));
        Ok(DirectoryRules {
            naming: self.encoding.as_deref().map(Naming::of_label).transpose()?.unwrap_or_default(),
            wanted: all_but(&self.excluded)?,
            guarded: all_but(&self.opened)?,
            into: self.into.unwrap_or_else(Path::root),
        })
    }
}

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
    Directory(Arc<DirectoryRules>),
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
    /// Opens a directory, a bucket, or else an export.
    pub async fn open(env: &Env, path: &LocalPath, options: DirectoryOptions) -> Result<Self> {
        let (has_options, rules) = (options != DirectoryOptions::default(), Arc::new(options.into_rules()?));
        let unfit = || Error::invalid("only a directory takes --into, --exclude, --open and --encoding");
        if let Some((scheme, rest)) = path.to_string_lossy().split_once("://") {
            let (bucket, prefix) = rest.split_once('/').unwrap_or((rest, ""));
            if scheme != "s3" {
                return Err(Error::invalid(
                    "name a bucket as s3://BUCKET, and its service in AWS_ENDPOINT_URL",
                ));
            }
            if has_options {
                return Err(unfit());
            }
            let kind = Kind::Bucket(NamespaceName::parse(bucket)?, prefix.to_owned());
            return Ok(Self { disk: env.disk.clone(), base: PathBuf::new(), kind });
        }
        let (disk, whole) = (env.disk.clone(), PathBuf::from_iter(std::path::absolute(path)?.components()));
        let open = move || {
            if disk.metadata(&whole.join(".")).is_ok_and(|found| found.is_dir()) {
                return Ok(Self { disk, base: whole, kind: Kind::Directory(rules) });
            }
            let file = disk.open(&whole, OpenMode::Read)?;
            let found = file.metadata()?;
            if !found.is_file() {
                return Err(Error::invalid("an export is read twice, so save it as a file first"));
            }
            if has_options {
                return Err(unfit());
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
        Some(format!("{} into {}", printable(&self.base), self.destination()?))
    }

    pub(crate) fn is_directory(&self) -> bool {
        matches!(self.kind, Kind::Directory(_))
    }

    /// The folder that a directory goes into.
    pub(crate) fn destination(&self) -> Option<&Path> {
        let Kind::Directory(rules) = &self.kind else { return None };
        Some(&rules.into)
    }

    /// Where a directory's file goes, unless a name on the way is taken.
    pub(crate) fn place_of(&self, version: &SourceVersion) -> Option<Path> {
        let Kind::Directory(rules) = &self.kind else { return None };
        let mut names =
            version.path.as_ref()?.iter().map(|name| rules.naming.decode(name.as_encoded_bytes()));
        names.try_fold(rules.into.clone(), |path, name| path.join(fit(&name.ok()?)).ok())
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
            Kind::Directory(rules) => {
                Reader::Directory(DirectoryReader::new(self.disk.clone(), self.base.clone(), rules.clone())?)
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
