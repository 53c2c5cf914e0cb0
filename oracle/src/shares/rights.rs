//! Who may do what with the folders of one home, as the documents say it: the model. Pure.

use std::collections::{BTreeMap, BTreeSet};

use proto::shares::AccessRole;

/// A folder that is shared.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Folder {
    /// One in which another stands.
    Desk,
    /// The one that stands in there.
    Plans,
    /// One by itself.
    Photos,
}

impl Folder {
    /// All of them.
    pub const ALL: [Self; 3] = [Self::Desk, Self::Plans, Self::Photos];
}

/// Somebody who tries to get in.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Participant {
    /// Somebody with an account.
    Member(usize),
    /// Somebody with a link.
    Visitor,
}

/// Who is given something.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum GrantHolder {
    /// One of the members.
    Member(usize),
    /// Whoever is in the group.
    Group,
}

/// What somebody wants to do with a folder.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Errand {
    /// To see what is there.
    Look,
    /// To open a file.
    Read,
    /// To add one.
    Add,
    /// To change one.
    Change,
}

impl Errand {
    /// All of them.
    pub const ALL: [Self; 4] = [Self::Look, Self::Read, Self::Add, Self::Change];

    fn is_allowed_to(self, role: AccessRole) -> bool {
        match role {
            AccessRole::Viewer | AccessRole::Commenter => matches!(self, Self::Look | Self::Read),
            AccessRole::Uploader => self == Self::Add,
            AccessRole::Editor | AccessRole::Manager | AccessRole::Owner => true,
        }
    }
}

/// One decision of the owner.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RightsChange {
    /// Somebody has this role in a folder from now on, or none.
    Give(Folder, GrantHolder, Option<AccessRole>),
    /// A member is in the group, or is not.
    Join(usize, bool),
    /// There is a link to a folder, or none at all.
    Link(Option<(Folder, AccessRole)>),
    /// `Plans` stands in `Desk`, or nowhere.
    Place(bool),
}

/// Everything that was decided.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Rights {
    given: BTreeMap<(Folder, GrantHolder), AccessRole>,
    group: BTreeSet<usize>,
    link: Option<(Folder, AccessRole)>,
    is_apart: bool,
}

impl Rights {
    /// True while there is a link.
    pub fn has_link(&self) -> bool {
        self.link.is_some()
    }

    /// True while `Plans` stands nowhere.
    pub fn is_apart(&self) -> bool {
        self.is_apart
    }

    /// The same after another decision.
    pub fn after(mut self, change: RightsChange) -> Self {
        match change {
            RightsChange::Give(folder, holder, Some(role)) => drop(self.given.insert((folder, holder), role)),
            RightsChange::Give(folder, holder, None) => drop(self.given.remove(&(folder, holder))),
            RightsChange::Join(member, true) => drop(self.group.insert(member)),
            RightsChange::Join(member, false) => drop(self.group.remove(&member)),
            RightsChange::Link(link) => self.link = link,
            RightsChange::Place(is_in) => self.is_apart = !is_in,
        }
        self
    }

    /// True when somebody may do that. What was given above counts below.
    pub fn allow(&self, who: Participant, folder: Folder, errand: Errand) -> bool {
        let above = (folder == Folder::Plans && !self.is_apart).then_some(Folder::Desk);
        let folders = || [Some(folder), above].into_iter().flatten();
        match who {
            Participant::Visitor => self
                .link
                .is_some_and(|(opened, role)| folders().any(|at| at == opened) && errand.is_allowed_to(role)),
            Participant::Member(member) => {
                let group = self.group.contains(&member).then_some(GrantHolder::Group);
                let holders = || [Some(GrantHolder::Member(member)), group].into_iter().flatten();
                let roles = folders().flat_map(|at| holders().map(move |holder| (at, holder)));
                roles.filter_map(|given| self.given.get(&given)).any(|role| errand.is_allowed_to(*role))
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::Folder::{Desk, Photos, Plans};
    use super::RightsChange::{Give, Join, Link, Place};
    use super::*;

    /// What somebody may do in each folder after these decisions: look, read, add, change.
    #[track_caller]
    fn check(changes: &[RightsChange], who: Participant, want: [&str; 3]) {
        let rights = changes.iter().fold(Rights::default(), |rights, change| rights.after(*change));
        let line = |folder| {
            let letter = |(errand, letter)| if rights.allow(who, folder, errand) { letter } else { '.' };
            Errand::ALL.into_iter().zip("lrac".chars()).map(letter).collect::<String>()
        };
        assert_eq!(Folder::ALL.map(line), want, "{changes:?}");
    }

    #[test]
    fn what_is_given_above_counts_below() {
        let (member, bob) = (Participant::Member(0), GrantHolder::Member(0));
        check(&[], member, ["....", "....", "...."]);
        check(&[Give(Desk, bob, Some(AccessRole::Viewer))], member, ["lr..", "lr..", "...."]);
        check(&[Give(Plans, bob, Some(AccessRole::Editor))], member, ["....", "lrac", "...."]);
        let both = [
            Give(Desk, bob, Some(AccessRole::Viewer)),
            Give(Plans, GrantHolder::Group, Some(AccessRole::Uploader)),
        ];
        check(&both, member, ["lr..", "lr..", "...."]);
        check(&[both[0], both[1], Join(0, true)], member, ["lr..", "lra.", "...."]);
        check(&[both[0], both[1], Join(0, true), Join(0, false)], member, ["lr..", "lr..", "...."]);
        check(&[both[0], Place(false)], member, ["lr..", "....", "...."]);
        check(&[both[0], Place(false), Place(true)], member, ["lr..", "lr..", "...."]);
        check(&[both[0], Give(Desk, bob, None)], member, ["....", "....", "...."]);
    }

    #[test]
    fn a_link_opens_what_it_leads_to() {
        let link = |folder, role| Link(Some((folder, role)));
        check(&[link(Desk, AccessRole::Uploader)], Participant::Visitor, ["..a.", "..a.", "...."]);
        check(
            &[link(Desk, AccessRole::Viewer), Place(false)],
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
