//! A small model of one namespace, and a device that runs an overlay against it without I/O.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use bytes::Bytes;
use chunk::chunk_id;
use chunk::manifest::{Content, Manifest};
use proto::namespace::{Attributes, Change, Entry, Expect, Kind, NewContent, Op, Place, Record};
use types::{ChunkId, InodeId, Millis, Name, NamespaceId, Nanos, Path, Seq, VersionId};

use crate::fault::CallResult;
use crate::inode::{Dentry, Ino, InodeBody, Prepared, SpoolId, TOP};
use crate::overlay::{DirSnapshot, Overlay, PushStep, StateDelta};

const ROOT: InodeId = InodeId(0);

#[derive(Default)]
pub struct Server {
    entries: BTreeMap<(InodeId, String), Entry>,
    pub journal: Vec<Record>,
    /// Every version ever committed, including those in the trash.
    pub versions: BTreeMap<(InodeId, VersionId), String>,
    pub conflicts: BTreeSet<String>,
}

impl Server {
    /// Applies a change; `None` if it is refused.
    pub fn apply(&mut self, op: Op) -> Option<()> {
        match op {
            Op::Mkdir { path, attributes, .. } => self.commit(&path, Expect::Absent, None, attributes),
            Op::CommitVersion { path, expect, content: NewContent::File { manifest, .. }, attributes } => {
                self.commit(&path, expect, Some(text_of(&manifest)), attributes)
            }
            Op::Copy { source, version, target, expect } => {
                let entry = self.entries.get(&self.key(&source)?)?;
                let text = self.versions.get(&(entry.inode, version?))?.clone();
                self.commit(&target, expect, Some(text), entry.attributes.clone())
            }
            Op::SetAttributes { path, expect, attributes } => {
                let key = self.checked(&path, expect)?;
                let entry = Entry { attributes, ..self.entries.remove(&key)? };
                self.put(key, entry, |dir, entry| Change::Attributed { dir, entry })
            }
            Op::Rename { source, expect, target, replace } if !target.is_within(&source) => {
                let (from, to) = (self.checked(&source, expect)?, self.checked(&target, replace)?);
                let entry = Entry { name: to.1.clone(), ..self.entries.remove(&from)? };
                let (source, source_path) =
                    (Place { dir: from.0, name: Name::parse(&from.1).ok()? }, String::new());
                self.put(to, entry, |dir, entry| Change::Moved {
                    source,
                    source_path,
                    dir,
                    entry,
                    replaced: None,
                })
            }
            Op::Remove { path, expect, recursive } => {
                let key = self.checked(&path, expect)?;
                (recursive || self.list(self.entries.get(&key)?.inode).is_empty()).then_some(())?;
                let entry = self.entries.remove(&key)?;
                self.record(entry.inode, Change::Removed { dir: key.0, entry })
            }
            _ => None,
        }
    }

    /// One line per entry, as `path:content@version`.
    pub fn show(&self, with_versions: bool) -> String {
        let (mut lines, mut dirs) = (BTreeSet::new(), vec![(String::new(), ROOT)]);
        while let Some((above, dir)) = dirs.pop() {
            for entry in self.list(dir).into_values() {
                let path = format!("{above}{}", entry.name);
                let version = if with_versions { format!("@{}", entry.version) } else { String::new() };
                lines.insert(match self.versions.get(&(entry.inode, entry.version)) {
                    Some(text) => format!("{path}:{text}{version}"),
                    None => format!("{path}/"),
                });
                dirs.push((format!("{path}/"), entry.inode));
            }
        }
        Vec::from_iter(lines).join(" ")
    }

    fn list(&self, dir: InodeId) -> BTreeMap<InodeId, Entry> {
        self.entries.iter().filter(|(key, _)| key.0 == dir).map(|(_, e)| (e.inode, e.clone())).collect()
    }

    fn key(&self, path: &Path) -> Option<(InodeId, String)> {
        let (above, name) = path.split_last()?;
        let step =
            |dir, name: &Name| Some(self.entries.get(&(dir, name.to_string())).filter(|e| e.is_dir())?.inode);
        Some((above.names().iter().try_fold(ROOT, step)?, name.to_string()))
    }

    fn checked(&self, path: &Path, expect: Expect) -> Option<(InodeId, String)> {
        let key = self.key(path)?;
        let holds = match (expect, self.entries.get(&key)) {
            (Expect::Any, _) | (Expect::Absent, None) => true,
            (Expect::Inode(inode), Some(entry)) => entry.inode == inode,
            (Expect::Version(inode, version), Some(entry)) => {
                (entry.inode, entry.version) == (inode, version)
            }
            _ => false,
        };
        holds.then_some(key)
    }

