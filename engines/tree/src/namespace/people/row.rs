//! Rows for accounts, groups and grants. Format: `docs/internals/formats/metadata-rows.md`.

use kv::Read;
use proto::accounts::{AccountState, DeviceKind};
use proto::audit::AuditEvent;
use proto::command::LEVEL_NEWEST;
use proto::handouts::NotedHandout;
use proto::inbox::InboxState;
use proto::known::KnownFolders;
use proto::links::{LinkTerms, LinkUse};
use proto::marks::Marks;
use proto::organisation::{OrganisationRules, RemovalCount};
use proto::people::{CodeUsed, Codes};
use proto::push::PushSubscription;
use proto::quotas::QuotaLease;
use proto::roster::{AccountProfile, GroupProfile};
use proto::session_token::DeviceBounds;
use proto::shares::{AccessGrant, AccessRole, LinkTarget};
use serde::{Deserialize, Serialize};
use types::{Error, FeatureLevel, Login, Millis, NamespaceId, Principal, TenantId};

use super::hook::HookRow;
use super::key;
use super::link::{LinkRow, SubjectRow};
use crate::failure::{Failure, Halt, refuse};
use crate::namespace::key::table_of;
use crate::namespace::row::Pointer;
use crate::namespace::table::Table;
use crate::row::{Row, canonical, load, rows};

/// An account, whether active or not.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct AccountRow {
    /// The account's tenant.
    pub tenant: TenantId,
    /// Display name.
    pub name: String,
    /// Email address.
    pub email: String,
    /// Whether the user can sign in.
    pub state: AccountState,
    /// Creation time, by the leader's clock.
    pub created: Millis,
    /// The home namespace.
    pub home: NamespaceId,
    /// Hash of the password, in the PHC string format.
    pub password: String,
    /// The password was assigned to the user, so another person knows it.
    pub is_temporary: bool,
    /// Two-factor authentication state, if enabled.
    pub codes: Option<Codes>,
    /// Failed password attempts since the last success.
    pub failures: u32,
    /// Time of the last failure.
    pub failed: Millis,
    /// Time of the last password sign-in.
    pub signed_in: Option<Millis>,
}

impl AccountRow {
    /// Looks up an account by login; refuses when there is none.
    pub fn find(state: &dyn Read, login: &Login) -> Result<Self, Failure> {
        match load(state, &key::of_account(login))? {
            Some(row) => Ok(row),
            None => refuse(
                Error::not_found(format!("there is no account {login}"))
                    .because(types::reason::unknown_name(&login)),
            ),
        }
    }

    /// Consumes a code, so that it cannot be replayed.
    pub fn use_code(&mut self, code: CodeUsed) -> Result<(), Failure> {
        let used = || {
            Error::denied("the code was used already: wait for the next one")
                .because(types::reason::code_used())
        };
        let Some(codes) = &mut self.codes else {
            return refuse(Error::conflict("this account does not use one-time codes"));
        };
        match code {
            CodeUsed::Step(step) if step > codes.used => codes.used = step,
            CodeUsed::Step(_) => return refuse(used()),
            CodeUsed::Recovery(hash) => {
                let Some(at) = codes.recovery.iter().position(|known| *known == hash) else {
                    return refuse(used());
                };
                codes.recovery.remove(at);
            }
        }
        Ok(())
    }
}

/// What is known about an account's addresses. An account without this row is not in the directory yet.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct StandingRow {
    /// The last address that was proved, in lower case; empty if none was.
    pub proved: String,
    /// Who created the account by an invitation.
    pub invited_by: Option<Login>,
    /// The login is an address that has not been proved.
    pub is_pending: bool,
}

/// A device or token.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct DeviceRow {
    /// The owning account.
    pub login: Login,
    /// The kind of device.
    pub kind: DeviceKind,
    /// Display name.
    pub name: String,
    /// BLAKE3 of its secret.
    #[serde(with = "serde_bytes")]
    pub hash: [u8; 32],
    /// Upper bound on its permissions.
    pub bounds: DeviceBounds,
    /// Creation time, by the leader's clock.
    pub created: Millis,
    /// Last use, with a resolution of one day.
    pub used: Millis,
    /// Not valid after this time.
    pub expires: Option<Millis>,
}

