//! Reads a directory as the records of one account. An entry's id is its kind and its path.

use std::ffi::OsString;
use std::path::{Path as LocalPath, PathBuf};
use std::sync::Arc;

use env::{Disk, FileKind};
use proto::namespace::Attributes;
use types::{Error, Path, Result, printable};

use crate::limits::LOOKUP_COUNT_MAX;
use crate::record::{Entry, File, Folder, Id, Record, SourceVersion, Time};

/// One walk through a directory. It follows no symbolic link.
#[derive(Debug)]
pub struct DirectoryReader {
    disk: Arc<dyn Disk>,
    top: PathBuf,
    /// The folders of the destination, which come first.
    first: Vec<Entry>,
    /// The directories that the walk is in, each with its id and the names that are left, last first.
    open: Vec<(PathBuf, Option<Id>, Vec<OsString>)>,
}

impl DirectoryReader {
    /// Lists the top directory, which blocks.
    pub fn new(disk: Arc<dyn Disk>, top: PathBuf, into: &Path) -> Result<Self> {
        let (mut first, mut parent) = (Vec::new(), None);
        for (depth, name) in into.names().iter().enumerate() {
            let id = destination_id(depth);
            let folder = Folder {
                parent: parent.replace(id.clone()),
                id,
                name: name.to_string(),
                ..Folder::default()
            };
            first.push(Entry { subject: into.to_string(), record: Ok(Record::Folder(folder)) });
        }
        let open = vec![(PathBuf::new(), parent, names(&*disk, &top)?)];
        Ok(Self { disk, top, first, open })
    }

    /// The next entries, which may be none; `None` after the last. It blocks.
    pub fn read(&mut self) -> Option<Vec<Entry>> {
        let mut entries = std::mem::take(&mut self.first);
        while entries.len() < LOOKUP_COUNT_MAX
            && let Some((dir, parent, left)) = self.open.last_mut()
        {
            let Some(name) = left.pop() else {
                self.open.pop();
                continue;
            };
            let (path, parent) = (dir.join(&name), parent.clone());
            let record = self.record(&path, parent, name.to_string_lossy().into_owned());
            entries.push(Entry { subject: printable(&path), record });
        }
        Some(entries).filter(|entries| !entries.is_empty())
    }

    fn record(&mut self, path: &LocalPath, parent: Option<Id>, name: String) -> Result<Record> {
        let whole = self.top.join(path);
        let found = self.disk.metadata(&whole)?;
        let id = |kind: &str| Id(format!("{kind} {}", path.as_os_str().as_encoded_bytes().escape_ascii()));
        let (owner, time) = (Id::default(), Time(found.modified.millis()));
        let attributes = Some(Attributes::at(found.modified));
        let mut version =
            SourceVersion { author: Some(owner.clone()), time, attributes, ..SourceVersion::default() };
        let id = match found.kind {
            FileKind::Dir => {
                self.open.push((path.to_owned(), Some(id("folder")), names(&*self.disk, &whole)?));
                let (id, time, mode) = (id("folder"), Some(time), found.mode);
                return Ok(Record::Folder(Folder { id, owner, parent, name, time, inherits: None, mode }));
            }
            FileKind::File => {
                let executable = found.mode.is_some_and(|mode| mode & 0o100 != 0);
                version.attributes =
                    Some(Attributes { mode: found.mode, executable, ..version.attributes() });
                (version.size, version.path) = (found.size, Some(path.to_owned()));
                version.found = Some(found);
                id("file")
            }
            FileKind::Symlink => {
                let target = self.disk.read_link(&whole)?.into_os_string().into_string();
                version.target = Some(target.map_err(|_| Error::invalid("its target is not UTF-8"))?);
                id("link")
            }
            _ => return Err(Error::invalid("a pipe, a socket or a device cannot be stored")),
        };
        Ok(Record::File(File { id, owner, parent, name, versions: vec![version] }))
    }
}

/// The id of a folder on the way to the one that a directory goes into.
pub fn destination_id(depth: usize) -> Id {
    Id(format!("into {depth}"))
}

fn names(disk: &dyn Disk, dir: &LocalPath) -> Result<Vec<OsString>> {
    let mut names = disk.read_dir(dir)?;
    names.sort_unstable_by(|one, other| other.cmp(one));
    Ok(names)
}
