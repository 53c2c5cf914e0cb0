//! Commands that are written to the partitions' Raft logs and applied by their state machines.
//!
//! A persisted format (`docs/internals/formats/command.md`): variants are append-only, each tied to a feature level.
//! The proposer supplies time, randomness and computed results, so that `apply` is deterministic (I-DET).

use std::collections::BTreeMap;
use std::net::SocketAddr;

use bytes::Bytes;
use chunk::manifest::Manifest;
use placement::Table;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use types::{
    ClusterId, DeviceId, DiskId, DiskUuid, Epoch, Error, FeatureLevel, GcEpoch, Identity, Millis,
    NamespaceId, NamespaceName, NodeId, PartitionId, Profile, RegionId, Result, Serial, StoreUuid, TenantId,
    TokenId,
};

use crate::archive::ArchiveChange;
use crate::audit::{AuditEvent, Remember};
use crate::certificates::{Grant, Issued, Which};
use crate::cluster::FilledSlot;
use crate::comments::{ChangeMentions, CommentCommand, MentionChange};
use crate::documents::{Append, SaveDocument};
use crate::encode;
use crate::gc::GcChange;
use crate::growth::{GrowthChange, SplitCommand};
use crate::holds::HeldPeople;
use crate::import::NoteChange;
pub use crate::index_command::IndexCommand;
use crate::keys::KeyRing;
use crate::layout::LayoutChange;
pub use crate::level::{
    LEVEL_BUCKETS, LEVEL_DOCUMENTS, LEVEL_DRIVES, LEVEL_ERROR_CODES, LEVEL_GC, LEVEL_GROWTH, LEVEL_KEEP,
    LEVEL_LOCKS, LEVEL_NEWEST, LEVEL_PEOPLE, LEVEL_PROVIDERS, LEVEL_PUSH, LEVEL_REGIONS, LEVEL_RESTORE,
    LEVEL_REWIND, LEVEL_SHARING, LEVEL_TEAMS,
};
use crate::map::DiskState;
use crate::namespace::{Op, WriteNamespace};
pub use crate::new_node::NewNode;
use crate::objects::BucketChange;
use crate::people::PeopleCommand;
use crate::protection::{PartitionRules, ProtectionSettings};
use crate::regions::RegionChange;
use crate::replication::ReplicationChange;
use crate::restore::Readmit;
use crate::retention::{Retention, RetentionCommand};
use crate::revocations::Revocation;
use crate::rewind::RewindCommand;
use crate::slot_moves::{SlotChange, SlotCommand};

/// The command type of one kind of partition.
pub trait Command: Serialize + DeserializeOwned {
    /// The feature level that introduced it. The log records it, and a partition below it refuses the command.
    fn level(&self) -> FeatureLevel;

    /// Whether it names who is behind it, for the audit log.
    fn has_actor(&self) -> bool {
        false
    }
}

/// A command with its proposer's timestamp.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Stamped<C> {
    /// The proposer's wall clock.
    pub time: Millis,
    /// The command itself.
    pub command: C,
}

impl<C: Command> Stamped<C> {
    /// Encodes it for the log.
    pub fn encode(&self) -> Bytes {
        logged(COMMAND, self.command.level(), &encode(self))
    }
}

/// A log entry, decoded as far as any build can regardless of feature level.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Logged<'a> {
    /// Raises the partition to at least this level.
    SetLevel(FeatureLevel),
    /// A command of the partition's kind.
    Command {
        /// The level that it needs.
        level: FeatureLevel,
        /// An enveloped [`Stamped`], readable only by builds that support the level.
        body: &'a [u8],
    },
}

const VERSION: u8 = 1;
const SET_LEVEL: u8 = 0;
const COMMAND: u8 = 1;

impl Logged<'_> {
    /// The command that raises the level of a partition, of any kind.
    pub fn set_level(level: FeatureLevel) -> Bytes {
        logged(SET_LEVEL, level, &[])
    }

    /// Decodes a log entry; `Invalid` if no build could have written it.
    pub fn read(bytes: &[u8]) -> Result<Logged<'_>> {
        let bad = |what: String| Err(Error::invalid(format!("command cannot be read: {what}")));
        let Some((&[version, what, level @ ..], body)) = bytes.split_first_chunk::<6>() else {
            return bad(format!("it has {} bytes", bytes.len()));
        };
        let level = FeatureLevel(u32::from_le_bytes(level));
        match (version, what) {
            (VERSION, SET_LEVEL) if body.is_empty() => Ok(Logged::SetLevel(level)),
            (VERSION, COMMAND) => Ok(Logged::Command { level, body }),
            (VERSION, _) => bad(format!("unknown content {what}")),
            _ => bad(format!("its version is {version}, this program knows {VERSION}")),
        }
    }
}