/// Where a device or link comes from. Level 16.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct CredentialRow {
    /// It is an app password.
    pub is_app: bool,
    /// The credential that made it, after those that made that.
    pub makers: Vec<types::DeviceId>,
    /// Whether more than files was asked for a token. `None` for anything else, and before level 17.
    pub opens_account: Option<bool>,
    /// It is a link that does not work, because one of its makers was removed. Level 17.
    pub is_paused: bool,
    /// It is older than the latest reset of the password, so it owes nothing to the temporary one. Level 17.
    pub predates_reset: bool,
}

impl Row for CredentialRow {
    const NAME: &'static str = "origins of credentials";
    const VERSION: u8 = 2;

    fn version_at(level: FeatureLevel) -> u8 {
        if level < LEVEL_NEWEST { 1 } else { 2 }
    }

    fn to_plain(&self, version: u8) -> Vec<u8> {
        match version {
            1 => proto::encode_plain(&(self.is_app, &self.makers)),
            _ => proto::encode_plain(self),
        }
    }

    fn from_plain(version: u8, plain: &[u8]) -> types::Result<Self> {
        if version > 1 {
            return proto::decode_plain(plain);
        }
        let (is_app, makers) = proto::decode_plain(plain)?;
        Ok(Self { is_app, makers, ..Self::default() })
    }
}

/// A stored shared link. Never exposed in this form.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SharedLinkRow {
    /// The link creator.
    pub login: Login,
    /// BLAKE3 of its secret.
    #[serde(with = "serde_bytes")]
    pub hash: [u8; 32],
    /// The link's target.
    pub target: LinkTarget,
    /// Hash of the link's password, in PHC string format.
    pub password: Option<String>,
    /// Display name.
    pub name: String,
    /// Creation time, by the leader's clock.
    pub created: Millis,
    /// Not valid after this time.
    pub expires: Option<Millis>,
    /// Maximum number of downloads; `None` for unlimited.
    pub download_limit: Option<u32>,
    /// Downloads so far.
    pub download_count: u32,
}

/// The rest of a shared link, from level 11.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct LinkTermsRow {
    /// Its message and recipient.
    pub terms: LinkTerms,
    /// What its secret is derived from. An older link gets one as a second secret when it is changed.
    pub salt: Option<u128>,
    /// It works while its creator has managed the target without a break since this time.
    pub granted: Millis,
}

/// A group, or a tombstone that reserves its name.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct GroupRow {
    /// Creation time, by the leader's clock.
    pub created: Millis,
    /// Deletion time; `None` if it has not been deleted.
    pub deleted: Option<Millis>,
    /// Number of member users and groups.
    pub member_count: u64,
}

/// A group member.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct MemberRow {
    /// Whether the member manages the group.
    pub is_manager: bool,
    /// The identity that added the member, in text form.
    pub by: String,
    /// Timestamp from the leader's clock.
    pub since: Millis,
}

/// A grant on a namespace.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct AccessRow {
    /// The granted role.
    pub role: AccessRole,
    /// The grantor's identity in text form.
    pub by: String,
    /// Timestamp from the leader's clock.
    pub since: Millis,
    /// Expiry time.
    pub until: Option<Millis>,
    /// How much of the past it reaches. Level 17.
    #[serde(with = "crate::trailing")]
    pub history: Option<GrantHistory>,
}

/// How much of a namespace's past a grant reaches.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct GrantHistory {
    /// Unlike the grant's own date, it outlasts a change from one reading role to another.
    pub began: Millis,
    /// When a manager opened all that was earlier to it.
    pub opened: Option<Millis>,
}

impl AccessRow {
    /// Since when its holder has had access without a break.
    pub fn began(&self) -> Millis {
        self.history.map_or(self.since, |history| history.began)
    }

    /// Converts to the form returned to clients.
    pub fn grant(self, who: Principal) -> AccessGrant {
        let Self { role, by, since, until, history: _ } = self;
        AccessGrant { who, role, by, since, until }
    }
}

/// An account's quota and usage in one slot.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct QuotaLeaseRow {
    /// The quota in the account's own slot; the lease in any other.
    pub limit: u64,
    /// Bytes in use.
    pub used: u64,
    /// Bytes leased to other slots. Only in the account's slot.
    pub given: u64,
    /// The lease's sequence number. Only in other slots.
    pub stamp: u64,
}

/// The hash of the chain up to an event.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct AuditHashRow(pub proto::audit_chain::AuditHash);

impl Row for Marks {
    const NAME: &'static str = "marks";
    const VERSION: u8 = 2;

    fn version_at(level: FeatureLevel) -> u8 {
        if level < LEVEL_NEWEST { 1 } else { 2 }
    }

