//! Replays one machine's share of the partitions, as a part of the same restore as the others (decision 0077).

use std::collections::BTreeSet;
use std::sync::Arc;

use env::mutant::Mutant;
use env::task::{blocking, boxed};
use proto::map::ROOT;
use serde::{Deserialize, Serialize};
use tree::cut::{Custodies, Erased};
use types::{FeatureLevel, PartitionId, Result, counted};

use super::meeting::Meeting;
use super::objects::Archive;
use super::outlook::Outlook;
use super::recovery::{Recovery, RecoveryGoal, ReplayMark};
use super::scratch::ScratchSpace;
use super::selection::{Selection, TreeSizes, deal, tree_sizes};
use super::timeline::Timeline;
use crate::locations::load_record;

/// What the first machine decides.
#[derive(Serialize, Deserialize)]
struct RestorePlan {
    /// The newest segment that counts. In a rehearsal, the archive goes on.
    last: u64,
    mark: ReplayMark,
    /// The sizes are those in the base. A later partition counts as an average one.
    sizes: TreeSizes,
}

/// What a machine has found in its own partitions.
#[derive(Serialize, Deserialize)]
struct Survey {
    /// For the state to restore, and for each end.
    states: Vec<(Custodies, FeatureLevel)>,
    erased: BTreeSet<Erased>,
}

impl Recovery {
    /// This machine's part of a restore, the archive as all see it, and the tree partitions of each.
    #[boxed]
    pub async fn shared(
        meeting: &Meeting,
        archive: &Archive,
        scratch: &ScratchSpace,
        goal: RecoveryGoal,
    ) -> Result<(Self, Timeline, Vec<BTreeSet<PartitionId>>)> {
        let plan = meeting.decide("plan", RestorePlan::make(archive, scratch, goal)).await?;
        let shares = deal(&plan.sizes, &Vec::from_iter(meeting.seats.iter().map(|seat| seat.free)))?;
        let (timeline, own) = (Timeline::ending_at(archive, plan.last).await?, &shares[meeting.own]);
        meeting.report(&format!(
            "loading {} of {}",
            own.len(),
            counted(plan.sizes.len() as u64, "partition")
        ));
        let selection = Selection::from_iter(own.iter().copied());
        let mut recovery = Self::at(&timeline, scratch, &plan.mark, selection.clone()).await?;
        recovery.learn(meeting.exchange("survey", recovery.survey()).await?)?;

        // Later restrictions are wherever the slots have moved since.
        let heirs_of = |id: &PartitionId| {
            Vec::from_iter(recovery.ends.iter().flat_map(|end| recovery.then.owners.heirs(*id, &end.owners)))
        };
        let heirs = &BTreeSet::from_iter(own.iter().flat_map(heirs_of)) - own;
        if !heirs.is_empty() {
            recovery.widen(&timeline, scratch, heirs.into_iter().collect()).await?;
            Arc::make_mut(&mut recovery.then).partitions.retain(|id, _| *id == ROOT || own.contains(id));
        }
        (recovery.selection, recovery.earlier_ends) = (selection, Vec::new());

        let (told, mut recovery) = blocking(move || Ok((recovery.own_outlook()?, recovery))).await?;
        let mut outlook = Outlook::default();
        meeting.exchange("outlook", told).await?.into_iter().for_each(|told| outlook.merge(told));
        recovery.outlook = (!Mutant::RestoredAlone.is_planted()).then_some(outlook);
        Ok((recovery, timeline, shares))
    }

    fn survey(&self) -> Survey {
        let states =
            [&self.then].into_iter().chain(&self.ends).map(|state| (state.custodies.clone(), state.level));
        Survey { states: states.collect(), erased: self.legacy.erased.clone() }
    }

    /// Takes the owners of the slots, the levels and the erasures from all machines.
    fn learn(&mut self, surveys: Vec<Survey>) -> Result<()> {
        let mut states =
            Vec::from_iter([&mut self.then].into_iter().chain(&mut self.ends).map(Arc::make_mut));
        for survey in surveys {
            self.legacy.erased.extend(survey.erased);
            for (state, (custodies, level)) in states.iter_mut().zip(survey.states) {
                state.custodies.merge(custodies);
                state.level = state.level.max(level);
            }
        }
        for state in states {
            state.owners = state.custodies.owners(&state.earlier)?;
        }
        self.newest = self.ends.last().unwrap_or(&self.then).clone();
        Ok(())
    }
}

impl RestorePlan {
    /// Replays only the root.
    async fn make(archive: &Archive, scratch: &ScratchSpace, goal: RecoveryGoal) -> Result<Self> {
        let timeline = Timeline::open(archive).await?;
        let found = Recovery::of_some(&timeline, scratch, goal, Selection::default()).await?;
        let mut sizes = tree_sizes(&load_record(&archive.bases(), &found.base).await?);
        let average = sizes.values().sum::<u64>() / sizes.len().max(1) as u64;
        let states = [&found.then].into_iter().chain(&found.ends).chain(&found.earlier_ends);
        for id in states.flat_map(|state| state.applied.keys()).filter(|id| **id != ROOT) {
            sizes.entry(*id).or_insert(average);
        }
        Ok(Self { last: timeline.last, mark: found.mark.clone(), sizes })
    }
}
