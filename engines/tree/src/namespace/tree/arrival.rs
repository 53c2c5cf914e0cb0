//! Gathers the rows of an entry from elsewhere where nobody reaches them, and links it in (decision 0091).

use chunk::manifest::Manifest;
use env::mutant::Mutant;
use proto::comments::Comment;
use proto::drive::MOVED_IN;
use proto::moves::{MoveCargo, MoveCursor, MovePage, MovedRow};
use proto::namespace::{Attributes, Change, Done, Expect, Kind, Op, Place, mounted};
use types::{Error, InodeId, Millis, Name, Path, Seq};

use super::{Tree, check_expect};
use crate::failure::{Failure, refuse};
use crate::namespace::new::{next_inode, reserve_inodes};
use crate::namespace::objects::file_details::{S3_XATTR, without_acl};
use crate::namespace::protection::gate;
use crate::namespace::read::tree_row;
use crate::namespace::retention::PinRow;
use crate::namespace::row::{Below, ConflictRow, DirentRow, InodeRow, VersionRow, trash_of};
use crate::namespace::sharing::key::of_clock;
use crate::namespace::sharing::past;
use crate::namespace::sharing::row::{ClockRow, Source};
use crate::namespace::table::Table;
use crate::namespace::transit::row::{ArrivalRow, FormerRow, StagedCargo, of_former};
use crate::namespace::{key, withdrawn};
use crate::row::{Row, decode};

/// Where an arrival goes, and what it replaces there.
struct Berth {
    at: Place,
    path: Path,
    old: Option<DirentRow>,
}

impl Tree<'_, '_> {
    /// The directory in which a path is, if the entry there is as expected. It changes nothing, and refuses a bucket.
    pub fn await_arrival(&mut self, target: &Path, replace: Expect) -> Result<Done, Failure> {
        tree_row(self.state, self.namespace)?;
        let at = self.place(target)?;
        check_expect(target, replace, self.dirent(at.dir, &at.name)?.as_ref())?;
        Ok(Done { inode: at.dir, version: None, seq: Seq(0), namespace: None })
    }

    /// Checks that a cargo could land now, and makes room for its rows.
    pub fn claim(&mut self, arrival: &ArrivalRow, cargo: MoveCargo) -> Result<StagedCargo, Failure> {
        let berth = self.berth(arrival, &cargo)?;
        let dir = next_inode(self.state, self.namespace.slot())?;
        reserve_inodes(self.state, dir.slot(), cargo.count)?;
        let below = Some(Below::default());
        let row = InodeRow { parent: trash_of(dir), name: String::new(), kind: Kind::Dir, below };
        self.state.put(key::of_inode(dir), &row);
        if Mutant::MoveShowsPartial.is_planted() {
            let shown = DirentRow::dir(dir, self.time, Attributes::default());
            self.state.put(key::of_dirent(berth.at.dir, ".moving"), &shown);
        }
        let cursor = MoveCursor::At(Vec::new(), None);
        Ok(StagedCargo { cargo, dir, cursor, count: 0, way: Vec::new(), latest: Millis(0) })
    }

    fn berth(&mut self, arrival: &ArrivalRow, cargo: &MoveCargo) -> Result<Berth, Failure> {
        let Some(Op::MoveFrom { target, replace, .. }) = arrival.write.ops.last() else { return malformed() };
        let Some((above, name)) = self.path_of(arrival.dir)?.zip(target.names().last()) else {
            let gone = "the folder that it was to go to has been deleted, shared or moved to other readers";
            return refuse(Error::conflict(gone).because(types::reason::move_interrupted()));
        };
        if let Some(Op::PresentTokens(tokens)) = arrival.write.ops.first() {
            self.tokens.clone_from(tokens);
        }
        let path = above.join(name.clone()).map_err(Failure::Refused)?;
        let at = Place { dir: arrival.dir, name: name.clone() };
        let old = self.dirent(at.dir, &at.name)?;
        let new =
            DirentRow { kind: cargo.kind, ..DirentRow::dir(cargo.top, self.time, Attributes::default()) };
        check_expect(&path, *replace, old.as_ref())?;
        if let Some(old) = &old {
            self.check_replaced(&path, &new, old)?;
            self.check_free_to_leave(&path, at.dir, old)?;
        }
        self.check_nesting(&new, cargo.depth as usize, &path)?;
        self.check_unlocked(&path, at.dir)?;
        self.check_place_not_withdrawn(&path)?;
        if cargo.depth > 0 {
            self.check_splittable(&path)?;
        }
        self.check_quota(cargo.bytes, old.as_ref().map_or(Ok(0), |old| self.bytes_of(old))?)?;
        Ok(Berth { at, path, old })
    }

    /// Adds a page. No journal, trash or total of the namespace learns of it. After a refusal, the draft must be dropped.
    pub fn stage(&mut self, staged: &mut StagedCargo, page: MovePage) -> Result<(), Failure> {
        // Totals climb to a root, so it is one for the moment.
        let holder = self.inode(staged.dir)?;
        self.state.put(key::of_inode(staged.dir), &InodeRow { parent: staged.dir, ..holder });
        for row in page.rows {
            match row {
                MovedRow::Entry { depth, name, row, ids } => {
                    let inode = self.stage_entry(staged, depth as usize, &name, read(&row)?)?;
                    let is_veiled = self.state.accessor.as_ref().is_some_and(|who| who.is(self.author));
                    let former = FormerRow { ids, by: self.author.to_owned(), time: self.time, is_veiled };
                    self.state.put(of_former(inode), &former);
                }
                MovedRow::Part { table, suffix, row } => {
                    let Some((table, inode)) = Table::from_tag(table).zip(staged.way.last().copied()) else {
                        return malformed();
                    };
                    staged.latest = staged.latest.max(self.stage_part(inode, table, &suffix, &row)?);
                }
            }
        }
        self.sums.flush(self.state)?;
        let holder = self.inode(staged.dir)?;
        self.state.put(key::of_inode(staged.dir), &InodeRow { parent: trash_of(staged.dir), ..holder });
        staged.cursor = page.next;
        Ok(())
    }

