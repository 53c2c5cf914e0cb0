//! Tree partition commands for accounts, groups and permissions. Part of the persisted command format
//! (`docs/internals/formats/command.md`): variants are append-only.

use bytes::Bytes;
use serde::{Deserialize, Serialize};
use types::{
    DeviceId, FeatureLevel, GroupName, Login, Millis, NamespaceId, Principal, Result, Slot, TenantId,
};

use crate::accounts::{AccountState, DeviceKind};
use crate::audit::Actor;
use crate::groups::GroupChange;
use crate::handouts::NoteHandouts;
use crate::holds::ChangeHold;
use crate::hooks::HookChange;
use crate::inbox::InboxChange;
use crate::level::{
    LEVEL_BUCKETS, LEVEL_KEEP, LEVEL_NEWEST, LEVEL_PEOPLE, LEVEL_PROVIDERS, LEVEL_PUSH, LEVEL_REWIND,
    LEVEL_SHARING, LEVEL_TEAMS,
};
use crate::links::{LinkEdit, LinkTerms, UseLink};
use crate::marks::ChangeMarks;
use crate::organisation::OrganisationChange;
use crate::protection::{AlarmChange, ErasureStep, SetLegalHold};
use crate::provider::ProviderChange;
use crate::push::ChangePush;
use crate::quotas::QuotaLeaseStep;
use crate::revocations::About;
use crate::session_token::DeviceBounds;
use crate::shares::{AccessRole, CloseFolder, LinkTarget};

/// A change and its actor, recorded atomically in the audit log.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PeopleCommand {
    /// The acting identity.
    pub actor: Actor,
    /// The change to apply.
    pub change: PeopleChange,
}

/// A change to accounts, groups or permissions.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum PeopleChange {
    /// Creates an account and its home, in the slot of its name.
    CreateAccount(NewAccount),
    /// Edits an account atomically.
    EditAccount {
        /// The account's login name.
        login: Login,
        /// The action name in the audit log.
        action: String,
        /// Applied atomically.
        edits: Vec<AccountEdit>,
    },
    /// Adds a device after a sign-in or token creation.
    AddDevice {
        /// The account's login name.
        login: Login,
        /// The new device.
        device: NewDevice,
        /// The one-time code presented, which is consumed.
        code: Option<CodeUsed>,
    },
    /// A device was used.
    UseDevice(DeviceId),
    /// Revokes devices.
    RemoveDevice {
        /// The account's login name.
        login: Login,
        /// The target device; `None` for all.
        device: Option<DeviceId>,
    },
    /// Changes a group.
    ChangeGroup {
        /// The owning tenant.
        tenant: TenantId,
        /// The target group.
        group: GroupName,
        /// The change to apply.
        change: GroupChange,
    },
    /// Changes a namespace's grants.
    ChangeAccess {
        /// The target namespace.
        namespace: NamespaceId,
        /// Each principal's new role; `None` revokes access.
        changes: Vec<(Principal, Option<AccessRole>)>,
        /// Expiry of the new grants.
        until: Option<Millis>,
        /// Apply the valid changes even if others fail.
        partly: bool,
    },
    /// Sets how many bytes a namespace may hold.
    SetQuota {
        /// The target namespace.
        namespace: NamespaceId,
        /// `None` for unlimited.
        limit: Option<u64>,
    },
    /// Only records an audit event for an action taken elsewhere.
    Note {
        /// The action name in the audit log.
        action: String,
        /// The affected object.
        target: String,
        /// Additional detail.
        detail: String,
    },
    /// Moves leased quota between an account's slot and another slot. Level 3.
    Allot {
        /// The account that owns the quota.
        login: Login,
        /// The other slot.
        slot: Slot,
        /// The step, which also determines the slot that applies it.
        step: QuotaLeaseStep,
    },
    /// A change driven by the identity provider. Level 3.
    Provider(ProviderChange),
    /// Sets a device's expiry. Level 4.
    ExpireDevice {
        /// The account's login name.
        login: Login,
        /// The target device.
        device: DeviceId,
        /// Not valid after this time.
        expires: Millis,
    },
    /// Creates a shared link. Level 6.
    AddLink {
        /// The link's creator.
        login: Login,
        /// The link's target and restrictions.
        link: NewSharedLink,
    },
    /// Records a link access. Level 6.
    UseLink(UseLink),
    /// Sets whether a shared folder inherits access from its parents. Level 6.
    CloseFolder(CloseFolder),
    /// Changes a namespace's webhooks. Level 6.
    ChangeHooks {
        /// The target namespace.
        namespace: NamespaceId,
        /// The change to apply.
        change: HookChange,
    },
    /// Changes a device's Web Push subscription. Level 7.
    ChangePush(ChangePush),
    /// Creates an account that is pending until its login is proved as an address. Level 11; a guest's from level 16.
    InviteAccount {
        /// The new account.
        account: NewAccount,
        /// Who may know its initial password.
        by: Login,
    },
    /// Enters an account from before level 11 in the directory, and indexes its links. Level 11.
    IndexAccount {
        /// The account's login name.
        login: Login,
        /// Whether its email address counts.
        is_email_proved: bool,
    },
    /// Creates a shared link whose secret can be derived again. Level 11.
    AddLinkWith {
        /// The link's creator.
        login: Login,
        /// The link's target and restrictions.
        link: NewSharedLink,
        /// Its message and recipient.
        terms: LinkTerms,
        /// Its secret is derived from this.
        salt: u128,
        /// Since when the creator has managed the target.
        granted: Millis,
    },
    /// Changes a shared link. Level 11.
    EditLink {
        /// The target link.
        link: DeviceId,
        /// The change to apply.
        edit: LinkEdit,
        /// Used if the link has none yet.
        salt: u128,
        /// Since when the creator has managed a new target.
        granted: Millis,
    },
    /// Changes an account's marks. Level 11.
    ChangeMarks(ChangeMarks),
    /// Places or lifts a legal hold. Level 13.
    SetLegalHold(SetLegalHold),
    /// Changes an alarm about an owner's files in a slot. Level 13.
    ChangeAlarm {
        /// The slot of the files.
        slot: Slot,
        /// Their owner's identity.
        owner: String,
        /// The change to apply.
        change: AlarmChange,
    },
    /// Erases part of a person. Level 13.
    Erase(Login, ErasureStep),
    /// Records reads of content: their action in the audit log, and each one's target and detail. Level 13.
    NoteReads(String, Vec<(String, String)>),
    /// Places or lifts a named legal hold. Level 16.
    ChangeHold(ChangeHold),
    /// Adds an app password to an account. Level 16.
    AddApp(Login, NewDevice),
    /// Records what a credential gives out. Level 16.
    NoteHandouts(NoteHandouts),
    /// Changes an organisation's rules, directory, teams or inboxes. Level 16.
    Organise(OrganisationChange),
    /// Adds an API token to an account. Level 17.
    AddToken {
        /// The account's login name.
        login: Login,
        /// The new token.
        device: NewDevice,
        /// It opens more than files.
        opens_account: bool,
    },
    /// Revokes a device, which may be gone already, with the credentials that it has made, and pauses its links.
    /// Level 17.
    EndDevice {
        /// The account's login name.
        login: Login,
        /// The target device.
        device: DeviceId,
        /// The device that asks. If the target has made it, it stays, and so does all that it has made.
        asker: Option<DeviceId>,
    },
    /// Lets a paused link work again, as if the command's device had made it. Level 17.
    ResumeLink(DeviceId),
    /// Changes what grants mean. Level 17.
    Sharing(crate::sharing::SharingChange),
    /// Changes which folders an app that syncs by path may write into. Level 17.
    ChangeKnown(crate::known::SyncingApp, crate::known::KnownChange),
}

