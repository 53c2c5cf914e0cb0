//! Reads files and objects out of a past state, with their content from the archive.

use std::collections::BTreeSet;
use std::sync::{Arc, Mutex};

use bytes::Bytes;
use chunk::manifest::{Content, Manifest, parse_node};
use futures::stream::{self, BoxStream, StreamExt, TryStreamExt};
use proto::accounts::login_slot;
use proto::buckets::{ListObjects, Listed, ObjectEntry, ObjectMark, OpenObject, Span};
use proto::keys::{Keys, UnlockKey};
use proto::namespace::{Attributes, DirRef, Entry, Freshness, Kind, ListDir, OrderBy, PageToken, View};
use tree::namespace;
use types::{
    ChunkId, Error, Login, Name, NamespaceId, NamespaceName, Path, Principal, Result, Scope, Seq, Slot,
};

use super::objects::Archive;
use super::recovery::{Recovery, RecoveryGoal};
use super::replay::PastState;
use super::scratch::ScratchSpace;
use super::selection::Selection;
use super::timeline::Timeline;
use crate::limits::{RECOVERED_CHUNKS_IN_FLIGHT, RECOVERED_PAGE_COUNT};
use crate::store::if_found;

/// The namespaces of a past state.
pub struct ArchivedFiles {
    archive: Archive,
    recovery: Recovery,
    keys: Keys,
    /// The partitions that a read has needed in vain.
    wanted: Mutex<Selection>,
}

/// A folder, file, link or object.
#[derive(Clone, Debug)]
pub struct ArchivedEntry {
    /// Its path below the top of the walk, in which a file that is the top has its name. An object's key need not be a
    /// valid path.
    pub path: String,
    /// What it is.
    pub kind: Kind,
    /// Its size in bytes.
    pub size: u64,
    /// The target of a link.
    pub target: String,
    /// For an object, only the time of its last change.
    pub attributes: Attributes,
    manifests: Vec<Manifest>,
    scope: Scope,
}

/// What remains to be listed.
enum Todo {
    Entry(NamespaceId, Path, Box<Entry>),
    Dir(NamespaceId, Path, DirRef, Option<PageToken>),
    Objects(NamespaceId, String, Option<ObjectMark>),
    Object(NamespaceId, ObjectEntry),
}

