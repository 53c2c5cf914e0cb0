//! Basic types: ids, sizes, times, names, limits and error kinds.
//!
//! Owns: conversion, comparison and checking of plain values. A value that has one of these types is valid.
//! Knows nothing of: I/O, wire formats, clocks.

mod error;
mod error_cause;
mod error_code;
mod error_kind;
mod file_type;
mod id;
mod identity;
pub mod limits;
mod name;
mod object;
mod people;
mod profile;
pub mod reason;
mod saved;
mod slot;
mod stamp;
mod text;
mod text_gap;
mod time;

pub use error::{Advice, Error, Result};
pub use error_cause::ErrorCause;
pub use error_code::ErrorCode;
pub use error_kind::ErrorKind;
pub use file_type::{FileCategory, FileFormat, FileType};
pub use id::{
    ChunkId, ChunkKey, ClusterId, DeviceId, DiskId, DiskUuid, Epoch, FeatureLevel, GcEpoch, Generation,
    InodeId, KeyId, NamespaceId, NodeId, PartitionId, PgId, Possession, RegionId, ReplicaId, RequestId,
    RevocationId, Scope, SecretId, Seq, Serial, StoreUuid, TenantId, TokenId, VersionId,
};
pub use identity::Identity;
pub use name::{Name, NamespaceName, Path, numbered};
pub use object::{ObjectKey, ObjectVersion};
pub use people::{GroupName, Login, Principal};
pub use profile::Profile;
pub use reason::ErrorReason;
pub use saved::decode_text_file;
pub use slot::Slot;
pub use stamp::{Stamp, Start};
pub use text::{counted, escape_control_chars, hex, parse_size, printable};
pub use text_gap::TextGap;
pub use time::{Millis, Nanos, civil_date};
