//! Compares what everybody reads after a step with what they read before (I-READERS). Pure, and without a model of grants.

use std::collections::{BTreeMap, BTreeSet};

use types::InodeId;

use super::scene::{GUEST, Readers, Scene, TEAMS, WITNESS, Way, Who, Writes};

/// A broken rule, and how it shows.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Violation(pub &'static str, pub String);

pub type Judged = Result<(), Violation>;

/// How much of the past a step opens.
#[derive(Clone, Copy, Debug)]
pub enum Past {
    /// What a team has had in the open.
    Team(InodeId),
    All(InodeId),
    /// What the group was given.
    Group,
}

/// What a step means to do.
#[derive(Debug, Default)]
pub struct Claim {
    /// Those who get `writes`, the content of `shares`, and `past`.
    pub to: Readers,
    pub writes: Writes,
    pub shares: Option<InodeId>,
    pub past: Vec<Past>,
    /// Who brings things back, by a restore or a rewind.
    pub restorer: Option<Who>,
    /// The write that it has acknowledged.
    pub stores: Option<u64>,
    /// What it moves to another owner.
    pub carries: Option<InodeId>,
    /// These readers lose a place and, if true, all that is open below it.
    pub ends: Option<(Readers, InodeId, bool)>,
}

#[derive(Debug, Default)]
pub struct Judge {
    /// What each reader has read or was given. Only that may show in their past.
    ever: BTreeMap<Who, Writes>,
    /// What each file has held, and what each folder has had open below it.
    held: BTreeMap<InodeId, Writes>,
    /// A move between owners commits each old version anew, so the target's journal tells of them.
    carried: Writes,
    group_has_past: bool,
    /// Who has had something in a team without being its member. That does not end with a later membership.
    outsiders: BTreeSet<(Who, Who)>,
}

impl Judge {
    /// A step that has failed claims nothing.
    pub fn step(&mut self, claim: Option<Claim>, before: &Scene, after: &Scene) -> Judged {
        let changed =
            before.sights.iter().find(|(who, sight)| sight.current() != after.sights[**who].current());
        if let (None, Some((who, _))) = (&claim, changed) {
            return Err(Violation("failure", format!("a step that failed has changed the files of {who}")));
        }
        let claim = claim.unwrap_or_default();
        self.check_present(&claim, before, after)?;
        self.check_past(after)?;
        check_end(&claim, after)?;
        self.check_leavers(before, after)?;
        check_losses(&claim, before, after)?;
        for (way, write, place) in BTreeSet::from_iter(after.sights.values().flat_map(|sight| &sight.seen)) {
            let count = if matches!(way, Way::File | Way::Conflict) { usize::MAX } else { 1 };
            for at in after.open_chain(*place).take(count) {
                self.held.entry(at).or_default().insert(*write);
            }
        }
        Ok(())
    }

    /// Whoever gets a file's content owes that to this very step.
    fn check_present(&mut self, claim: &Claim, before: &Scene, after: &Scene) -> Judged {
        let shared = claim.shares.map(|place| after.content(place)).unwrap_or_default();
        let given = &claim.writes | &shared;
        let pasts = Vec::from_iter(claim.past.iter().map(|past| (*past, self.past(*past, before))));
        let carried = claim.carries.map(|place| self.past(Past::All(place), before));
        self.carried.extend(carried.unwrap_or_default());
        self.group_has_past |= !pasts.is_empty() && claim.to.contains(WITNESS);
        let known = claim.restorer.and_then(|who| self.ever.get(who).cloned()).unwrap_or_default();
        for (&who, sight) in &after.sights {
            let had = before.sights.get(who).map(|sight| sight.current()).unwrap_or_default();
            let (is_meant, ever) = (claim.to.contains(who), self.ever.entry(who).or_default());
            for &(_, write, file) in sight.seen.iter().filter(|seen| seen.0 == Way::File) {
                let returns = |restorer: Who| match before.fence(file) {
                    Some(fence) if after.chain(file).any(|at| at == fence) => true,
                    fence => known.contains(&write) && (fence.is_none() || who == restorer),
                };
                let is_owed = (is_meant && given.contains(&write)) || claim.restorer.is_some_and(returns);
                if !is_owed && !had.contains(&write) {
                    return Err(Violation(
                        "leak",
                        format!("{who} reads write {write} at {}", after.path(file)),
                    ));
                }
                ever.insert(write);
            }
            if is_meant {
                ever.extend(&given);
                let pasts = pasts.iter().filter(|(past, _)| who != GUEST || !matches!(past, Past::Team(_)));
                ever.extend(pasts.flat_map(|(_, writes)| writes));
            }
        }
        Ok(())
    }

