//! Applies namespace operations. Each is validated first, so a rejected one has no effect.
//!
//! Owns: one parent, no cycles, unique names (I-TREE), no silent overwrite (I-CAS), a record per change (I-JRN).

mod across;
mod audited;
mod closed;
mod conflict_files;
mod conflicts;
mod content;
mod deposit;
mod earlier;
mod files;
mod guard;
mod imported;
mod nested;
mod objects;
mod place;
mod share;
mod sums;
mod trash;
mod uploads;

use proto::import::{NoteChange, Provenance};
use proto::locks::LockToken;
use proto::namespace::{Attributes, Change, Done, Expect, Kind, NewContent, Op, Place, Record};
use types::{Error, InodeId, Millis, NamespaceId, Nanos, Path, Result, Seq, VersionId};

use super::clean::CleanNamespaces;
use super::new::next_inode;
use super::objects::bucket_of;
use super::objects::row::BucketRow;
use super::people::row::QuotaLeaseRow;
use super::read::{below, namespace_row, not_a_directory};
use super::row::{Below, DirentRow, InodeRow, NamespaceRow, VersionContent};
use super::sharing::nesting::{MountBelow, nested_at};
use super::sharing::{past, trashed};
use super::withdrawn;
use super::{fence, imports, key, locks, origin, people};
use crate::draft::Draft;
use crate::failure::{Failure, Halt, refuse};
pub use across::can_move;
pub use audited::EXPIRY_DEVICE;
use sums::Sums;
#[cfg(test)]
pub use sums::hash_of;

/// One namespace, open for the changes of one batch.
pub struct Tree<'a, 'b> {
    state: &'a mut Draft<'b>,
    namespace: NamespaceId,
    row: NamespaceRow,
    /// The journal position at which the namespace was opened, and the number of records added since.
    opened: Seq,
    recorded: u64,
    /// The number of steps of uploads that have no record.
    unrecorded: u64,
    author: &'a str,
    time: Millis,
    /// Cached parent of the last operation, so that commits to one directory resolve its path once.
    last_dir: Option<(Path, InodeId)>,
    /// Pending updates to directory totals.
    sums: Sums,
    /// The namespace's quota in bytes.
    quota: Option<u64>,
    /// The owner's quota lease in this slot.
    lease: Option<BatchLease>,
    /// The bucket row, if the namespace is a bucket.
    bucket: Option<BucketRow>,
    /// Each version whose number jumped in this batch: its file, its number, and the number that it would have had.
    jumps: Vec<(InodeId, VersionId, VersionId)>,
    /// All mounts below the root, kept from one removal to the next.
    mounts: Option<Vec<MountBelow>>,
    /// False if nothing in the slot is locked.
    has_locks: bool,
    /// What a restore keeps out.
    withdrawn: Option<withdrawn::Marks>,
    /// The tokens of the author's locks.
    tokens: Vec<LockToken>,
    /// That of the version that is being imported.
    provenance: Option<Provenance>,
    /// For how long what the author restores counts as borrowed.
    pub borrowed_ms: u64,
    clean: &'a CleanNamespaces,
}

/// The owner's quota lease during a batch.
struct BatchLease {
    row: QuotaLeaseRow,
    is_home: bool,
    /// Bytes that the namespace held when it was opened.
    opened: u64,
    /// The wrapping change in the bytes of the owner's other namespaces.
    elsewhere: u64,
}

impl BatchLease {
    /// The lease row for the given namespace size.
    fn at(&self, held: u64) -> QuotaLeaseRow {
        let used = self.row.used.wrapping_add(held).wrapping_add(self.elsewhere).wrapping_sub(self.opened);
        QuotaLeaseRow { used, ..self.row }
    }
}

impl<'a, 'b> Tree<'a, 'b> {
    /// Opens a namespace; `NotFound` when it does not exist.
    pub fn open(
        state: &'a mut Draft<'b>,
        namespace: NamespaceId,
        author: &'a str,
        clean: &'a CleanNamespaces,
    ) -> Result<Self, Failure> {
        let row = namespace_row(state, namespace)?;
        trashed::must_be_live(state, namespace)?;
        Self::open_row(state, (namespace, row), author, clean)
    }