fn logged(what: u8, level: FeatureLevel, body: &[u8]) -> Bytes {
    [&[VERSION, what], &level.0.to_le_bytes()[..], body].concat().into()
}

/// The first command of a cluster.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Bootstrap {
    /// The cluster's id.
    pub cluster: ClusterId,
    /// Redundancy of every chunk.
    pub profile: Profile,
    /// Number of placement groups, a power of two.
    pub pg_count: u16,
    /// Number of partitions for trees.
    pub tree_partitions: u32,
    /// Number of partitions for the chunk index.
    pub index_partitions: u32,
    /// The certificate authority and cluster secret, encrypted with the unlock key.
    pub secrets: Bytes,
    /// The initial keys, encrypted.
    pub keys: KeyRing,
    /// The first node, which becomes node 1.
    pub node: NewNode,
    /// The certificates that were issued before the cluster existed: the first node's and the first
    /// administrator's. Their serials count from 1.
    pub certificates: Vec<FirstCertificate>,
}

/// A certificate issued at bootstrap.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct FirstCertificate {
    /// The holder's identity.
    pub identity: Identity,
    /// Issue time.
    pub issued: Millis,
    /// Expiry time.
    pub expires: Millis,
}

/// A key holder's request for a certificate.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct CertificateTerms {
    /// BLAKE3 of the certificate signing request. Repeating it returns the same certificate.
    #[serde(with = "serde_bytes")]
    pub request: [u8; 32],
    /// The certificate's expiry time.
    pub expires: Millis,
}

/// Commands of the root partition.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum RootCommand {
    /// Creates the cluster. Idempotent.
    Bootstrap(Box<Bootstrap>),
    /// Changes the map.
    ChangeMap(Box<ChangeMap>),
    /// Adds a token.
    AddToken {
        /// BLAKE3 of the token's secret.
        hash: [u8; 32],
        /// The permission that the token grants.
        grant: Grant,
        /// Maximum number of uses.
        uses: u32,
        /// Not valid after this time.
        expires: Millis,
    },
    /// Replaces the key ring with its successor; `Conflict` if it changed concurrently.
    ChangeKeys(Box<KeyRing>),
    /// Deletes a token.
    RevokeToken {
        /// The token's id.
        id: TokenId,
    },
    /// Records a certificate and assigns its serial. Signing happens elsewhere.
    IssueCertificate {
        /// The holder's identity.
        identity: Identity,
        /// The signing request and expiry.
        terms: CertificateTerms,
        /// BLAKE3 of the token consumed, if any.
        token_hash: Option<[u8; 32]>,
    },
    /// Revokes certificates.
    RevokeCertificates {
        /// The certificates to revoke.
        which: Which,
        /// `Conflict` when this one is among them.
        own: Option<Serial>,
        /// Allows revoking the last administrator certificate.
        force: bool,
    },
    /// Deletes expired tokens and certificates.
    ForgetExpired,
    /// Appends revocations for all nodes that serve users. Level 2.
    Announce(Vec<Revocation>),
    /// Sets the default retention policy. Level 5.
    SetRetention(Retention),
    /// Updates the garbage collection state. Level 5.
    Collect(GcChange),
    /// Changes a multi-region map, with new tables for the affected regions. Level 8.
    ChangeRegionalMap(Box<ChangeMap>, BTreeMap<RegionId, Placed>),
    /// Changes the ledger of slot moves. Level 8.
    Slots(SlotChange),
    /// Replaces the protection settings with their successor; `Conflict` if they changed concurrently. Level 13.
    Protect(ProtectionSettings),
    /// Changes the record of the archive. Level 13.
    Archive(ArchiveChange),
    /// Applies a command, if any, and unless that is refused, queues its audit event. Level 16.
    Audited(Box<Remember>, Option<Box<RootCommand>>),
    /// Forgets the queued audit event with this number, which has reached the audit log. Level 16.
    AuditDelivered(u64),
    /// Replaces the list of held people with its successor; `Conflict` if it changed concurrently. Level 16.
    HoldPeople(HeldPeople),
    /// Like `ChangeKeys`, under another unlock key, with the secrets encrypted by that. Level 16.
    Relock(Box<KeyRing>, Bytes),
    /// Records that a history which was restored before level 16 begins now. Level 16.
    DateHistory,
    /// See [`crate::acme::ChangeAcme`]. Level 16.
    ChangeAcme(Box<crate::acme::AcmeState>),
    /// Stores the sealed [`crate::imported_objects::KeyAlias`] with this id. Level 16.
    SetKeyAlias(String, Bytes),
}

