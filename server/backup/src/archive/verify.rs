//! Checks an archive without a cluster: the hash chain, the bases, the presence of all content, and some or all of it.

use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::Arc;

use chunk::manifest::Manifest;
use env::Env;
use env::task::blocking;
use futures::stream::{self, StreamExt};
use proto::archive::DrillReport;
use proto::keys::{Keys, UnlockKey};
use proto::map::{PartitionKind, ROOT};
use proto::upkeep::PartitionDigests;
use tree::namespace::{self, References};
use tree::{Halt, cut, root};
use types::limits::GC_ROW_COUNT;
use types::{Error, Millis, Result};

use super::damage::ArchiveDamage;
use super::files::opened;
use super::inventory::Inventory;
use super::objects::missing;
use super::recovery::{RecoveryGoal, Search};
use super::replay::{PastState, Replay, Steps};
use super::scratch::ScratchSpace;
use super::segment::{ArchiveBase, LogItem, segment_name};
use super::selection::Selection;
use super::timeline::Timeline;
use crate::limits::{
    DRILL_BASE_SIZE_MAX, DRILL_CHUNK_COUNT, DRILL_SEGMENT_COUNT, OBJECTS_IN_FLIGHT, SEGMENT_FOLDER_COUNT,
};
use crate::location::BackupLocation;
use crate::locations::load_record;
use crate::store::if_found;

/// The chunks and the partitions that a check has at hand.
type Part<'a> = (&'a Inventory, &'a Selection);

/// Restores a random second, and checks all partitions and objects or a sample. The error has a line for each damaged object.
pub async fn verify_archive(
    env: &Env,
    timeline: &Timeline,
    scratch: &ScratchSpace,
    unlock: &UnlockKey,
    is_full: bool,
) -> Result<DrillReport> {
    let (mut report, mut damage) =
        (DrillReport { started: env.clock.agreed(), ..DrillReport::default() }, ArchiveDamage::default());
    Check {
        env,
        timeline,
        scratch,
        unlock,
        is_full,
        turn: env.random.u64(),
        live: None,
        report: &mut report,
        damage: &mut damage,
    }
    .run()
    .await?;
    damage.verdict().map(|()| report)
}

pub(super) struct Check<'a> {
    pub env: &'a Env,
    pub timeline: &'a Timeline,
    pub scratch: &'a ScratchSpace,
    pub is_full: bool,
    /// Otherwise it chooses the partitions and chunks of an archive that is beyond the budget. The next one has the next.
    pub turn: u64,
    /// The digests of the running cluster, at a state that the log has reached.
    pub live: Option<PartitionDigests>,
    pub unlock: &'a UnlockKey,
    pub report: &'a mut DrillReport,
    pub damage: &'a mut ArchiveDamage,
}