    fn open_row(
        state: &'a mut Draft<'b>,
        (namespace, row): (NamespaceId, NamespaceRow),
        author: &'a str,
        clean: &'a CleanNamespaces,
    ) -> Result<Self, Failure> {
        let (opened, time, sums) = (row.seq, state.at.time, Sums::default());
        let lease = match people::quota_lease::of_owner(state, namespace.slot(), &row.owner)? {
            Some((lease, is_home)) => {
                let opened = below(state, row.root)?.contents.totals.bytes;
                Some(BatchLease { row: lease, is_home, opened, elsewhere: 0 })
            }
            None => None,
        };
        let bucket = bucket_of(state, namespace)?;
        let quota = people::quota(state, namespace)?;
        let (recorded, last_dir, has_locks) = (0, None, locks::has_any(state, namespace.slot())?);
        Ok(Self {
            withdrawn: withdrawn::Marks::of(state, namespace, row.root)?.if_restored(state)?,
            state,
            namespace,
            row,
            opened,
            recorded,
            unrecorded: 0,
            author,
            time,
            last_dir,
            sums,
            quota,
            lease,
            bucket,
            jumps: Vec::new(),
            mounts: None,
            has_locks,
            tokens: Vec::new(),
            provenance: None,
            borrowed_ms: crate::limits::BORROWED_MS_MAX,
            clean,
        })
    }

    /// Flushes pending changes, the namespace row last, and returns the journal head.
    pub fn close(mut self) -> Result<Seq, Halt> {
        self.clear_orphaned_parts()?;
        self.sums.flush(self.state)?;
        let grown = self.row.seq.0 - self.opened.0;
        assert_eq!(grown, self.recorded, "the journal grows by a position per record (I-JRN)");
        if grown > 0 && self.state.at.level >= proto::command::LEVEL_REWIND {
            origin::note(self.state, self.namespace, self.opened.next())?;
            past::tick(self.state, self.namespace.slot())?;
        }
        if let Some(lease) = &self.lease {
            let row = lease.at(below(self.state, self.row.root)?.contents.totals.bytes);
            if row != lease.row {
                people::quota_lease::set_used(self.state, self.namespace.slot(), &self.row.owner, row)?;
            }
        }
        self.state.put(key::of_namespace(self.namespace), &self.row);
        Ok(self.row.seq)
    }

    /// Applies one change, or refuses it and leaves everything as it was.
    pub fn apply(&mut self, op: Op) -> Result<Done, Failure> {
        let before = (self.row.seq, self.sums.change_count(), self.state.change_count());
        let done = self.change(op);
        let after = (self.row.seq, self.sums.change_count(), self.state.change_count());
        let is_refused = matches!(done, Err(Failure::Refused(_)));
        assert!(!is_refused || before == after, "a refused change leaves no trace (I-TREE): {done:?}");
        done
    }

    /// Like [`Tree::apply`], and changes a note of the owner's home with it.
    pub fn import(&mut self, op: Op, home: NamespaceId, note: &NoteChange) -> Result<Done, Failure> {
        imports::check(self.state, home, note)?;
        let is_object = matches!(op, Op::Object(_));
        self.provenance =
            note.provenance.clone().filter(|_| is_object || matches!(op, Op::CommitVersion { .. }));
        if is_object
            && (self.bucket.is_none() || self.provenance.as_ref().is_none_or(|it| it.version_name.is_none()))
        {
            self.provenance = None;
            return refuse(Error::invalid(
                "an imported object needs a bucket of objects, and its version's id",
            ));
        }
        let done = self.apply(op);
        self.provenance = None;
        done.inspect(|done| imports::record(self.state, home, note, (done.inode.0, done.version)))
    }

