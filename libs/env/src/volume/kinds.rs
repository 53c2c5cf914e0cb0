//! What Linux's file systems guarantee, by the magic number that `statfs` reports.

use super::Guarantees;

const BCACHEFS: u32 = 0xca45_1a4e;
const BTRFS: u32 = 0x9123_683e;
const EXFAT: u32 = 0x2011_bab0;
const EXT: u32 = 0xef53;
const F2FS: u32 = 0xf2f5_2010;
const FAT: u32 = 0x4d44;
const FUSE: u32 = 0x6573_5546;
const NTFS3: u32 = 0x7366_746e;
const OVERLAY: u32 = 0x794c_7630;
const TMPFS: u32 = 0x0102_1994;
const XFS: u32 = 0x5846_5342;
const ZFS: u32 = 0x2fc1_2fc1;

/// An unknown file system guarantees nothing.
pub(super) fn guarantees(magic: u32) -> Guarantees {
    let keeps_ids = matches!(magic, BCACHEFS | BTRFS | EXT | F2FS | NTFS3 | TMPFS | XFS | ZFS);
    Guarantees { keeps_ids, reports_changes: keeps_ids || matches!(magic, EXFAT | FAT | OVERLAY) }
}

/// Whether a refused read lease means that the file has a writer. NFS and SMB also refuse one if the server has not
/// delegated the file.
pub(super) fn has_local_leases(magic: u32) -> bool {
    guarantees(magic).reports_changes || magic == FUSE
}
