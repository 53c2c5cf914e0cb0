//! A backup's record. It is written last, so a backup without one is incomplete.

use std::collections::BTreeMap;

use bytes::Bytes;
use proto::command::LEVEL_NEWEST;
use proto::keys::Derivation;
use proto::map::PartitionKind;
use serde::{Deserialize, Serialize};
use time::macros::format_description;
use time::{OffsetDateTime, PrimitiveDateTime};
use types::{ClusterId, Epoch, Error, FeatureLevel, GcEpoch, Millis, PartitionId, Result};

/// The name of the record's file.
pub const FILE: &str = "record";
/// The name of the file that marks an automatic backup. No other backup is ever pruned.
pub const SCHEDULED_FILE: &str = "scheduled";
/// The first byte of a record up to feature level 16, which is its envelope's version.
const BARE: u8 = 1;

/// All partitions of a cluster at one moment.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct BackupRecord {
    /// The cluster's id.
    pub cluster: ClusterId,
    /// Snapshot time, by the creator's clock.
    pub made: Millis,
    /// The map epoch at that time.
    pub epoch: Epoch,
    /// The epoch of the next garbage collection cycle.
    pub gc_epoch: GcEpoch,
    /// Parameters for deriving the unlock key from a passphrase, if one is used. The key itself is never in a
    /// backup.
    pub derivation: Option<Derivation>,
    /// In id order.
    pub partitions: Vec<CopiedPartition>,
}

/// A partition in a backup.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct CopiedPartition {
    /// The partition's id.
    pub id: PartitionId,
    /// The partition's kind.
    pub kind: PartitionKind,
    /// Its feature level.
    pub level: FeatureLevel,
    /// The number of commands it had applied.
    pub commands: u64,
    /// Its row count.
    pub row_count: u64,
    /// Their digest, as computed by the partition's leader.
    pub digest: [u8; 32],
    /// The size of each of its files, in order.
    pub files: Vec<u64>,
}

impl BackupRecord {
    /// The content of its file. It begins with the feature level that a reader must know, so that no earlier release
    /// restores what it cannot serve.
    pub(crate) fn encode(&self) -> Bytes {
        let level = u8::try_from(LEVEL_NEWEST.0).expect("a feature level fits in a byte");
        [&[level][..], &proto::encode(self)].concat().into()
    }

    /// Reads the content of its file; `Invalid` if a later release wrote it.
    pub(crate) fn decode(content: &[u8]) -> Result<Self> {
        match content {
            [] | [BARE, ..] => proto::decode(content),
            [level, envelope @ ..] if u32::from(*level) <= LEVEL_NEWEST.0 => proto::decode(envelope),
            [level, ..] => Err(Error::invalid(format!(
                "a later release made it (feature level {level}): use that release, or an older backup"
            ))),
        }
    }

    /// A clock-independent sort key for one cluster's backups: map epoch, then command count.
    pub fn growth(&self) -> (Epoch, u64) {
        (self.epoch, self.partitions.iter().map(|partition| partition.commands).sum())
    }

    /// `Corrupt` unless every file of the backup is among these, with its recorded size.
    pub(crate) fn check_files(&self, sizes: &BTreeMap<String, Option<u64>>) -> Result<()> {
        for partition in &self.partitions {
            for (number, want) in partition.files.iter().enumerate() {
                let file = rows_file(partition.id, number);
                let size = sizes.get(&file).ok_or_else(|| Error::corrupt(format!("{file} is missing")))?;
                if let Some(size) = size.filter(|size| size != want) {
                    return Err(Error::corrupt(format!("{file} has {size} bytes instead of {want}")));
                }
            }
        }
        Ok(())
    }

    /// Total number of rows in all partitions.
    pub fn row_count(&self) -> u64 {
        self.partitions.iter().map(|partition| partition.row_count).sum()
    }

    /// Total size of all files in bytes.
    pub fn size(&self) -> u64 {
        self.partitions.iter().flat_map(|partition| &partition.files).sum()
    }
}

