//! Converts folders into namespaces in place.

use proto::command::LEVEL_SHARING;
use proto::namespace::{
    Attributes, Change, DirRef, Done, Expect, Kind, NewContent, Op, Place, Record, mount_target, mounted,
};
use types::limits::MOUNT_DEPTH_MAX;
use types::{Error, InodeId, NamespaceId, Path, Result, Seq};

use super::Tree;
use super::content::FileTags;
use crate::failure::{Failure, Halt, refuse};
use crate::namespace::key;
use crate::namespace::new::next_namespace;
use crate::namespace::row::{DirentRow, InodeRow, NamespaceRow, Pointer, VersionContent};
use crate::namespace::sharing::key::{of_mount, of_root};
use crate::namespace::sharing::row::RootRow;
use crate::namespace::{people, replication, retention, sharing};
use crate::row::load;

impl Tree<'_, '_> {
    /// Splits a directory into a new namespace in the same slot, at a cost independent of its contents. It
    /// leaves this namespace and gets a copy of its grants.
    pub(super) fn split(&mut self, path: &Path, expect: Expect) -> Result<Done, Failure> {
        let (at, row) = self.expect_entry(path, expect)?;
        self.check_free_to_leave(path, at.dir, &row)?;
        let id = self.split_off(path, &at, &row)?;
        self.drop_locks(&row)?;
        people::copy_access(self.state, &self.row.owner, self.namespace, id)?;
        self.put_root_row(row.inode, RootRow::of(id));
        Ok(Done { namespace: Some(id), ..self.done(&row, self.row.seq) })
    }

    /// Splits off a directory and leaves a mount in its place. It inherits access for as long as it is
    /// mounted here.
    pub(super) fn share(&mut self, dir: DirRef) -> Result<Done, Failure> {
        let path = match dir {
            DirRef::Path(path) => path,
            DirRef::Inode(inode) => match self.path_of(inode)? {
                Some(path) => path,
                None => return self.already_shared(inode),
            },
        };
        if path.is_root() {
            return self.share_root();
        }
        let (at, row) = self.expect_entry(&path, Expect::Any)?;
        if let Some(id) = row.mount() {
            return Ok(Done { namespace: Some(id), ..self.done(&row, Seq(0)) });
        }
        self.check_depth(&path)?;
        self.check_unlocked(&path, at.dir)?;
        let id = self.split_off(&path, &at, &row)?;
        people::access::add_reach(self.state, &self.row.owner, id);
        let attributes = Attributes::at(row.attributes.modified);
        let mount = self.commit_version(
            &path,
            Expect::Absent,
            VersionContent::Symlink(mount_target(id)),
            attributes,
            FileTags::Keep,
        )?;
        let name = at.name.as_str().to_owned();
        self.put_root_row(row.inode, RootRow { mount: Some(mount.inode), name, ..RootRow::of(id) });
        self.ensure_root_row()?;
        Ok(Done { namespace: Some(id), ..self.done(&row, self.row.seq) })
    }

    /// Refuses a path at which a new directory could not be shared.
    pub(super) fn check_splittable(&self, path: &Path) -> Result<(), Failure> {
        self.check_depth(path)?;
        self.check_no_quota()
    }

    fn check_depth(&self, path: &Path) -> Result<(), Failure> {
        if sharing::above(self.state, self.namespace)?.len() + 1 >= MOUNT_DEPTH_MAX {
            return refuse(Error::invalid(format!(
                "{path} is inside {MOUNT_DEPTH_MAX} nested shared folders: share one of those"
            )));
        }
        Ok(())
    }

    fn check_no_quota(&self) -> Result<(), Failure> {
        if people::quota(self.state, self.namespace)?.is_some() {
            return refuse(Error::conflict(
                "it has a quota, which would not cover the split-off folder: an administrator has to lift \
                 it first",
            ).because(types::reason::quota_prevents_sharing()));
        }
        Ok(())
    }

    /// Makes this namespace known by its root, so that it can be found from any entry in it.
    pub(super) fn ensure_root_row(&mut self) -> Result<(), Halt> {
        if load::<RootRow>(self.state, &of_root(self.row.root))?.is_none() {
            self.put_root_row(self.row.root, RootRow::of(self.namespace));
        }
        Ok(())
    }