    fn change(&mut self, mut op: Op) -> Result<Done, Failure> {
        if self.bucket.is_some() && !matches!(op, Op::Object(_)) {
            return refuse(Error::invalid(
                "this is a bucket of objects: it has keys, not files and directories",
            ));
        }
        if let Some((_, receipts)) = op.content() {
            fence::check(self.state, receipts)?;
        }
        self.check_mount(&op)?;
        self.drop_new_acl(&mut op)?;
        if !matches!(op, Op::Remove { .. }) {
            self.mounts = None;
        }
        match op {
            Op::Object(op) => self.change_audited(*op),
            Op::Mkdir { path, parents, attributes } => {
                self.check_place_not_withdrawn(&path)?;
                self.mkdir(&path, parents, attributes)
            }
            Op::CommitVersion { path, expect, content, attributes } => {
                let content = match content {
                    NewContent::File { manifest, receipts: _ } => VersionContent::File(manifest),
                    NewContent::Symlink { target } => VersionContent::Symlink(target),
                };
                self.upload(&path, expect, content, attributes)
            }
            Op::SetAttributes { path, expect, attributes } => self.set_attributes(&path, expect, attributes),
            Op::Rename { source, expect, target, replace } => self.rename(&source, expect, &target, replace),
            Op::Copy { source, version, target, expect } => self.copy(&source, version, &target, expect),
            Op::Remove { path, expect, recursive } => self.remove(&path, expect, recursive),
            Op::RestoreVersion { path, expect, version } => self.restore_version(&path, expect, version),
            Op::Undelete { path } => self.undelete(&path),
            Op::RestoreRemoved { removed, target } => self.restore_removed(self.namespace, removed, target),
            Op::MoveFrom { from, source, target, replace } => self.move_from(from, source, target, replace),
            Op::Split { path, expect } => self.split(&path, expect),
            Op::Share { dir } => self.share(dir),
            Op::PinVersion { path, version, pin } => self.pin_version(&path, version, pin),
            Op::RecordConflict { path, file, edit } => self.record_conflict(&path, file, *edit),
            Op::ResolveConflict { holder, conflict, path, commit } => {
                self.resolve_conflict((holder, conflict), &path, commit)
            }
            Op::Lock { path, op } => self.change_locks(&path, op),
            Op::PresentTokens(tokens) => {
                self.tokens = tokens;
                Ok(Done { inode: self.row.root, version: None, seq: Seq(0), namespace: None })
            }
            Op::PatchAttributes { path, expect, modified, xattrs } => {
                self.patch_attributes(&path, expect, modified, xattrs)
            }
            Op::MkdirClosed { path, like, attributes } => self.mkdir_closed(&path, like, attributes),
            Op::Arrive { path } => self.arrive(&path),
        }
    }

    fn mkdir(&mut self, path: &Path, parents: bool, attributes: Attributes) -> Result<Done, Failure> {
        attributes.check().map_err(Failure::Refused)?;
        let mut dir = self.row.root;
        let mut exists = true;
        for (depth, name) in path.names().iter().enumerate() {
            let last = depth + 1 == path.names().len();
            let found = if exists { self.dirent(dir, name)? } else { None };
            dir = match found {
                Some(row) if row.kind != Kind::Dir && last => {
                    let taken = Error::invalid(format!("{path} already exists as a file, not a directory"));
                    return refuse(taken.because(types::reason::name_taken(&path)));
                }
                Some(row) if row.kind != Kind::Dir => return Err(not_a_directory(path)),
                Some(_) if last && !parents => {
                    return refuse(
                        Error::exists(format!("{path} already exists"))
                            .because(types::reason::name_taken(&path)),
                    );
                }
                Some(row) => row.inode,
                None if !last && !parents => {
                    return refuse(Error::not_found(format!("the directory above {path} does not exist")));
                }
                None => {
                    if std::mem::take(&mut exists) {
                        self.check_unlocked(path, dir)?;
                    }
                    let now = || Attributes::at(Nanos::from(self.time));
                    let attributes = if last { attributes.clone() } else { now() };
                    let here = Path::try_from(path.names()[..=depth].to_vec());
                    self.add_dir(dir, &here.map_err(Failure::Refused)?, attributes)?
                }
            };
        }
        if path.is_root() && !parents {
            return refuse(Error::exists("/ already exists"));
        }
        let seq = if exists { Seq(0) } else { self.row.seq };
        Ok(Done { inode: dir, version: None, seq, namespace: None })
    }

