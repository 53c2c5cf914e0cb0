//! Commands about people: what tree partitions are told of accounts, groups and rights. A part of the persisted format of
//! commands (`docs/formats/command.md`): variants are only appended.

use bytes::Bytes;
use serde::{Deserialize, Serialize};
use types::{
    DeviceId, FeatureLevel, GroupName, Login, Millis, NamespaceId, Principal, Result, Slot, TenantId,
};

use crate::accounts::{AccountState, DeviceKind};
use crate::audit::Actor;
use crate::groups::GroupChange;
use crate::hooks::HookChange;
use crate::level::{LEVEL_OF_BUCKETS, LEVEL_OF_PEOPLE, LEVEL_OF_PROVIDERS, LEVEL_OF_PUSH, LEVEL_OF_SHARING};
use crate::links::UseLink;
use crate::provider::ProviderChange;
use crate::push::ChangePush;
use crate::quotas::QuotaLeaseStep;
use crate::revocations::About;
use crate::session_token::DeviceBounds;
use crate::shares::{AccessRole, CloseFolder, LinkTarget};

/// A change, and who makes it: both are in the audit from the same moment on.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PeopleCommand {
    /// Who makes the change.
    pub actor: Actor,
    /// What is to be done.
    pub change: PeopleChange,
}

/// What is done to people and their rights.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum PeopleChange {
    /// Creates an account and its home, in the slot of its name.
    CreateAccount(NewAccount),
    /// Changes an account, all of it or nothing.
    EditAccount {
        /// Whose account it is.
        login: Login,
        /// What the audit calls it.
        action: String,
        /// All of them are done, or none.
        edits: Vec<AccountEdit>,
    },
    /// Somebody has signed in, or made a token.
    AddDevice {
        /// Whose account it is.
        login: Login,
        /// On what.
        device: NewDevice,
        /// The code that was shown: it is not good a second time.
        code: Option<CodeUsed>,
    },
    /// A device was used.
    UseDevice(DeviceId),
    /// Devices are signed out.
    RemoveDevice {
        /// Whose account it is.
        login: Login,
        /// Which one; `None` for all.
        device: Option<DeviceId>,
    },
    /// Changes a group.
    ChangeGroup {
        /// Whose group.
        tenant: TenantId,
        /// Which one.
        group: GroupName,
        /// What becomes of it.
        change: GroupChange,
    },
    /// Changes who may use a namespace.
    ChangeAccess {
        /// Which namespace.
        namespace: NamespaceId,
        /// Who has which role from now on; `None` for none.
        changes: Vec<(Principal, Option<AccessRole>)>,
        /// When what is given ends.
        until: Option<Millis>,
        /// Also when some of it cannot be done.
        partly: bool,
    },
    /// Sets how many bytes a namespace may hold.
    SetQuota {
        /// Which namespace.
        namespace: NamespaceId,
        /// `None` for as many as there is room for.
        limit: Option<u64>,
    },
    /// Changes nothing: something was done elsewhere.
    Note {
        /// What the audit calls it.
        action: String,
        /// To what.
        target: String,
        /// More about it.
        detail: String,
    },
    /// Moves a part of an account's quota between its own slot and another. Level 3.
    Allot {
        /// Whose quota.
        login: Login,
        /// The other slot.
        slot: Slot,
        /// Where the command goes to, and what it does there.
        step: QuotaLeaseStep,
    },
    /// What follows from what a provider says. Level 3.
    Provider(ProviderChange),
    /// Says when a device ends. Level 4.
    ExpireDevice {
        /// Whose account it is.
        login: Login,
        /// Which one.
        device: DeviceId,
        /// Not valid after this time.
        expires: Millis,
    },
    /// Somebody has made a link for people without an account. Level 6.
    AddLink {
        /// Who that is.
        login: Login,
        /// What it opens, and for whom.
        link: NewSharedLink,
    },
    /// Somebody uses a link. Level 6.
    UseLink(UseLink),
    /// Says whether whoever uses the folders around a shared one may use it, too. Level 6.
    CloseFolder(CloseFolder),
    /// Changes who is told when a namespace has changed. Level 6.
    ChangeHooks {
        /// Which namespace.
        namespace: NamespaceId,
        /// What becomes of them.
        change: HookChange,
    },
    /// Changes the Web Push subscription of a device. Level 7.
    ChangePush(ChangePush),
}

