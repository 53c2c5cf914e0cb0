//! Checks an archive without a cluster: the hash chain, the bases, the presence of all content, and some or all of it.

use std::collections::BTreeMap;
use std::sync::Arc;

use env::Env;
use env::task::blocking;
use futures::stream::{self, StreamExt, TryStreamExt};
use proto::archive::DrillReport;
use proto::map::{PartitionKind, ROOT};
use tree::{Halt, cut, namespace};
use types::limits::GC_ROW_COUNT;
use types::{Error, Millis, PartitionId, Result};

use super::inventory::Inventory;
use super::recovery::{RecoveryGoal, Search};
use super::replay::{PastState, Replay, Steps};
use super::scratch::ScratchSpace;
use super::segment::{ArchiveBase, LogItem, segment_name};
use super::timeline::Timeline;
use crate::limits::{DRILL_BASE_SIZE_MAX, DRILL_CHUNK_COUNT, OBJECTS_IN_FLIGHT};
use crate::location::BackupLocation;
use crate::locations::load_record;

/// The digest of each partition after some number of commands.
pub(super) type Digests = BTreeMap<PartitionId, (u64, [u8; 32])>;

/// Restores a random second, and checks all objects or a sample. The error names the first damaged object.
pub async fn verify_archive(
    env: &Env,
    timeline: &Timeline,
    scratch: &ScratchSpace,
    is_full: bool,
) -> Result<DrillReport> {
    let mut report = DrillReport { started: env.clock.agreed(), ..DrillReport::default() };
    Check { env, timeline, scratch, is_full, live: None }.run(&mut report).await?;
    Ok(report)
}

pub(super) struct Check<'a> {
    pub env: &'a Env,
    pub timeline: &'a Timeline,
    pub scratch: &'a ScratchSpace,
    pub is_full: bool,
    /// The digests of the running cluster, at a state that the log has reached.
    pub live: Option<Digests>,
}

