//! Feature levels, which say how a logged command is applied. Old logs and archives are replayed at theirs.

use types::FeatureLevel;

/// The level that adds user accounts.
pub const LEVEL_PEOPLE: FeatureLevel = FeatureLevel(2);
/// The level that adds identity providers and account-wide quotas.
pub const LEVEL_PROVIDERS: FeatureLevel = FeatureLevel(3);
/// The level that adds buckets.
pub const LEVEL_BUCKETS: FeatureLevel = FeatureLevel(4);
/// The level that adds garbage collection and retention.
pub const LEVEL_GC: FeatureLevel = FeatureLevel(5);
/// The level that adds shared folders and links.
pub const LEVEL_SHARING: FeatureLevel = FeatureLevel(6);
/// The level from which partitions store error codes.
pub const LEVEL_ERROR_CODES: FeatureLevel = LEVEL_SHARING;
/// The feature level that introduced Web Push subscriptions.
pub const LEVEL_PUSH: FeatureLevel = FeatureLevel(7);
/// The level that adds regions, edges, layout changes and slot moves.
pub const LEVEL_REGIONS: FeatureLevel = FeatureLevel(8);
/// The level that keeps ids unique across a restore, and readmits what a backup does not know.
pub const LEVEL_RESTORE: FeatureLevel = FeatureLevel(9);
/// The level from which entries move between the namespaces of a drive, and shared folders go to the trash.
pub const LEVEL_DRIVES: FeatureLevel = FeatureLevel(10);
/// The level that adds the directory, proved addresses, links' terms, marks, and two kinds of write.
pub const LEVEL_TEAMS: FeatureLevel = FeatureLevel(11);
/// The level that adds live documents and comments.
pub const LEVEL_DOCUMENTS: FeatureLevel = FeatureLevel(12);
/// The level that adds the protection window, rewinds, the archive, legal holds, erasure and the audit chain.
pub const LEVEL_REWIND: FeatureLevel = FeatureLevel(13);
/// The level that adds file locks, changes to single attributes, and a change counter in every directory.
pub const LEVEL_LOCKS: FeatureLevel = FeatureLevel(14);
/// The level from which partitions and placement groups split, and the profile can change.
pub const LEVEL_GROWTH: FeatureLevel = FeatureLevel(15);
/// The level that adds named holds, a bound on hidden bytes, and an archive that stands alone.
pub const LEVEL_KEEP: FeatureLevel = FeatureLevel(16);
/// The level of this release, to which a leader raises its partition before it proposes anything.
pub const LEVEL_NEWEST: FeatureLevel = FeatureLevel(17);