    /// A whole home cannot be shared: doing so by accident would expose all current and future files.
    fn share_root(&self) -> Result<Done, Failure> {
        if self.is_home() {
            return refuse(Error::invalid("cannot share an entire home: share a folder inside it"));
        }
        let (inode, namespace) = (self.row.root, Some(self.namespace));
        Ok(Done { inode, version: None, seq: Seq(0), namespace })
    }

    /// Handles a directory that another client has shared concurrently.
    fn already_shared(&self, inode: InodeId) -> Result<Done, Failure> {
        match load::<RootRow>(self.state, &of_root(inode))? {
            Some(RootRow { namespace, mount: Some(_), .. }) => {
                Ok(Done { inode, version: None, seq: Seq(0), namespace: Some(namespace) })
            }
            _ => refuse(Error::not_found(format!("there is no directory {inode} in this namespace"))),
        }
    }

    pub(super) fn is_home(&self) -> bool {
        self.row.name.starts_with('~')
    }

    /// Detaches a directory into a new namespace without any grants.
    fn split_off(&mut self, path: &Path, at: &Place, row: &DirentRow) -> Result<NamespaceId, Failure> {
        if row.kind != Kind::Dir {
            return refuse(Error::invalid(format!(
                "{} is not a directory: to share a file, create a link to it or use the web app",
                at.name
            )));
        }
        self.check_no_quota()?;
        self.sums.flush(self.state)?;
        sharing::past::settle(self.state, row.inode, at.dir)?;
        let below = self.unlink(at, row)?;
        self.count_elsewhere(below.map_or(0, |below| below.contents.totals.bytes));
        let root = InodeRow { parent: row.inode, name: String::new(), kind: Kind::Dir, below };
        self.state.put(key::of_inode(row.inode), &root);
        let id = next_namespace(self.state, row.inode.slot())?;
        let entry = row.clone().entry(at.name.as_str());
        self.record(row.inode, path, Change::Split { dir: at.dir, entry, namespace: id });
        let base = Change::Base { namespace: self.namespace, seq: self.row.seq };
        let first = Record { seq: Seq(1), ..self.record_of(row.inode, &Path::root(), base) };
        self.state.put(key::of_record(id, first.seq), &first);
        retention::copy_retention(self.state, self.namespace, id)?;
        replication::inherit(self.state, self.namespace, id)?;
        let (owner, tenant) = (self.row.owner.clone(), self.row.tenant);
        let namespace = NamespaceRow::new(row.inode, String::new(), owner, tenant, self.time);
        self.state.put(key::of_namespace(id), &NamespaceRow { seq: first.seq, ..namespace });
        self.last_dir = None;
        Ok(id)
    }

    fn put_root_row(&mut self, root: InodeId, row: RootRow) {
        if self.state.at.level >= LEVEL_SHARING {
            self.state.put(of_root(root), &row);
        }
    }

    /// Refuses a mount where none is allowed. Mounts in homes cannot form cycles, since no shared folder
    /// leads to a home.
    pub(super) fn check_mount(&self, op: &Op) -> Result<(), Failure> {
        let Op::CommitVersion { content: NewContent::Symlink { target }, path, .. } = op else {
            return Ok(());
        };
        let Some(id) = mounted(target).filter(|_| self.state.at.level >= LEVEL_SHARING) else {
            return Ok(());
        };
        if id.slot() == self.namespace.slot() {
            sharing::trashed::must_be_live(self.state, id)?;
        }
        if !self.is_home() || id == self.namespace {
            return refuse(Error::invalid(format!(
                "{path} would be a shared folder inside another: it can be mounted only in a home"
            )));
        }
        Ok(())
    }

    /// Indexes a mount by its target.
    pub(super) fn index_mount(&mut self, row: &DirentRow) {
        let target = row.mount();
        if let Some(target) = target.filter(|_| self.state.at.level >= LEVEL_SHARING) {
            self.state.put(of_mount(self.namespace, target, row.inode), &Pointer);
        }
    }
}
