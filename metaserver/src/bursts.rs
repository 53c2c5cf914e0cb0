//! Notices a device that encrypts or deletes files in bulk. Pure.
//!
//! Counting is cheap and happens for every write. Content is looked at only once many files of known types have been
//! rewritten, renamed or removed, so imports and backups, which only add, are never suspected.
//! Knows nothing of: alarms, where content is stored.

pub mod scramble;
#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, VecDeque};

use bytes::Bytes;
use chunk::manifest::{Content, Manifest};
use proto::namespace::{NewContent, Op};
use proto::objects::ObjectOp;
use types::{ChunkId, DeviceId, FileType, Millis, Path, Slot};

use crate::limits::{
    BURST_COUNT_MAX, BURST_GAP_MS, BURST_REMOVAL_COUNT, BURST_SAMPLE_COUNT, BURST_SAMPLE_SPACING_MAX,
    BURST_VICTIM_COUNT, SAMPLE_SIZE,
};

/// The start of a file's new content.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Sample {
    /// The bytes themselves.
    Head(Bytes),
    /// The chunk that they begin.
    Chunk(ChunkId),
}

/// What an operation asks for, by the last name of its path.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Act {
    /// New content; without a sample if the file is very large.
    Write(String, Option<Sample>),
    /// A new name for the first one.
    Rename(String, String),
    /// A file or folder goes to the trash.
    Remove(String),
}

impl Act {
    /// What an operation asks for, before its inline content is encrypted.
    pub fn of(op: &Op) -> Option<Self> {
        let name = |path: &Path| path.names().last().map(ToString::to_string);
        let key = |key: &types::ObjectKey| key.as_str().rsplit('/').next().map(str::to_owned);
        Some(match op {
            Op::CommitVersion { path, content: NewContent::File { manifest, .. }, .. } => {
                Self::Write(name(path)?, sample(manifest))
            }
            Op::Rename { source, target, .. } => Self::Rename(name(source)?, name(target)?),
            Op::Remove { path, .. } => Self::Remove(name(path)?),
            Op::Object(op) => match &**op {
                ObjectOp::Put { key: at, content, .. } => Self::Write(key(at)?, sample(&content.manifest)),
                ObjectOp::Rename { source, target, .. } => Self::Rename(key(source)?, key(target)?),
                ObjectOp::Delete { key: at, .. } => Self::Remove(key(at)?),
                _ => return None,
            },
            _ => return None,
        })
    }
}

fn sample(manifest: &Manifest) -> Option<Sample> {
    match &manifest.content {
        // A copy, so that a sample does not keep its whole request in memory.
        Content::Inline(bytes) => {
            Some(Sample::Head(Bytes::copy_from_slice(&bytes[..bytes.len().min(SAMPLE_SIZE)])))
        }
        Content::Chunks(chunks) => Some(Sample::Chunk(chunks.first()?.id)),
        Content::Tree { .. } | Content::Sealed { .. } => None,
    }
}

/// What became of an [`Act`].
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Effect {
    /// A write has replaced earlier content.
    pub is_rewrite: bool,
    /// The number of files in a folder that was removed.
    pub file_count: Option<u64>,
}

/// What has to be checked before an alarm is raised.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Check {
    /// Whether most of these latest writes are scrambled.
    Encryption(Vec<(String, Sample)>),
    /// Whether fewer files are left than were removed.
    Deletion,
}

/// A burst that may be an attack.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Suspicion {
    pub check: Check,
    /// Just before its first harmful change.
    pub since: Millis,
    /// The files that it has affected.
    pub count: u64,
    /// The name of the first.
    pub example: String,
}

/// One device's changes without a pause.
#[derive(Debug, Default)]
struct Burst {
    since: Millis,
    last: Millis,
    example: String,
    /// Files of known types that were rewritten, disguised or removed.
    victims: u64,
    /// Files removed, less those created.
    removed: i64,
    samples: VecDeque<(String, Sample)>,
    /// Writes since the last check for encryption, and how many there were between the last two.
    unchecked: (usize, usize),
    /// The value of `removed` at the last check for deletion.
    checked_removals: i64,
    is_reported: bool,
}

