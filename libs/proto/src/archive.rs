//! The continuous archive: its settings, its state, and what it reads from partitions (decision 0054). Level 13.

use bytes::Bytes;
use serde::{Deserialize, Serialize};
use types::{ChunkId, ChunkKey, Millis, NamespaceId, PartitionId, Path, Result, TenantId};

/// Where an archive is.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ArchivePlace {
    /// An absolute path, or `s3://BUCKET/PREFIX`.
    pub location: String,
    /// The variables that give access to the bucket, encrypted with the archive's key.
    pub variables: Bytes,
}

/// How far back an archive reaches.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ArchiveRetention {
    /// Every second of this many days.
    pub days: u32,
    /// One point of each of this many days.
    pub daily: u32,
    /// One point of each month of this many years.
    pub years: u32,
}

impl Default for ArchiveRetention {
    fn default() -> Self {
        Self { days: 7, daily: 35, years: 7 }
    }
}

/// The root partition's record of the archive.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ArchiveLedger {
    /// The archive that the cluster writes to.
    pub target: Option<(ArchivePlace, ArchiveRetention)>,
    /// The archive that the cluster was restored from, until it has all content again.
    pub source: Option<ArchivePlace>,
    /// The latest drills, oldest first.
    pub drills: Vec<DrillReport>,
}

/// A change to the [`ArchiveLedger`]. As a request, it is for meta nodes only.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum ArchiveChange {
    /// Sets the target, or turns archiving off.
    Target(Option<(ArchivePlace, ArchiveRetention)>),
    /// All content has been fetched from the source.
    Refilled,
    /// Records a drill.
    Drilled(DrillReport),
    /// Makes a rehearsal the real cluster. Level 16.
    EndRehearsal,
}

/// The result of restoring into scratch space.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct DrillReport {
    /// When it began.
    pub started: Millis,
    /// The second that it restored.
    pub target: Millis,
    /// The most that the archived metadata was behind since the drill before.
    pub metadata_rpo_ms: u64,
    /// The same for the points whose content was archived too.
    pub content_rpo_ms: u64,
    /// How long it took to rebuild the metadata, after which a cluster can serve.
    pub rto_ms: u64,
    /// Files at that second.
    pub files: u64,
    /// Partitions whose replayed rows were compared with their leader's digest.
    pub digests: u64,
    /// Chunks that files needed, and that the archive was checked for.
    pub chunks: u64,
    /// Objects that were read and authenticated.
    pub objects: u64,
    /// Why it failed, with a line for each damaged object; `None` if it passed.
    pub problem: Option<String>,
}

/// Shows or controls the archive. Administrators only.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum ControlArchive {
    /// Changes nothing.
    Show,
    /// Stops archiving, and leaves the archive as it is.
    Off,
    /// Starts a task under an id of the caller's choice; `Busy` during another.
    Start(u64, ArchiveTask),
}

/// Starts archiving, once every meta node has reached the location. What it leaves out stays as the archive has it.
/// Administrators only.
#[derive(Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct SetArchive {
    /// See [`ArchivePlace::location`].
    pub location: String,
    /// The variables that give access to the bucket.
    pub variables: Vec<(String, String)>,
    /// See [`ArchiveRetention::days`].
    pub days: Option<u32>,
    /// See [`ArchiveRetention::daily`].
    pub daily: Option<u32>,
    /// See [`ArchiveRetention::years`].
    pub years: Option<u32>,
    /// The retention of an archive that has none yet.
    pub otherwise: ArchiveRetention,
    /// Applies a shorter retention even if points expire at once.
    pub may_drop_points: bool,
}

impl SetArchive {
    /// The retention that it makes of an earlier one.
    pub fn applied_to(&self, old: ArchiveRetention) -> ArchiveRetention {
        ArchiveRetention {
            days: self.days.unwrap_or(old.days),
            daily: self.daily.unwrap_or(old.daily),
            years: self.years.unwrap_or(old.years),
        }
    }
}

impl std::fmt::Debug for SetArchive {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "SetArchive({})", self.location)
    }
}

/// Response to [`SetArchive`].
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ArchiveSet {
    /// The times of the full copies that would be deleted or lose their log. If there are any, nothing was changed.
    pub dropped: Vec<Millis>,
}

/// Asks what the cluster knows of its own restores.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct FetchRestores;

/// The answer to [`FetchRestores`].
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct RestoreList {
    /// Each [`types::Epoch::history`] and when it began, oldest first. One from before level 16 begins with that level.
    pub histories: Vec<(u64, Millis)>,
    /// The latest was for a trial, so the cluster must change nothing outside itself.
    pub is_rehearsal: bool,
}

/// Makes a rehearsal the real cluster. Administrators only.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct EndRehearsal;

/// Work that the root leader does with the archive on request.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum ArchiveTask {
    /// Runs a drill.
    Drill {
        /// Reads every object instead of a sample.
        is_full: bool,
    },
    /// Copies files as they were into a new folder of their namespace.
    Recover {
        /// The namespace, then and now.
        namespace: NamespaceId,
        /// A file or folder at that time.
        path: Path,
        /// The last point at or before this time is used.
        time: Millis,
    },
}

/// The result of an [`ArchiveTask`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum ArchiveTaskDone {
    /// A drill has ended, well or not.
    Drilled(DrillReport),
    /// Files were recovered.
    Recovered {
        /// The time that they are from.
        time: Millis,
        /// The new folder.
        folder: Path,
        /// How many there are.
        files: u64,
        /// Their size.
        bytes: u64,
    },
}

