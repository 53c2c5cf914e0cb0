//! Describes a file or an object as steps, so that an edge can assemble it from its cache.

use std::ops::Range;
use std::sync::Arc;

use proto::buckets::{ObjectOpened, Piece};
use proto::edge::{Challenge, PlanStep};
use types::{Error, Result};

use crate::bucket::Bucket;
use crate::download::Download;
use crate::limits::PLAN_STEP_COUNT_MAX;

/// An opened byte range, with its reader's permissions.
#[derive(Debug)]
pub struct PlanSource {
    range: Range<u64>,
    /// The file or the object's current part: its offset, the opened range and its content.
    part: Option<(u64, Range<u64>, Download)>,
    object: Option<(Arc<Bucket>, ObjectOpened)>,
}

impl PlanSource {
    /// `range` is the one for which the download was opened.
    pub fn file(download: Download, range: Range<u64>) -> Self {
        Self { range: range.clone(), part: Some((0, range, download)), object: None }
    }

    /// The object must not be encrypted with a key of its own.
    pub fn object(bucket: Arc<Bucket>, opened: ObjectOpened) -> Self {
        Self { range: opened.range.0..opened.range.1, part: None, object: Some((bucket, opened)) }
    }

    /// Length of the range in bytes.
    pub fn length(&self) -> u64 {
        self.range.end - self.range.start
    }

    /// A page of steps from `offset` within the range; empty past its end. `Denied` if the reader has lost access.
    pub async fn page(&mut self, challenge: &Challenge, offset: u64) -> Result<Vec<PlanStep>> {
        let (mut at, mut steps) = (self.range.start.saturating_add(offset), Vec::new());
        while at < self.range.end && steps.len() < PLAN_STEP_COUNT_MAX {
            if !self.part.as_ref().is_some_and(|(_, opened, _)| opened.contains(&at)) {
                self.open_part(at).await?;
            }
            let (start, _, download) = self.part.as_ref().ok_or_else(incomplete)?;
            let more = download.plan_for_edge(challenge, at - start..u64::MAX).await?;
            if more.is_empty() {
                return Err(incomplete());
            }
            at += more.iter().map(PlanStep::size).sum::<u64>();
            steps.extend(more);
        }
        steps.truncate(PLAN_STEP_COUNT_MAX);
        Ok(steps)
    }

    async fn open_part(&mut self, at: u64) -> Result<()> {
        let (bucket, opened) = self.object.as_mut().ok_or_else(incomplete)?;
        let holds = |piece: &Piece| (piece.offset..piece.offset + piece.manifest.size).contains(&at);
        if !opened.pieces.iter().any(holds) {
            *opened = bucket.reopen(opened, at..self.range.end).await?;
        }
        let Piece { offset, manifest, tickets, .. } =
            opened.pieces.iter().find(|piece| holds(piece)).cloned().ok_or_else(incomplete)?;
        let end = self.range.end.min(offset + manifest.size);
        let download =
            Download::of(bucket.blocks.clone(), (manifest, tickets), at - offset..end - offset).await?;
        self.part = Some((offset, at..end, download));
        Ok(())
    }
}

fn incomplete() -> Error {
    Error::corrupt("the manifest does not cover the requested range")
}
