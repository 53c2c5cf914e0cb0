//! Feature levels: what a partition's log may contain. Each is named after what came with it.

use types::FeatureLevel;

/// The feature level that people came with.
pub const LEVEL_OF_PEOPLE: FeatureLevel = FeatureLevel(2);
/// The feature level that sign-in providers and quotas over several namespaces came with.
pub const LEVEL_OF_PROVIDERS: FeatureLevel = FeatureLevel(3);
/// The feature level that buckets of objects came with.
pub const LEVEL_OF_BUCKETS: FeatureLevel = FeatureLevel(4);
/// The feature level that garbage collection and retention came with.
pub const LEVEL_OF_SPACE: FeatureLevel = FeatureLevel(5);
/// The feature level that shared folders and links came with.
pub const LEVEL_OF_SHARING: FeatureLevel = FeatureLevel(6);
/// The feature level that codes of errors came with: from there on they are in what partitions remember.
pub const LEVEL_OF_CODES: FeatureLevel = LEVEL_OF_SHARING;
/// The feature level that introduced Web Push subscriptions.
pub const LEVEL_OF_PUSH: FeatureLevel = FeatureLevel(7);
/// The feature level of the next build, for trying what becomes of two builds in one cluster.
pub const LEVEL_NEXT: FeatureLevel = FeatureLevel(8);
/// The newest feature level that this build knows.
pub const LEVEL_NEWEST: FeatureLevel = if cfg!(feature = "next-level") { LEVEL_NEXT } else { LEVEL_OF_PUSH };
