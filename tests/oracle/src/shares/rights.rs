//! The reference model of permissions on one home's shared folders. Pure.

use std::collections::{BTreeMap, BTreeSet};

use proto::shares::AccessRole;

/// A folder that is shared.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Folder {
    /// The outer folder.
    Work,
    /// The nested folder.
    Plans,
    /// An independent folder.
    Photos,
}

impl Folder {
    /// All folders.
    pub const ALL: [Self; 3] = [Self::Work, Self::Plans, Self::Photos];
}

/// A user who attempts access.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Participant {
    /// A user with an account.
    Member(usize),
    /// A link holder.
    Visitor,
}

/// The recipient of a grant.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum GrantHolder {
    /// One of the members.
    Member(usize),
    /// All members of the group.
    Group,
}

/// The attempted action.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ShareAction {
    /// View the contents.
    Look,
    /// Open a file.
    Read,
    /// Add a file.
    Add,
    /// Change a file.
    Change,
}

impl ShareAction {
    /// All actions.
    pub const ALL: [Self; 4] = [Self::Look, Self::Read, Self::Add, Self::Change];

    fn is_allowed_to(self, role: AccessRole) -> bool {
        match role {
            AccessRole::Viewer | AccessRole::Commenter => matches!(self, Self::Look | Self::Read),
            AccessRole::Uploader => self == Self::Add,
            AccessRole::Editor | AccessRole::Manager | AccessRole::Owner => true,
        }
    }
}

/// A permission change by the owner.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RightsChange {
    /// Sets or revokes a role in a folder.
    SetRole(Folder, GrantHolder, Option<AccessRole>),
    /// Adds a member to the group, or removes them.
    Join(usize, bool),
    /// Creates a link to a folder, or removes the link.
    Link(Option<(Folder, AccessRole)>),
    /// Whether `Plans` inherits access from `Work`.
    SetInheriting(bool),
}

/// The permissions in effect.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Rights {
    grants: BTreeMap<(Folder, GrantHolder), AccessRole>,
    group: BTreeSet<usize>,
    link: Option<(Folder, AccessRole)>,
    is_closed: bool,
}

impl Rights {
    /// True while there is a link.
    pub fn has_link(&self) -> bool {
        self.link.is_some()
    }

    /// Whether `Plans` inherits no access.
    pub fn is_closed(&self) -> bool {
        self.is_closed
    }

    /// Applies a change.
    pub fn after(mut self, change: RightsChange) -> Self {
        match change {
            RightsChange::SetRole(folder, holder, Some(role)) => {
                _ = self.grants.insert((folder, holder), role)
            }
            RightsChange::SetRole(folder, holder, None) => drop(self.grants.remove(&(folder, holder))),
            RightsChange::Join(member, true) => drop(self.group.insert(member)),
            RightsChange::Join(member, false) => drop(self.group.remove(&member)),
            RightsChange::Link(link) => self.link = link,
            RightsChange::SetInheriting(inherits) => self.is_closed = !inherits,
        }
        self
    }

    /// Whether the user may perform the action. Nested folders inherit grants.
    pub fn allow(&self, who: Participant, folder: Folder, action: ShareAction) -> bool {
        let above = (folder == Folder::Plans && !self.is_closed).then_some(Folder::Work);
        let folders = || [Some(folder), above].into_iter().flatten();
        match who {
            Participant::Visitor => self
                .link
                .is_some_and(|(opened, role)| folders().any(|at| at == opened) && action.is_allowed_to(role)),
            Participant::Member(member) => {
                let group = self.group.contains(&member).then_some(GrantHolder::Group);
                let holders = || [Some(GrantHolder::Member(member)), group].into_iter().flatten();
                let roles = folders().flat_map(|at| holders().map(move |holder| (at, holder)));
                roles.filter_map(|key| self.grants.get(&key)).any(|role| action.is_allowed_to(*role))
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::Folder::{Photos, Plans, Work};
    use super::RightsChange::{Join, Link, SetInheriting, SetRole};
    use super::*;

    /// Checks a user's permissions (look, read, add, change) in each folder after these changes.
    #[track_caller]
    fn check(changes: &[RightsChange], who: Participant, want: [&str; 3]) {
        let rights = changes.iter().fold(Rights::default(), |rights, change| rights.after(*change));
        let line = |folder| {
            let letter = |(action, letter)| if rights.allow(who, folder, action) { letter } else { '.' };
            ShareAction::ALL.into_iter().zip("lrac".chars()).map(letter).collect::<String>()
        };
        assert_eq!(Folder::ALL.map(line), want, "{changes:?}");
    }

    #[test]
    fn grants_are_inherited_by_subfolders() {
        let (member, bob) = (Participant::Member(0), GrantHolder::Member(0));
        check(&[], member, ["....", "....", "...."]);
        check(&[SetRole(Work, bob, Some(AccessRole::Viewer))], member, ["lr..", "lr..", "...."]);
        check(&[SetRole(Plans, bob, Some(AccessRole::Editor))], member, ["....", "lrac", "...."]);
        let both = [
            SetRole(Work, bob, Some(AccessRole::Viewer)),
            SetRole(Plans, GrantHolder::Group, Some(AccessRole::Uploader)),
        ];
        check(&both, member, ["lr..", "lr..", "...."]);
        check(&[both[0], both[1], Join(0, true)], member, ["lr..", "lra.", "...."]);
        check(&[both[0], both[1], Join(0, true), Join(0, false)], member, ["lr..", "lr..", "...."]);
        check(&[both[0], SetInheriting(false)], member, ["lr..", "....", "...."]);
        check(&[both[0], SetInheriting(false), SetInheriting(true)], member, ["lr..", "lr..", "...."]);
        check(&[both[0], SetRole(Work, bob, None)], member, ["....", "....", "...."]);
    }

    #[test]
    fn a_link_opens_its_target() {
        let link = |folder, role| Link(Some((folder, role)));
        check(&[link(Work, AccessRole::Uploader)], Participant::Visitor, ["..a.", "..a.", "...."]);
        check(
            &[link(Work, AccessRole::Viewer), SetInheriting(false)],
            Participant::Visitor,
            ["lr..", "....", "...."],
        );
        check(&[link(Photos, AccessRole::Editor)], Participant::Visitor, ["....", "....", "lrac"]);
        check(
            &[link(Photos, AccessRole::Editor), Link(None)],
            Participant::Visitor,
            ["....", "....", "...."],
        );
    }
}
