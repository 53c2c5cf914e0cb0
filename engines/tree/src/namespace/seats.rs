//! Lets a drive follow its owner's mount, its *seat*, to the trash and back. The two may be in different partitions.
//!
//! Owns: the rows on both sides. Only the drive's own says which mount it follows; the mount's says whom to tell.
//! Knows nothing of: how the two sides reach each other.

use kv::Read;
use proto::gifts::{DriveSeat, FindMount, MountPlace};
use types::{InodeId, NamespaceId, Principal, Result, Slot};

use super::catalog;
use super::key::{inode_in, of_inode, of_namespace, table_range};
use super::people::quota_lease;
use super::protection::tops::each_in;
use super::read::{client_read, namespace_row};
use super::row::{InodeRow, NamespaceRow, bad_key};
use super::sharing::key::{of_root, of_seat, of_trashed};
use super::sharing::nesting::position;
use super::sharing::past::{Stop, trail};
use super::sharing::row::{RootRow, SeatRow, TrashedRow};
use super::sharing::{direct_mount_inodes, heritage, trashed};
use super::table::Table;
use crate::draft::Draft;
use crate::failure::{Failure, Halt};
use crate::row::{decode, load};

/// What a namespace follows; `None` unless it is a folder that has become a person's drive.
pub fn drive_seat(state: &dyn Read, id: NamespaceId) -> Result<Option<DriveSeat>> {
    client_read(|| match load::<NamespaceRow>(state, &of_namespace(id))? {
        Some(row) => Ok(seat_of(state, id, &row)?),
        None => Ok(None),
    })
}

fn seat_of(state: &dyn Read, drive: NamespaceId, row: &NamespaceRow) -> Result<Option<DriveSeat>, Halt> {
    let Ok(Principal::User(owner)) = Principal::parse(&row.owner) else { return Ok(None) };
    if !row.name.is_empty()
        || row.deleted.is_some()
        || load::<RootRow>(state, &of_root(row.root))?.is_some_and(|root| root.mount.is_some())
    {
        return Ok(None);
    }
    let is_trashed = match trashed::row_of(state, drive)? {
        Some(found) if !found.is_of_drive() => return Ok(None),
        found => found.is_some(),
    };
    Ok(Some(DriveSeat { drive, owner, seat: heritage::of(state, drive)?.seat, is_trashed }))
}

/// See [`FindMount`].
pub fn find_mount(state: &dyn Read, question: FindMount) -> Result<Option<(InodeId, MountPlace)>> {
    let FindMount { drive, home, known } = question;
    client_read(|| {
        let Some(mount) = known else {
            let first = direct_mount_inodes(state, home, drive)?.into_iter().next();
            return Ok(first.map(|mount| (mount, MountPlace::Live)));
        };
        let place = if load::<InodeRow>(state, &of_inode(mount))?.is_none() {
            MountPlace::Gone
        } else if position(state, mount)?.is_some() {
            MountPlace::Live
        } else if mount.slot() == home.slot() && was_deleted_from(state, mount, home)? {
            MountPlace::Trashed
        } else {
            MountPlace::Aside
        };
        Ok(Some((mount, place)))
    })
}

/// A home that an administrator has given to somebody else does not count.
fn was_deleted_from(state: &dyn Read, mount: InodeId, home: NamespaceId) -> Result<bool, Halt> {
    let first = trail(state, mount, home)?.into_iter().find(|stop| !matches!(stop, Stop::Arrived(..)));
    let Some(Stop::Root(id, row, _)) = first else { return Ok(false) };
    Ok(id == home && row.name.strip_prefix('~') == row.owner.strip_prefix("user/"))
}

/// Whether a drive follows a mount, or has done so.
pub fn is_seat(state: &dyn Read, mount: InodeId) -> Result<bool> {
    Ok(load::<SeatRow>(state, &of_seat(mount)).map_err(Halt::into_error)?.is_some())
}

/// The seats of a slot whose drives have not been told that they have left a tree or returned. Each comes with its drive
/// and whether it is in a tree now.
pub fn moved_seats(state: &dyn Read, slot: Slot) -> Result<Vec<(InodeId, NamespaceId, bool)>> {
    let mut found = Vec::new();
    let read = each_in(state, table_range(slot, Table::Seat), |key, value| {
        let mount = inode_in(key, &[Table::Seat]).ok_or_else(bad_key::<SeatRow>)?;
        let (row, is_live) = (decode::<SeatRow>(value)?, position(state, mount)?.is_some());
        found.extend((row.is_live != is_live).then_some((mount, row.drive, is_live)));
        Ok(())
    });
    read.map(|()| found).map_err(Halt::into_error)
}

pub fn note(draft: &mut Draft<'_>, mount: InodeId, row: &SeatRow) -> Result<(), Failure> {
    if load::<InodeRow>(draft, &of_inode(mount))?.is_some() {
        draft.put(of_seat(mount), row);
    } else {
        draft.delete(of_seat(mount));
    }
    Ok(())
}

/// A drive is deleted only out of the trash, so a mount that a restore has lost takes nothing with it.
pub fn follow(
    draft: &mut Draft<'_>,
    before: &DriveSeat,
    (mount, place): (InodeId, MountPlace),
) -> Result<(), Failure> {
    let drive = before.drive;
    let row = namespace_row(draft, drive)?;
    if seat_of(draft, drive, &row)?.as_ref() != Some(before) {
        return Ok(());
    }
    let mut attempt = draft.attempt();
    carry_drive(&mut attempt, drive, (mount, place))?;
    heritage::change(&mut attempt, drive, |row| row.seat = (place != MountPlace::Gone).then_some(mount))?;
    let changes = attempt.into_changes();
    draft.absorb(changes);
    Ok(())
}

/// Takes all volumes of a drive to the trash, brings them back, or deletes them from there.
pub fn carry_drive(
    draft: &mut Draft<'_>,
    drive: NamespaceId,
    (mount, place): (InodeId, MountPlace),
) -> Result<(), Failure> {
    for id in catalog::owned_volumes(draft, drive)? {
        let (volume, mark) = (namespace_row(draft, id)?, trashed::row_of(draft, id)?);
        match (place, mark.map(|mark| mark.is_of_drive())) {
            (MountPlace::Trashed, None) => {
                let bytes = trashed::counted_bytes(draft, id, &volume)?;
                quota_lease::credit(draft, id.slot(), &volume.owner, bytes)?;
                draft.put(of_trashed(id), &TrashedRow::of_drive(drive, mount));
            }
            (MountPlace::Live, Some(true)) => {
                draft.delete(of_trashed(id));
                // The mount is back already, so no quota can refuse this.
                let bytes = trashed::counted_bytes(draft, id, &volume)?;
                quota_lease::without_limit(draft, id.slot(), &volume.owner, |draft| {
                    quota_lease::charge(draft, id.slot(), &volume.owner, bytes)
                })?;
            }
            (MountPlace::Gone, Some(true)) => {
                catalog::delete(draft, id, true)?;
                draft.delete(of_trashed(id));
            }
            _ => {}
        }
    }
    Ok(())
}