impl Check<'_> {
    /// Goes on after damage, and fails only if the archive cannot be reached.
    pub async fn run(&mut self) -> Result<()> {
        let Timeline { archive, damage, .. } = self.timeline;
        self.damage.note(archive.check_header().await)?;
        self.damage.note(archive.notes().await)?;
        damage.iter().for_each(|e| self.damage.add(e, None));
        let mut ranges = archive.tag_ranges(self.scratch.budget.name_count, 1).await?;
        let mut batches = self.timeline.batches(self.scratch).await?;
        let (own_range, own_batch) = (self.turn % ranges.len() as u64, self.turn % batches.len() as u64);
        let range = ranges.remove(own_range as usize);
        if self.is_full {
            for other in ranges {
                self.read_chunks(&Inventory::list(archive, other).await?).await?;
            }
        } else {
            batches = vec![batches.swap_remove(own_batch as usize)];
        }
        let inventory = Inventory::list(archive, range).await?;
        self.read_chunks(&inventory).await?;
        self.check_log(&inventory).await?;
        let chance = self.env.random.u64();
        for batch in &batches {
            let restored = self.restore((&inventory, batch), chance).await;
            self.damage.note(restored)?;
            self.check_bases((&inventory, batch)).await?;
            if self.is_full || !self.damage.is_empty() {
                let newest = self.check_newest((&inventory, batch)).await;
                self.damage.note(newest)?;
            }
        }
        Ok(())
    }

    async fn read_chunks(&mut self, inventory: &Inventory) -> Result<()> {
        let (archive, all) = (&self.timeline.archive, &inventory.names);
        let count = if self.is_full { all.len() } else { all.len().min(DRILL_CHUNK_COUNT) };
        // Names are hashes, so any run of them is a random sample.
        let start = self.env.random.below(all.len().max(1) as u64) as usize;
        let read = |at: usize| async move {
            let name = all[at % all.len()];
            (name, archive.read(&name.to_string()).await)
        };
        let mut reads = stream::iter(start..start + count).map(read).buffer_unordered(OBJECTS_IN_FLIGHT);
        while let Some((name, read)) = reads.next().await {
            if self.damage.note(read)?.is_none() {
                self.damage.altered.insert(name);
            }
        }
        self.report.objects += count as u64;
        Ok(())
    }

    /// The files of the newest point, whose content may have arrived since the first listing.
    async fn check_newest(&mut self, (inventory, batch): Part<'_>) -> Result<()> {
        let goal = RecoveryGoal { accepts_damage: true, ..RecoveryGoal::default() };
        let state =
            Search::new(self.timeline, self.scratch, goal, batch.clone())?.reach().await?.0.freeze()?;
        self.check_files(
            &Inventory::list(&self.timeline.archive, inventory.range.clone()).await?,
            Arc::new(state),
        )
        .await
    }

    /// Earlier drills have read these segments, so it only looks that they are there.
    async fn list_log(&mut self, numbers: Range<u64>) -> Result<()> {
        let mut listed = Vec::new();
        for number in numbers.clone() {
            if number == numbers.start || number % SEGMENT_FOLDER_COUNT == 0 {
                listed = self.timeline.archive.segments_in(number / SEGMENT_FOLDER_COUNT).await?;
            }
            if listed.binary_search(&number).is_err() {
                self.damage.add(&missing(&segment_name(number)), None);
            }
        }
        Ok(())
    }

    /// Follows the hash chain, and looks for the content of every change that can be restored.
    async fn check_log(&mut self, inventory: &Inventory) -> Result<()> {
        let Timeline { archive, catalog, head, .. } = self.timeline;
        let recent = catalog
            .bases
            .iter()
            .nth_back(1)
            .map_or(0, |base| base.first)
            .min(head.0.saturating_sub(DRILL_SEGMENT_COUNT));
        let first = if self.is_full { catalog.first } else { recent.max(catalog.first) };
        self.list_log(catalog.first..first).await?;
        let mut segments = archive.segments(first..=head.0);
        while let Some(read) = segments.next().await {
            let Some((number, segment, _)) = self.damage.note(read)? else { continue };
            self.report.objects += 1;
            let base =
                catalog.bases.iter().rfind(|base| base.stretch == segment.stretch && base.first <= number);
            if base.is_none_or(|base| number >= base.copied.unwrap_or(head.1.copied)) {
                continue;
            }
            // Commands that no point follows may have chunks that only the next segment lists.
            let end = segment.items.iter().rposition(|item| matches!(item, LogItem::Point(_))).unwrap_or(0);
            for item in segment.items[..end].iter().take_while(|item| !matches!(item, LogItem::Gap(_))) {
                let LogItem::Commands(partition, _, commands) = item else { continue };
                for command in commands.iter().filter(|_| *partition != ROOT) {
                    let (count, faults) = inventory
                        .check(archive, (cut::added_content(command), self.is_full), &mut self.damage.altered)
                        .await?;
                    faults.iter().for_each(|fault| self.damage.add(fault, None));
                    self.report.chunks += count;
                }
            }
        }
        Ok(())
    }

    /// Restores a random second, and replays on to the next state whose digests are known.
    async fn restore(&mut self, (inventory, batch): Part<'_>, chance: u64) -> Result<()> {
        let (timeline, started) = (self.timeline, env::time::now());
        let spans = timeline.spans().await?;
        let span = spans.last().expect("a timeline has a base");
        let time = Some(Millis(span.from.0 + chance % (span.until.since(span.from) + 1)));
        let goal = RecoveryGoal { time, ..RecoveryGoal::default() };
        let (replay, _, base) =
            Search::past_damage(timeline, self.scratch, goal, batch.clone()).reach().await?;
        let state = Arc::new(replay.freeze()?);
        drop(replay);
        self.report.target = state.time;
        self.report.rto_ms += started.elapsed().as_millis() as u64;
        let counted = state.clone();
        self.report.files += blocking(move || {
            counted.settled()?.values().map(|rows| namespace::count_files(rows)).sum::<Result<u64>>()
        })
        .await?;
        // Content that arrived after the listing is not in it.
        let copied = base.copied.unwrap_or(timeline.head.1.copied);
        let later = Inventory::list(&timeline.archive, inventory.range.clone());
        let later = if copied <= timeline.head.0 { Some(later.await?) } else { None };
        self.check_files(later.as_ref().unwrap_or(inventory), state).await?;
        if let Some(digests) = self.digests_after(base).await? {
            self.compare((base, batch), &digests).await?;
            self.report.digests += digests.keys().filter(|id| batch.has(**id)).count() as u64;
        }
        Ok(())
    }

    async fn digests_after(&self, base: &ArchiveBase) -> Result<Option<PartitionDigests>> {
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
    async fn compare(
        &self,
        (base, batch): (&ArchiveBase, &Selection),
        digests: &PartitionDigests,
    ) -> Result<()> {
        let (mut replay, mut steps) = (
            Replay::load(self.timeline, base, self.scratch, batch).await?,
            Steps::after(self.timeline, base),
        );
        let limits = BTreeMap::from_iter(digests.iter().map(|(id, (commands, _))| (*id, *commands)));
        while limits.iter().any(|(id, limit)| replay.applied.get(id).unwrap_or(&0) != limit) {
            let short = || Error::corrupt(format!("the log after base {} ends too early", base.name));
            replay.apply(steps.next().await?.ok_or_else(short)?, &limits).await?;
        }
        let (state, digests, name) = (replay.freeze()?, digests.clone(), base.name.clone());
        let compare = move || {
            for (id, (rows, commands)) in
                { &state }.partitions.iter().filter(|(id, _)| digests.contains_key(id))
            {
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
    async fn check_bases(&mut self, part: Part<'_>) -> Result<()> {
        let all = &self.timeline.catalog.bases;
        let mut budget = if self.is_full { u64::MAX } else { DRILL_BASE_SIZE_MAX };
        for base in all.iter().cycle().skip(self.env.random.below(all.len() as u64) as usize).take(all.len())
        {
            let checked = self.check_base(base, part, &mut budget).await;
            self.damage.note(checked)?;
        }
        Ok(())
    }

    async fn check_base(
        &mut self,
        base: &ArchiveBase,
        (inventory, batch): Part<'_>,
        budget: &mut u64,
    ) -> Result<()> {
        let bases = self.timeline.archive.bases();
        let record = load_record(&bases, &base.name).await?;
        record
            .check_files(&bases.sizes(&base.name).await?)
            .map_err(|e| e.context(format!("the archive's folder base/{}", base.name)))?;
        let Some(left) = budget.checked_sub(record.size()) else { return Ok(()) };
        *budget = left;
        let own = Vec::from_iter(record.partitions.iter().filter(|partition| batch.has(partition.id)));
        for partition in own.iter().filter(|partition| partition.kind == PartitionKind::Index) {
            let mut reader = partition.reader(&bases, &base.name);
            while reader.next().await?.is_some() {}
        }
        let state = Replay::load(self.timeline, base, self.scratch, batch).await?.freeze()?;
        self.check_files(inventory, Arc::new(state)).await?;
        self.report.objects += u64::from(batch.has(ROOT))
            + own.iter().map(|partition| partition.files.len() as u64).sum::<u64>();
        Ok(())
    }

    /// Goes from each file to its content, and decrypts what is inline.
    async fn check_files(&mut self, inventory: &Inventory, state: Arc<PastState>) -> Result<()> {
        let keys = Arc::new(root::open_ring(&root::key_ring(state.root())?, self.unlock)?);
        for partition in Vec::from_iter(state.trees().into_keys()) {
            let mut next = Some(Vec::new());
            while let Some(from) = next {
                let (rows, keys, files) = (state.clone(), keys.clone(), &state.partitions[&partition].0);
                let list = move || {
                    let (found, next) =
                        namespace::list_contents(&{ &rows }.partitions[&partition].0, &from, GC_ROW_COUNT)?;
                    Ok((
                        Vec::from_iter(
                            found.into_iter().map(|(key, manifest)| (key, content_of(&keys, manifest))),
                        ),
                        next,
                    ))
                };
                let page;
                (page, next) = blocking(list).await?;
                for (key, content) in page {
                    let (count, faults) = match content {
                        Ok(content) => {
                            inventory
                                .check(
                                    &self.timeline.archive,
                                    (content, self.is_full),
                                    &mut self.damage.altered,
                                )
                                .await?
                        }
                        Err(e) => (0, vec![e]),
                    };
                    self.report.chunks += count;
                    for fault in faults {
                        self.damage.add(&fault, Some(&namespace::label_of_row(files, &key)?));
                    }
                }
            }
        }
        Ok(())
    }
}

/// The chunks of a manifest, or why its inline content cannot be read. A key that was destroyed is no fault.
fn content_of(keys: &Keys, manifest: Manifest) -> Result<References> {
    let mut content = References::default();
    if_found(opened(keys, manifest))?.iter().for_each(|manifest| content.add(manifest));
    Ok(content)
}
