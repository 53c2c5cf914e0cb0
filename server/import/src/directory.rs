//! Reads a directory as the records of one account. An entry's id is its kind and its path.

use std::ffi::OsString;
use std::path::{Path as LocalPath, PathBuf};
use std::sync::Arc;

use client::Filter;
use env::{Disk, FileKind, Metadata};
use proto::namespace::Attributes;
use types::{Error, Path, Result, printable};

use crate::limits::LOOKUP_COUNT_MAX;
use crate::naming::Naming;
use crate::record::{Entry, File, Folder, Id, Record, SourceVersion, Time};

/// How a directory is read.
#[derive(Debug)]
pub struct DirectoryRules {
    /// The folder that it goes into.
    pub into: Path,
    pub naming: Naming,
    /// It takes all but the excluded entries.
    pub wanted: Filter,
    /// It takes all but the entries that may get their folder's readers whatever their mode.
    pub guarded: Filter,
}

/// The widest class of users that a mode lets read.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum ModeReaders {
    Owner,
    Group,
    All,
}

impl ModeReaders {
    fn of(mode: Option<u16>, is_dir: bool) -> Self {
        let needed = if is_dir { 0o5 } else { 0o4 };
        match mode {
            Some(mode) if mode & needed != needed && (mode >> 3) & needed != needed => Self::Owner,
            Some(mode) if mode & needed != needed => Self::Group,
            _ => Self::All,
        }
    }
}

/// A directory that the walk is in.
#[derive(Clone, Debug)]
struct Above {
    path: PathBuf,
    /// That path as the patterns see it: empty, or ending in `/`.
    text: String,
    id: Option<Id>,
    /// Who can get this far.
    readers: ModeReaders,
}

/// A name, and what it is here.
type Named = (OsString, Result<String>);

/// One walk through a directory. It follows no symbolic link.
#[derive(Debug)]
pub struct DirectoryReader {
    disk: Arc<dyn Disk>,
    top: PathBuf,
    rules: Arc<DirectoryRules>,
    /// The folders of the destination, which come first.
    first: Vec<Entry>,
    /// Each with the names that are left, last first.
    open: Vec<(Above, Vec<Named>)>,
}

impl DirectoryReader {
    /// Lists the top directory, which blocks.
    pub fn new(disk: Arc<dyn Disk>, top: PathBuf, rules: Arc<DirectoryRules>) -> Result<Self> {
        let (mut first, mut parent) = (Vec::new(), None);
        for (depth, name) in rules.into.names().iter().enumerate() {
            let id = destination_id(depth);
            let folder = Folder {
                parent: parent.replace(id.clone()),
                id,
                name: name.to_string(),
                ..Folder::default()
            };
            first.push(Entry { subject: rules.into.to_string(), record: Ok(Record::Folder(folder)) });
        }
        // The top was chosen for its new readers, but what only its owner could read below it was not.
        let readers = ModeReaders::of(disk.metadata(&top.join("."))?.mode, true).max(ModeReaders::Group);
        let above = Above { path: PathBuf::new(), text: String::new(), id: parent, readers };
        let open = vec![(above, names(&*disk, &top, rules.naming)?)];
        Ok(Self { disk, top, rules, first, open })
    }

    /// The next entries, which may be none; `None` after the last. It blocks.
    pub fn read(&mut self) -> Option<Vec<Entry>> {
        let mut entries = std::mem::take(&mut self.first);
        while entries.len() < LOOKUP_COUNT_MAX
            && let Some((above, left)) = self.open.last_mut()
        {
            let Some(named) = left.pop() else {
                self.open.pop();
                continue;
            };
            let above = above.clone();
            let subject = printable(above.path.join(&named.0));
            entries.push(Entry { subject, record: self.record(above, named) });
        }
        Some(entries).filter(|entries| !entries.is_empty())
    }

    fn record(&mut self, above: Above, (raw, name): Named) -> Result<Record> {
        let (path, parent) = (above.path.join(&raw), above.id);
        let whole = self.top.join(&path);
        let found = self.disk.metadata(&whole);
        let is_dir = found.as_ref().is_ok_and(|found| found.is_dir());
        let kind = match found.as_ref().map(|found| found.kind) {
            Ok(FileKind::Dir) => "folder",
            Ok(FileKind::Symlink) => "link",
            _ => "file",
        };
        let id = Id(format!("{kind} {}", path.as_os_str().as_encoded_bytes().escape_ascii()));
        // A pattern can exclude a name that is refused.
        let decoded = name.clone().or_else(|_| self.rules.naming.decode(raw.as_encoded_bytes()));
        let text = above.text + &decoded.unwrap_or_else(|_| raw.to_string_lossy().into_owned());
        if !self.rules.wanted.takes(&text, is_dir) {
            return Ok(Record::Excluded { id, is_folder: is_dir });
        }
        let (found, name, owner) = (found?, name?, Id::default());
        let readers = ModeReaders::of(found.mode, is_dir).min(above.readers);
        let is_private = readers < above.readers && self.rules.guarded.takes(&text, is_dir);
        if is_dir {
            let left = names(&*self.disk, &whole, self.rules.naming)?;
            self.open.push((Above { path, text: text + "/", id: Some(id.clone()), readers }, left));
            let (time, inherits) = (Some(Time(found.modified.millis())), is_private.then_some(false));
            return Ok(Record::Folder(Folder { id, owner, parent, name, time, inherits, mode: found.mode }));
        }
        let versions = vec![self.version(path, found)?];
        let is_private = is_private && found.is_file();
        Ok(Record::File(File { id, owner, parent, name, versions, is_private }))
    }

    fn version(&self, path: PathBuf, found: Metadata) -> Result<SourceVersion> {
        let (time, attributes) = (Time(found.modified.millis()), Some(Attributes::at(found.modified)));
        let mut version =
            SourceVersion { author: Some(Id::default()), time, attributes, ..SourceVersion::default() };
        match found.kind {
            FileKind::File => {
                let executable = found.mode.is_some_and(|mode| mode & 0o100 != 0);
                version.attributes =
                    Some(Attributes { mode: found.mode, executable, ..version.attributes() });
                (version.size, version.path) = (found.size, Some(path));
                version.found = Some(found);
            }
            FileKind::Symlink => {
                let target = self.disk.read_link(&self.top.join(path))?;
                version.target =
                    Some(self.rules.naming.decode_target(target.as_os_str().as_encoded_bytes())?);
            }
            _ => return Err(Error::invalid("a pipe, a socket or a device cannot be stored")),
        }
        Ok(version)
    }
}

/// The id of a folder on the way to the one that a directory goes into.
pub fn destination_id(depth: usize) -> Id {
    Id(format!("into {depth}"))
}

fn names(disk: &dyn Disk, dir: &LocalPath, naming: Naming) -> Result<Vec<Named>> {
    let mut names = disk.read_dir(dir)?;
    names.sort_unstable_by(|one, other| other.cmp(one));
    let decoded = naming.decode_all(names.iter().map(|name| name.as_encoded_bytes()));
    Ok(names.into_iter().zip(decoded).collect())
}

#[cfg(test)]
mod tests {
    use super::ModeReaders::{self, All, Group, Owner};

    #[test]
    fn a_folder_is_read_by_those_who_can_both_list_and_enter_it() {
        let of =
            |is_dir| [0o755, 0o770, 0o751, 0o711, 0o744, 0o700].map(|it| ModeReaders::of(Some(it), is_dir));
        assert_eq!(of(true), [All, Group, Group, Owner, Owner, Owner]);
        assert_eq!(of(false), [All, Group, Group, Owner, All, Owner]);
    }
}