impl Check<'_> {
    pub async fn run(&self, report: &mut DrillReport) -> Result<()> {
        let Timeline { archive, damage, .. } = self.timeline;
        archive.check_header().await?;
        damage.first().cloned().map_or(Ok(()), Err)?;
        let inventory = Inventory::list(archive).await?;
        self.check_log(&inventory, report).await?;
        self.restore(&inventory, report).await?;
        self.check_bases(&inventory, report).await?;
        let count = if self.is_full { inventory.0.len() } else { inventory.0.len().min(DRILL_CHUNK_COUNT) };
        // Names are hashes, so any run of them is a random sample.
        let start = self.env.random.below(inventory.0.len().max(1) as u64) as usize;
        let sample = inventory.0.iter().cycle().skip(start).take(count).map(ToString::to_string);
        let read = |name: String| async move { archive.read(&name).await.map(drop) };
        stream::iter(Vec::from_iter(sample))
            .map(read)
            .buffer_unordered(OBJECTS_IN_FLIGHT)
            .try_collect::<()>()
            .await?;
        report.objects += count as u64;
        Ok(())
    }

    /// Follows the hash chain, and looks for the content of every change that can be restored.
    async fn check_log(&self, inventory: &Inventory, report: &mut DrillReport) -> Result<()> {
        let Timeline { archive, catalog, head, .. } = self.timeline;
        let mut segments = archive.segments(catalog.first..=head.0);
        while let Some((number, segment, _)) = segments.try_next().await? {
            report.objects += 1;
            let base =
                catalog.bases.iter().find(|base| base.stretch == segment.stretch && base.first <= number);
            if base.is_none_or(|base| number >= base.copied.unwrap_or(head.1.copied)) {
                continue;
            }
            // Commands that no point follows may have chunks that only the next segment lists.
            let end = segment.items.iter().rposition(|item| matches!(item, LogItem::Point(_))).unwrap_or(0);
            for item in segment.items[..end].iter().take_while(|item| !matches!(item, LogItem::Gap(_))) {
                let LogItem::Commands(partition, _, commands) = item else { continue };
                for command in commands.iter().filter(|_| *partition != ROOT) {
                    let checked = inventory.check(archive, cut::added_content(command)).await;
                    report.chunks +=
                        checked.map_err(|e| e.context(format!("a file in {}", segment_name(number))))?;
                }
            }
        }
        Ok(())
    }

    /// Restores a random second, and replays on to the next state whose digests are known.
    async fn restore(&self, inventory: &Inventory, report: &mut DrillReport) -> Result<()> {
        let (timeline, started) = (self.timeline, env::time::now());
        let spans = timeline.spans().await?;
        let span = spans.last().expect("a timeline has a base");
        let time = Some(Millis(span.from.0 + self.env.random.below(span.until.since(span.from) + 1)));
        let goal = RecoveryGoal { time, ..RecoveryGoal::default() };
        let (replay, _, base) =
            Search { timeline, scratch: self.scratch, goal, damage: Vec::new() }.reach().await?;
        let state = Arc::new(replay.freeze()?);
        (report.target, report.rto_ms) = (state.time, (env::time::now() - started).as_millis() as u64);
        let counted = state.clone();
        report.files =
            blocking(move || counted.settled()?.values().map(|rows| namespace::count_files(rows)).sum())
                .await?;
        // Content that arrived after the listing is not in it.
        let copied = base.copied.unwrap_or(timeline.head.1.copied);
        let later = Inventory::list(&timeline.archive);
        let later = if copied <= timeline.head.0 { Some(later.await?) } else { None };
        report.chunks += self.check_content(later.as_ref().unwrap_or(inventory), state).await?;
        if let Some(digests) = self.digests_after(base).await? {
            self.compare(base, &digests).await?;
            report.digests = digests.len() as u64;
        }
        Ok(())
    }

    async fn digests_after(&self, base: &ArchiveBase) -> Result<Option<Digests>> {
        let Timeline { archive, catalog, head, .. } = self.timeline;
        let mut later = catalog.bases.iter().skip_while(|other| *other != base).skip(1);
        let Some(next) = later.next().filter(|next| next.stretch == base.stretch) else {
            return Ok(self.live.clone().filter(|_| head.1.last_stretch() == base.stretch));
        };
        let partitions = load_record(&archive.bases(), &next.name).await?.partitions.into_iter();
        Ok(Some(
            partitions
                .filter(|one| one.kind != PartitionKind::Index)
                .map(|one| (one.id, (one.commands, one.digest)))
                .collect(),
        ))
    }

    /// The restored second may be past the digests, so this starts from the base again.
    async fn compare(&self, base: &ArchiveBase, digests: &Digests) -> Result<()> {
        let (mut replay, mut steps) =
            (Replay::load(self.timeline, base, self.scratch).await?, Steps::after(self.timeline, base));
        let limits = BTreeMap::from_iter(digests.iter().map(|(id, (commands, _))| (*id, *commands)));
        while replay.applied != limits {
            let short = || Error::corrupt(format!("the log after base {} ends too early", base.name));
            replay.apply(steps.next().await?.ok_or_else(short)?, &limits).await?;
        }
        let (state, digests, name) = (replay.freeze()?, digests.clone(), base.name.clone());
        let compare = move || {
            for (id, (rows, commands)) in &{ &state }.partitions {
                let kind = if *id == ROOT { PartitionKind::Root } else { PartitionKind::Tree };
                if tree::digest_of(kind, rows).map_err(Halt::into_error)?.to_bytes() != digests[id].1 {
                    return Err(Error::corrupt(format!(
                        "partition {id} differs from its leader's after base {name} and command {commands}"
                    )));
                }
            }
            Ok(())
        };
        blocking(compare).await
    }

    /// Reads bases, from a random one on, while the budget lasts. Of the others, it checks that no object is missing.
    async fn check_bases(&self, inventory: &Inventory, report: &mut DrillReport) -> Result<()> {
        let (all, bases) = (&self.timeline.catalog.bases, self.timeline.archive.bases());
        let mut budget = if self.is_full { u64::MAX } else { DRILL_BASE_SIZE_MAX };
        for base in all.iter().cycle().skip(self.env.random.below(all.len() as u64) as usize).take(all.len())
        {
            let record = load_record(&bases, &base.name).await?;
            record
                .check_files(&bases.sizes(&base.name).await?)
                .map_err(|e| e.context(format!("the archive's folder base/{}", base.name)))?;
            let Some(left) = budget.checked_sub(record.size()) else { continue };
            budget = left;
            for partition in
                record.partitions.iter().filter(|partition| partition.kind == PartitionKind::Index)
            {
                let mut reader = partition.reader(&bases, &base.name);
                while reader.next().await?.is_some() {}
            }
            let state = Replay::load(self.timeline, base, self.scratch).await?.freeze()?;
            report.chunks += self.check_content(inventory, Arc::new(state)).await?;
            report.objects +=
                1 + record.partitions.iter().map(|partition| partition.files.len() as u64).sum::<u64>();
        }
        Ok(())
    }

    async fn check_content(&self, inventory: &Inventory, state: Arc<PastState>) -> Result<u64> {
        let mut count = 0;
        for partition in Vec::from_iter(state.trees().into_keys()) {
            let mut next = Some(Vec::new());
            while let Some(from) = next {
                let state = state.clone();
                let list = move || {
                    namespace::list_references(&{ &state }.partitions[&partition].0, &from, GC_ROW_COUNT)
                };
                let page = blocking(list).await?;
                next = page.next.clone();
                count += inventory.check(&self.timeline.archive, page).await?;
            }
        }
        Ok(count)
    }
}