/// A map change and its consequences, computed by the proposer.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ChangeMap {
    /// Epoch of the proposer's map; `Conflict` if it is outdated.
    pub base: Epoch,
    /// The change to apply.
    pub change: MapChange,
    /// The new placement table; `None` if no recomputation is needed.
    pub placed: Option<Placed>,
}

/// A computed placement table.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Placed {
    /// Which disk holds which slot.
    pub table: Table,
    /// Placement groups in it that break a placement rule.
    pub relaxed_count: u32,
}

/// A single map change.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum MapChange {
    /// Gives a new node its id.
    AddNode {
        /// The node's description.
        node: NewNode,
        /// BLAKE3 of the token it presented.
        token_hash: [u8; 32],
        /// Its certificate request.
        terms: CertificateTerms,
        /// The proposer's newest feature level; refused if lower than the root partition's.
        level: FeatureLevel,
    },
    /// Updates node liveness, addresses and disk states.
    SetNodes {
        /// The nodes that changed.
        changes: Vec<NodeChange>,
    },
    /// Assigns ids to new disks and records capacities.
    RegisterDisks {
        /// The node that hosts them.
        node: NodeId,
        /// Disk and capacity in bytes.
        disks: Vec<(DiskUuid, u64)>,
    },
    /// Marks slots as fully backfilled.
    FinishSync {
        /// The slots, each complete on its disk.
        slots: Vec<FilledSlot>,
    },
    /// Sets the voters of partitions.
    SetVoters {
        /// Each partition's full voter list, preferred leader first.
        partitions: Vec<(PartitionId, Vec<NodeId>)>,
    },
    /// Confirms a node's join.
    ConfirmNode {
        /// The confirming node.
        node: NodeId,
    },
    /// Registers a replacement for a node's lost metadata store. Idempotent.
    RegisterStore {
        /// The store's node.
        node: NodeId,
        /// Its new store.
        store: StoreUuid,
    },
    /// Removes a node and its disks.
    RemoveNode {
        /// The node, which must be down.
        node: NodeId,
        /// Proceed even if stored data still relies on its disks for redundancy.
        force: bool,
    },
    /// Marks disks out, reassigning their slots, or back in.
    SetOut {
        /// Disk, and whether it is out from now on.
        disks: Vec<(DiskId, bool)>,
    },
    /// Removes a lost disk.
    RemoveDisk {
        /// The disk, which must not be readable.
        disk: DiskId,
        /// Remove it even if it may hold the last copy of some data.
        force: bool,
    },
    /// Changes the regions. Level 8.
    Regions(RegionChange),
    /// Changes the layout, given its expected version. Level 8.
    Layout(u64, LayoutChange),
    /// Takes in a node or disks under the ids that they were given after a backup. Level 9.
    Readmit(Readmit),
    /// Adds partitions or placement groups, or changes the profile. Level 15.
    Grow(GrowthChange),
}

/// The result of a map change.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct MapChanged {
    /// Epoch of the resulting map; unchanged for a no-op.
    pub epoch: Epoch,
    /// Id of the node added by this request or by an earlier identical one.
    pub node: Option<NodeId>,
    /// The certificate of the node that was added.
    pub certificate: Option<Issued>,
    /// The ids of the disks that were registered, in the order of the request.
    pub disks: Vec<DiskId>,
}

/// An update to a node's state.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct NodeChange {
    /// The node that changed.
    pub node: NodeId,
    /// It sends heartbeats.
    pub up: bool,
    /// Its native protocol address.
    pub native: SocketAddr,
    /// Its gRPC address.
    pub control: SocketAddr,
    /// States of the reported disks; other disks are unchanged.
    pub disks: BTreeMap<DiskId, DiskState>,
}

