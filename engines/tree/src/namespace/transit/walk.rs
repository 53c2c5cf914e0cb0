//! Goes through a locked entry depth first: once to read its rows, and once to record the new ids. Both passes meet the
//! entries in the same order, so nothing has to remember which became which.

use std::ops::ControlFlow;

use bytes::Bytes;
use chunk::manifest::Manifest;
use env::mutant::Mutant;
use kv::{Order, Read};
use proto::command::LEVEL_NEWEST;
use proto::comments::Comment;
use proto::moves::{MoveCursor, MovedRow};
use proto::namespace::Kind;
use types::{Error, InodeId, Millis, Name, Result};

use super::row::{DepartureRow, DepartureStage, former_ids};
use crate::draft::Draft;
use crate::failure::{Failure, Halt, refuse, split_refusal};
use crate::limits::{FORMER_ID_COUNT_MAX, MOVE_PAGE_COUNT_MAX, MOVE_PAGE_SIZE_MAX};
use crate::namespace::comments::reads_quotes_since;
use crate::namespace::references::References;
use crate::namespace::retention::key::{PendingErase, of_pending_erase};
use crate::namespace::row::{DirentRow, bad_key};
use crate::namespace::sharing::nesting::nested_at;
use crate::namespace::sharing::reach::ReachJudge;
use crate::namespace::sharing::veil::{Veil, needs_veil};
use crate::namespace::table::Table;
use crate::namespace::{forwards, key};
use crate::row::{decode, encode, load, scan_page};

/// The tables whose rows go with their entry, in key order. A directory has only the first.
pub const PARTS: [Table; 4] = [Table::Conflict, Table::Comment, Table::Pin, Table::Version];

/// Takes the quote out of a comment's body.
pub type Unquote<'a> = &'a dyn Fn(Manifest) -> Result<Manifest>;

struct Visited {
    name: String,
    row: DirentRow,
    /// The directory with its entries: itself, or a shared folder's root.
    inner: Option<InodeId>,
}

struct DepthFirst<'a> {
    state: &'a dyn Read,
    /// The present entry, after those above it. Empty at the end.
    way: Vec<Visited>,
}

impl<'a> DepthFirst<'a> {
    fn at(state: &'a dyn Read, job: &DepartureRow, names: &[String]) -> Result<Self, Failure> {
        let mut walk = Self { state, way: Vec::new() };
        walk.enter(job.name.clone(), job.top.clone())?;
        for name in names {
            let dir = walk.way.last().and_then(|last| last.inner);
            let row = dir.map_or(Ok(None), |dir| load::<DirentRow>(state, &key::of_dirent(dir, name)))?;
            let Some(row) = row else { return refuse(Error::conflict("it has changed meanwhile")) };
            walk.enter(name.clone(), row)?;
        }
        Ok(walk)
    }

    fn enter(&mut self, name: String, row: DirentRow) -> Result<(), Halt> {
        let inner = match row.mount() {
            Some(id) => nested_at(self.state, row.inode, id)?.map(|nested| nested.row.root),
            None => (row.kind == Kind::Dir).then_some(row.inode),
        };
        self.way.push(Visited { name, row, inner });
        Ok(())
    }

    fn advance(&mut self) -> Result<(), Halt> {
        let mut after = None::<Name>;
        while let Some(last) = self.way.last() {
            let mut next = None::<(String, DirentRow)>;
            if let Some(dir) = last.inner {
                let (start, end) = key::dirents(dir, after.as_ref());
                scan_page(self.state, (&start, &end, Order::Forward), 1, |key, value| {
                    let name = key::dirent_name(key).ok_or_else(bad_key::<DirentRow>)?;
                    next = Some((name.to_owned(), decode(value)?));
                    Ok(())
                })?;
            }
            if let Some((name, row)) = next {
                return self.enter(name, row);
            }
            after = Some(Name::parse(&last.name).map_err(|_| bad_key::<DirentRow>())?);
            self.way.pop();
        }
        Ok(())
    }

    fn names(&self) -> Vec<String> {
        self.way.iter().skip(1).map(|visited| visited.name.clone()).collect()
    }
}

/// Gathers a page.
struct PageReader<'a> {
    state: &'a dyn Read,
    /// The state as the mover reads it. What is hidden from them stays behind (I-READERS).
    veiled: &'a dyn Read,
    job: &'a DepartureRow,
    now: Millis,
    unquote: Unquote<'a>,
    rows: Vec<MovedRow>,
    size: usize,
}

