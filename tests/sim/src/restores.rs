//! Checks that machines which share a restore produce the very rows and report of one that does it alone.

use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;
use std::sync::Arc;

use backup::archive::{
    Meeting, MeetingPlace, MeetingSeat, Recovery, RecoveryGoal, RestoreTerms, ScratchSpace, Timeline,
};
use env::Env;
use futures::future::try_join_all;
use kv::MemKv;
use node::rebuild::{AccessDifference, ArchiveAccess, bucket_narrowing, restore_event};
use proto::command::NewNode;
use types::{Epoch, Error, Millis, PartitionId, Result, StoreUuid};

use crate::world::share::ARCHIVE;

/// The archive, as an operator's desk with the key in `/key` reaches it.
pub fn archive_access() -> ArchiveAccess<'static> {
    ArchiveAccess { location: ARCHIVE, variables: &[], key: Some("/key".as_ref()) }
}

/// Scratch space in memory.
pub fn scratch(desk: &Env) -> ScratchSpace {
    ScratchSpace::new(desk, "/scratch".into(), Arc::new(|_| Ok(Arc::new(MemKv::new(0)))))
}

#[derive(Debug, Default, PartialEq, Eq)]
struct RestoredRows {
    trees: BTreeMap<PartitionId, backup::Rows>,
    differences: BTreeSet<AccessDifference>,
}

impl RestoredRows {
    fn add(&mut self, recovery: &Recovery, terms: &RestoreTerms) -> Result<()> {
        let keep = |id, rows| {
            self.trees.entry(id).or_default().extend(rows);
            Ok(())
        };
        recovery.read_trees(terms, keep).map(|found| self.differences.extend(found))
    }
}

/// What each machine of a restore loads into its scratch space.
pub async fn restore_shares(
    desk: &Env,
    goal: RecoveryGoal,
    spaces: &[ScratchSpace],
) -> Result<Vec<Recovery>> {
    let (archive, key, _) = archive_access().open(desk, &Default::default()).await?;
    let place = MeetingPlace {
        location: format!("/meet/{}", desk.random.u64()),
        variables: Vec::new(),
        machine_count: spaces.len(),
        report: Arc::new(|_| {}),
    };
    let (archive, key, place) = (&archive, &key, &place);
    let restore = |(scratch, number)| async move {
        let (native, store) = (SocketAddr::from(([10, 9, 0, number], 1)), Some(StoreUuid([number; 16])));
        let node = NewNode { zone: String::new(), roles: Vec::new(), native, control: native, store };
        let seat = MeetingSeat { node, free: 1 << 40, terms: Vec::new(), start: (Millis(0), 0) };
        Ok::<_, Error>(
            Recovery::shared(&Meeting::join(desk, place, key, seat).await?, archive, scratch, goal).await?.0,
        )
    };
    try_join_all(spaces.iter().zip(0..=u8::MAX).map(restore)).await
}

/// The archive must be at rest. Returns the most tree partitions that a machine has loaded of the newest state.
pub async fn compare_restores(desk: &Env, goal: RecoveryGoal, machine_count: u8) -> Result<usize> {
    let (archive, scratch) = (&archive_access().open(desk, &Default::default()).await?.0, &scratch(desk));
    let shares = restore_shares(desk, goal, &vec![scratch.clone(); machine_count.into()]).await?;
    let timeline = Timeline::open(archive).await?;
    let whole = Recovery::of(&timeline, scratch, goal).await?;
    let event = restore_event(desk, "archive.restore", ARCHIVE, whole.then.time);
    let terms = RestoreTerms {
        epoch: Epoch(timeline.newest_epoch().0 + 1000 * Epoch::HISTORY_SPAN),
        event,
        narrowing: bucket_narrowing(),
    };
    let (mut alone, mut together) = (RestoredRows::default(), RestoredRows::default());
    alone.add(&whole, &terms)?;
    shares.iter().try_for_each(|share| together.add(share, &terms))?;
    let outline = |one: &Recovery| (one.then.owners.clone(), one.then.time, one.level());
    if alone != together || shares.iter().any(|share| outline(share) != outline(&whole)) {
        let differing = alone.trees.iter().filter(|(id, rows)| together.trees.get(id) != Some(rows));
        return Err(Error::internal(format!(
            "I-CUT: {machine_count} machines restore other rows than one, in partitions {:?}: {goal:?}",
            Vec::from_iter(differing.map(|(id, _)| id))
        )));
    }
    Ok(shares.iter().map(|share| share.newest.trees().len()).max().unwrap_or(0))
}