/// Commands of a tree partition.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum NamespaceCommand {
    /// Creates an empty namespace in the slot of its name. Idempotent.
    Create {
        /// The name, which also determines the slot.
        name: NamespaceName,
        /// The owner's name.
        owner: String,
        /// The owning tenant.
        tenant: TenantId,
    },
    /// Changes a namespace. The proposer has authenticated the receipts.
    Write {
        /// Identity of the caller, as text.
        author: String,
        /// The changes, as the caller sent them.
        write: WriteNamespace,
    },
    /// Transfers ownership of a namespace.
    SetOwner {
        /// The target namespace.
        namespace: NamespaceId,
        /// The new owner.
        owner: String,
    },
    /// Deletes a namespace.
    Delete {
        /// The target namespace.
        namespace: NamespaceId,
        /// Delete even if it is not empty.
        force: bool,
    },
    /// Changes accounts, groups or permissions. Level 2.
    People(Box<PeopleCommand>),
    /// Creates a bucket of objects in the slot of its name. Level 4.
    CreateBucket {
        /// The name, which also determines the slot.
        name: NamespaceName,
        /// The owner's name.
        owner: String,
        /// The owning tenant.
        tenant: TenantId,
        /// The initial settings.
        changes: Vec<BucketChange>,
    },
    /// Updates a bucket's settings. Level 4.
    ChangeBucket {
        /// The target bucket.
        namespace: NamespaceId,
        /// Applied atomically.
        changes: Vec<BucketChange>,
    },
    /// Changes retention settings or purges data. Level 5.
    Retention(RetentionCommand),
    /// Rejects receipts older than this from now on. Level 5.
    Fence(GcEpoch),
    /// Changes a namespace's content policy or its progress. Level 8.
    Replication(NamespaceId, ReplicationChange),
    /// A step of a slot move. Level 8.
    Transfer(SlotCommand),
    /// A write by somebody who may only add files. Names that are taken get a number instead of an error. Level 11.
    Deposit {
        /// Identity of the caller, as text.
        author: String,
        /// The changes, as the caller sent them.
        write: WriteNamespace,
    },
    /// Writes to several namespaces of one slot, all or none. Level 11.
    WriteTogether {
        /// Identity of the caller, as text.
        author: String,
        /// At least one, applied in order.
        writes: Vec<WriteNamespace>,
    },
    /// Appends to live documents, each on its own and in any slot. Level 12.
    Append(Vec<Append<Manifest>>),
    /// A step in writing a live document to its file. Level 12.
    SaveDocument(Box<SaveDocument>),
    /// Changes a file's comments. Level 12.
    Comment(Box<CommentCommand>),
    /// Changes an account's notices of mentions. Level 12.
    Mentions(ChangeMentions),
    /// A write that was made on a device, which the journal then remembers. Level 13.
    OnDevice(DeviceId, Box<NamespaceCommand>),
    /// Sets the partition's copy of the protection settings, unless it has a later one. Level 13.
    Protect(PartitionRules),
    /// Starts, advances or ends a rewind of the drive with this top. Level 13.
    Rewind(NamespaceId, Box<RewindCommand>),
    /// A step of a split. Level 15.
    Split(SplitCommand),
    /// Applies a command, and unless that is refused, records its audit event. Level 16.
    Audited(Box<Remember>, Box<NamespaceCommand>),
    /// Records an audit event of the root partition, unless this number has arrived before. Level 16.
    DeliverAudit(u64, Box<AuditEvent>),
    /// Sets the partition's copy of the list of held people, unless it has a later one. Level 16.
    HoldPeople(HeldPeople),
    /// Ends locks of one slot whose holders have lost their access or their devices. Level 16.
    EndLocks(Vec<(types::InodeId, crate::locks::LockToken)>),
    /// Records the copies of a namespace's items that are moving to another owner. Level 16.
    Forward(NamespaceId, Vec<(types::InodeId, types::InodeId)>),
    /// Gives the copy of a shared folder the marks of its original. Level 16.
    KeepOut(NamespaceId, Vec<crate::forwards::WithdrawalMark>),
    /// Transfers a namespace together with its owner's shared folders inside it. If true, that owner stays as a manager. Level 16.
    GiveFolder(NamespaceId, String, bool),
    /// Applies a write or a change of access, and with each operation that succeeds, changes a note of this home. Level 16.
    Import(NamespaceId, Vec<Option<NoteChange>>, Box<NamespaceCommand>),
    /// Changes a note of this home. Level 16.
    NoteImport(NamespaceId, NoteChange),
    /// Applies a write as far as its author reaches the past and the closed folders that it names. Level 17.
    AsAccessor(crate::sharing::Accessor, Box<NamespaceCommand>),
    /// Drops some of the oldest audit events up to this time: an archive has them, or the disk is full of them. Level 17.
    TrimAudit(Millis),
}

impl Command for RootCommand {
    fn has_actor(&self) -> bool {
        matches!(self, Self::Audited(..))
    }