impl ArchivedFiles {
    /// Replays the partitions that `read` needs, which is called again after each that it has lacked, and may block. A small
    /// cluster is replayed whole. What any history has destroyed or erased stays unreadable.
    pub async fn open<T: Send + 'static>(
        (timeline, scratch): (&Timeline, &ScratchSpace),
        goal: RecoveryGoal,
        unlock: &UnlockKey,
        read: impl Fn(&Arc<Self>) -> Result<T> + Clone + Send + Sync + 'static,
    ) -> Result<(Arc<Self>, T)> {
        let is_small = timeline.batches(scratch).await?.len() == 1;
        let first = if is_small { Selection::all() } else { Selection::default() };
        let mut recovery = Recovery::of_some(timeline, scratch, goal, first).await?;
        loop {
            let keys = tree::root::open_ring(&recovery.key_ring(unlock)?, unlock)?;
            let files = Arc::new(Self {
                archive: timeline.archive.clone(),
                recovery,
                keys,
                wanted: Mutex::default(),
            });
            let read = read.clone();
            let (found, files) = env::task::blocking(move || Ok((read(&files), files))).await?;
            let wanted = std::mem::take(&mut *files.wanted.lock().expect("lock poisoned"));
            if wanted.is_empty() {
                return Ok((files, found?));
            }
            drop(found);
            recovery = Arc::into_inner(files).expect("a read keeps no reference outside its result").recovery;
            recovery.widen(timeline, scratch, wanted).await?;
        }
    }

    /// The state that the files are from.
    pub fn recovery(&self) -> &Recovery {
        &self.recovery
    }

    /// The namespace that had this name.
    pub fn namespace(&self, name: &NamespaceName) -> Result<NamespaceId> {
        namespace::find_namespace(self.of_slot(&self.recovery.then, proto::catalog::name_slot(name))?, name)
    }

    /// A person's home.
    pub fn home(&self, login: &Login) -> Result<NamespaceId> {
        Ok(namespace::account(self.of_slot(&self.recovery.then, login_slot(login))?, login)?.info.home)
    }

    /// Whether a namespace held objects instead of files.
    pub fn is_bucket(&self, id: NamespaceId) -> Result<bool> {
        let request = ListObjects { limit: 1, ..listing(id, String::new(), None) };
        let has_objects = namespace::list_objects(self.rows(id)?, &request, Seq(0)).is_ok();
        Ok(has_objects && namespace::stat(self.rows(id)?, id, &Path::root()).is_err())
    }

    /// Everything at and below a path, each folder before its entries. It enters the shared folders of the same owner.
    pub fn walk(
        self: &Arc<Self>,
        id: NamespaceId,
        path: &Path,
    ) -> Result<impl Iterator<Item = Result<ArchivedEntry>> + Send + use<>> {
        let owner = self.owner(id)?;
        let first = match self.is_bucket(id)? {
            true => Todo::Objects(id, path.to_string()[1..].to_owned(), None),
            false => self.resolve(id, path, &owner)?,
        };
        let (files, mut todo, mut entered) = (self.clone(), vec![first], BTreeSet::from([id]));
        Ok(std::iter::from_fn(move || {
            loop {
                let next = todo.pop()?;
                if let Some(found) = files.visit(next, &mut todo, (&owner, &mut entered)).transpose() {
                    return Some(found);
                }
            }
        }))
    }

    /// The attributes of the folder at a path; the default ones for a file, or in a bucket.
    pub fn folder_attributes(&self, id: NamespaceId, path: &Path) -> Result<Attributes> {
        if !self.is_bucket(id)?
            && let Todo::Dir(id, _, DirRef::Path(inner), _) = self.resolve(id, path, &self.owner(id)?)?
        {
            return Ok(namespace::stat(self.rows(id)?, id, &inner)?.0.attributes);
        }
        Ok(Attributes::default())
    }

    /// The bytes of a file or object.
    pub fn read(self: &Arc<Self>, entry: &ArchivedEntry) -> BoxStream<'static, Result<Bytes>> {
        let (files, scope) = (self.clone(), entry.scope);
        stream::iter(entry.manifests.clone())
            .flat_map(move |manifest| files.read_manifest(manifest, scope))
            .boxed()
    }

    fn read_manifest(&self, manifest: Manifest, scope: Scope) -> BoxStream<'static, Result<Bytes>> {
        let archive = self.archive.clone();
        let todo: Vec<(ChunkId, bool)> = match opened(&self.keys, manifest).map(|manifest| manifest.content) {
            Ok(Content::Chunks(chunks)) => chunks.iter().rev().map(|chunk| (chunk.id, false)).collect(),
            Ok(Content::Tree { root, .. }) => vec![(root, true)],
            Ok(Content::Inline(bytes)) => return stream::iter([Ok(bytes)]).boxed(),
            Ok(Content::Sealed { .. }) => unreachable!("the manifest is open"),
            Err(e) => return stream::iter([Err(e)]).boxed(),
        };
        let ids = stream::try_unfold((archive.clone(), todo), move |(archive, mut todo)| async move {
            while let Some((id, is_node)) = todo.pop() {
                if !is_node {
                    return Ok(Some((id, (archive, todo))));
                }
                let node = parse_node(&archive.read_chunk(id.within(scope)).await?)?;
                todo.extend(node.entries.iter().rev().map(|entry| (entry.id, node.level > 0)));
            }
            Ok(None)
        });
        let read = move |id: ChunkId| {
            let archive = archive.clone();
            async move { archive.read_chunk(id.within(scope)).await }
        };
        ids.map_ok(read).try_buffered(RECOVERED_CHUNKS_IN_FLIGHT).boxed()
    }

    fn rows(&self, id: NamespaceId) -> Result<&dyn kv::Read> {
        self.of_slot(&self.recovery.then, id.slot())
    }

    fn of_slot<'a>(&self, state: &'a PastState, slot: Slot) -> Result<&'a dyn kv::Read> {
        state.find(slot)?.map_err(|more| {
            self.wanted.lock().expect("lock poisoned").add(more);
            Error::internal(format!("the partition of slot {slot} has not been loaded"))
        })
    }

    /// Only the partitions that have the login at the end of each history know.
    fn is_erased(&self, login: &Login, home: NamespaceId) -> Result<bool> {
        for end in self.recovery.ends.iter().chain(&self.recovery.earlier_ends) {
            self.of_slot(end, login_slot(login))?;
        }
        Ok(self.recovery.legacy.erased.contains(&(login.clone(), home)))
    }

    /// `Denied` if the owner has been erased since (I-ERASE).
    fn owner(&self, id: NamespaceId) -> Result<String> {
        let head = namespace::head(self.rows(id)?, id)?;
        self.keys.current(head.tenant)?;
        if let Ok(Principal::User(login)) = Principal::parse(&head.owner)
            && let Some(home) = if_found(self.home(&login))?
            && self.is_erased(&login, home)?
        {
            return Err(Error::denied(format!(
                "{login} has been erased, so their files cannot be recovered"
            )));
        }
        Ok(head.owner)
    }

    /// The shared folder behind an entry, if it is this owner's.
    fn own_folder(&self, entry: &Entry, owner: &str) -> Result<Option<NamespaceId>> {
        let Some(id) = entry.mount() else { return Ok(None) };
        Ok(if_found(namespace::head(self.rows(id)?, id))?.filter(|head| head.owner == owner).map(|_| id))
    }

    fn resolve(&self, mut id: NamespaceId, path: &Path, owner: &str) -> Result<Todo> {
        let mut inner = Path::root();
        for (at, name) in path.names().iter().enumerate() {
            inner = inner.join(name.clone())?;
            let found = if_found(namespace::stat(self.rows(id)?, id, &inner))?;
            let (entry, _) =
                found.ok_or_else(|| Error::not_found(format!("{path} did not exist at that time")))?;
            if let Some(folder) = self.own_folder(&entry, owner)? {
                (id, inner) = (folder, Path::root());
            } else if entry.mount().is_some() {
                return Err(Error::invalid(format!(
                    "{name} is somebody else's shared folder: recover it from their files"
                )));
            } else if !entry.is_dir() && at + 1 == path.names().len() {
                return Ok(Todo::Entry(id, Path::root(), Box::new(entry)));
            }
        }
        Ok(Todo::Dir(id, Path::root(), DirRef::Path(inner), None))
    }

    fn visit(
        &self,
        next: Todo,
        todo: &mut Vec<Todo>,
        (owner, entered): (&str, &mut BTreeSet<NamespaceId>),
    ) -> Result<Option<ArchivedEntry>> {
        match next {
            Todo::Dir(id, path, dir, after) => {
                let (order, limit) = (OrderBy::Name, RECOVERED_PAGE_COUNT);
                let request =
                    ListDir { view: view(id), dir: dir.clone(), order, descending: false, after, limit };
                let page = namespace::list_dir(self.rows(id)?, &request)?;
                todo.extend(page.next.map(|next| Todo::Dir(id, path.clone(), dir, Some(next))));
                todo.extend(
                    page.entries
                        .into_iter()
                        .rev()
                        .map(|entry| Todo::Entry(id, path.clone(), Box::new(entry))),
                );
            }
            Todo::Objects(id, prefix, after) => {
                let page =
                    namespace::list_objects(self.rows(id)?, &listing(id, prefix.clone(), after), Seq(0))?;
                todo.extend(page.next.map(|next| Todo::Objects(id, prefix, Some(next))));
                let object = |line| {
                    if let Listed::Object(object) = line { Some(Todo::Object(id, object)) } else { None }
                };
                todo.extend(page.lines.into_iter().rev().filter_map(object));
            }
            Todo::Object(id, object) => return self.object(id, object).map(Some),
            Todo::Entry(id, dir, entry) => {
                let path = dir.join(Name::parse(&entry.name)?)?;
                let folder = self.own_folder(&entry, owner)?.filter(|folder| entered.insert(*folder));
                let (mut kind, mut manifests) = (entry.kind, Vec::new());
                match (folder, entry.kind) {
                    (Some(folder), _) => {
                        todo.push(Todo::Dir(folder, path.clone(), DirRef::Path(Path::root()), None));
                        kind = Kind::Dir;
                    }
                    (None, Kind::Dir) if entry.name == proto::namespace::HIDDEN_DIR => return Ok(None),
                    (None, Kind::Dir) => {
                        todo.push(Todo::Dir(id, path.clone(), DirRef::Inode(entry.inode), None))
                    }
                    (None, Kind::Symlink) if entry.mount().is_some() => return Ok(None),
                    (None, Kind::Symlink) => {}
                    (None, Kind::File) => {
                        let file = proto::files::FileRef::Inode(entry.inode);
                        manifests.push(namespace::open_file(self.rows(id)?, id, &file, None)?.1);
                    }
                }
                let size = if kind == Kind::File { entry.size } else { 0 };
                let (Entry { target, attributes, .. }, path) = (*entry, path.to_string()[1..].to_owned());
                return Ok(Some(ArchivedEntry {
                    path,
                    kind,
                    size,
                    target,
                    attributes,
                    manifests,
                    scope: self.scope(id)?,
                }));
            }
        }
        Ok(None)
    }

    fn object(&self, id: NamespaceId, object: ObjectEntry) -> Result<ArchivedEntry> {
        let (ObjectEntry { key, size, modified, .. }, mut manifests, mut read) = (object, Vec::new(), 0);
        while read < size {
            let request =
                OpenObject { view: view(id), key: key.clone(), version: None, span: Span::Range(read, size) };
            let pieces = namespace::open_object(self.rows(id)?, &request, Seq(0))?.pieces;
            let last = pieces.last().map(|last| last.offset + last.manifest.size).filter(|end| *end > read);
            read = last.ok_or_else(|| Error::corrupt(format!("the object {key} ends after {read} bytes")))?;
            manifests.extend(pieces.into_iter().map(|piece| piece.manifest));
        }
        let kind = if key.as_str().ends_with('/') && size == 0 { Kind::Dir } else { Kind::File };
        let (path, attributes) = (key.into(), Attributes::at(modified.into()));
        Ok(ArchivedEntry {
            path,
            kind,
            size,
            target: String::new(),
            attributes,
            manifests,
            scope: self.scope(id)?,
        })
    }

    fn scope(&self, id: NamespaceId) -> Result<Scope> {
        Ok(Scope::of(namespace::head(self.rows(id)?, id)?.tenant))
    }
}

/// Decrypts inline content. `NotFound` if its key was destroyed.
pub(super) fn opened(keys: &Keys, manifest: Manifest) -> Result<Manifest> {
    let Content::Sealed { form, .. } = &manifest.content else { return Ok(manifest) };
    let (tenant, id) = chunk::sealed::sealed_with(&form.bytes)?;
    manifest
        .opened(keys.find(tenant, id)?.ok_or_else(|| Error::corrupt(format!("the archive lacks key {id}")))?)
}

fn view(namespace: NamespaceId) -> View {
    View { namespace, freshness: Freshness::Stale }
}

fn listing(id: NamespaceId, prefix: String, after: Option<ObjectMark>) -> ListObjects {
    ListObjects {
        view: view(id),
        prefix,
        delimiter: String::new(),
        after,
        versions: false,
        limit: RECOVERED_PAGE_COUNT,
        with_checksums: false,
    }
}
