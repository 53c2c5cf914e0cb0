//! A drill: verifies the archive against the running cluster, and records the result in the root partition.

use proto::archive::{ArchiveChange, ArchiveTaskDone, DrillReport};
use proto::map::PartitionKind;
use proto::upkeep::{LongTask, PartitionDigests, TaskOutcome};
use tracing::{error, info, warn};
use types::{Error, Result};

use super::damage::{ArchiveDamage, shortened};
use super::objects::{Archive, ContentName, damaged, is_damage, missing};
use super::segment::segment_name;
use super::session::Session;
use super::site::ArchiverSite;
use super::timeline::Timeline;
use super::verify::Check;
use crate::crew::Crew;
use crate::limits::{
    DRILL_CATCH_UP_TIMEOUT, DRILL_CONTENT_WAIT, DRILL_DAMAGE_COUNT_MAX, PRUNE_BATCH_COUNT_MAX,
};

impl Session {
    pub async fn drill(&self, is_full: bool) -> DrillReport {
        let _alone = self.reading.lock().await;
        let mut report = DrillReport { started: self.now(), ..DrillReport::default() };
        match self.check(is_full, &mut report).await {
            Ok(()) => info!(files = report.files, rto_ms = report.rto_ms, "a recovery drill has passed"),
            Err(e) => {
                error!("a recovery drill has failed: {}", shortened(e.message(), 1));
                self.state.send_modify(|state| state.is_suspect |= is_damage(&e));
                report.problem = Some(e.message().to_owned());
            }
        }
        let brief = DrillReport { problem: report.problem.as_ref().map(|all| shortened(all, 1)), ..report };
        if let Err(e) = self.site.cluster.ask_root(&ArchiveChange::Drilled(brief)).await {
            warn!("the result of a drill cannot be recorded: {e}");
        }
        report
    }

    async fn check(&self, is_full: bool, report: &mut DrillReport) -> Result<()> {
        self.archive.check_header().await?;
        let digests = self.live_digests().await?;
        if let Some(why) = self.problems.of("content") {
            return Err(Error::unavailable(format!("the newest files cannot be restored: {why}")));
        }
        self.state.send_modify(|state| {
            (report.metadata_rpo_ms, report.content_rpo_ms) = std::mem::take(&mut state.worst_lags)
        });
        let (next, hash) = self.state.borrow().next;
        let timeline = Timeline::open(&self.archive).await?;
        // Only the writer can tell that the end of the log is gone.
        if timeline.last + 1 < next {
            return Err(missing(&segment_name(timeline.last + 1)));
        }
        if self.archive.read_segment(next - 1).await?.1 != hash {
            return Err(damaged(&segment_name(next - 1)));
        }
        let note = self.state.borrow().note;
        let mut damage = ArchiveDamage::default();
        if let Some(number) = note {
            damage.note(self.archive.expect_note(number).await)?;
        }
        let task = (None, LongTask::Drill { is_full, digests });
        let outcome = self.site.delegate(&Crew::new(1), (&self.place, &self.archive), task).await?;
        let Some(ArchiveTaskDone::Drilled(mut found)) = outcome.done else {
            return Err(Error::internal("a drill has ended without a report"));
        };
        let altered = outcome.altered.into_iter().map(|(tag, scope)| ContentName { tag, scope });
        self.state.send_modify(|state| state.damaged.extend(altered));
        let own = damage.verdict().err().map(|e| e.message().to_owned());
        let faults = Vec::from_iter(own.into_iter().chain(found.problem.take()));
        let DrillReport { started, metadata_rpo_ms, content_rpo_ms, .. } = *report;
        *report = DrillReport { started, metadata_rpo_ms, content_rpo_ms, ..found };
        if faults.is_empty() { Ok(()) } else { Err(Error::corrupt(faults.join("\n"))) }
    }

    /// The digests of the partitions, once the log and the content have reached the state that they describe.
    async fn live_digests(&self) -> Result<PartitionDigests> {
        let (cluster, mut digests) = (&self.site.cluster, PartitionDigests::new());
        let floor = self.state.borrow().published.bases.last().map(|base| base.name.clone());
        let floor = crate::locations::load_record(&self.archive.bases(), &floor.unwrap_or_default())
            .await?
            .partitions;
        for partition in floor.iter().filter(|partition| partition.kind != PartitionKind::Index) {
            let mut found = Err(Error::unavailable("none of its voters has caught up"));
            for voter in cluster.map().voters(partition.id).to_vec() {
                match cluster.fetch_digest(voter, partition.id).await {
                    Ok(digest) if digest.applied < partition.commands => {}
                    answer => found = answer,
                }
                if found.is_ok() {
                    break;
                }
            }
            let found = found.map_err(|e| {
                Error::unavailable(format!("partition {} gives no digest: {}", partition.id, e.message()))
            })?;
            digests.insert(partition.id, (found.applied, found.digest));
        }
        let now = Some(self.now());
        let caught_up = async {
            self.until(|state| state.metadata_time > now).await;
            let listed = self.state.borrow().listed;
            // A backlog of content only narrows what is checked.
            let _ =
                env::time::timeout(DRILL_CONTENT_WAIT, self.until(|state| state.published_copied >= listed))
                    .await;
        };
        let late = |_| Error::unavailable("the archive does not catch up with the cluster");
        env::time::timeout(DRILL_CATCH_UP_TIMEOUT, caught_up).await.map_err(late)?;
        Ok(digests)
    }
}

/// The part of a drill that reads rows and content.
pub async fn read_back(
    site: &ArchiverSite,
    archive: &Archive,
    is_full: bool,
    digests: PartitionDigests,
) -> Result<TaskOutcome> {
    let (ArchiverSite { cluster, scratch, unlock, .. }, timeline) = (site, &Timeline::open(archive).await?);
    let (env, mut report, mut damage) = (&cluster.env, DrillReport::default(), ArchiveDamage::default());
    let (turn, live) = (env.clock.agreed().0 / site.day_ms(), Some(digests));
    Check { env, timeline, scratch, unlock, is_full, turn, live, report: &mut report, damage: &mut damage }
        .run()
        .await?;
    report.problem = damage.verdict().err().map(|e| shortened(e.message(), DRILL_DAMAGE_COUNT_MAX));
    let altered =
        damage.altered.iter().take(PRUNE_BATCH_COUNT_MAX).map(|name| (name.tag, name.scope)).collect();
    Ok(TaskOutcome { done: Some(ArchiveTaskDone::Drilled(report)), altered, ..TaskOutcome::default() })
}