/// What the root leader knows of its own archiving.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ArchiveProgress {
    /// Age of the newest archived metadata; `None` until this leader has archived some.
    pub metadata_lag_ms: Option<u64>,
    /// Age of the newest point whose content is archived too; `None` until a restore is possible.
    pub content_lag_ms: Option<u64>,
    /// For how long this leader has been in charge, or since it last had a point that can be restored.
    pub running_ms: u64,
    /// What keeps it from working.
    pub problem: Option<String>,
    /// Chunks that it has fetched from the source.
    pub refilled: u64,
    /// The latest task, and its result once it has one.
    pub task: Option<(u64, Option<Result<ArchiveTaskDone>>)>,
}

/// Response to [`ControlArchive`].
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ArchiveStatus {
    /// The location that the cluster writes to, and how far back it reaches.
    pub target: Option<(String, ArchiveRetention)>,
    /// The location that it is still fetching content from.
    pub source: Option<String>,
    /// The latest drills, oldest first.
    pub drills: Vec<DrillReport>,
    /// How long ago the last drill passed.
    pub drill_age_ms: Option<u64>,
    /// The state of the work.
    pub progress: ArchiveProgress,
}

impl ArchiveStatus {
    /// The latest drill that passed.
    pub fn last_passed(&self) -> Option<&DrillReport> {
        self.drills.iter().rfind(|drill| drill.problem.is_none())
    }

    /// The time up to which audit events are in the archive for years, and old enough to leave the cluster. The first
    /// point of each month is kept, and the one before a drill has all that were this old by then.
    pub fn audit_kept_until(&self) -> Option<Millis> {
        self.target.as_ref().filter(|(_, retention)| retention.years > 0)?;
        let age_ms = crate::limits::AUDIT_KEEP_TIME.as_millis() as u64;
        self.last_passed()?.target.0.checked_sub(age_ms).map(Millis)
    }

    /// What an administrator has to look at.
    pub fn problems(&self) -> Vec<String> {
        use crate::limits::{ARCHIVE_LAG_MAX, DRILL_AGE_MAX};
        let ArchiveProgress { metadata_lag_ms, content_lag_ms, running_ms, problem, .. } = &self.progress;
        let mut problems =
            Vec::from_iter(problem.iter().map(|why| format!("the archive is not working: {why}")));
        let failed = self.drills.last().and_then(|drill| drill.problem.as_ref());
        problems.extend(failed.map(|why| format!("the last check of the archive failed: {why}")));
        if self.target.is_none() {
            return problems;
        }
        let lag_ms = metadata_lag_ms.unwrap_or(*running_ms).max(content_lag_ms.unwrap_or(0));
        if problem.is_none() && u128::from(lag_ms) > ARCHIVE_LAG_MAX.as_millis() {
            let seconds = lag_ms / 1000;
            problems.push(match metadata_lag_ms {
                Some(_) => format!("the archive is {seconds} s behind: check the way to it"),
                None => {
                    format!("the last {seconds} s cannot be restored until the archive has a new full copy")
                }
            });
        }
        if failed.is_none()
            && self.drill_age_ms.is_some_and(|age| u128::from(age) > DRILL_AGE_MAX.as_millis())
        {
            problems.push(
                "no recovery drill has passed for two days: run `cloudsync admin archive drill`".into(),
            );
        }
        problems
    }
}

/// Asks a meta node whether it reaches an archive. Meta nodes only.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct CheckArchive(pub ArchivePlace);

/// Asks a meta node for a chunk from the archive, which is the response's body. Nodes only.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct FetchArchived(pub ChunkKey);

/// A position in a partition's log.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct LogCursor {
    /// The term of the last entry.
    pub term: u64,
    /// The index of that entry, which may hold several commands.
    pub entry: u64,
    /// The number of commands up to it.
    pub commands: u64,
}

/// Reads the commands that a partition has applied. Meta nodes only.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ReadLog {
    /// Any partition; its leader answers.
    pub partition: PartitionId,
    /// Where the last read ended; `None` to learn only where the log ends.
    pub after: Option<LogCursor>,
}

/// Response to [`ReadLog`].
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct LogRead {
    /// The commands after the cursor, of which those that an operator has skipped are empty. `None` if the log
    /// does not continue there.
    pub commands: Option<Vec<Bytes>>,
    /// Where they end, or else where the log does.
    pub cursor: LogCursor,
    /// More commands follow.
    pub more: bool,
}

/// Lists a page of the chunks that a tree partition references. Meta nodes only.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ListReferences {
    /// Its leader answers.
    pub partition: PartitionId,
    /// Where to continue; empty to begin.
    pub from: Bytes,
}

/// Response to [`ListReferences`], from one slot.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ReferencePage {
    /// Each chunk is in the scope of one of these.
    pub tenants: Vec<TenantId>,
    /// Chunks of files.
    pub chunks: Vec<ChunkId>,
    /// Manifest nodes, which reference further chunks.
    pub nodes: Vec<ChunkId>,
    /// Where to continue; `None` at the end.
    pub next: Option<Bytes>,
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn audit_events_leave_only_for_a_lasting_archive_that_a_drill_has_proved() {
        let target = Millis(crate::limits::AUDIT_KEEP_TIME.as_millis() as u64 + 5);
        let drill = |problem: Option<&str>| DrillReport {
            target,
            problem: problem.map(str::to_owned),
            ..Default::default()
        };
        for (years, drills, want) in [
            (None, vec![drill(None)], None),
            (Some(0), vec![drill(None)], None),
            (Some(7), vec![], None),
            (Some(7), vec![drill(Some("damaged"))], None),
            (Some(7), vec![drill(None)], Some(Millis(5))),
        ] {
            let target =
                years.map(|years| ("l".to_owned(), ArchiveRetention { years, ..Default::default() }));
            let status = ArchiveStatus { target, drills, ..Default::default() };
            assert_eq!(status.audit_kept_until(), want, "{status:?}");
        }
    }
}
