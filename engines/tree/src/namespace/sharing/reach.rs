//! Which grants are in force for somebody, and since when they have reached an entry without a break (I-READERS).
//!
//! Knows nothing of: what a role or a credential allows (`access`).

use env::mutant::Mutant;
use kv::Read;
use proto::shares::{AccessGrant, AccessRole};
use proto::sharing::Accessor;
use types::{InodeId, Login, Millis, NamespaceId, Principal, Result};

use super::key::of_tie;
use super::past::{Stop, trail};
use super::row::{Source, TieRow};
use super::teams::team_around;
use crate::failure::Halt;
use crate::limits::ARRIVAL_HOP_COUNT_MAX;
use crate::namespace::key::of_namespace;
use crate::namespace::people::key::of_access;
use crate::namespace::people::row::AccessRow;
use crate::namespace::row::NamespaceRow;
use crate::row::load;

/// What somebody is to have been able to do.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ReachPurpose<'a> {
    /// Use it in any role.
    Presence,
    /// Follow changes.
    Journal,
    /// Read old versions and the trash. For a version, it holds the author.
    History(&'a str),
    /// Manage access. Moves before this time do not count.
    Management(Millis),
}

/// Judges one person's access in one state.
#[derive(Clone, Copy)]
pub struct ReachJudge<'a> {
    /// All rows of the partition, without a veil.
    pub state: &'a dyn Read,
    /// Whose access is judged.
    pub who: &'a Accessor,
    /// For grants that expire.
    pub now: Millis,
}

/// A grant that applies to a person.
struct Held<'a> {
    who: &'a Principal,
    /// When the person joined that group.
    joined: Millis,
    row: AccessRow,
}

impl Held<'_> {
    fn began(&self) -> Millis {
        self.row.began().max(self.joined)
    }
}

impl<'a> ReachJudge<'a> {
    /// Their grants on the namespace itself that are in force.
    pub fn grants(&self, id: NamespaceId) -> Result<Vec<AccessGrant>> {
        let held = self.held(id).map_err(Halt::into_error)?;
        Ok(held.into_iter().map(|held| held.row.grant(held.who.clone())).collect())
    }

    /// Since when they have reached an entry that was looked for in a namespace; `None` if they do not.
    pub fn since(
        &self,
        inode: InodeId,
        hint: NamespaceId,
        purpose: ReachPurpose<'_>,
    ) -> Result<Option<Millis>> {
        self.climb((inode, hint), purpose, ARRIVAL_HOP_COUNT_MAX).map_err(Halt::into_error)
    }

    /// The same for a namespace's root.
    pub fn since_in(&self, id: NamespaceId, purpose: ReachPurpose<'_>) -> Result<Option<Millis>> {
        let row = load::<NamespaceRow>(self.state, &of_namespace(id)).map_err(Halt::into_error)?;
        row.map_or(Ok(None), |row| self.since(row.root, id, purpose))
    }

    /// Since when they have been a member of a team, in any role.
    pub fn membership(&self, team: NamespaceId) -> Result<Option<Millis>> {
        self.member_since(team).map_err(Halt::into_error)
    }

    /// Whether what a person was given on an item at a time has outlived the membership that it is tied to.
    pub fn has_left(&self, item: InodeId, login: &Login, given: Millis) -> Result<bool> {
        self.is_loose(item, login, given).map_err(Halt::into_error)
    }

    /// Whether they manage the team that a namespace belongs to, and so control it even if it is closed to them.
    pub(in crate::namespace) fn is_team_manager(&self, id: NamespaceId) -> Result<bool, Halt> {
        let Some((team, _)) = team_around(self.state, id)? else { return Ok(false) };
        Ok(!self.who.is_guest && !self.who.is_confined && self.role_in(team)? >= Some(AccessRole::Manager))
    }

    /// Their highest role on the namespace itself.
    pub(in crate::namespace) fn role_in(&self, id: NamespaceId) -> Result<Option<AccessRole>, Halt> {
        Ok(self.held(id)?.into_iter().map(|held| held.row.role).max())
    }

    pub(in crate::namespace) fn member_since(&self, team: NamespaceId) -> Result<Option<Millis>, Halt> {
        Ok(self.unexpired(team)?.iter().map(Held::began).min())
    }

