//! Decides which of an entry's changes a rewind undoes.
//!
//! An earlier rewind's change is nobody's work: it leads back to a state that the entry had before. That state is found by
//! making the earlier rewind's choice again.
//! Knows nothing of: what a change does.

use std::collections::BTreeMap;
use std::ops::Range;
use std::rc::Rc;

use proto::rewind::{RewindScope, RewindVolume, Undoing};
use types::{DeviceId, Millis, NamespaceId, Seq};

/// Who made a change, where and when.
#[derive(Clone, Debug)]
pub struct Authorship {
    pub time: Millis,
    pub volume: NamespaceId,
    pub seq: Seq,
    pub author: Rc<str>,
    pub device: Option<DeviceId>,
    pub is_deletion: bool,
    /// Several people typed it together, so it is not the author's alone to undo.
    pub is_joint: bool,
}

/// How far a rewind gets in a list of changes, by their indexes.
#[derive(Clone, Copy, Debug)]
pub struct Undone {
    /// The entry becomes as it was before this change.
    pub first: Option<usize>,
    /// Somebody else's change, which stays with all before it.
    pub kept: Option<usize>,
    /// That leaves a part of the rewind undone.
    pub falls_short: bool,
}

/// One rewind among the others of a drive.
#[derive(Clone, Copy)]
pub struct Chooser<'a> {
    pub scope: &'a RewindScope,
    /// The changes of its own job count as undone, so that a resumed rewind has the same goals.
    pub job: Option<DeviceId>,
    /// The other rewinds, by the device that their changes are attributed to.
    pub others: &'a BTreeMap<DeviceId, RewindScope>,
}

impl<'a> Chooser<'a> {
    /// The other rewind that made a change.
    pub fn rewind_behind(&self, change: &Authorship) -> Option<&'a RewindScope> {
        self.others.get(&change.device?)
    }

    /// Whether it undoes one person, device or rewind, so that what others have changed is no part of it.
    fn is_selective(&self) -> bool {
        !matches!(self.scope.request.undoing, Undoing::Own | Undoing::Everyone)
    }

    /// Takes changes of which each replaces the one before, oldest first. Where other rewinds are among them, the list
    /// must reach as far back as those did.
    pub fn undo(&self, changes: &[&Authorship]) -> Undone {
        let mut targets = Vec::with_capacity(changes.len());
        for (at, change) in changes.iter().enumerate() {
            let other = self.rewind_behind(change).map(|scope| Self { scope, job: change.device, ..*self });
            let target = other.and_then(|other| other.walk_back(&changes[..=at], &targets).first);
            targets.push(target);
        }
        self.walk_back(changes, &targets)
    }

    /// `targets` has, for each change of another rewind, the change before which it left the entry.
    fn walk_back(&self, changes: &[&Authorship], targets: &[Option<usize>]) -> Undone {
        let target_before = |at: usize| *targets.get(at.checked_sub(1)?)?;
        let start = changes.iter().position(|change| self.is_later(change)).unwrap_or(changes.len());
        let (mut at, mut first) = (changes.len(), None);
        while at > start {
            if self.undoes(changes[at - 1]) {
                at -= 1;
                first = Some(at);
            } else if let Some(target) = target_before(at) {
                at = target;
            } else {
                let falls_short = !self.is_selective() || self.has_concern(changes, targets, start..at);
                return Undone { first, kept: Some(at - 1), falls_short };
            }
        }
        // Another rewind may have gone further back. This one goes forward again if the difference is its concern.
        let origin =
            |at: usize| std::iter::successors(Some(at), |at| target_before(*at)).last().unwrap_or(at);
        let (reached, wanted) = (origin(at), origin(start));
        let goes_forward = reached != wanted
            && match self.scope.request.undoing {
                Undoing::Rewind(_) => changes[start..].iter().any(|change| self.undoes(change)),
                _ => self.undoes(changes[reached.max(wanted) - 1]),
            };
        Undone { first: if goes_forward { Some(start) } else { first }, kept: None, falls_short: false }
    }

    /// Whether one of these changes is to be undone, and no other rewind has done that.
    fn has_concern(
        &self,
        changes: &[&Authorship],
        targets: &[Option<usize>],
        mut among: Range<usize>,
    ) -> bool {
        while let Some(at) = among.next_back() {
            let (change, target) = (changes[at], targets.get(at).copied().flatten());
            let is_concern = match self.scope.request.undoing {
                Undoing::Rewind(id) => change.device == Some(DeviceId(id)),
                // Nobody knows whose typing a joint change holds.
                _ => target.is_none() && (change.is_joint || self.undoes(change)),
            };
            if is_concern {
                return true;
            }
            among.end = target.unwrap_or(at);
        }
        false
    }

    fn volume_of(&self, change: &Authorship) -> Option<&'a RewindVolume> {
        self.scope.volumes.iter().find(|volume| volume.id == change.volume)
    }

    fn is_later(&self, change: &Authorship) -> bool {
        self.volume_of(change)
            .map_or(change.time > self.scope.request.time, |volume| change.seq > volume.after)
    }

    fn undoes(&self, change: &Authorship) -> bool {
        if self.job.is_some() && change.device == self.job {
            return true;
        }
        if self.volume_of(change).is_none_or(|volume| change.seq > volume.head) {
            return false;
        }
        let RewindScope { request, own, .. } = self.scope;
        let earlier = self.rewind_behind(change).filter(|other| other.own == *own);
        match (&request.undoing, earlier.map(|other| &other.request.undoing)) {
            // A second guess at the time replaces the first.
            (now, Some(earlier)) if now == earlier => true,
            (Undoing::Everyone, _) => true,
            _ if change.is_joint => false,
            (Undoing::Device(id), _) => change.device == Some(*id),
            (Undoing::Rewind(id), _) => change.device == Some(DeviceId(*id)),
            // Whoever has undone somebody's damage does not want it back with their own changes.
            (_, Some(Undoing::Person(_) | Undoing::Device(_) | Undoing::Rewind(_))) => false,
            (Undoing::Own, _) => *change.author == **own || change.is_deletion,
            (Undoing::Person(author), _) => *change.author == **author,
        }
    }
}