    fn commit(
        &mut self,
        path: &Path,
        expect: Expect,
        text: Option<String>,
        attributes: Attributes,
    ) -> Option<()> {
        let (key, inode) = (self.checked(path, expect)?, InodeId(self.journal.len() as u64 + 1));
        let new = Entry::new(&key.1, inode, if text.is_some() { Kind::File } else { Kind::Dir });
        let mut entry = Entry { attributes, ..self.entries.remove(&key).unwrap_or(new) };
        let base = entry.version;
        if let Some(text) = text {
            (entry.version, entry.size, entry.content_root) =
                (base.next(), text.len() as u64, root_of(&text));
            self.versions.insert((entry.inode, entry.version), text);
        }
        self.put(key, entry, |dir, entry| match base {
            VersionId(0) => Change::Created { dir, entry },
            base => Change::Versioned { dir, entry, base },
        })
    }

    fn put(
        &mut self,
        key: (InodeId, String),
        entry: Entry,
        change: impl FnOnce(InodeId, Entry) -> Change,
    ) -> Option<()> {
        self.entries.insert(key.clone(), entry.clone());
        self.record(entry.inode, change(key.0, entry))
    }

    fn record(&mut self, inode: InodeId, change: Change) -> Option<()> {
        let (seq, (author, path)) = (self.head().next(), Default::default());
        self.journal.push(Record { seq, time: Millis(0), author, inode, path, change });
        Some(())
    }

    fn head(&self) -> Seq {
        Seq(self.journal.len() as u64)
    }
}

fn root_of(text: &str) -> ChunkId {
    chunk_id(text.as_bytes())
}

fn text_of(manifest: &Manifest) -> String {
    let Content::Inline(bytes) = &manifest.content else { panic!("the model has only small files") };
    String::from_utf8_lossy(bytes).into_owned()
}

pub struct Device {
    pub overlay: Overlay,
    spool: BTreeMap<SpoolId, String>,
    log: Vec<Vec<u8>>,
    now: Duration,
}

impl Device {
    pub fn new(server: &Server) -> Self {
        let mut overlay = Overlay::new(NamespaceId(1), Nanos(0));
        overlay.enter(TOP, ROOT, server.head());
        Self { overlay, spool: BTreeMap::new(), log: Vec::new(), now: Duration::ZERO }
    }

    /// Runs `write PATH TEXT`, `mkdir PATH`, `rm PATH`, `rmdir PATH` or `mv PATH PATH`.
    pub fn run(&mut self, server: &Server, command: &str) -> CallResult<()> {
        let words: Vec<&str> = command.split_whitespace().collect();
        let at = self.locate(server, words[1])?;
        match words[0] {
            "write" => self.write(at, words[2]),
            "mkdir" => self.overlay.create(at, InodeBody::Dir, None).map(|ino| self.overlay.forget(ino, 1)),
            "mv" => self.locate(server, words[2]).and_then(|to| self.overlay.rename(&at, to, true)),
            word => self.overlay.unlink(&at, word == "rmdir"),
        }
    }

    /// Lists every directory on a path, and returns its last name.
    pub fn locate(&mut self, server: &Server, path: &str) -> CallResult<Dentry> {
        let (mut dir, mut at) = (Some(TOP), None);
        self.list(server, TOP);
        for name in path.split('/') {
            let is_there = |dir: &Ino| self.overlay.get(*dir).is_some();
            let parent = dir.filter(is_there).ok_or(crate::fault::CallError(libc::ENOENT))?;
            let found = self.overlay.find(at.insert(Dentry { dir: parent, name: name.to_owned() }));
            dir = found.filter(|ino| self.overlay.get(*ino).unwrap().kind() == Kind::Dir);
            dir.into_iter().for_each(|dir| self.list(server, dir));
        }
        Ok(at.unwrap())
    }

    pub fn write(&mut self, at: Dentry, text: &str) -> CallResult<()> {
        let ino = match self.overlay.find_shown(&at) {
            Some(ino) if self.overlay.inode(ino)?.kind() == Kind::File => self.overlay.lookup(&at)?,
            _ => {
                let id = self.overlay.new_spool_id();
                self.overlay.create(at, InodeBody::Spooled(id), None)?
            }
        };
        self.overlay.open(ino, true)?;
        self.overwrite(ino, text);
        self.overlay.close(ino, true);
        self.overlay.forget(ino, 1);
        Ok(())
    }