    fn add_dir(&mut self, dir: InodeId, path: &Path, attributes: Attributes) -> Result<InodeId, Halt> {
        let name = path.names().last().expect("the root exists");
        let inode = next_inode(self.state, self.namespace.slot())?;
        let row = DirentRow::dir(inode, self.time, attributes);
        let at = Place { dir, name: name.clone() };
        self.link(&at, &row, Some(Below::default()));
        self.record(inode, path, Change::Created { dir, entry: row.entry(name.as_str()) });
        Ok(inode)
    }

    fn rename(
        &mut self,
        source: &Path,
        expect: Expect,
        target: &Path,
        replace: Expect,
    ) -> Result<Done, Failure> {
        if target.is_within(source) && target != source {
            return refuse(
                Error::invalid(format!("{source} cannot be moved into itself ({target})"))
                    .because(types::reason::into_itself()),
            );
        }
        let (from, row) = self.expect_entry(source, expect)?;
        let to = self.place(target)?;
        if from == to {
            return Ok(self.done(&row, Seq(0)));
        }
        let old = self.dirent(to.dir, &to.name)?;
        check_expect(target, replace, old.as_ref())?;
        if let Some(old) = &old {
            self.check_replaced(target, &row, old)?;
            self.check_free_to_leave(target, to.dir, old)?;
        }
        self.check_free_to_leave(source, from.dir, &row)?;
        self.check_unlocked(target, to.dir)?;
        let inherited = self.locks_to_inherit(old.as_ref())?;
        self.check_path_limits(&row, target)?;
        self.sums.flush(self.state)?;
        let namespace = old.as_ref().map(|old| self.discard(&to, target, old)).transpose()?.flatten();
        if let Some(id) = row.mount().filter(|_| from.name != to.name) {
            self.vacate_name(&from.name, nested_at(self.state, row.inode, id)?.as_ref());
        }
        if from.dir != to.dir {
            past::settle(self.state, row.inode, from.dir)?;
        }
        let below = self.unlink(&from, &row)?;
        let row = DirentRow { changed: self.time, ..row };
        self.link(&to, &row, below);
        self.move_locks(&row, inherited)?;
        self.keep_tags(&row, old.as_ref())?;
        let (dir, replaced) = (to.dir, old.map(|old| old.inode));
        let entry = row.clone().entry(to.name.as_str());
        let change = Change::Moved { source: from, source_path: source.to_string(), dir, entry, replaced };
        self.record(row.inode, target, change);
        (self.last_dir, self.mounts) = (None, None);
        Ok(Done { namespace, ..self.done(&row, self.row.seq) })
    }

    /// A directory may replace only an empty directory, and a non-directory only a non-directory.
    fn check_replaced(&self, target: &Path, new: &DirentRow, old: &DirentRow) -> Result<(), Failure> {
        match (self.visible_kind(new), self.visible_kind(old)) {
            (Kind::Dir, Kind::Dir) if self.is_empty_folder(old)? => Ok(()),
            (Kind::Dir, Kind::Dir) => refuse(
                Error::exists(format!(
                    "{target} is a directory that is not empty: move its contents, or choose another name"
                ))
                .because(types::reason::is_folder(&target)),
            ),
            (Kind::Dir, _) => refuse(
                Error::exists(format!("{target} is not a directory: a directory cannot replace it"))
                    .because(types::reason::name_taken(&target)),
            ),
            (_, Kind::Dir) => refuse(
                Error::exists(format!("{target} is a directory: a file cannot replace it"))
                    .because(types::reason::is_folder(&target)),
            ),
            _ => Ok(()),
        }
    }

    /// Links an entry into a directory. `below` holds a directory's aggregates.
    fn link(&mut self, at: &Place, row: &DirentRow, below: Option<Below>) {
        assert_eq!(row.kind == Kind::Dir, below.is_some(), "only directories have aggregates");
        let name = at.name.as_str().to_owned();
        self.sums.add(at, row, below.as_ref());
        self.state.put(key::of_dirent(at.dir, &name), row);
        self.state.put(key::of_inode(row.inode), &InodeRow { parent: at.dir, name, kind: row.kind, below });
        self.index_mount(row);
    }

