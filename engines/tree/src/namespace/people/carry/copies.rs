//! Recognises the moves that were a copy and a deletion: those out of a hold, and to another drive.

use std::collections::{BTreeMap, BTreeSet};

use kv::{Order, Read};
use serde::{Deserialize, Serialize};
use types::{ChunkId, InodeId, Millis, Slot};

use super::reach::{Removal, Ways};
use super::trees::Trees;
use crate::failure::Halt;
use crate::namespace::key::{file_of, inode_in, of_inode, table_range, versions};
use crate::namespace::row::{VersionContent, VersionRow};
use crate::namespace::table::Table;
use crate::row::{decode, scan_page};

/// The first time that somebody stored some content in a new file, and the way up from each such file.
type Stored = (Millis, Vec<Vec<InodeId>>);

/// The files that were made later, by content and author.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct LaterCopies(BTreeMap<ChunkId, BTreeMap<String, Stored>>);

impl LaterCopies {
    pub fn of(then: &Trees<'_>, later: &Trees<'_>) -> Result<Self, Halt> {
        let (mut found, mut slot_ways) = (Self(BTreeMap::new()), None::<(Slot, Ways<'_>)>);
        later.each(
            Table::Version,
            |slot| then.has(slot),
            |_, key, value| {
                if let Some((file, rows)) = file_of(key).zip(later.around(key))
                    && then.get(&of_inode(file))?.is_none()
                {
                    let VersionRow { content, author, committed, .. } = decode(value)?;
                    let ways = match slot_ways.take() {
                        Some((slot, ways)) if slot == file.slot() => ways,
                        _ => Ways::with_trash(rows, file.slot())?,
                    };
                    found.add(content.root(), author, (committed, vec![ways.up(file, false)?]));
                    slot_ways = Some((file.slot(), ways));
                }
                Ok(())
            },
        )?;
        Ok(found)
    }

    pub fn merge(&mut self, other: Self) {
        for (content, authors) in other.0 {
            authors.into_iter().for_each(|(author, stored)| self.add(content, author, stored));
        }
    }

    fn add(&mut self, content: ChunkId, author: String, (time, ways): Stored) {
        let (first, all) = self.0.entry(content).or_default().entry(author).or_insert((time, Vec::new()));
        *first = time.min(*first);
        all.extend(ways);
    }

    /// Whether whoever deleted some content had also stored it beyond an opening.
    pub fn has_escaped(&self, content: ChunkId, removal: &Removal, opening: InodeId) -> bool {
        let stored = self.0.get(&content).and_then(|authors| authors.get(&removal.author));
        stored.is_some_and(|(first, reaches)| {
            *first <= removal.time && reaches.iter().any(|reach| !reach.contains(&opening))
        })
    }

    /// The files of a slot that were moved so, each with the folders above its copies. Whoever deleted it had copied it
    /// before, along with all others that went with it. Of a purged file, only the content is known.
    pub fn moved(
        &self,
        then: &dyn Read,
        later: &Ways<'_>,
        slot: Slot,
    ) -> Result<BTreeMap<InodeId, BTreeSet<InodeId>>, Halt> {
        let ((start, end), mut copied, mut incomplete) =
            (table_range(slot, Table::Inode), Vec::new(), BTreeSet::new());
        scan_page(then, (&start, &end, Order::Forward), usize::MAX, |key, _| {
            if let Some(file) = inode_in(key, &[Table::Inode])
                && later.is_deleted(file)?
                && let Some(content) = newest(later.rows, file)?.or(newest(then, file)?)
                && content.size() > 0
            {
                let removal = later.removal(file)?;
                let copies = Vec::from_iter(self.0.get(&content.root()).into_iter().flatten().filter(
                    |(author, (first, _))| {
                        removal.is_none_or(|removal| removal.author == **author && *first <= removal.time)
                    },
                ));
                let top = removal.map_or(file, |removal| removal.top);
                match copies.is_empty() {
                    true => _ = incomplete.insert(top),
                    false => copied.push((
                        top,
                        file,
                        copies.iter().flat_map(|(_, (_, reach))| reach).flatten().copied().collect(),
                    )),
                }
            }
            Ok(())
        })?;
        Ok(copied
            .into_iter()
            .filter(|(top, ..)| !incomplete.contains(top))
            .map(|(_, file, reach)| (file, reach))
            .collect())
    }
}

/// The content of a file's newest version.
pub fn newest(state: &dyn Read, file: InodeId) -> Result<Option<VersionContent>, Halt> {
    let ((start, end), mut found) = (versions(file, None), None);
    scan_page(state, (&start, &end, Order::Forward), 1, |_, value| {
        found = Some(decode::<VersionRow>(value)?.content);
        Ok(())
    })?;
    Ok(found)
}