    fn unexpired(&self, id: NamespaceId) -> Result<Vec<Held<'a>>, Halt> {
        let mut found = Vec::new();
        for (who, joined) in &self.who.principals {
            let row = load::<AccessRow>(self.state, &of_access(id, who))?;
            let row = row.filter(|row| row.until.is_none_or(|until| self.now <= until));
            found.extend(row.map(|row| Held { who, joined: *joined, row }));
        }
        Ok(found)
    }

    fn held(&self, id: NamespaceId) -> Result<Vec<Held<'a>>, Halt> {
        let mut found = self.unexpired(id)?;
        if let Some(own @ Held { who: Principal::User(login), .. }) = found.first()
            && let Some(row) = load::<NamespaceRow>(self.state, &of_namespace(id))?
            && self.is_loose(row.root, login, own.began())?
        {
            found.remove(0);
        }
        Ok(found)
    }

    fn is_loose(&self, item: InodeId, login: &Login, given: Millis) -> Result<bool, Halt> {
        let tie = load(self.state, &of_tie(item, login))?;
        let Some(TieRow(team)) = tie.filter(|_| !Mutant::InnerGrantOutlivesTeam.is_planted()) else {
            return Ok(false);
        };
        Ok(self.member_since(team)?.is_none_or(|since| since > given))
    }

    /// `hops` limits how many moves are followed back to where they came from.
    fn climb(
        &self,
        (inode, hint): (InodeId, NamespaceId),
        mut purpose: ReachPurpose<'_>,
        hops: usize,
    ) -> Result<Option<Millis>, Halt> {
        let (mut arrivals, mut earliest, mut is_lost) = (Vec::new(), None::<Millis>, false);
        let author = if let ReachPurpose::History(author) = purpose { author } else { "" };
        for stop in trail(self.state, inode, hint)? {
            match stop {
                Stop::Lost => is_lost = true,
                Stop::Arrived(Source::Mover(mover), _) if mover != author || self.who.is(&mover) => {}
                Stop::Arrived(_, time) if matches!(purpose, ReachPurpose::Management(from) if time < from) => {
                }
                Stop::Arrived(Source::Trash(_), _) if matches!(purpose, ReachPurpose::Management(_)) => {}
                Stop::Arrived(source, time) => arrivals.push((source, time)),
                Stop::Root(_, row, _) if self.who.is(&row.owner) => {
                    arrivals.retain(|(source, _)| matches!(source, Source::Mover(_)));
                    let since = arrivals.iter().map(|(_, time)| *time).max().unwrap_or_default();
                    return Ok(earliest.into_iter().chain([since]).min());
                }
                Stop::Root(id, ..) => {
                    // It may have been in a closed folder, so only those who were there then may read it.
                    if is_lost && matches!(purpose, ReachPurpose::History(_)) {
                        purpose = ReachPurpose::Journal;
                    }
                    for held in self.held(id)? {
                        let Some((mut since, opened)) = self.start_of(id, &held, purpose)? else { continue };
                        for (source, time) in arrivals.iter().filter(|(_, time)| Some(*time) > opened) {
                            if matches!(source, Source::Trash(deleted) if since < *deleted) {
                                continue;
                            }
                            since = since
                                .max(self.before(source, purpose, hops)?.map_or(*time, |it| it.min(*time)));
                        }
                        earliest = earliest.into_iter().chain([since]).min();
                    }
                }
            }
        }
        Ok(earliest)
    }

    /// Since when a grant has served a purpose, and until when moves do not matter to it.
    fn start_of(
        &self,
        id: NamespaceId,
        held: &Held<'_>,
        purpose: ReachPurpose<'_>,
    ) -> Result<Option<(Millis, Option<Millis>)>, Halt> {
        let (role, opened) = (held.row.role, held.row.history.and_then(|history| history.opened));
        let since = match purpose {
            ReachPurpose::Presence => held.began(),
            ReachPurpose::Management(_) if role >= AccessRole::Manager => held.row.since.max(held.joined),
            ReachPurpose::Management(_) => return Ok(None),
            _ if role == AccessRole::Uploader => return Ok(None),
            _ if opened.is_some() || Mutant::HistoryFromZero.is_planted() => {
                return Ok(Some((Millis(0), opened)));
            }
            ReachPurpose::History(_) if role >= AccessRole::Editor && !self.who.is_guest => {
                match team_around(self.state, id)? {
                    Some((team, founded)) if self.role_in(team)? >= Some(AccessRole::Editor) => {
                        founded.min(held.began())
                    }
                    _ => held.began(),
                }
            }
            ReachPurpose::History(_) | ReachPurpose::Journal => held.began(),
        };
        Ok(Some((since, None)))
    }

    /// Since when they have reached the place that an entry came from.
    fn before(
        &self,
        source: &Source,
        purpose: ReachPurpose<'_>,
        hops: usize,
    ) -> Result<Option<Millis>, Halt> {
        let (Source::Folder(id), Some(hops)) = (source, hops.checked_sub(1)) else { return Ok(None) };
        let row = load::<NamespaceRow>(self.state, &of_namespace(*id))?;
        row.map_or(Ok(None), |row| self.climb((row.root, *id), purpose, hops))
    }
}

impl std::fmt::Debug for ReachJudge<'_> {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "ReachJudge({:?})", self.who)
    }
}