impl PeopleChange {
    /// The feature level that a partition must have reached before it is told this.
    pub fn level(&self) -> FeatureLevel {
        match self {
            Self::Allot { .. } | Self::Provider(_) => LEVEL_OF_PROVIDERS,
            Self::ChangePush(_) => LEVEL_OF_PUSH,
            Self::ExpireDevice { .. } => LEVEL_OF_BUCKETS,
            Self::AddLink { .. } | Self::UseLink(_) | Self::ChangeHooks { .. } | Self::CloseFolder(_) => {
                LEVEL_OF_SHARING
            }
            Self::AddDevice { device, .. } if device.kind == DeviceKind::Key => LEVEL_OF_BUCKETS,
            _ => LEVEL_OF_PEOPLE,
        }
    }
}

/// An account that does not exist yet.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct NewAccount {
    /// What they will sign in with.
    pub login: Login,
    /// Whose data they will work with.
    pub tenant: TenantId,
    /// What they are called.
    pub name: String,
    /// Where they are written to; may be empty.
    pub email: String,
    /// Hash of the first password, which somebody else knows; empty for who signs in through a provider.
    pub password: String,
    /// Bytes that their home may hold.
    pub quota: Option<u64>,
}

/// One change of an account.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum AccountEdit {
    /// What they are called, and where they are written to; `None` as before.
    Describe {
        /// What they are called.
        name: Option<String>,
        /// Where they are written to.
        email: Option<String>,
    },
    /// Another password.
    SetPassword {
        /// Its hash: how it was made is part of it (PHC string format).
        hash: String,
        /// Somebody else knows it.
        is_temporary: bool,
    },
    /// All devices are signed out but this one.
    SignOut {
        /// Which stays.
        keep: Option<DeviceId>,
    },
    /// Bytes that their home may hold.
    SetQuota(Option<u64>),
    /// Whether they can sign in.
    SetState(AccountState),
    /// Whether a code is asked for.
    SetCodes(Option<Codes>),
    /// A code was shown.
    UseCode(CodeUsed),
    /// A password was wrong.
    CountFailure,
}

/// What codes are checked with.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Codes {
    /// The authenticator's secret, sealed with the tenant's key.
    pub sealed: Bytes,
    /// The last step of 30 seconds since 1970 whose code was used.
    pub used: u64,
    /// Hashes of the recovery codes that are left.
    pub recovery: Vec<[u8; 16]>,
}

/// A code that was shown.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum CodeUsed {
    /// The authenticator's, of this step of 30 seconds since 1970.
    Step(u64),
    /// The recovery code with this hash.
    Recovery([u8; 16]),
}

/// A device that does not exist yet.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct NewDevice {
    /// What it is.
    pub kind: DeviceKind,
    /// What it is called.
    pub name: String,
    /// BLAKE3 of its secret.
    #[serde(with = "serde_bytes")]
    pub hash: [u8; 32],
    /// What it may do at most.
    pub bounds: DeviceBounds,
    /// Not valid after this time.
    pub expires: Option<Millis>,
}

/// A link that does not exist yet.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct NewSharedLink {
    /// BLAKE3 of its secret.
    #[serde(with = "serde_bytes")]
    pub hash: [u8; 32],
    /// What it opens.
    pub target: LinkTarget,
    /// Hash of the password that its holder has to know (PHC string format).
    pub password: Option<String>,
    /// What it is called.
    pub name: String,
    /// Not valid after this time.
    pub expires: Option<Millis>,
    /// How often something can be downloaded with it.
    pub download_limit: Option<u32>,
}

/// What has come of a [`PeopleCommand`].
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct PeopleChanged {
    /// Whose rights are others now: all who serve them have to hear of it before it is said to be done.
    pub about: Vec<About>,
    /// Place of the command in the log of its partition.
    pub index: u64,
    /// What became of each part, in order, of changes that have parts.
    pub results: Vec<Result<()>>,
    /// The device that is new.
    pub device: Option<DeviceId>,
    /// The home that is new.
    pub home: Option<NamespaceId>,
    /// Accounts whose names people could take for the new one.
    pub alike: Vec<Login>,
}