    /// Unlinks an entry and returns its aggregates, with all pending totals flushed.
    fn unlink(&mut self, at: &Place, row: &DirentRow) -> Result<Option<Below>, Halt> {
        let below = self.inode(row.inode)?.below;
        super::conflicts::take_along(self.state, row, at)?;
        self.sums.subtract(at, row, below.as_ref());
        self.state.delete(key::of_dirent(at.dir, at.name.as_str()));
        Ok(below)
    }

    /// Updates an entry in place.
    fn update(&mut self, at: &Place, old: &DirentRow, new: &DirentRow) {
        assert_eq!(
            (old.inode, old.kind),
            (new.inode, new.kind),
            "an update keeps the entry's inode and kind"
        );
        self.sums.update(at, old, new);
        self.state.put(key::of_dirent(at.dir, at.name.as_str()), new);
        self.index_mount(new);
    }

    /// Appends a record at the journal's next position.
    fn record(&mut self, inode: InodeId, path: &Path, change: Change) {
        self.row.seq = self.row.seq.next();
        self.recorded += 1;
        let record = self.record_of(inode, path, change);
        self.state.put(key::of_record(self.namespace, self.row.seq), &record);
    }

    fn record_of(&self, inode: InodeId, path: &Path, change: Change) -> Record {
        let (author, path) = (self.author.to_owned(), path.to_string());
        Record { seq: self.row.seq, time: self.time, author, inode, path, change }
    }

    /// Checks that adding `more` and freeing `less` bytes stays within quota.
    fn check_quota(&self, more: u64, less: u64) -> Result<(), Failure> {
        if more <= less || (self.quota.is_none() && self.lease.is_none()) {
            return Ok(());
        }
        let flushed = below(self.state, self.row.root)?.contents.totals.bytes;
        let held = flushed.wrapping_add(self.sums.pending_bytes());
        if let Some(limit) =
            self.quota.filter(|limit| held.saturating_sub(less).saturating_add(more) > *limit)
        {
            return refuse(people::quota_lease::used_up(held, limit, more - less));
        }
        match &self.lease {
            Some(lease) => lease.at(held).check(lease.is_home, more, less),
            None => Ok(()),
        }
    }

    fn done(&self, row: &DirentRow, seq: Seq) -> Done {
        let version = (self.visible_kind(row) != Kind::Dir).then_some(row.version);
        Done { inode: row.inode, version, seq, namespace: None }
    }
}

/// Checks that the entry is still as the writer saw it, so that a concurrent change is not lost (I-CAS).
fn check_expect(path: &Path, expect: Expect, found: Option<&DirentRow>) -> Result<(), Failure> {
    match (expect, found) {
        (Expect::Any, _) | (Expect::Absent, None) => Ok(()),
        (Expect::Inode(seen), Some(row)) if seen == row.inode => Ok(()),
        (Expect::Version(seen, version), Some(row)) if (seen, version) == (row.inode, row.version) => Ok(()),
        (Expect::Version(seen, version), Some(row)) if seen == row.inode => refuse(Error::conflict(format!(
            "{path} has a newer version {} than the {version} this change is based on: compare them, then \
             save again",
            row.version
        ))),
        (Expect::Inode(_) | Expect::Version(..), Some(_)) => refuse(Error::conflict(format!(
            "{path} is not the entry this change is based on, which was removed or moved: reload it"
        ))),
        (Expect::Inode(_) | Expect::Version(..), None) => refuse(Error::conflict(format!(
            "{path} was removed or moved since the version this change is based on"
        ))),
        (Expect::Absent, Some(row)) => refuse(
            Error::exists(match row.kind {
                Kind::Dir => format!("{path} is a directory; a file cannot replace it"),
                _ => format!("{path} already exists: remove it first or choose another name"),
            })
            .because(types::reason::name_taken(&path)),
        ),
    }
}

fn missing(path: &Path) -> Failure {
    Failure::Refused(Error::missing(&path))
}
