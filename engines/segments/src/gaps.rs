//! Indexes the records that could not be read during a replay or an index rebuild, once they read well.
//!
//! Owns: which of them count. A shard that was deleted meanwhile comes back, and is deleted again as an orphan.
//! Knows nothing of: when a gap may be given up.

use std::ops::ControlFlow;

use types::Result;

use crate::change::Change;
use crate::index::{Entry, Gap, IndexChange, ShardState};
use crate::record::Header;
use crate::records;
use crate::segment;
use crate::segment::walk::Step;
use crate::shared::Shared;

/// Reads a gap from the medium again; `None` if nothing in it reads well.
pub(crate) fn reread(shared: &Shared, gap: Gap) -> Result<Option<Change>> {
    let Ok(file) = shared.files.get(gap.segment) else { return Ok(None) };
    let end = gap.end.min(file.len()?);
    segment::evict(&*file, gap.start.min(end), end);
    let (mut headers, mut is_whole) = (Vec::new(), true);
    records::visit(shared, gap.segment, &*file, gap.start, &mut |step| {
        let is_last = step.end() >= end;
        match step {
            Step::Record(header) => headers.push(header),
            Step::Bad(_) => is_whole = false,
        }
        Ok(if is_last { ControlFlow::Break(()) } else { ControlFlow::Continue(()) })
    })?;
    Ok((is_whole || !headers.is_empty()).then_some(Change::Fill { gap, headers, is_whole }))
}

/// Indexes the shards among a gap's records, unless the index has something newer.
pub(crate) fn fill(index: &mut IndexChange, gap: Gap, headers: &[Header], is_whole: bool) -> Result<()> {
    // Without the gap, compaction may have removed the segment.
    if !index.has_gap(gap)? {
        return Ok(());
    }
    for header in headers {
        index.extend(gap.segment, header.end())?;
        let Some(entry) = Entry::of(header, gap.segment) else { continue };
        let known = index.known(&header.key)?;
        let is_repair = matches!(known, ShardState::Lost(_)) && known.is_replaced(header.replaces);
        if known == ShardState::Absent || is_repair {
            index.put(header.key, entry)?;
        }
    }
    if is_whole {
        index.close_gap(gap);
    }
    Ok(())
}