    fn to_plain(&self, version: u8) -> Vec<u8> {
        match version {
            1 => proto::encode_plain(&(&self.favourites, &self.recent, &self.noticed)),
            _ => proto::encode_plain(self),
        }
    }

    fn from_plain(version: u8, plain: &[u8]) -> types::Result<Self> {
        if version > 1 {
            return proto::decode_plain(plain);
        }
        let (favourites, recent, noticed) = proto::decode_plain(plain)?;
        Ok(Self { favourites, recent, noticed, ..Self::default() })
    }
}

rows! {
    "audit hashes" = AuditHashRow;
    "audit chain" = proto::audit_chain::ChainEnds;
}

/// The last audit event that came from the root partition.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct DeliveredRow {
    /// Its number there.
    pub number: u64,
    /// Its time. A restored root uses numbers again, but later.
    pub time: Millis,
}

/// Bounds of the audit log, whose events are numbered without gaps.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct AuditRangeRow {
    /// Sequence number of the oldest event.
    pub first: u64,
    /// Sequence number of the next event.
    pub next: u64,
}

/// A tenant's rules, and what its directories have done lately.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct TenantRow {
    /// As an administrator has set them.
    pub rules: OrganisationRules,
    /// The guard against a mass removal.
    pub removals: RemovalCount,
}

rows! {
    "tenants" = TenantRow;
    "profiles" = AccountProfile;
    "profiles of groups" = GroupProfile;
    "inboxes" = InboxState;
    "accounts" = AccountRow;
    "standing" = StandingRow;
    "known folders" = KnownFolders;
    "terms of links" = LinkTermsRow;
    "devices" = DeviceRow;
    "handouts" = NotedHandout;
    "shared links" = SharedLinkRow;
    "uses of links" = Vec<LinkUse>;
    "groups" = GroupRow;
    "members" = MemberRow;
    "access" = AccessRow;
    "allotments" = QuotaLeaseRow;
    "allotted" = QuotaLease;
    "audit" = AuditEvent;
    "audited" = AuditRangeRow;
    "delivered audit events" = DeliveredRow;
}

/// The canonical encoding of a row at this feature level; `None` for other tables.
pub fn canonical_of(key: &[u8], value: &[u8], level: FeatureLevel) -> Option<Result<Vec<u8>, Halt>> {
    let canonical = match table_of(key)? {
        Table::Tenant => canonical::<TenantRow>,
        Table::Profile => canonical::<AccountProfile>,
        Table::GroupProfile => canonical::<GroupProfile>,
        Table::Inbox => canonical::<InboxState>,
        Table::Account => canonical::<AccountRow>,
        Table::Standing => canonical::<StandingRow>,
        Table::Marks => canonical::<Marks>,
        Table::Known => canonical::<KnownFolders>,
        Table::Returned => canonical::<u64>,
        Table::LinkTerms => canonical::<LinkTermsRow>,
        Table::Device => canonical::<DeviceRow>,
        Table::Handout => canonical::<NotedHandout>,
        Table::Credential => canonical::<CredentialRow>,
        Table::Group => canonical::<GroupRow>,
        Table::Member => canonical::<MemberRow>,
        Table::Access => canonical::<AccessRow>,
        Table::Quota | Table::DeviceCount | Table::AccessCount => canonical::<u64>,
        Table::DeviceOf
        | Table::MemberOf
        | Table::Listed
        | Table::Reach
        | Table::SharedLinkOf
        | Table::Directory
        | Table::Linked
        | Table::Erased
        | Table::Guest
        | Table::Offer
        | Table::Hooked => canonical::<Pointer>,
        Table::QuotaLease => canonical::<QuotaLeaseRow>,
        Table::Allotted => canonical::<QuotaLease>,
        Table::Link => canonical::<LinkRow>,
        Table::SharedLink => canonical::<SharedLinkRow>,
        Table::Subscription => canonical::<PushSubscription>,
        Table::Hook => canonical::<HookRow>,
        Table::LinkUses => canonical::<Vec<LinkUse>>,
        Table::Subject => canonical::<SubjectRow>,
        Table::AuditEvent => canonical::<AuditEvent>,
        Table::AuditHash => canonical::<AuditHashRow>,
        Table::AuditChain => canonical::<proto::audit_chain::ChainEnds>,
        Table::Delivered => canonical::<DeliveredRow>,
        Table::AuditRange => canonical::<AuditRangeRow>,
        _ => return None,
    };
    Some(canonical(value, level))
}