impl PageReader<'_> {
    fn add_entry(&mut self, depth: usize, Visited { name, row, inner }: &Visited) -> Result<()> {
        let mut ids = former_ids(self.state, row.inode)?;
        ids.push(row.inode);
        ids.drain(..ids.len().saturating_sub(FORMER_ID_COUNT_MAX));
        let row = match inner {
            Some(_) => encode(&DirentRow::dir(row.inode, row.changed, row.attributes.clone()), LEVEL_NEWEST),
            None => encode(row, LEVEL_NEWEST),
        };
        self.size += name.len() + row.len();
        self.rows.push(MovedRow::Entry { depth: depth as u32, name: name.clone(), row, ids });
        Ok(())
    }

    /// Adds an entry's other rows from a key on. Returns the first key that does not fit.
    fn add_parts(&mut self, visited: &Visited, from: &[u8]) -> Result<Option<Vec<u8>>> {
        let inode = visited.inner.unwrap_or(visited.row.inode);
        for table in PARTS.into_iter().take(if visited.inner.is_some() { 1 } else { PARTS.len() }) {
            let (start, end) = key::rows_of_inode(inode, table);
            let (first, mut found, mut next) = (start.as_slice().max(from), Vec::new(), None);
            if first >= end.as_slice() {
                continue;
            }
            let (veiled, count, size) = (self.veiled, self.rows.len(), &mut self.size);
            veiled.scan(first, &end, Order::Forward, &mut |key, value| {
                if is_full(count + found.len(), *size) {
                    next = Some(key.to_vec());
                    return ControlFlow::Break(());
                }
                *size += value.len();
                found.push((key.to_vec(), Bytes::copy_from_slice(value)));
                ControlFlow::Continue(())
            })?;
            for (key, value) in found {
                if let Some(row) = self.as_known(table, inode, &key, value)? {
                    let suffix = key[start.len()..].to_vec();
                    self.rows.push(MovedRow::Part { table: table.tag(), suffix, row });
                }
            }
            if next.is_some() {
                return Ok(next);
            }
        }
        Ok(None)
    }

    /// A row without what no veil hides: the pin of a version that stays behind, and a quote from before the mover's time.
    fn as_known(&self, table: Table, file: InodeId, key: &[u8], value: Bytes) -> Result<Option<Bytes>> {
        match (table, self.job.accessor.as_ref()) {
            (Table::Pin, _) => {
                let Some(version) = key::version_of(key).filter(|_| !Mutant::MoveDropsPins.is_planted())
                else {
                    return Ok(None);
                };
                Ok(self.veiled.get(&key::of_version(file, version))?.map(|_| value))
            }
            (Table::Comment, Some(who)) => {
                let comment: Comment<Manifest> = decode(&value).map_err(Halt::into_error)?;
                let reach = ReachJudge { state: self.state, who, now: self.now };
                let since = reads_quotes_since(reach, file, self.job.cargo.source)?;
                if since.is_some_and(|since| since == Millis(0) || comment.created > since) {
                    return Ok(Some(value));
                }
                Ok(Some(encode(&comment.map_body(self.unquote)?, LEVEL_NEWEST)))
            }
            _ => Ok(Some(value)),
        }
    }
}

fn is_full(count: usize, size: usize) -> bool {
    count >= MOVE_PAGE_COUNT_MAX || size >= MOVE_PAGE_SIZE_MAX
}

/// A departure's rows from a position on, and the position after them.
pub fn read_cargo(
    state: &dyn Read,
    job: &DepartureRow,
    from: &MoveCursor,
    (now, unquote): (Millis, Unquote<'_>),
) -> Result<(Vec<MovedRow>, MoveCursor)> {
    let MoveCursor::At(names, part) = from else { return Ok((Vec::new(), MoveCursor::End)) };
    let (id, mut part) = (job.cargo.source, part.clone());
    let veil = match &job.accessor {
        Some(who) if needs_veil(state, who, id, &job.cargo.owner)? => {
            Some(Veil::new(kv::Keyspace::new(state, Vec::new()), who.clone(), id, now))
        }
        _ => None,
    };
    let veiled: &dyn Read = match &veil {
        Some(veil) => veil,
        None => state,
    };
    let mut reader = PageReader { state, veiled, job, now, unquote, rows: Vec::new(), size: 0 };
    let mut walk = DepthFirst::at(state, job, names).map_err(Failure::into_error)?;
    while let Some(visited) = walk.way.last() {
        if part.is_none() {
            if is_full(reader.rows.len(), reader.size) {
                return Ok((reader.rows, MoveCursor::At(walk.names(), None)));
            }
            reader.add_entry(walk.way.len() - 1, visited)?;
        }
        if let Some(next) = reader.add_parts(visited, &part.take().unwrap_or_default())? {
            return Ok((reader.rows, MoveCursor::At(walk.names(), Some(next))));
        }
        walk.advance().map_err(Halt::into_error)?;
    }
    Ok((reader.rows, MoveCursor::End))
}

/// The chunks that some rows need.
pub fn cargo_references(rows: &[MovedRow]) -> Result<References> {
    let mut found = References::default();
    for row in rows {
        if let MovedRow::Part { table, row, .. } = row
            && let Some(table) = Table::from_tag(*table)
        {
            found.read(table, row).map_err(Halt::into_error)?;
        }
    }
    Ok(found)
}

/// Records the new ids of a page of entries, and returns the stage after that.
pub fn forward(draft: &mut Draft<'_>, job: &DepartureRow) -> Result<DepartureStage, Halt> {
    let DepartureStage::Forwarding(first, count, names) = &job.stage else { return Ok(job.stage.clone()) };
    let has_row = |key: Vec<u8>| draft.get(&key).map(|row| row.is_some()).map_err(Halt::new);
    // What is left of a purged entry would be counted wrongly.
    if !has_row(key::of_inode(job.top.inode))?
        || has_row(of_pending_erase(PendingErase::Inode(job.top.inode)))?
    {
        return Ok(DepartureStage::Sharing(*first));
    }
    let Ok(mut walk) = split_refusal(DepthFirst::at(&*draft, job, names))? else {
        return Ok(DepartureStage::Sharing(*first));
    };
    let mut entries = Vec::new();
    while entries.len() < MOVE_PAGE_COUNT_MAX
        && let Some(Visited { row, inner, .. }) = walk.way.last()
    {
        entries.push((row.inode, inner.filter(|root| *root != row.inode)));
        walk.advance()?;
    }
    let next = match walk.way.is_empty() {
        true => DepartureStage::Sharing(*first),
        false => DepartureStage::Forwarding(*first, count + entries.len() as u64, walk.names()),
    };
    for (copy, (item, root)) in (first.0 + count..).map(InodeId).zip(entries) {
        forwards::record(draft, item, copy, false)?;
        root.map_or(Ok(()), |root| forwards::record(draft, root, copy, true))?;
    }
    Ok(next)
}