/// The date format in backup names.
const FORMAT: &[time::format_description::BorrowedFormatItem<'_>] =
    format_description!("[year]-[month]-[day]T[hour]-[minute]-[second]");

/// The name of a backup made at this time. Names sort chronologically.
pub fn name_at(made: Millis) -> String {
    let seconds = i64::try_from(made.0 / 1000).unwrap_or(i64::MAX);
    // Treat a clock beyond the year 9999 like one that was never set.
    let date = OffsetDateTime::from_unix_timestamp(seconds).unwrap_or(OffsetDateTime::UNIX_EPOCH);
    format!("{}-{:03}", date.format(FORMAT).unwrap_or_default(), made.0 % 1000)
}

/// The creation time encoded in a name.
pub fn creation_time(name: &str) -> Millis {
    let (date, ms) = name.rsplit_once('-').unwrap_or_default();
    let seconds = PrimitiveDateTime::parse(date, FORMAT).map_or(0, |date| date.assume_utc().unix_timestamp());
    Millis(u64::try_from(seconds).unwrap_or_default() * 1000 + ms.parse().unwrap_or(0))
}

/// Whether the name has the format of [`name_at`].
pub fn is_backup_name(name: &str) -> bool {
    const FORM: &[u8] = b"0000-00-00T00-00-00-000";
    let fits = |(byte, form): (u8, &u8)| if *form == b'0' { byte.is_ascii_digit() } else { byte == *form };
    name.len() == FORM.len() && name.bytes().zip(FORM).all(fits)
}

/// The name of one of a partition's row files.
pub fn rows_file(partition: PartitionId, number: usize) -> String {
    format!("partition-{partition}-{number:06}")
}

#[cfg(test)]
mod tests {
    use expect_test::expect;

    use super::*;

    #[test]
    fn names_sort_chronologically() {
        let times = [0, 1, 999, 1000, 1_767_225_600_000, 253_402_300_799_999].map(Millis);
        let names = times.map(name_at);
        assert_eq!(names.each_ref().map(|name| creation_time(name)), times);
        assert!(names.is_sorted() && names.iter().all(|name| is_backup_name(name)), "{names:?}");
        let others = ["", "photos", "2026-01-01", "2026-01-01T00-00-00-00x", "../6-01-01T00-00-00-000"];
        assert!(!others.iter().any(|name| is_backup_name(name)));
        assert_eq!(names[4], "2026-01-01T00-00-00-000");
        assert_eq!(rows_file(PartitionId(3), 7), "partition-3-000007");
    }

    #[test]
    fn the_record_is_frozen() {
        let partition = CopiedPartition {
            id: PartitionId(1),
            kind: PartitionKind::Tree,
            level: FeatureLevel(5),
            commands: 300,
            row_count: 301,
            digest: [0xaa; 32],
            files: vec![302],
        };
        let record = BackupRecord {
            cluster: ClusterId([0xbb; 16]),
            made: Millis(303),
            epoch: Epoch(304),
            gc_epoch: GcEpoch(2),
            derivation: Some(Derivation { salt: [0xcc; 16], memory_kib: 305, pass_count: 3 }),
            partitions: vec![partition],
        };
        let bytes = proto::encode(&record);
        expect!["010010bbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbaf02b0020201ccccccccccccccccccccccccccccccccb1020301010105ac02ad02aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa01ae02"].assert_eq(&types::hex(&bytes));
        assert_eq!(BackupRecord::decode(&bytes).unwrap(), record, "as it was written up to level 16");
        let mut content = record.encode().to_vec();
        assert_eq!((u32::from(content[0]), &content[1..]), (LEVEL_NEWEST.0, &bytes[..]));
        assert_eq!(BackupRecord::decode(&content).unwrap(), record);
        assert!(proto::decode::<BackupRecord>(&content).is_err(), "as 0.2.0 reads it");
        content[0] += 1;
        assert!(BackupRecord::decode(&content).unwrap_err().message().contains("a later release made it"));
        assert_eq!((record.row_count(), record.size()), (301, 302));
    }
}