    pub fn overwrite(&mut self, ino: Ino, text: &str) {
        if let InodeBody::Stored(source) = self.overlay.get(ino).unwrap().body {
            let id = self.overlay.new_spool_id();
            assert!(self.overlay.spool(ino, source, id, 0));
        }
        let InodeBody::Spooled(id) = self.overlay.get(ino).unwrap().body else { panic!("not a file") };
        self.spool.insert(id, text.to_owned());
        self.overlay.note_head(ino, text.into());
        self.overlay.wrote(ino, |_| text.len() as u64);
    }

    pub fn read(&self, server: &Server, ino: Ino) -> Option<String> {
        match &self.overlay.get(ino)?.body {
            InodeBody::Stored(stored) => Some(server.versions[&(stored.inode, stored.version)].clone()),
            InodeBody::Spooled(id) => Some(self.spool[id].clone()),
            _ => None,
        }
    }

    /// As [`Server::show`], after listing everything.
    pub fn show(&mut self, server: &Server) -> String {
        let (mut lines, mut dirs) = (BTreeSet::new(), vec![(String::new(), TOP)]);
        while let Some((above, dir)) = dirs.pop() {
            self.list(server, dir);
            for (ino, _, name) in self.overlay.list_shown(dir) {
                let text = self.read(server, ino);
                dirs.extend(text.is_none().then(|| (format!("{above}{name}/"), ino)));
                lines.insert(text.map_or(format!("{above}{name}/"), |text| format!("{above}{name}:{text}")));
            }
        }
        Vec::from_iter(lines).join(" ")
    }

    pub fn pull(&mut self, server: &Server) {
        self.overlay.apply(TOP, &server.journal);
    }

    /// As after a trimmed journal.
    pub fn start_over(&mut self, server: &Server) {
        self.overlay.enter(TOP, ROOT, server.head());
    }

    /// Keeps only what was saved.
    pub fn restart(&mut self) {
        self.log.push(postcard::to_vec(&self.overlay.take_delta(false).0).unwrap());
        let deltas: Vec<StateDelta> =
            self.log.iter().map(|bytes| postcard::from_bytes(bytes).unwrap()).collect();
        self.overlay = Overlay::restore(deltas, |id| {
            self.spool.get(&id).map(|text| (text.len() as u64, text.clone().into()))
        });
    }

    /// Runs one round and leaves its outcome unconfirmed. If `is_lost`, its requests never arrive.
    pub fn round(&mut self, server: &mut Server, is_lost: bool) {
        if !self.overlay.unconfirmed().is_empty() {
            self.pull(server);
            self.overlay.confirm(TOP);
        }
        self.now += Duration::from_secs(60);
        self.overlay.set_time(Nanos(self.now.as_nanos() as i64), self.now);
        let round = self.overlay.plan(usize::MAX, false);
        let holds = |(path, inode): (&Path, &InodeId)| server.checked(path, Expect::Inode(*inode)).is_some();
        let are_premises_met = round.premises.values().flatten().all(holds);
        for (ino, step) in round.steps {
            let text = self.read(server, ino).unwrap_or_default();
            match step {
                PushStep::List(dir) => self.list(server, dir),
                PushStep::Spool => self.overwrite(ino, &text),
                PushStep::Store(_) => {
                    let content = Some((Manifest::inline(Bytes::from(text.clone())), Vec::new()));
                    let stamp = self.overlay.get(ino).map_or(0, |inode| inode.live.stamp);
                    self.overlay.prepared(ino, stamp, Prepared { root: root_of(&text), content });
                }
                PushStep::Conflict(edit) if !is_lost => {
                    server.conflicts.insert(text_of(&edit.content.0));
                    self.overlay.conflict_recorded(ino, edit.stamp);
                }
                PushStep::Send(send) if !is_lost && are_premises_met => drop(server.apply(send.0)),
                _ => {}
            }
            self.overlay.update_live(ino, |live| live.is_busy = false);
        }
    }

    pub fn push(&mut self, server: &mut Server) {
        for _ in 0..200 {
            if self.overlay.pending_count() == 0 {
                return;
            }
            self.round(server, false);
        }
        panic!(
            "stuck: {:#?}",
            Vec::from_iter(self.overlay.pending.iter().map(|i| (i, self.overlay.get(*i))))
        );
    }

    fn list(&mut self, server: &Server, dir: Ino) {
        while self.overlay.unlisted(dir).is_some() {
            self.pull(server);
            let Some(next) = self.overlay.unlisted(dir) else { return };
            let id = self.overlay.address(next).unwrap().1.unwrap();
            self.overlay.install(TOP, &DirSnapshot { dir: id, seq: server.head(), entries: server.list(id) });
        }
    }
}