impl PeopleChange {
    /// The feature level that this requires.
    pub fn level(&self) -> FeatureLevel {
        match self {
            Self::Organise(
                OrganisationChange::NoteRemovals(..)
                | OrganisationChange::Inbox(_, InboxChange::Queue(_) | InboxChange::Dequeue(..)),
            )
            | Self::Provider(ProviderChange::Confirm { .. } | ProviderChange::Suspend { .. }) => LEVEL_NEWEST,
            Self::ChangeMarks(request) if matches!(request.change, crate::marks::MarkChange::Lost(..)) => {
                LEVEL_NEWEST
            }
            Self::Allot { .. } | Self::Provider(_) => LEVEL_PROVIDERS,
            Self::ChangePush(_) => LEVEL_PUSH,
            Self::ChangeKnown(..) => LEVEL_NEWEST,
            Self::ChangeHold(_) | Self::AddApp(..) | Self::NoteHandouts(_) | Self::Organise(_) => LEVEL_KEEP,
            Self::AddToken { .. } | Self::EndDevice { .. } | Self::ResumeLink(_) | Self::Sharing(_) => {
                LEVEL_NEWEST
            }
            Self::EditAccount { edits, .. } if edits.iter().any(AccountEdit::is_of_newest_level) => {
                LEVEL_NEWEST
            }
            Self::EditAccount { edits, .. }
                if edits
                    .iter()
                    .any(|edit| matches!(edit, AccountEdit::Promote | AccountEdit::SignOutIfUsed)) =>
            {
                LEVEL_KEEP
            }
            Self::SetLegalHold(_) | Self::ChangeAlarm { .. } | Self::Erase(..) | Self::NoteReads(..) => {
                LEVEL_REWIND
            }
            Self::ExpireDevice { .. } => LEVEL_BUCKETS,
            Self::AddLink { .. } | Self::UseLink(_) | Self::ChangeHooks { .. } | Self::CloseFolder(_) => {
                LEVEL_SHARING
            }
            Self::AddDevice { device, .. } if device.kind == DeviceKind::Key => LEVEL_BUCKETS,
            Self::InviteAccount { .. }
            | Self::IndexAccount { .. }
            | Self::AddLinkWith { .. }
            | Self::EditLink { .. }
            | Self::ChangeMarks(_) => LEVEL_TEAMS,
            Self::EditAccount { edits, .. }
                if edits.iter().any(|edit| matches!(edit, AccountEdit::Prove(_) | AccountEdit::Reclaim)) =>
            {
                LEVEL_TEAMS
            }
            _ => LEVEL_PEOPLE,
        }
    }
}

