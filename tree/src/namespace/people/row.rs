//! Rows about people. Format: `docs/formats/metadata-rows.md`.

use kv::Read;
use proto::accounts::{AccountState, DeviceKind};
use proto::audit::AuditEvent;
use proto::links::LinkUse;
use proto::people::{CodeUsed, Codes};
use proto::push::PushSubscription;
use proto::quotas::QuotaLease;
use proto::session_token::DeviceBounds;
use proto::shares::{AccessGrant, AccessRole, LinkTarget};
use serde::{Deserialize, Serialize};
use types::{Error, FeatureLevel, Login, Millis, NamespaceId, Principal, TenantId};

use super::hook::HookRow;
use super::key;
use super::link::{LinkRow, SubjectRow};
use crate::failure::{Failure, Halt, refuse};
use crate::namespace::key::{table, table_of};
use crate::namespace::row::Pointer;
use crate::row::{canonical, load, rows};

/// Somebody who can sign in, or could.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct AccountRow {
    /// Whose data they work with.
    pub tenant: TenantId,
    /// What they are called.
    pub name: String,
    /// Where they are written to.
    pub email: String,
    /// Whether they can sign in.
    pub state: AccountState,
    /// When it was created, by the leader's clock.
    pub created: Millis,
    /// Their own namespace.
    pub home: NamespaceId,
    /// Hash of the password, in the PHC string format.
    pub password: String,
    /// Somebody else knows the password.
    pub is_temporary: bool,
    /// What codes are checked with, if they are asked for.
    pub codes: Option<Codes>,
    /// Wrong passwords since the last right one.
    pub failures: u32,
    /// When the last one came.
    pub failed: Millis,
    /// When a password was right for the last time.
    pub signed_in: Option<Millis>,
}

impl AccountRow {
    /// The account of a name; refuses when there is none.
    pub fn find(state: &dyn Read, login: &Login) -> Result<Self, Failure> {
        match load(state, &key::of_account(login))? {
            Some(row) => Ok(row),
            None => refuse(Error::not_found(format!("there is no account {login}"))),
        }
    }

    /// A code is good once: whoever saw it cannot use it as well.
    pub fn use_code(&mut self, code: CodeUsed) -> Result<(), Failure> {
        let used = || Error::denied("the code was used already: wait for the next one");
        let Some(codes) = &mut self.codes else {
            return refuse(Error::conflict("this account asks for no codes"));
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

/// What somebody has signed in with.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct DeviceRow {
    /// Whose it is.
    pub login: Login,
    /// What it is.
    pub kind: DeviceKind,
    /// What it is called.
    pub name: String,
    /// BLAKE3 of its secret.
    #[serde(with = "serde_bytes")]
    pub hash: [u8; 32],
    /// What it may do at most.
    pub bounds: DeviceBounds,
    /// When it came, by the leader's clock.
    pub created: Millis,
    /// When it was last used, to a day.
    pub used: Millis,
    /// Not valid after this time.
    pub expires: Option<Millis>,
}

/// A link. Never leaves the metadata as it is.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SharedLinkRow {
    /// Who has made it.
    pub login: Login,
    /// BLAKE3 of its secret.
    #[serde(with = "serde_bytes")]
    pub hash: [u8; 32],
    /// What it opens.
    pub target: LinkTarget,
    /// Hash of the password that its holder has to know, in the PHC string format.
    pub password: Option<String>,
    /// What it is called.
    pub name: String,
    /// When it was made, by the leader's clock.
    pub created: Millis,
    /// Not valid after this time.
    pub expires: Option<Millis>,
    /// How often something can be downloaded with it.
    pub download_limit: Option<u32>,
    /// How often something was.
    pub download_count: u32,
}

/// A group, or what is left of one: its name.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct GroupRow {
    /// When it was created, by the leader's clock.
    pub created: Millis,
    /// When it was deleted; `None` while it is there.
    pub deleted: Option<Millis>,
    /// People and groups in it.
    pub member_count: u64,
}

/// Somebody in a group.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct MemberRow {
    /// Whether they decide who else is in it.
    pub is_manager: bool,
    /// Who has let them in, the text of an identity.
    pub by: String,
    /// When, by the leader's clock.
    pub since: Millis,
}

/// That somebody may use a namespace.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct AccessRow {
    /// As what.
    pub role: AccessRole,
    /// Who has decided so, the text of an identity.
    pub by: String,
    /// When, by the leader's clock.
    pub since: Millis,
    /// Not after this time.
    pub until: Option<Millis>,
}

impl AccessRow {
    /// As it is shown.
    pub fn grant(self, who: Principal) -> AccessGrant {
        let Self { role, by, since, until } = self;
        AccessGrant { who, role, by, since, until }
    }
}

/// What the namespaces of one account in one slot may hold together.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct QuotaLeaseRow {
    /// Bytes at most: in the slot of the account its quota, elsewhere what the slot has of it.
    pub limit: u64,
    /// Bytes that they hold.
    pub used: u64,
    /// What other slots have of the limit. Only in the slot of the account.
    pub given: u64,
    /// The decision of the account that the limit comes from. Only elsewhere.
    pub stamp: u64,
}

/// What is remembered of what was done: numbered without gaps, the oldest first.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct AuditRangeRow {
    /// Number of the oldest.
    pub first: u64,
    /// Number of the next.
    pub next: u64,
}

rows! {
    "accounts" = AccountRow;
    "devices" = DeviceRow;
    "shared links" = SharedLinkRow;
    "uses of links" = Vec<LinkUse>;
    "groups" = GroupRow;
    "members" = MemberRow;
    "access" = AccessRow;
    "allotments" = QuotaLeaseRow;
    "allotted" = QuotaLease;
    "audit" = AuditEvent;
    "audited" = AuditRangeRow;
}

/// A row of one of these tables as every replica at this level has it; `None` for another table.
pub fn canonical_of(key: &[u8], value: &[u8], level: FeatureLevel) -> Option<Result<Vec<u8>, Halt>> {
    let canonical = match table_of(key)? {
        table::ACCOUNT => canonical::<AccountRow>,
        table::DEVICE => canonical::<DeviceRow>,
        table::GROUP => canonical::<GroupRow>,
        table::MEMBER => canonical::<MemberRow>,
        table::ACCESS => canonical::<AccessRow>,
        table::QUOTA | table::DEVICE_COUNT | table::ACCESS_COUNT => canonical::<u64>,
        table::DEVICE_OF
        | table::MEMBER_OF
        | table::LISTED
        | table::REACH
        | table::SHARED_LINK_OF
        | table::HOOKED => canonical::<Pointer>,
        table::QUOTA_LEASE => canonical::<QuotaLeaseRow>,
        table::ALLOTTED => canonical::<QuotaLease>,
        table::LINK => canonical::<LinkRow>,
        table::SHARED_LINK => canonical::<SharedLinkRow>,
        table::SUBSCRIPTION => canonical::<PushSubscription>,
        table::HOOK => canonical::<HookRow>,
        table::LINK_USES => canonical::<Vec<LinkUse>>,
        table::SUBJECT => canonical::<SubjectRow>,
        table::AUDIT_EVENT => canonical::<AuditEvent>,
        table::AUDIT_RANGE => canonical::<AuditRangeRow>,
        _ => return None,
    };
    Some(canonical(value, level))
}