    fn level(&self) -> FeatureLevel {
        match self {
            Self::Announce(_) => LEVEL_PEOPLE,
            Self::Audited(..)
            | Self::AuditDelivered(_)
            | Self::HoldPeople(_)
            | Self::ChangeAcme(_)
            | Self::SetKeyAlias(..) => LEVEL_KEEP,
            Self::ChangeMap(change) | Self::ChangeRegionalMap(change, _)
                if matches!(change.change, MapChange::Grow(_)) =>
            {
                LEVEL_GROWTH
            }
            Self::Slots(SlotChange::BeginSpan(..)) => LEVEL_GROWTH,
            Self::ChangeMap(change) | Self::ChangeRegionalMap(change, _)
                if matches!(change.change, MapChange::Readmit(_)) =>
            {
                LEVEL_RESTORE
            }
            Self::ChangeRegionalMap(..) | Self::AddToken { grant: Grant::JoinRegion(..), .. } => {
                LEVEL_REGIONS
            }
            Self::ChangeMap(change)
                if matches!(change.change, MapChange::Regions(_) | MapChange::Layout(..)) =>
            {
                LEVEL_REGIONS
            }
            Self::Slots(_) => LEVEL_REGIONS,
            Self::Archive(ArchiveChange::EndRehearsal) | Self::Relock(..) | Self::DateHistory => LEVEL_KEEP,
            Self::Protect(_) | Self::Archive(_) => LEVEL_REWIND,
            Self::Collect(_) | Self::SetRetention(_) => LEVEL_GC,
            Self::IssueCertificate { identity, .. }
            | Self::RevokeCertificates { which: Which::Of(identity), .. }
                if identity.is_edge() =>
            {
                LEVEL_REGIONS
            }
            _ => FeatureLevel::FIRST,
        }
    }
}

impl Command for NamespaceCommand {
    fn has_actor(&self) -> bool {
        match self {
            Self::OnDevice(_, command) | Self::Import(.., command) => command.has_actor(),
            _ => matches!(self, Self::Audited(..) | Self::People(_) | Self::Rewind(..)),
        }
    }

    fn level(&self) -> FeatureLevel {
        match self {
            Self::Write { write, .. } => write.ops.iter().map(Op::level).max().unwrap_or(FeatureLevel::FIRST),
            Self::Create { .. } | Self::SetOwner { .. } | Self::Delete { .. } => FeatureLevel::FIRST,
            Self::CreateBucket { .. } | Self::ChangeBucket { .. } => LEVEL_BUCKETS,
            Self::Fence(_) => LEVEL_GC,
            Self::People(command) => command.change.level(),
            Self::Retention(RetentionCommand::Release { .. } | RetentionCommand::Undelete(_))
            | Self::OnDevice(..)
            | Self::Protect(_) => LEVEL_REWIND,
            Self::Rewind(_, command) => command.level(),
            Self::Audited(..)
            | Self::DeliverAudit(..)
            | Self::HoldPeople(_)
            | Self::EndLocks(_)
            | Self::Forward(..)
            | Self::GiveFolder(..)
            | Self::Import(..)
            | Self::NoteImport(..)
            | Self::KeepOut(..) => LEVEL_KEEP,
            Self::Retention(_) => LEVEL_GC,
            Self::Replication(..) | Self::Transfer(_) => LEVEL_REGIONS,
            Self::Deposit { .. } | Self::WriteTogether { .. } => LEVEL_TEAMS,
            Self::Mentions(ChangeMentions { change: MentionChange::Answer(_), .. }) => LEVEL_KEEP,
            Self::Append(_) | Self::SaveDocument(_) | Self::Comment(_) | Self::Mentions(_) => LEVEL_DOCUMENTS,
            Self::Split(_) => LEVEL_GROWTH,
            Self::AsAccessor(..) | Self::TrimAudit(_) => LEVEL_NEWEST,
        }
    }
}

impl Command for IndexCommand {
    fn level(&self) -> FeatureLevel {
        match self {
            Self::Advance(_) | Self::Judge { .. } => LEVEL_GC,
            Self::Split(_) | Self::Recode { .. } => LEVEL_GROWTH,
            Self::RegisterSent { .. } | Self::PinSent(_) | Self::ForgetSent(_) => LEVEL_NEWEST,
            Self::Register { .. } | Self::Pin(_) | Self::Fence(_) | Self::Amend(_) => FeatureLevel::FIRST,
        }
    }
}