/// Parameters for a new account.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct NewAccount {
    /// Login name.
    pub login: Login,
    /// The account's tenant.
    pub tenant: TenantId,
    /// Display name.
    pub name: String,
    /// Email address; may be empty.
    pub email: String,
    /// Hash of the temporary initial password; empty for single sign-on accounts.
    pub password: String,
    /// Quota of the home, in bytes.
    pub quota: Option<u64>,
}

/// A change to an account.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum AccountEdit {
    /// Sets the display name and email address; `None` leaves a value unchanged.
    Describe {
        /// Display name.
        name: Option<String>,
        /// Email address.
        email: Option<String>,
    },
    /// Sets the password.
    SetPassword {
        /// The hash and its parameters, in PHC string format.
        hash: String,
        /// The password was assigned to the user, so another person knows it.
        is_temporary: bool,
    },
    /// Signs out all devices, optionally keeping one.
    SignOut {
        /// The device to keep.
        keep: Option<DeviceId>,
    },
    /// Sets the home's quota, in bytes.
    SetQuota(Option<u64>),
    /// Sets the account state.
    SetState(AccountState),
    /// Enables or disables two-factor authentication.
    SetCodes(Option<Codes>),
    /// Consumes a one-time code.
    UseCode(CodeUsed),
    /// Records a failed password attempt.
    CountFailure,
    /// Records that an address belongs to the account's owner. Level 11.
    Prove(String),
    /// Takes from a pending account whatever could let its inviter back in. Level 11.
    Reclaim,
    /// Makes a guest a full member. Level 16.
    Promote,
    /// Signs out all devices and ends the links, unless nobody has ever used the account: then its links were
    /// imported, and no intruder can have made or read them. Level 16.
    SignOutIfUsed,
    /// Takes the account out of its directory. Level 17.
    LeaveDirectory,
    /// Unlinks the account from the identity provider, and ends a suspension by it. Level 17.
    LeaveProvider,
    /// Notes that the present devices are from before a reset of the password. Level 17.
    NoteReset,
    /// Like `SignOut`, but spares those devices, what they have made, and all links. Level 17.
    SignOutSinceReset {
        /// A further device to keep.
        keep: Option<DeviceId>,
    },
}

impl AccountEdit {
    fn is_of_newest_level(&self) -> bool {
        matches!(
            self,
            Self::LeaveDirectory | Self::LeaveProvider | Self::NoteReset | Self::SignOutSinceReset { .. }
        )
    }
}

/// Two-factor authentication state.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Codes {
    /// The authenticator secret, encrypted with the tenant's key.
    pub sealed: Bytes,
    /// The last TOTP time step used (30-second intervals since 1970).
    pub used: u64,
    /// Hashes of the recovery codes that are left.
    pub recovery: Vec<[u8; 16]>,
}

/// A one-time code that was presented.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum CodeUsed {
    /// The authenticator code for this TOTP time step.
    Step(u64),
    /// The recovery code with this hash.
    Recovery([u8; 16]),
}

/// Parameters for a new device.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct NewDevice {
    /// The kind of device.
    pub kind: DeviceKind,
    /// Display name.
    pub name: String,
    /// BLAKE3 of its secret.
    #[serde(with = "serde_bytes")]
    pub hash: [u8; 32],
    /// Upper bound on its permissions.
    pub bounds: DeviceBounds,
    /// Not valid after this time.
    pub expires: Option<Millis>,
}

/// Parameters for a new shared link.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct NewSharedLink {
    /// BLAKE3 of its secret.
    #[serde(with = "serde_bytes")]
    pub hash: [u8; 32],
    /// The link's target.
    pub target: LinkTarget,
    /// Hash of the link's password, in PHC string format.
    pub password: Option<String>,
    /// Display name.
    pub name: String,
    /// Not valid after this time.
    pub expires: Option<Millis>,
    /// Maximum number of downloads; `None` for unlimited.
    pub download_limit: Option<u32>,
}

/// The result of a [`PeopleCommand`].
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct PeopleChanged {
    /// Subjects whose permissions changed. All serving nodes must be notified before the change is
    /// acknowledged.
    pub about: Vec<About>,
    /// The command's log index.
    pub index: u64,
    /// Per-item results of a multi-item change, in order.
    pub results: Vec<Result<()>>,
    /// The created device.
    pub device: Option<DeviceId>,
    /// The created home.
    pub home: Option<NamespaceId>,
    /// Existing accounts with confusable names.
    pub alike: Vec<Login>,
}