/// The current bursts, by device and slot.
#[derive(Debug, Default)]
pub struct Bursts(BTreeMap<(DeviceId, Slot), Burst>);

impl Bursts {
    /// Counts the changes of a write that was proposed at `now`.
    pub fn note(
        &mut self,
        key: (DeviceId, Slot),
        now: Millis,
        acts: impl IntoIterator<Item = (Act, Effect)>,
    ) -> Option<Suspicion> {
        let is_current = |burst: &Burst| now.since(burst.last) <= BURST_GAP_MS;
        if self.0.len() >= BURST_COUNT_MAX {
            self.0.retain(|_, burst| is_current(burst));
        }
        let mut current = self.0.remove(&key).filter(is_current);
        for (act, effect) in acts {
            let victim = victim_of(&act, effect);
            if let Some(name) = victim.filter(|_| current.is_none()) {
                current = Some(Burst {
                    since: Millis(now.0.saturating_sub(1)),
                    example: name.to_owned(),
                    ..Burst::default()
                });
            }
            let Some(burst) = &mut current else { continue };
            if victim.is_some() {
                burst.victims += effect.file_count.unwrap_or(1);
                // Concurrent writes are answered in any order.
                (burst.since, burst.last) =
                    (burst.since.min(Millis(now.0.saturating_sub(1))), burst.last.max(now));
            }
            burst.add(victim.is_some(), act, effect);
        }
        let mut burst = current.filter(|_| self.0.len() < BURST_COUNT_MAX)?;
        let suspicion = burst.suspicion();
        self.0.insert(key, burst);
        suspicion
    }

    /// Stops checking a burst that has caused an alarm.
    pub fn settle(&mut self, key: (DeviceId, Slot)) {
        self.0.entry(key).and_modify(|burst| burst.is_reported = true);
    }
}

impl Burst {
    fn add(&mut self, is_victim: bool, act: Act, effect: Effect) {
        match act {
            Act::Write(name, sample) => {
                self.removed -= i64::from(!effect.is_rewrite);
                self.unchecked.0 += usize::from(sample.is_some());
                self.samples.extend(sample.map(|sample| (name, sample)));
                if self.samples.len() > BURST_SAMPLE_COUNT {
                    self.samples.pop_front();
                }
            }
            Act::Remove(_) if is_victim => self.removed += effect.file_count.unwrap_or(1) as i64,
            Act::Remove(_) | Act::Rename(..) => {}
        }
    }

    /// Checks become rarer while they find nothing, so that a busy build costs few reads.
    fn suspicion(&mut self) -> Option<Suspicion> {
        let spacing = (2 * self.unchecked.1).clamp(BURST_SAMPLE_COUNT, BURST_SAMPLE_SPACING_MAX);
        let (check, count) = if self.is_reported {
            return None;
        } else if self.victims >= BURST_VICTIM_COUNT && self.unchecked.0 >= spacing {
            self.unchecked = (0, spacing);
            (Check::Encryption(self.samples.iter().cloned().collect()), self.victims)
        } else if self.removed >= BURST_REMOVAL_COUNT && self.removed > self.checked_removals {
            self.checked_removals = self.removed;
            (Check::Deletion, self.removed.unsigned_abs())
        } else {
            return None;
        };
        Some(Suspicion { check, since: self.since, count, example: self.example.clone() })
    }
}

/// The name of the file or folder that an act harms, if it is of a kind that people care about.
fn victim_of(act: &Act, effect: Effect) -> Option<&str> {
    let is_known = |name: &str| FileType::of(name).is_some();
    match act {
        Act::Write(name, _) if is_known(name) => effect.is_rewrite.then_some(name),
        // Like `report.docx.locked`.
        Act::Write(name, _) => name.rsplit_once('.').map(|(stem, _)| stem).filter(|stem| is_known(stem)),
        Act::Rename(old, new) => (is_known(old) && !is_known(new)).then_some(old),
        Act::Remove(name) => effect.file_count.map_or(is_known(name), |count| count > 0).then_some(name),
    }
}
