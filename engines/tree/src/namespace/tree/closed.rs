//! Keeps closed folders closed, and the past from those who may not read it, whatever the change (I-READERS).

use env::mutant::Mutant;
use proto::command::LEVEL_NEWEST;
use proto::namespace::{Attributes, DirRef, Done, Expect, Kind, Op};
use proto::shares::CloseFolder;
use types::{Error, NamespaceId, Path, Principal, Result, Seq};

use super::Tree;
use crate::failure::{Failure, Halt, refuse, split_refusal};
use crate::namespace::objects::file_details::{S3_XATTR, without_acl};
use crate::namespace::people::access;
use crate::namespace::people::key::of_access;
use crate::namespace::people::row::AccessRow;
use crate::namespace::read::namespace_row;
use crate::namespace::row::{DirentRow, RemovedRow};
use crate::namespace::sharing::control::check_control;
use crate::namespace::sharing::nesting::{enclosing, is_below, mounts_below, nested_at, origins};
use crate::namespace::sharing::reach::ReachJudge;
use crate::namespace::sharing::row::{RootRow, Source};
use crate::namespace::sharing::veil::Veil;
use crate::namespace::sharing::{self, past, teams};
use crate::row::{Row, load};

impl Tree<'_, '_> {
    fn reach(&self) -> Option<ReachJudge<'_>> {
        let who = self.state.accessor.as_deref()?;
        Some(ReachJudge { state: &*self.state, who, now: self.time })
    }

    /// A version or a trash entry of a namespace, if the author may read it.
    pub(super) fn visible<T: Row>(&self, id: NamespaceId, key: &[u8]) -> Result<Option<T>, Halt> {
        match self.reach() {
            Some(ReachJudge { state, who, now }) => {
                load(&Veil::new(kv::Keyspace::new(state, Vec::new()), who.clone(), id, now), key)
            }
            None => load(self.state, key),
        }
    }

    /// Refuses to rename, move or delete a closed folder that the author may not change.
    pub(super) fn check_not_closed(&self, path: &Path, row: &DirentRow) -> Result<(), Failure> {
        let Some((id, reach)) = row.mount().zip(self.outsider()) else { return Ok(()) };
        match nested_at(self.state, row.inode, id)? {
            Some(nested) if nested.is_closed => check_control(reach, (id, &nested.row.owner), path),
            _ => Ok(()),
        }
    }

    /// Refuses to delete a folder above such a one.
    pub(super) fn check_none_closed(&self, path: &Path, row: &DirentRow) -> Result<(), Failure> {
        let Some(reach) = self.outsider().filter(|_| self.visible_kind(row) == Kind::Dir) else {
            return Ok(());
        };
        let top = (self.namespace, self.row.root);
        for mount in mounts_below(self.state, top, path, &origins(self.state, top.0, top.1)?)? {
            if let Some(nested) = mount.nested.filter(|nested| nested.is_closed) {
                let shown = Path::try_from(mount.names).unwrap_or_else(|_| path.clone());
                check_control(reach, (mount.target, &nested.row.owner), &shown)?;
            }
        }
        Ok(())
    }

    /// The author, unless all that is nested here is theirs to arrange.
    fn outsider(&self) -> Option<ReachJudge<'_>> {
        self.reach().filter(|reach| reach.who.is_confined || !reach.who.is(&self.row.owner))
    }

    /// What was deleted in a closed folder returns into that folder, or to where nobody new reads it.
    pub(super) fn check_stays_closed(&self, from: NamespaceId, removed: &RemovedRow) -> Result<(), Failure> {
        if self.state.at.level < LEVEL_NEWEST || Mutant::RestoreByName.is_planted() {
            return Ok(());
        }
        let Some(fence) = past::fence(self.state, removed.dir, from)? else { return Ok(()) };
        if is_below(self.state, self.row.root, fence)? || self.is_private()? {
            return Ok(());
        }
        refuse(Error::conflict(format!(
            "{} was deleted in a closed folder, and others could read it here: restore it into that folder, \
             wherever it is now, or into a closed folder that has no member but you",
            removed.path
        )).because(types::reason::deleted_in_closed(&removed.path)))
    }

    /// Whether only the owner reads here or, in a team, only the author. A team has no home to restore into when the
    /// folder that something was deleted in is purged or out of reach.
    fn is_private(&self) -> Result<bool, Halt> {
        let count = access::count(self.state, self.namespace)?;
        if self.is_home() {
            return Ok(count == 0);
        }
        if RootRow::inheritance_disabled(self.state, self.row.root)? != Some(true) {
            return Ok(false);
        }
        let Ok(author) = Principal::parse(self.author) else { return Ok(false) };
        let own = load::<AccessRow>(self.state, &of_access(self.namespace, &author))?;
        Ok(count == u64::from(own.is_some())
            && (self.author == self.row.owner || teams::team_around(self.state, self.namespace)?.is_some()))
    }

    /// Makes the empty copy of a closed folder. Beside its original it has the same members, and elsewhere only its maker.
    pub(super) fn mkdir_closed(
        &mut self,
        path: &Path,
        like: NamespaceId,
        attributes: Attributes,
    ) -> Result<Done, Failure> {
        let original = if like.slot() == self.namespace.slot() {
            split_refusal(namespace_row(self.state, like))?.ok()
        } else {
            None
        };
        let original = original.filter(|row| row.owner == self.row.owner);
        let team = teams::team_around(self.state, self.namespace)?.map(|(team, _)| team);
        if original.is_none() && team.is_none() && self.author != self.row.owner {
            return refuse(Error::denied(format!(
                "{path} would be the copy of a closed folder, which this folder's owner could read: copy its files \
                 one by one if they may"
            )));
        }
        self.check_splittable(path)?;
        let mut source = None;
        if let Some(row) = original
            && self
                .reach()
                .map_or(Ok(true), |it| Ok::<_, Halt>(it.who.is(&row.owner) || it.role_in(like)?.is_some()))?
            && let Some((outer, _)) = enclosing(self.state, row.root)?.first()
            && !namespace_row(self.state, *outer)?.name.starts_with('~')
            && is_below(self.state, self.row.root, namespace_row(self.state, *outer)?.root)?
        {
            source = Some((like, row.root));
        }
        let member =
            self.reach().zip(team).map(|(reach, team)| reach.member_since(team)).transpose()?.flatten();
        let made = self.mkdir(path, false, attributes)?;
        let done = self.share(DirRef::Inode(made.inode))?;
        let id = done.namespace.expect("a folder that was just made has become a shared one");
        sharing::close(self.state, CloseFolder { namespace: id, is_closed: true })?;
        if let Some(source) = source {
            access::copy_members(self.state, source, (id, made.inode))?;
        }
        if let Ok(Principal::User(maker)) = Principal::parse(self.author)
            && self.author != self.row.owner
        {
            access::admit_maker(self.state, id, &maker)?;
            teams::tie(self.state, made.inode, team.filter(|_| member.is_some()), &[maker]);
        }
        Ok(done)
    }

    /// A file's ACL lies among its attributes, which a copy or a client may bring along. Only S3 gives a file a new one.
    pub(super) fn drop_new_acl(&self, op: &mut Op) -> Result<(), Halt> {
        let (path, value) = match op {
            Op::CommitVersion { path, attributes, .. } | Op::SetAttributes { path, attributes, .. } => {
                (path, attributes.xattrs.get_mut(S3_XATTR))
            }
            Op::PatchAttributes { path, xattrs, .. } => {
                (path, xattrs.get_mut(S3_XATTR).and_then(Option::as_mut))
            }
            _ => return Ok(()),
        };
        let Some(value) = value.filter(|_| self.state.at.level >= LEVEL_NEWEST) else { return Ok(()) };
        let present = split_refusal(self.find(path))?.ok().flatten();
        if present.is_none_or(|row| row.attributes.xattrs.get(S3_XATTR) != Some(&*value))
            && let Some(private) = without_acl(value)
        {
            *value = private;
        }
        Ok(())
    }

    /// Keeps the versions that the author has just brought along with an entry from those who read here.
    pub(super) fn arrive(&mut self, path: &Path) -> Result<Done, Failure> {
        let (_, row) = self.expect_entry(path, Expect::Any)?;
        let is_own = self.author == self.row.owner;
        let source = if is_own { Source::Private } else { Source::Mover(self.author.to_owned()) };
        past::arrive(self.state, row.inode, source)?;
        Ok(self.done(&row, Seq(0)))
    }
}