    fn stage_entry(
        &mut self,
        staged: &mut StagedCargo,
        depth: usize,
        name: &str,
        mut row: DirentRow,
    ) -> Result<InodeId, Failure> {
        if depth > staged.way.len() || staged.count >= staged.cargo.count || row.mount().is_some() {
            return malformed();
        }
        staged.way.truncate(depth);
        let name = Name::parse(name).map_err(Failure::Refused)?;
        if let Some(marks) = self.withdrawn.as_ref().filter(|_| row.kind != Kind::Dir)
            && marks.has_content(self.state, row.content_root, self.time)?
        {
            let shown = Path::root().join(name).map_err(Failure::Refused)?;
            return refuse(withdrawn::refusal(&shown).because(types::reason::move_interrupted()));
        }
        let at = Place { dir: staged.way.last().copied().unwrap_or(staged.dir), name };
        row.inode = staged.id(staged.count);
        row.flags = DirentRow::HAS_MOVED | if row.kind == Kind::Dir { 0 } else { DirentRow::HAS_OWN_IDS };
        drop_acl(&mut row.attributes);
        self.link(&at, &row, (row.kind == Kind::Dir).then(Below::default));
        staged.way.push(row.inode);
        staged.count += 1;
        Ok(row.inode)
    }

    /// Returns the date by which a reader's access to the row is judged.
    fn stage_part(
        &mut self,
        inode: InodeId,
        table: Table,
        suffix: &[u8],
        value: &[u8],
    ) -> Result<Millis, Failure> {
        let at = key::inode(inode, table, &[suffix]);
        match table {
            Table::Version => {
                let mut row: VersionRow = read(value)?;
                drop_acl(&mut row.attributes);
                // Restoring a link that once was a mount would make one here.
                if mounted(row.content.target()).is_none() {
                    self.state.put(at, &row);
                }
                Ok(row.committed)
            }
            Table::Conflict => {
                let mut row: ConflictRow = read(value)?;
                drop_acl(&mut row.attributes);
                row.file = if row.below.is_root() { inode } else { row.file };
                self.state.put(at, &row);
                Ok(row.created)
            }
            Table::Comment => {
                let row: Comment<Manifest> = read(value)?;
                self.state.put(at, &row);
                Ok(row.created)
            }
            Table::Pin => {
                self.state.put(at, &read::<PinRow>(value)?);
                Ok(Millis(0))
            }
            _ => malformed(),
        }
    }

    /// Links a complete cargo in. After a refusal, the draft must be dropped.
    pub fn land(&mut self, arrival: &ArrivalRow, staged: &StagedCargo) -> Result<Done, Failure> {
        if staged.cursor != MoveCursor::End || staged.count != staged.cargo.count {
            return malformed();
        }
        let Berth { at, path, old } = self.berth(arrival, &staged.cargo)?;
        let InodeRow { name, below, .. } = self.inode(staged.id(0))?;
        let Some(row) = self.dirent(staged.dir, &Name::parse(&name).map_err(Failure::Refused)?)? else {
            return malformed();
        };
        self.check_path_limits(&row, &path)?;
        let inherited = self.locks_to_inherit(old.as_ref())?;
        let replaced = old.as_ref().map(|_| self.remove(&path, Expect::Any, true)).transpose()?;
        self.state.delete(key::of_dirent(staged.dir, &name));
        let row = DirentRow { changed: self.time, ..row };
        self.link(&at, &row, below);
        gate::delete_moved(self.state, &key::of_inode(staged.dir), &key::of_inode(row.inode))?;
        self.ensure_root_row()?;
        self.close_past(row.inode, staged)?;
        self.move_locks(&row, inherited)?;
        self.keep_tags(&row, old.as_ref())?;
        let entry = row.clone().entry(at.name.as_str());
        self.record(row.inode, &path, Change::Returned { dir: at.dir, entry, removed: MOVED_IN });
        Ok(Done { namespace: replaced.and_then(|done| done.namespace), ..self.done(&row, self.row.seq) })
    }

    /// Keeps what has come along from those who read here, even if the source's clock is ahead (I-READERS).
    fn close_past(
        &mut self,
        top: InodeId,
        StagedCargo { cargo, latest, .. }: &StagedCargo,
    ) -> Result<(), Failure> {
        let clock = past::clock(self.state, top.slot())?;
        self.state.put(of_clock(top.slot()), &ClockRow { latest: clock.latest.max(*latest), ..clock });
        let source = if cargo.source.slot() == top.slot() && cargo.owner == self.row.owner {
            Source::Folder(cargo.source)
        } else if self.author == self.row.owner {
            Source::Private
        } else {
            Source::Mover(self.author.to_owned())
        };
        Ok(past::arrive(self.state, top, source)?)
    }
}

/// A row that cannot be read is the sender's fault, so it must not halt this replica.
fn read<T: Row>(value: &[u8]) -> Result<T, Failure> {
    decode(value).or_else(|_| malformed())
}

fn malformed<T>() -> Result<T, Failure> {
    refuse(
        Error::conflict("it has changed during the move: move it again")
            .because(types::reason::move_interrupted()),
    )
}

/// An ACL would admit its readers through the new owner's buckets.
fn drop_acl(attributes: &mut Attributes) {
    if let Some(value) = attributes.xattrs.get_mut(S3_XATTR)
        && let Some(private) = without_acl(value)
    {
        *value = private;
    }
}