    fn past(&self, past: Past, scene: &Scene) -> Writes {
        let of = |is_meant: &dyn Fn(InodeId) -> bool| -> Writes {
            self.held
                .iter()
                .filter(|(at, _)| is_meant(**at))
                .flat_map(|(_, writes)| writes)
                .copied()
                .collect()
        };
        match past {
            Past::Team(place) => of(&|at| scene.chain(place).any(|above| above == at)),
            Past::All(place) => of(&|at| scene.is_open_from(place, at)),
            Past::Group if self.group_has_past => self.ever[WITNESS].clone(),
            Past::Group => Writes::new(),
        }
    }

    /// The past shows nothing new, and only to those who open the place where it is now.
    fn check_past(&self, scene: &Scene) -> Judged {
        for (&who, sight) in &scene.sights {
            for &(way, write, place) in sight.seen.iter().filter(|seen| seen.0 != Way::File) {
                let is_known =
                    self.ever[who].contains(&write) || (way == Way::Journal && self.carried.contains(&write));
                let is_shut = scene
                    .chain(place)
                    .find(|at| scene.live.contains(at))
                    .is_some_and(|at| !sight.opens.contains(&at));
                if !is_known || is_shut {
                    let what = format!("{who} reads write {write} as {way:?} of {}", scene.path(place));
                    return Err(Violation(if is_known { "end" } else { "leak" }, what));
                }
            }
        }
        Ok(())
    }

    /// Whoever leaves a team keeps nothing that they were given as its member.
    fn check_leavers(&mut self, before: &Scene, after: &Scene) -> Judged {
        for (&top, place) in after.places.iter().filter(|(_, place)| place.parent.is_none()) {
            let Some(team) = TEAMS.into_iter().find(|team| *team == place.name.as_str()) else { continue };
            for (&who, sight) in after.sights.iter().filter(|(who, _)| !after.opens(after.person(who), top)) {
                let person = after.person(who);
                let is_own = |at: &InodeId| after.top(*at) == team && !after.group_opens(who, *at);
                let kept = sight.opens.iter().copied().find(is_own);
                if let Some(kept) =
                    kept.filter(|_| before.opens(person, top) && !self.outsiders.contains(&(person, team)))
                {
                    return Err(Violation(
                        "end",
                        format!("{who} has left {team}, and opens {}", after.path(kept)),
                    ));
                }
                if sight.opens.iter().any(|at| after.top(*at) == team) {
                    self.outsiders.insert((person, team));
                }
            }
        }
        Ok(())
    }
}

fn check_end(claim: &Claim, scene: &Scene) -> Judged {
    let Some((readers, top, is_deep)) = &claim.ends else { return Ok(()) };
    for &who in readers {
        let inherits = scene.open_chain(*top).nth(1).is_some_and(|above| scene.opens(who, above));
        if inherits || scene.top(*top) == who {
            continue;
        }
        let is_ended = |at: &InodeId| at == top || (*is_deep && scene.is_open_from(*top, *at));
        let mut kept = scene.sights[who].opens.iter().copied().filter(is_ended);
        if let Some(kept) = kept.find(|at| who == WITNESS || !scene.group_opens(who, *at)) {
            return Err(Violation("end", format!("{who} still opens {}", scene.path(kept))));
        }
    }
    Ok(())
}

/// A file's content stays within somebody's reach, and so does a home's trash. Only a team's closed folder can lose its
/// last reader, and only a rewind can turn what is in the trash into a version that nobody reads.
fn check_losses(claim: &Claim, before: &Scene, after: &Scene) -> Judged {
    let seen = after.sights.values().flat_map(|sight| &sight.seen);
    let readable = Writes::from_iter(seen.filter(|seen| seen.0 != Way::Journal).map(|seen| seen.1));
    if let Some(write) = claim.stores.filter(|write| !readable.contains(write)) {
        return Err(Violation("loss", format!("write {write} is not stored")));
    }
    let seen = before.sights.values().flat_map(|sight| &sight.seen);
    for &(way, write, place) in seen.filter(|seen| !readable.contains(&seen.1)) {
        let must_last = match way {
            Way::File => !before.is_in_team(place) || before.fence(place).is_none(),
            Way::Trash => {
                !before.is_in_team(place) && before.places.contains_key(&place) && claim.restorer.is_none()
            }
            _ => false,
        };
        if must_last {
            return Err(Violation("loss", format!("write {write} is gone from {}", before.path(place))));
        }
    }
    Ok(())
}
